package logmanager

import (
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// recordOldCopy durably notes that a log which was just opened may end in records that a later leader
// has replaced. A start removes the signs of that, and the next one would trust the log.
//
// A full disk is no error, because retention can free space only in an open log.
func (d *Dir) recordOldCopy(tp kafka.TopicPartition, snap *commitlog.Snapshot) error {
	if snap.HighWatermark() >= snap.LogEnd() {
		return nil
	}
	err := d.files.writeCollected(logdir.OldCopies, logdir.Entries{{Partition: tp, Offset: snap.LogEnd()}}, keepOthers)
	if vfs.IsFull(err) {
		d.Full("record an old copy", tp, err)
		return nil
	}
	return err
}

// MayBeOldCopy reports whether this or an earlier start has suspected an old copy of a log, and
// replication has not confirmed or replaced its last records since.
func (d *Dir) MayBeOldCopy(tp kafka.TopicPartition, snap *commitlog.Snapshot) bool {
	return snap.HighWatermark() < snap.LogEnd() && snap.LogEnd() <= d.files.offset(logdir.OldCopies, tp)
}

// appendOldCopy adds a log's next entry in the checkpoint of old copies, if it has one now.
func (d *Dir) appendOldCopy(entries logdir.Entries, tp kafka.TopicPartition, snap *commitlog.Snapshot) logdir.Entries {
	if !d.files.lists(logdir.OldCopies, tp) {
		return entries
	}
	end := kafka.NoOffset
	if d.MayBeOldCopy(tp, snap) {
		end = snap.LogEnd()
	}
	return append(entries, logdir.Entry{Partition: tp, Offset: end})
}
