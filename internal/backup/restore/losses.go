package restore

import (
	"context"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// countLosses compares what a topic gets with what it had at the point (invariant 9).
func (p *Plan) countLosses(t *Topic) {
	var missing, gaps, newer int64
	known := true
	for number, extent := range t.extents {
		saved, inPoint := p.point.Partitions[t.partitionID(int32(number))]
		known = known && inPoint
		gaps += extent.Gaps
		if t.Kind != state.Tiered {
			missing += saved.Missing()
			continue
		}
		shared := extent.RecordsEnd
		if extent.Diverged >= 0 {
			shared = min(shared, extent.Diverged)
		}
		missing += int64(max(0, saved.Wanted-max(shared, saved.Start)))
		newer += int64(max(0, extent.RecordsEnd-max(saved.Wanted, extent.LogStart)))
	}
	t.Missing = missing + gaps + p.missingFromCuts[t.id]
	switch {
	case t.Kind == state.Unprotected && !known:
		t.Lose("Topic %s is restored empty, because the backup did not protect its records: %s. --exclude leaves it out.", t.Source, t.saved.Reason)
	case t.Kind == state.Unprotected && missing > 0:
		t.Lose("Topic %s is restored empty, and lacks %d offsets, because the backup did not protect its records: %s. --exclude leaves it out.", t.Source, missing, t.saved.Reason)
	case t.Kind == state.Tiered && missing > 0:
		t.Lose("Topic %s lacks the last %d offsets before the restore point, because they are not in its remote segments.", t.Source, missing)
	case missing > 0:
		t.Lose("Topic %s lacks the last %d offsets before the restore point, because the backup had not copied them yet.", t.Source, missing)
	}
	if t.createdEarlier && gaps > 0 {
		t.Lose("Topic %s has gaps of %d offsets, because segments were missing.", t.Source, gaps)
	}
	if t.Kind == state.Tiered && t.saved.Kind == state.Tiered && t.saved.Reason != "" {
		t.Warn("Topic %s is restored only up to its last upload, because the backup did not protect its new records: %s.", t.Source, t.saved.Reason)
	}
	if newer > 0 && t.saved.Partitions > 0 {
		t.Warn("Topic %s also gets %d offsets that were written after the restore point. They are newer than the restored positions and schemas; --at leaves them out.", t.Source, newer)
	}
}

// describePoint says what holds for all topics.
func (r *review) describePoint(ctx context.Context) (err error) {
	if r.Generation == 0 {
		r.Warn("No backup is used. Configurations, ACLs, quotas, the offsets of groups and compacted topics are not restored.")
		return nil
	}
	r.Complete, err = r.archive.LastComplete(ctx, r.point)
	if err != nil && !archive.IsGone(err) {
		return archive.SourceError(err)
	}
	switch {
	case len(r.point.Lacks) == 0:
		r.note("The restore point is complete up to %s. What was acknowledged later is not in it.", archive.FormatTime(r.Complete))
	case r.Complete.IsZero():
		r.note("The restore point is incomplete, and the backup has no complete one before it.")
	default:
		r.note("The restore point is complete only up to %s. Positions and transactions can be that old.", archive.FormatTime(r.Complete))
	}
	for _, lack := range r.point.Lacks {
		r.Lose("Restore point %d lacks %s", r.Generation, lack)
	}
	for _, event := range r.point.Notes {
		r.note("The backup noted: %s", event)
	}
	if skipped := r.point.Cluster.Skipped; len(skipped) > 0 && len(r.options.Topics) == 0 {
		r.note("Groups also read these topics, which the backup does not include: %s.", strings.Join(skipped, ", "))
	}
	r.describeTransactions()
	r.describeLostRanges()
	// A source that has stopped was compared with the point, and had the same offsets.
	mayRepeat := r.point.Cluster.MayRepeat && !r.options.Rules.sourceHasStopped
	if mayRepeat && len(r.positions) > 0 && !r.options.SkipOffsets {
		r.note("The backup did not read the groups' offsets from %s, so exactly-once applications may repeat transactions.", kafka.ConsumerOffsetsTopic)
	}
	if slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.method == byProducer && t.pending() }) {
		r.Warn("Records get new offsets, because the target does not import them. They keep their partitions and timestamps, and the positions of groups are translated. " +
			"Offsets that are stored elsewhere become wrong. Keep clients away until the restore has ended.")
	}
	r.refuseEmptyRestore()
	return r.describeDeletions(ctx)
}

// describeTransactions counts the transactions that had records in the topics and had not committed at the point.
func (r *review) describeTransactions() {
	type transaction struct {
		producer kafka.ProducerID
		epoch    kafka.ProducerEpoch
	}
	open := map[transaction]bool{}
	oldest := r.point.Began
	for _, t := range r.Topics {
		for number := range int32(t.Partitions) {
			for _, txn := range r.point.Partitions[t.partitionID(number)].Transactions {
				if txn.Included {
					continue
				}
				open[transaction{producer: txn.Producer, epoch: txn.Epoch}] = true
				if !txn.Since.IsZero() && txn.Since.Before(oldest) {
					oldest = txn.Since
				}
			}
		}
	}
	if len(open) > 0 {
		r.note("The transactions that were open at the restore point (%d) are left out. The oldest had been open for about %v.", len(open), r.point.Began.Sub(oldest).Round(time.Second))
	}
}
