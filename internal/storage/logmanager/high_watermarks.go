package logmanager

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// CheckpointHighWatermarks does that chore ahead of its time. It must return before Close is called.
func (d *Dir) CheckpointHighWatermarks() {
	if d.Online() {
		d.choreEnded("checkpoint high watermarks", d.checkpointHighWatermarks())
	}
}

// checkpointHighWatermarks writes the high watermarks if one has moved, and before them their
// leader epochs if one has changed. A crash between the two files leaves an epoch that is ahead,
// which still vouches for the older high watermark. The old copies come last, because a stored
// high watermark is what makes an entry unnecessary.
func (d *Dir) checkpointHighWatermarks() error {
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	var epochs, oldCopies logdir.Entries
	offsetOf := func(p Replica) (kafka.Offset, bool, error) {
		log, _ := p.Log()
		if log == nil {
			return 0, false, nil
		}
		snap := log.Snapshot()
		epoch := kafka.NoOffset
		if p.Replicated() {
			epoch = kafka.Offset(d.CommittedEpoch(p.TopicPartition(), snap))
		}
		epochs = append(epochs, logdir.Entry{Partition: p.TopicPartition(), Offset: epoch})
		oldCopies = d.appendOldCopy(oldCopies, p.TopicPartition(), snap)
		return snap.HighWatermark(), true, nil
	}
	return d.collect(logdir.HighWatermarks, jobHighWatermarks, offsetOf, func(offsets logdir.Entries, s scope) error {
		if err := d.files.writeCollected(logdir.CommittedEpochs, epochs, s); err != nil {
			return err
		}
		if err := d.files.writeCollected(logdir.HighWatermarks, offsets, s); err != nil {
			return err
		}
		return d.files.writeCollected(logdir.OldCopies, oldCopies, s)
	})
}

// CommittedEpoch is the leader epoch of a log's last committed record, or that at the log start if
// the record has been deleted. A log whose records are all gone may have no epoch left, and then
// keeps the one that was last checkpointed. That may be too early, but never too late.
func (d *Dir) CommittedEpoch(tp kafka.TopicPartition, snap *commitlog.Snapshot) kafka.LeaderEpoch {
	epoch := snap.EpochOf(max(snap.HighWatermark()-1, snap.LogStart()))
	emptied := snap.LogStart() > 0 && snap.LogStart() == snap.LogEnd()
	if epoch == kafka.NoLeaderEpoch && emptied && d.files.lists(logdir.CommittedEpochs, tp) {
		return kafka.LeaderEpoch(d.files.offset(logdir.CommittedEpochs, tp))
	}
	return epoch
}

// provenHighWatermark is as much of the checkpointed high watermark as is known to describe a log
// that was just opened. After a crash no file says where the log should end, so it may be an old
// copy whose last records were never committed.
//
// A log that has the committed epoch equals the log of that epoch's leader up to where the epoch
// ends, and that leader had all committed records. Of any other log nothing is known.
func (d *Dir) provenHighWatermark(o LogOptions, snap *commitlog.Snapshot) kafka.Offset {
	tp := o.Partition.TopicPartition()
	stored := d.files.offset(logdir.HighWatermarks, tp)
	if d.clean.Clean || !o.Replicated || !d.files.lists(logdir.CommittedEpochs, tp) {
		return stored
	}
	epoch := kafka.LeaderEpoch(d.files.offset(logdir.CommittedEpochs, tp))
	proven := snap.LogStart()
	if found, end := snap.EndOffsetForEpoch(epoch); found == epoch && snap.EpochOf(end-1) == epoch {
		proven = end
	}
	if proven >= min(stored, snap.LogEnd()) {
		return stored
	}
	d.log.Info("the checkpointed high watermark may belong to other records than this log has, and is lowered", "partition", tp.String(),
		"dir", d.path, "checkpointed", stored, "checkpointed_epoch", epoch, "high_watermark", proven)
	return proven
}
