package standby

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/remotelog/bucket"
)

// endKey is what a record with an end is about. Each partition has a record of its own, so no number of partitions
// reaches the size limit of a record.
type endKey struct {
	Promotion int    `json:"promotion"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// saveEnds saves where the restores of a promotion let their partitions end. It is called before they run, because
// the point may expire during an interruption, and again afterwards, with the gaps that they have found.
func saveEnds(ctx context.Context, s *session, promotion int, restores []*restore.Plan) error {
	var changes []change
	for _, plan := range restores {
		for _, end := range restore.EndsOf(plan) {
			key := endKey{Promotion: promotion, Topic: end.Topic, Partition: end.Partition}
			saved, found := s.saved.ends[key]
			if found && saved.Point == end.Point {
				// The plan of a later run knows neither the margin nor all gaps of a topic that is open already.
				end.Next = max(end.Next, saved.Next)
				if len(end.Gaps) == 0 {
					end.Gaps = saved.Gaps
				}
			}
			if !reflect.DeepEqual(end, saved) {
				changes = append(changes, change{kind: kindEnd, subject: key, value: end})
			}
		}
	}
	return s.save(ctx, changes...)
}

// endsOf returns the ends of a promotion in order. It skips those of a point that the promotion has given up.
func endsOf(saved *savedState, promotion int) []ends.Partition {
	all := []ends.Partition{}
	parts := saved.promotions[promotion].Parts
	for key, end := range saved.ends {
		if key.Promotion == promotion && slices.ContainsFunc(parts, func(p part) bool { return p.Point == end.Point }) {
			all = append(all, end)
		}
	}
	sorting.SortFunc(all, ends.Partition.Compare)
	return all
}

// ReadPromoted returns what the promotions of a cluster have taken over. It fails if there is none, or one was
// interrupted. The backup may be nil. It is read only for promotions that have not saved their ends, as those of 0.5.
func ReadPromoted(ctx context.Context, cluster *inspect.Cluster, store *bucket.Bucket) (ends.Promoted, error) {
	saved, err := readSavedState(ctx, cluster)
	if errors.Is(err, errNoState) {
		return ends.Promoted{}, fmt.Errorf("%w; --bootstrap-server must name the promoted cluster", err)
	}
	if err != nil {
		return ends.Promoted{}, err
	}
	if len(saved.promotions) == 0 {
		return ends.Promoted{}, errors.New("the standby has not been promoted; run barnabas cluster promote first")
	}
	if unfinished, found := saved.unfinishedPromotion(); found {
		return ends.Promoted{}, fmt.Errorf("the promotion of %s is running or was interrupted; let it finish first", unfinished.describe())
	}
	var backup *journal.Reader
	if store != nil {
		backup, err = journal.Open(ctx, locationOf(store))
		if err == nil {
			err = saved.checkBackup(backup.ID(), backup.Newest().Cluster.ID)
		}
		if err != nil {
			return ends.Promoted{}, fmt.Errorf("--from: %w", err)
		}
	}
	return promotedOf(ctx, saved, backup)
}

// promotedOf describes the finished promotions. The backup may be nil.
func promotedOf(ctx context.Context, saved *savedState, backup *journal.Reader) (ends.Promoted, error) {
	partitions := map[state.PartitionID]ends.Partition{}
	deleted := map[state.ID]bool{}
	var taken, unknown []part
	for number, promotion := range saved.promotions {
		if promotion.Finished.IsZero() {
			continue
		}
		taken = append(taken, promotion.Parts...)
		known := endsOf(saved, number)
		if !promotion.HasEnds {
			derived, expired, err := deriveEnds(ctx, backup, promotion.Parts)
			if err != nil {
				return ends.Promoted{}, err
			}
			known = derived
			unknown = append(unknown, expired...)
		}
		for _, end := range known {
			partitions[end.SourceID()] = end
			deleted[end.Source] = promotion.Deleted
		}
	}
	return ends.Promoted{SourceCluster: saved.standby.Cluster, Partitions: partitions, Deleted: deleted, Takes: selectedBy(taken), EndsUnknown: selectedBy(unknown)}, nil
}

func selectedBy(parts []part) func(name string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(parts, func(p part) bool { return p.selects(name) })
	}
}

// deriveEnds takes the ends of some parts from their points, and returns the parts whose points it cannot get.
func deriveEnds(ctx context.Context, backup *journal.Reader, parts []part) (derived []ends.Partition, unknown []part, err error) {
	if backup == nil {
		return nil, parts, nil
	}
	for _, promoted := range parts {
		point, err := backup.Point(ctx, promoted.Point)
		if errors.Is(err, journal.ErrNoPoint) {
			unknown = append(unknown, promoted)
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read the backup: %w", err)
		}
		for id, t := range point.Topics {
			if !isFollowable(t) || !promoted.selects(t.Name) {
				continue
			}
			for number := range t.Partitions {
				derived = append(derived, ends.Of(point, state.PartitionID{Topic: id, Partition: number}))
			}
		}
	}
	return derived, unknown, nil
}
