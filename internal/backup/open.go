package backup

import (
	"context"
	"fmt"
	"slices"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
)

// probePrefix begins the names of the objects that test conditional writes.
const probePrefix = generation.Dir + "probe-"

// open begins a session at the journal's newest point. It checks invariant 1 before it writes.
func (r *Runner) open(ctx context.Context) error {
	if err := inspect.Reach(ctx, r.Bucket); err != nil {
		return err
	}
	s := &session{environment: r.environment}
	listing, err := r.logs.List(ctx)
	if err != nil {
		return err
	}
	s.format.FirstNumber, err = s.checkGenerations(ctx, listing)
	if err != nil {
		return err
	}
	store := &objectstore.Probed{Archive: r.location.Store}
	s.writer, err = journal.OpenWriter(ctx, journal.Location{Store: store, Prefix: r.location.Prefix}, s.format)
	if err != nil {
		return err
	}
	if err := r.checkJournal(ctx, s, listing, store); err != nil {
		s.writer.Close()
		return err
	}
	s.resume()
	r.session = s
	r.identityConfirmed = true
	return nil
}

// checkJournal checks that the journal is this cluster's, and that the store accepts writes.
func (r *Runner) checkJournal(ctx context.Context, s *session, listing source.Listing, store *objectstore.Probed) error {
	if last, ok := s.writer.Last(); ok {
		known := identity{name: fmt.Sprint("restore point ", last.Number), cluster: last.Cluster.ID, topics: slices.Clone(last.Cluster.InternalTopics)}
		// The cluster is recognized by a topic that it shares with the point. But all ordinary topics may have been
		// deleted since. So a Runner that has already confirmed the identity compares topics only if the point has
		// internal ones, which are never deleted.
		for id := range last.Topics {
			if !r.identityConfirmed || len(last.Cluster.InternalTopics) > 0 {
				known.topics = append(known.topics, id)
			}
		}
		if err := known.check(listing); err != nil {
			return err
		}
		r.update(func(status *Status) { status.advance(last.Header, last.Began) })
	}
	// The probe also keeps the rounds from fetching while the store refuses writes.
	weakness, err := store.Probe(ctx, r.location.Prefix+probePrefix)
	if weakness != "" {
		s.openDiagnostics.warn("The store %s, so a second instance could damage this backup. Run only one.", weakness)
	}
	return err
}

// checkGenerations checks the generations of 0.3 if there is no journal yet. It returns the number for the first entry
// of a new journal, which continues the numbers of the generations.
func (s *session) checkGenerations(ctx context.Context, listing source.Listing) (int64, error) {
	newest, err := journal.Newest(ctx, s.location)
	if newest > 0 || err != nil {
		return 1, err
	}
	numbers, err := generation.List(ctx, s.Bucket)
	if err != nil || len(numbers) == 0 {
		return 1, err
	}
	for _, number := range numbers {
		x, err := generation.Read(ctx, s.Bucket, number)
		if inspect.IsUnusable(err) {
			s.openDiagnostics.warn("Generation %d cannot be read: %v", number, err)
			continue
		}
		if err != nil {
			return 0, err
		}
		known := identity{name: fmt.Sprint("generation ", number), cluster: x.ClusterID}
		for _, id := range x.InternalTopics {
			known.topics = append(known.topics, state.ID(id))
		}
		for _, t := range x.Topics {
			known.topics = append(known.topics, state.ID(t.ID))
		}
		return numbers[0] + 1, known.check(listing)
	}
	return numbers[0] + 1, nil
}

// identity is what a backup knows of its cluster.
type identity struct {
	name, cluster string
	topics        []state.ID
}

// check returns ErrOtherCluster if the cluster has another id, or has none of the known topics. The second test
// recognizes a new cluster that was formatted with the old cluster id.
func (i identity) check(listing source.Listing) error {
	const advice = "Give this cluster its own prefix, and restore from the old one"
	if i.cluster != listing.ClusterID {
		return fmt.Errorf("%w: %s is of cluster %s, and this is %s. %s", ErrOtherCluster, i.name, i.cluster, listing.ClusterID, advice)
	}
	known := map[state.ID]bool{}
	for _, id := range i.topics {
		known[id] = true
	}
	for _, t := range listing.Topics {
		if known[state.ID(t.ID)] {
			return nil
		}
	}
	if len(known) == 0 {
		return nil
	}
	return fmt.Errorf("%w: no topic of %s exists here or may be described. %s", ErrOtherCluster, i.name, advice)
}
