package replica

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/vfs"
	"barnabas/internal/base/wheel"
	"barnabas/internal/base/workers"
	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// A standby's follower resets a partition to load it again from offset 0. The controller begins a leader epoch,
// and stores it as the partition's first epoch in the same batch. So a replica learns of the reset no later than
// of any epoch after it, and can empty its log before it appends in one (invariant 14).
//
// When a reset has returned, no replica serves or leads with an earlier record, and the reset never removes a later
// one. It takes these steps:
//
//   - The client sets barnabas.restore.first.epoch.PARTITION to the partition's next leader epoch, with
//     IncrementalAlterConfigs. Any other value is refused, so a delayed request changes nothing.
//   - The controller stores the key and begins that epoch in one batch. The key is never described, and stays until
//     the topic is deleted, because a replica can return after the release.
//   - A replica with an older log neither leads nor follows. It removes the log's checkpoints and then its
//     segments, so a crash in between is not reported as a loss. On a full disk it waits for space.
//   - The client waits until each replica in the ISR has the epoch, and the leader reports the end 0. Its importers
//     then ignore leaders of earlier epochs.
//
// The leader epochs of a log show whether it is older. A log whose records have all been deleted has none after a
// restart, so each replica also stores the epoch in its entry for the last committed batch. If that entry is lost
// too, such a log keeps its end only if the topic is released and the replica can be elected.
//
// Partitions that are added to a topic during its restore begin in the leader epoch of partition 0.

// resetRetry is the pause after a reset has found the disk full.
const resetRetry = time.Second

// registrationIn is registrationFrom with the first epoch, which is in the topic's configuration.
func (p *Partition) registrationIn(img *image.Image, partition *image.Partition) registration {
	reg := registrationFrom(partition)
	configs := img.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: p.id.Topic})
	if immut.Len(configs) == 0 {
		return reg
	}
	text, _ := immut.Get(configs, kafka.RestoreFirstEpochKey(p.id.Partition))
	// The controller stores no epoch that has not begun. Such a value would make every log invalid.
	if epoch, err := strconv.ParseInt(text, 10, 32); err == nil && kafka.LeaderEpoch(epoch) <= partition.LeaderEpoch {
		reg.FirstEpoch = kafka.LeaderEpoch(epoch)
	}
	return reg
}

// awaitsResetLocked reports whether an open log has yet to be emptied, or to be recorded as valid.
func (p *Partition) awaitsResetLocked(r *role) bool {
	first := p.wanted.FirstEpoch
	return first > 0 && (r.dir.EpochReached(p.id) < first || p.predatesResetLocked(r))
}

// predatesResetLocked reports whether a log has records or offsets from before the last reset.
func (p *Partition) predatesResetLocked(r *role) bool {
	first := p.wanted.FirstEpoch
	latest := r.log.LatestEpoch()
	hasEpochs := latest != kafka.NoLeaderEpoch
	switch {
	case r.log.LogEnd() == 0 || latest >= first:
		return false
	case hasEpochs && r.log.LogStart() < r.log.LogEnd():
		return true
	case r.dir.EpochReached(p.id) >= first:
		return false
	}
	// Nothing shows the age of a log without epochs whose directory has lost its entry, or was written by
	// Apache Kafka. A reset ends only when every electable replica is empty, and the release comes after that.
	return hasEpochs || r.restoreInProgress() || !p.mayBeElected()
}

// mayBeElected reports whether a clean election can choose this replica.
func (p *Partition) mayBeElected() bool {
	reg := p.env.image.Load().Topics.Partition(p.id.ID, p.id.Partition)
	return reg != nil && slices.Contains(slices.Concat(reg.ISR, reg.ELR(), reg.LastKnownELR()), p.env.self)
}

// submitReset has a reset carried out in the background, because it takes several syncs.
func (d *Dir) submitReset(p *Partition) {
	d.resets.submit(workers.Func(func() {
		if d.m.stopping() {
			return
		}
		switch err := d.reset(p); {
		case vfs.IsFull(err):
			d.full("reset", p.id.TopicPartition(), err)
			p.env.wheel.Schedule(new(wheel.Timer), p.env.now().Add(resetRetry), func() { d.submitReset(p) })
			return
		case err != nil && !errors.Is(err, fetcher.ErrNotFollowing):
			d.fail("reset", p.id.TopicPartition(), err)
			return
		}
		p.mu.Lock()
		p.flags.set(resetting, false)
		if r := p.role.Load(); r.phase == online {
			p.assume(*r) // it begins again if the replica has moved, or was reset again
			return
		}
		p.mu.Unlock()
	}))
}

// reset empties the log if it is from before the last reset, and records that it is valid. It keeps no records.
func (d *Dir) reset(p *Partition) error {
	lock := func() *role {
		p.mu.Lock()
		if r := p.role.Load(); r.phase == online && r.dir == d && r.leaderID == kafka.NoBroker {
			return r
		}
		p.mu.Unlock()
		return nil
	}
	r := lock()
	if r == nil {
		return nil
	}
	first := p.wanted.FirstEpoch
	predates := p.predatesResetLocked(r)
	p.mu.Unlock()
	if !predates {
		return d.Reset(p.id, first, nil)
	}
	keepNothing := func(*role) *commitlog.Keeper { return nil }
	return d.Reset(p.id, first, func() error {
		before, err := p.cutLog(lock, keepNothing, func(r *role, _ *commitlog.Keeper) (commitlog.Garbage, error) {
			return r.log.TruncateFullyAndStartAt(0, p.env.now().UnixMilli())
		})
		if err == nil {
			p.env.log.Info("emptied a log, because a standby loads the partition again", "partition", p.id.TopicPartition().String(),
				"first_epoch", first, "previous_log_start", before.LogStart(), "previous_log_end", before.LogEnd())
		}
		return err
	})
}
