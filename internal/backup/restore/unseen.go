package restore

import (
	"context"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
)

// describeUnseenTime reports the time for which the backup was down before the topics were deleted or their
// cluster was lost. A user who names no point expects to get everything except the last seconds, so a longer time
// must be reported (invariant 9).
func (r *review) describeUnseenTime(ctx context.Context) error {
	if r.options.Generation != 0 || r.Generation == 0 || r.point.IsGeneration() {
		return nil
	}
	newest := r.archive.Journal.Newest()
	for _, t := range r.Topics {
		deletion, deleted := newest.Deleted[t.id]
		requested := r.options.At.IsZero() || r.options.At.After(deletion.Noticed)
		if deleted && requested && deletion.LastPoint == r.Generation {
			if err := r.describeDeletionTime(ctx, t, deletion.Noticed); err != nil {
				return archive.SourceError(err)
			}
		}
	}
	if r.options.At.IsZero() && r.Generation == newest.Number && archive.WasDownUntil(r.point, time.Now()) {
		r.describeStoppedBackup(ctx)
	}
	return nil
}

// describeDeletionTime says when a topic was deleted. That is a loss if no round has seen it shortly before.
func (r *review) describeDeletionTime(ctx context.Context, t *Topic, noticed time.Time) error {
	seen := r.point.Began
	for next, err := range r.archive.Journal.Headers(ctx, r.point.Ended, time.Time{}) {
		if err != nil {
			return err
		}
		if next.Number <= r.Generation {
			continue
		}
		if next.IdleUntil.After(seen) {
			seen = next.IdleUntil
		}
		break
	}
	report := r.note
	// The rounds of 0.4 left no trace if they found no change.
	if recordsIdleRounds := r.point.Cluster.IntervalMs > 0; recordsIdleRounds && noticed.Sub(seen) > archive.AllowedLagOf(r.point) {
		report = r.Lose
	}
	report("Topic %s was deleted between %s and %s. What was written to it in that time is not in the backup.", t.Source, archive.FormatTime(seen), archive.FormatTime(noticed))
	return nil
}

// describeStoppedBackup reports that the newest point is older than a running backup would leave it. If the target
// is another cluster, the backup has probably stopped together with the lost one, and a warning is enough. If the
// target is the cluster of the backup, it has gone on without the backup, so topics that have since been deleted
// or have grown are a loss.
func (r *review) describeStoppedBackup(ctx context.Context) {
	var gone []string
	for _, t := range r.Topics {
		if r.inPlace && state.ID(r.existing[t.Source].ID) != t.id {
			gone = append(gone, t.Source)
		}
	}
	stopped := archive.FormatTime(r.point.Began)
	if len(gone) > 0 {
		r.Lose("The backup stopped after %s, and these topics were deleted later: %s. What was written to them in between is not in the backup.", stopped, listNames(gone))
	}
	if unseen := r.countUnseenOffsets(ctx, time.Now()); unseen > 0 {
		r.Lose("The backup stopped after %s, and lacks %d offsets that the cluster has. Run it until it has caught up, and restore again.", stopped, unseen)
	} else if !r.inPlace {
		r.Warn("The backup stopped after %s. If the cluster ran for longer, its later records are not restored.", stopped)
	}
}
