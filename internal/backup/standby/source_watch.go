package standby

import (
	"context"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
)

// After a promotion the follower keeps reading the backup, because later points show the records that the source
// still takes under the promoted names. That changes nothing, so it needs no turn as the writer.

// sourceWatch is what a follower remembers between two looks at those records.
type sourceWatch struct {
	lostrecords.Watcher
	// saved is the state after the promotion of the whole cluster, as read when its topic had the offsets savedRange.
	saved      *savedState
	savedRange inspect.Range
	// point is the last one that was examined with that state, or zero.
	point int64
}

// watchPromoted looks at the backup of a promoted cluster until ctx ends.
func (f *Follower) watchPromoted(ctx context.Context) {
	for {
		f.checkPromoted(ctx)
		if !retry.Sleep(ctx, f.options.Interval) {
			return
		}
	}
}

// checkPromoted examines the newest point, unless nothing has changed.
func (f *Follower) checkPromoted(ctx context.Context) {
	err := f.watch.refreshState(ctx, f.options.Cluster)
	if err == nil {
		err = f.refreshBackup(ctx)
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		f.watch.point = 0
		f.reportSource(f.watch.Fail(err))
	case f.watch.point != f.backup.NewestHeader().Number:
		f.examineSource(ctx, f.watch.saved)
	}
}

// refreshState reads the saved state again if it has grown, as it does when excluded topics are promoted later.
func (w *sourceWatch) refreshState(ctx context.Context, cluster *inspect.Cluster) error {
	ranges, err := cluster.Ranges(ctx, inspect.Topic{Name: kafka.StandbyStateTopic, Partitions: 1})
	if err != nil {
		return err
	}
	for _, current := range ranges {
		if w.saved != nil && current == w.savedRange {
			continue
		}
		w.saved, err = readSavedState(ctx, cluster)
		w.savedRange = current
		w.point = 0
	}
	return err
}

// examineSource counts the records of the newest point that the promoted topics lack. The backup must have been read.
func (f *Follower) examineSource(ctx context.Context, saved *savedState) {
	if len(saved.promotions) == 0 {
		return
	}
	point := f.backup.Newest()
	if err := checkPoint(saved, f.backup, point); err != nil {
		f.reportSource(f.watch.Fail(err))
		return
	}
	promoted, err := promotedOf(ctx, saved, f.backup)
	count := f.watch.Fail(err)
	if err == nil {
		count = f.watch.Examine(ctx, f.backup, point, promoted)
	}
	if count.Err == nil {
		f.watch.point = point.Number
	}
	if ctx.Err() == nil {
		f.reportSource(count)
	}
}

// reportSource publishes a count, and logs what is new in it.
func (f *Follower) reportSource(count lostrecords.Count) {
	before := f.Status().SourceOnly
	if count.Err != nil && before.Err == nil {
		f.options.Log.Warn("cannot check whether the source still takes records in promoted topics", "error", count.Err)
	}
	if len(count.Topics) > len(before.Topics) {
		f.options.Log.Error("the source has records that the promoted topics lack; unless this was a drill, save them with barnabas cluster lost-records",
			"topics", len(count.Topics), "records", count.Records())
	}
	f.update(func(s *Status) { s.SourceOnly = count })
}
