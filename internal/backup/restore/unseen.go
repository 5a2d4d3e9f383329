package restore

import (
	"context"
	"time"

	"barnabas/internal/backup/state"
)

// describeUnseenTime reports the time for which the backup was down before the topics were deleted or their
// cluster was lost. A user who names no point expects to get everything except the last seconds, so a longer time
// must be reported (invariant 9).
func (p *Plan) describeUnseenTime(ctx context.Context) error {
	if p.options.Generation != 0 || p.Generation == 0 || p.point.isGeneration() {
		return nil
	}
	newest := p.archive.journal.Newest()
	for _, t := range p.Topics {
		deletion, deleted := newest.Deleted[t.id]
		requested := p.options.At.IsZero() || p.options.At.After(deletion.Noticed)
		if deleted && requested && deletion.LastPoint == p.Generation {
			if err := p.describeDeletionTime(ctx, t, deletion.Noticed); err != nil {
				return sourceError(err)
			}
		}
	}
	if p.options.At.IsZero() && p.Generation == newest.Number && wasDownUntil(p.point, time.Now()) {
		p.describeStoppedBackup(ctx)
	}
	return nil
}

// describeDeletionTime says when a topic was deleted. That is a loss if no round has seen it shortly before.
func (p *Plan) describeDeletionTime(ctx context.Context, t *Topic, noticed time.Time) error {
	seen := p.point.Began
	for next, err := range p.archive.journal.Headers(ctx, p.point.Ended, time.Time{}) {
		if err != nil {
			return err
		}
		if next.Number <= p.Generation {
			continue
		}
		if next.IdleUntil.After(seen) {
			seen = next.IdleUntil
		}
		break
	}
	report := p.note
	// The rounds of 0.4 left no trace if they found no change.
	if recordsIdleRounds := p.point.Cluster.IntervalMs > 0; recordsIdleRounds && noticed.Sub(seen) > allowedLagOf(p.point) {
		report = p.lose
	}
	report("Topic %s was deleted between %s and %s. What was written to it in that time is not in the backup.", t.Source, formatTime(seen), formatTime(noticed))
	return nil
}

// describeStoppedBackup reports that the newest point is older than a running backup would leave it. If the target
// is another cluster, the backup has probably stopped together with the lost one, and a warning is enough. If the
// target is the cluster of the backup, it has gone on without the backup, so topics that have since been deleted
// or have grown are a loss.
func (p *Plan) describeStoppedBackup(ctx context.Context) {
	var gone []string
	for _, t := range p.Topics {
		if p.inPlace && state.ID(p.existing[t.Source].ID) != t.id {
			gone = append(gone, t.Source)
		}
	}
	stopped := formatTime(p.point.Began)
	if len(gone) > 0 {
		p.lose("The backup stopped after %s, and these topics were deleted later: %s. What was written to them in between is not in the backup.", stopped, listNames(gone))
	}
	if unseen := p.countUnseenOffsets(ctx, time.Now()); unseen > 0 {
		p.lose("The backup stopped after %s, and lacks %d offsets that the cluster has. Run it until it has caught up, and restore again.", stopped, unseen)
	} else if !p.inPlace {
		p.warn("The backup stopped after %s. If the cluster ran for longer, its later records are not restored.", stopped)
	}
}

// describeLaterRecords reports the records that the last point of a deleted topic has beyond the plan's point.
// The plan has an older one if another topic was deleted earlier, or an earlier run has used it.
func (p *Plan) describeLaterRecords(t *Topic, last point) {
	namesPoint := p.options.Generation != 0 || !p.options.At.IsZero()
	if namesPoint || len(p.options.Topics) == 0 {
		return
	}
	var later int64
	for number := range last.Topics[t.id].Partitions {
		id := t.partitionID(number)
		later += int64(max(0, last.Partitions[id].End-p.point.Partitions[id].End))
	}
	if later > 0 {
		p.lose("Topic %s lacks the last %d offsets that it had before its deletion. Restore it alone with --generation %d, after deleting any shorter copy or with --as.", t.Source, later, last.Number)
	}
}
