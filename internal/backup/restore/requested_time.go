package restore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/timecut"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// reachRequestedTime extends the point, which is the last one up to Options.At, to that time (invariant 11).
func (r *resolution) reachRequestedTime(ctx context.Context) error {
	o := r.options
	cut, err := timecut.Cut(ctx, timecut.Request{Archive: r.archive, Base: r.point, At: o.At, Selects: o.selects, SkipOffsets: o.SkipOffsets, Progress: o.Progress})
	if err != nil {
		return err
	}
	r.Add(cut.Findings)
	r.Notes = append(r.Notes, cut.Notes...)
	r.cuts = cut.Cuts
	r.missingFromCuts = cut.Missing
	if len(cut.Cuts) > 0 {
		r.point = cut.Extended
		r.Until = o.At
	}
	if cut.IsPastNewest {
		r.describeTimeAfterNewestPoint(ctx)
	}
	return nil
}

// describeTimeAfterNewestPoint reports what may be missing if the requested time is later than the newest point.
// It is a loss if the target still has the original topics and they have grown, or if the backup must have
// stopped. Otherwise the cluster may only have been idle, and a warning is enough.
func (r *resolution) describeTimeAfterNewestPoint(ctx context.Context) {
	sinceNewest := r.options.At.Sub(r.point.Began)
	if sinceNewest <= archive.AllowedLagOf(r.point) {
		return
	}
	const remedy = "If the cluster still has those records, run the backup until it has caught up, and restore again."
	newest := archive.FormatTime(r.point.Began)
	unseen := r.countUnseenOffsets(ctx, r.options.At)
	stopped := archive.WasDownUntil(r.point, r.options.At)
	switch {
	case unseen > 0:
		r.Lose("The backup ends at %s, and lacks %d offsets of the cluster that are not known to be from after the requested time. %s", newest, unseen, remedy)
	case stopped:
		r.Lose("The backup stopped after %s, which is %v before the requested time. What was written since is not restored. %s", newest, sinceNewest.Round(time.Second), remedy)
	default:
		r.Warn("The backup has no restore point after %s. Either nothing has changed since, or the backup has stopped and lacks the later records.", newest)
	}
}

// countUnseenOffsets asks a target that still has the original topics how far they had grown beyond the
// point by a time. A topic that does not respond counts as unchanged.
func (r *resolution) countUnseenOffsets(ctx context.Context, until time.Time) (unseen int64) {
	ends := map[client.TopicPartition]kafka.Offset{}
	for id, saved := range r.point.Partitions {
		t := r.point.Topics[id.Topic]
		if t.Kind != state.Followed && r.options.selects(t.Name) && state.ID(r.existing[t.Name].ID) == id.Topic {
			ends[client.TopicPartition{Topic: t.Name, Partition: id.Partition}] = archive.IssuedBy(saved)
		}
	}
	if len(ends) == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosticTimeout)
	defer cancel()
	partitions := slices.Collect(maps.Keys(ends))
	latest, latestErr := r.options.Cluster.Admin.ListOffsets(ctx, client.LatestOffset, partitions...)
	firstLater, laterErr := r.options.Cluster.Admin.ListOffsets(ctx, client.TimestampOffset(until.Add(time.Millisecond)), partitions...)
	if err := cmp.Or(latestErr, laterErr); err != nil {
		r.Warn("Cannot check whether the cluster has records that the backup lacks: %v", err)
		return 0
	}
	for partition, end := range ends {
		reached := latest[partition]
		// The lookup finds only the first record that is dated after the time. If that is one which the backup
		// has, it says nothing about the records that the backup lacks, so all of those count.
		if offset, found := firstLater[partition]; found && offset >= int64(end) {
			reached = offset
		}
		unseen += max(0, reached-int64(end))
	}
	return unseen
}
