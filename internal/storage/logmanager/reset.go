package logmanager

import (
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
)

// A reset of a partition begins a leader epoch, and makes every log from before that epoch invalid. The
// batches of a log show on which side it is. But a log whose records have all been deleted has no epochs
// after a restart, and still has an end that is either right or wrong. So the entry for the last committed
// batch keeps the epoch of the reset while there is no such batch.

// keepsEpochReached reports whether the epoch in a log's entry must not fall. A followed topic counts too,
// because a broker that starts can have metadata from before a reset that it has carried out.
func keepsEpochReached(t *config.Topic) bool { return t.WasReset || t.Followed() }

// EpochReached returns a leader epoch that a replica's log is known to have reached, or NoLeaderEpoch.
func (d *Dir) EpochReached(p kafka.TopicIDPartition) kafka.LeaderEpoch {
	e, _ := d.committed.get(p)
	return e.Epoch
}

// Reset durably raises EpochReached to first. Before that it calls empty, unless that is nil. The replica
// neither leads nor follows meanwhile, and the caller does not hold its append lock.
//
// The checkpoints forget the old records before empty removes them, so that a crash in between does not look
// like a loss. It leaves a part of the old log, which is then reset again.
func (d *Dir) Reset(p kafka.TopicIDPartition, first kafka.LeaderEpoch, empty func() error) error {
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	if empty != nil {
		if err := d.writeEpochReached(p, first, kafka.NoLeaderEpoch); err != nil {
			return err
		}
		if err := d.files.forget([]kafka.TopicPartition{p.TopicPartition()}); err != nil {
			return err
		}
		if err := empty(); err != nil {
			return err
		}
	}
	return d.writeEpochReached(p, first, first)
}

// writeEpochReached replaces an entry from before the epoch first by one that has only an epoch. The caller
// holds checkpointMu.
func (d *Dir) writeEpochReached(p kafka.TopicIDPartition, first, epoch kafka.LeaderEpoch) error {
	if d.EpochReached(p) >= first {
		return nil
	}
	d.setEpochReached(p, epoch)
	err := d.writeCommitted()
	if err != nil {
		d.setEpochReached(p, kafka.NoLeaderEpoch)
	}
	return err
}

func (d *Dir) setEpochReached(p kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
	d.committed.update(p, func(e *committed) {
		*e = committed{Epoch: epoch, Loss: e.Loss}
	})
}

// inheritEpochReached follows the move of a replica to d. The next checkpoint stores the epoch.
func (d *Dir) inheritEpochReached(source *Dir, moved Replica) {
	if _, topic := moved.Log(); keepsEpochReached(topic) {
		d.setEpochReached(moved.ID(), source.EpochReached(moved.ID()))
		d.Revisit(jobHighWatermarks, moved)
	}
}
