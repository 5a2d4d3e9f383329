package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

const (
	// stepTimeout is how long a step waits for a partition that has no leader or a large backlog.
	stepTimeout = 30 * time.Second
	// maxRetries limits the attempts of a round after the first.
	maxRetries = 3
	// The settings are read again after settingsIntervalFactor times the time that they took, and at the latest after
	// maxSettingsAge. A small cluster that returns them in 10 ms is asked again after a second, and one that takes 2 s
	// after a minute.
	settingsIntervalFactor = 100
	maxSettingsAge         = time.Minute
)

// round is the state of one attempt of a round. Each attempt gets a new one, and the last attempt is published.
type round struct {
	*session
	diagnostics
	readings
	began time.Time
	// retryReason is set if the cluster has changed so that the order of invariant 3 may not hold. Another attempt can
	// then be a cut. blockedBy is set if a topic or partition cannot be read, for example because it has no leader.
	// The round then makes no further attempt.
	retryReason, blockedBy error
	// learnedRole is set if the attempt has recognized the role of a topic. The role decides in which step the topic's
	// end is read, so that end may have been read in the wrong step.
	learnedRole bool
	// removedTopics has the names of the topics whose deletion this attempt has noticed.
	removedTopics map[string]bool
	// committed has the groups' offsets from OffsetFetch. It is nil if __consumer_offsets is followed.
	committed    *requestedPositions
	shareOffsets requestedPositions
	// commitTimes has the time of each commit that has given a group a new position in this attempt.
	commitTimes map[state.PositionKey]kafka.TimestampMs
}

// round makes attempts until one is a cut, one is blocked, or maxRetries is used up. It publishes the last attempt in
// each of these cases, so that one unavailable partition does not leave the others unprotected.
func (s *session) round(ctx context.Context) (Result, error) {
	var r *round
	for range 1 + maxRetries {
		r = &round{session: s, began: s.now(), removedTopics: map[string]bool{}}
		if err := r.run(ctx); err != nil {
			return Result{}, err
		}
		s.lastEnded = s.now()
		r.evaluateAttempt()
		if r.retryReason == nil || r.blockedBy != nil {
			break
		}
	}
	err := r.readUncopied(ctx)
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return Result{}, err
	}
	return r.publish(ctx)
}

// run takes the steps of one attempt, in the order of invariant 3.
//
// A client cannot read all partitions at one instant, so the attempt reads what depends on other data before it reads
// that data. A Streams application purges input only after it has committed a position past it, so log starts are read
// before positions. A program commits a position only after it has written its output, so positions are read before
// the ends of ordinary topics. A schema is registered before a record uses it, so the ends of schema topics are read
// last.
//
// A step returns an error only if the whole round fails. The failure of one partition is recorded in its err, and the
// later steps skip that partition.
func (r *round) run(ctx context.Context) error {
	steps := []func(context.Context) error{
		r.prepare,
		r.readStarts, r.readRequestedPositions,
		r.awaitMarkers,
		r.list, r.readFirstEnds, r.readLaterEnds,
		r.readPositionEnds,
		r.list, r.readRecordEnds,
		r.readSchemaEnds,
		r.checkHistories, r.fetch, r.explainUnsent, r.findVersion1,
		r.readSettingsOfNewTopics,
	}
	for _, step := range steps {
		// A canceled request must not count as something that the point lacks.
		if err := step(ctx); err != nil || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
	}
	return nil
}

// prepare learns what can be learned before the order of the steps matters.
func (r *round) prepare(ctx context.Context) error {
	if r.listing.Topics == nil {
		if err := r.list(ctx); err != nil {
			return err
		}
	}
	r.readSettings(ctx)
	r.chooseFollowing()
	// No offset has been read yet, so the changes found so far need no other attempt. A new topic whose configuration
	// could not be read is tried again by the next listing.
	r.retryReason = nil
	r.blockedBy = nil
	clear(r.removedTopics)
	for p := range r.partitionsToFetch {
		p.attemptState = attemptState{start: p.Start, epoch: kafka.NoLeaderEpoch, err: p.topic.metadataErr, wasSparse: p.Progress.Sparse}
	}
	return nil
}

// readSettings reads the settings and the configurations of the topics, if they are due.
func (r *round) readSettings(ctx context.Context) {
	began := r.now()
	if began.Before(r.settingsDue) {
		return
	}
	transient := r.refreshTopicConfigs(ctx)
	r.settings = r.admin.settings(ctx, r.settings, r.listing.Topics)
	r.hasNewTopics = false
	r.settingsDue = r.now()
	if !transient && !r.settings.transient {
		r.settingsDue = r.settingsDue.Add(min(settingsIntervalFactor*r.settingsDue.Sub(began), maxSettingsAge))
	}
}

// readSettingsOfNewTopics keeps a topic from being in a point without its ACLs.
func (r *round) readSettingsOfNewTopics(ctx context.Context) error {
	if r.hasNewTopics {
		r.settings = r.admin.settings(ctx, r.settings, r.listing.Topics)
		r.hasNewTopics = r.settings.transient
	}
	return nil
}

func (r *round) readStarts(ctx context.Context) error {
	return r.readOffsets(ctx, kafka.TimestampEarliest, func(*partition) bool { return true }, func(p *partition, o kafka.Offset) { p.start = o })
}

func (r *round) readRequestedPositions(ctx context.Context) error {
	if r.offsetsTopic == nil {
		r.committed = new(r.admin.committedOffsets(ctx))
	}
	r.shareOffsets = r.admin.shareOffsets(ctx)
	return nil
}

// awaitMarkers waits for the markers of the transactions that have already committed. A commit is acknowledged before
// its markers are written, so without the wait an acknowledged transaction could look open and be left out.
func (r *round) awaitMarkers(ctx context.Context) error {
	err := r.logs.AwaitMarkers(ctx, stepTimeout)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		r.warn("The cluster cannot list transactions, so one that has just committed can count as open.")
	} else {
		r.lack("the transactions that have just committed", err)
	}
	return nil
}

func (r *round) readFirstEnds(ctx context.Context) error {
	return r.readOffsets(ctx, kafka.TimestampLatest, func(*partition) bool { return true }, func(p *partition, o kafka.Offset) { p.firstEnd = o })
}

func (r *round) readPositionEnds(ctx context.Context) error {
	return r.readEnds(ctx, func(p *partition) bool { return p.topic.holdsPositions() })
}

// readRecordEnds reads the ends of the topics that hold neither positions nor schemas. A partition with positions that
// the second listing has added has missed its step. Its end would be too new, so it fails the attempt.
func (r *round) readRecordEnds(ctx context.Context) error {
	for p := range r.partitionsToFetch {
		if p.topic.holdsPositions() && !p.hasEnd && p.err == nil {
			p.fail(fmt.Errorf("%w: it is new", source.ErrChanged))
		}
	}
	return r.readEnds(ctx, func(p *partition) bool { return !p.hasEnd && p.topic.Role != state.Schemas })
}

// readSchemaEnds waits for markers again, because a registry can write in transactions.
func (r *round) readSchemaEnds(ctx context.Context) error {
	if slices.ContainsFunc(r.topics, func(t *topic) bool { return t.Role == state.Schemas }) {
		if err := r.awaitMarkers(ctx); err != nil {
			return err
		}
	}
	return r.readEnds(ctx, func(p *partition) bool { return !p.hasEnd })
}

func (r *round) readEnds(ctx context.Context, chosen func(*partition) bool) error {
	return r.readOffsets(ctx, kafka.TimestampLatest, chosen, func(p *partition, o kafka.Offset) {
		p.end = o
		p.hasEnd = true
		p.Wanted = o
		p.Issued = max(p.Issued, o)
	})
}

// readOffsets asks for an offset of the chosen partitions that have not failed. All offsets of a
// partition in one attempt are from one leader.
func (r *round) readOffsets(ctx context.Context, which kafka.TimestampMs, chosen func(*partition) bool, set func(*partition, kafka.Offset)) error {
	var partitions []*partition
	var queries []source.Query
	for p := range r.partitionsToFetch {
		if p.err == nil && chosen(p) {
			partitions = append(partitions, p)
			queries = append(queries, source.Query{Partition: p.id, Time: which})
		}
	}
	offsets, err := r.logs.Offsets(ctx, queries, stepTimeout)
	if err != nil {
		return err
	}
	for i, p := range partitions {
		switch o := offsets[i]; {
		case o.Err != nil:
			p.fail(o.Err)
		case p.epoch != kafka.NoLeaderEpoch && p.epoch != o.LeaderEpoch:
			p.fail(fmt.Errorf("%w: it has a new leader", source.ErrChanged))
		default:
			p.epoch = o.LeaderEpoch
			set(p, o.Offset)
		}
	}
	return nil
}

// evaluateAttempt decides from the partitions whether the attempt is a cut, and whether another attempt can be one.
//
// A partition that the backup has no permission to read does not prevent a cut, because waiting would not help. If it
// belongs to __consumer_offsets, the next attempt uses OffsetFetch. A sparse partition needs another attempt, because
// the records that replace the compacted ones may be above the end that this attempt has read (invariant 6).
func (r *round) evaluateAttempt() {
	r.backlog = false
	var refusal error
	for p := range r.partitionsToFetch {
		r.backlog = r.backlog || (p.gotBatches && errors.Is(p.err, source.ErrBacklog))
		switch {
		case p.isDenied() && p.topic == r.offsetsTopic:
			refusal = p.err
		case p.isDenied():
		case errors.Is(p.err, source.ErrChanged):
			r.requestRetry("partition %s: %w", p, p.err)
		case p.err != nil:
			r.blockedBy = cmp.Or(r.blockedBy, fmt.Errorf("partition %s: %w", p, p.err))
		case r.hasUnsentCommits(p):
			refusal = errUnsentCommits
		case p.sparse:
			r.requestRetry("partition %s was compacted during the round", p)
		}
	}
	if refusal != nil {
		r.stopFollowing(refusal)
	}
	if !r.isCut() {
		// The leaders or topics may have changed, so the next attempt begins with a new listing.
		r.listing.Topics = nil
	}
}

// requestRetry records that the attempt is no cut, and asks for another one. The attempt still takes its remaining
// steps. Only the first reason is kept.
func (r *round) requestRetry(format string, args ...any) {
	if r.retryReason == nil {
		r.retryReason = fmt.Errorf(format, args...)
	}
}

// isCut reports whether the attempt has read all partitions that it may read, in the right order.
func (r *round) isCut() bool { return r.retryReason == nil && r.blockedBy == nil }
