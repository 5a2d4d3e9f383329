package quorum

import (
	"errors"
	"fmt"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/record"
)

// appendControl writes a control batch of the leader after what is pending.
func (q *Quorum) appendControl(records ...metarec.ControlRecord) error {
	b, err := metalog.ControlBatch(record.BatchOptions{LeaderEpoch: q.machine.Epoch()}, q.opts.nowMs(), records...)
	if err != nil {
		return err
	}
	q.publish()
	q.mu.Lock()
	q.queueLocked(b)
	q.mu.Unlock()
	return q.writePending()
}

// writePending writes all queued batches with one sync. Held fetches get them before the
// sync, so that the followers' disks work at the same time as the leader's.
func (q *Quorum) writePending() error {
	batches, reserving := q.takePending()
	if reserving {
		if err := q.log.Reserve(); err != nil {
			return err
		}
	}
	written, lack := q.write(batches)
	if lack != nil && (!vfs.IsFull(lack) || !q.log.Usable() || (q.machine.SoleVoter() && !q.machine.Established())) {
		return lack
	}
	if len(written) > 0 {
		if err := q.commitWritten(written); err != nil {
			return err
		}
	}
	if lack != nil {
		q.cutBack(lack)
	} else if len(batches) > 0 || reserving {
		q.look()
	}
	return nil
}

func (q *Quorum) commitWritten(written []record.Batch) error {
	if err := q.log.LearnVoters(written); err != nil {
		return err
	}
	q.countAppended(written[0].BaseOffset())
	q.releaseFetches()
	if err := q.flush(); err != nil {
		return err
	}
	q.publish()
	return q.deliver(written)
}

func (q *Quorum) takePending() (batches []record.Batch, reserving bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	batches = q.pending
	reserving = q.reserving
	q.pending, q.pendingBytes, q.reserving = nil, 0, false
	return batches, reserving
}

// write appends batches whose offsets were given out already. With an error it gives
// those that were written all the same; the log ends behind them.
func (q *Quorum) write(batches []record.Batch) (written []record.Batch, err error) {
	if len(batches) == 0 {
		return nil, nil
	}
	first := batches[0].BaseOffset()
	if end := q.log.LogEnd(); end != first || q.machine.Role() != raft.Leader {
		panic(fmt.Sprintf("BUG: quorum: the log of a node that is %s ends at %d, and offset %d was given out next", q.machine.Role(), end, first))
	}
	return q.log.AppendLeader(q.machine.Epoch(), batches)
}

// flush makes all that is written durable.
func (q *Quorum) flush() error {
	end := q.log.LogEnd()
	if err := q.log.Flush(end); err != nil {
		return fmt.Errorf("flushing up to offset %d: %w", end, err)
	}
	q.machine.Flushed(end)
	return nil
}

// upgrade is what the loop has published about an upgrade to kraft.version 1.
type upgrade struct {
	voters raft.VoterSet
	err    error // why there can be none now
	queued bool
}

// UpgradeKRaftVersion raises the finalized kraft.version, which moves the voters from the
// configuration into the log. It queues the control records like an append and does not
// wait, so they are committed with the next record that is.
func (q *Quorum) UpgradeKRaftVersion(level int16, validateOnly bool) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	current := q.status.KRaftVersion
	if q.upgrade.queued {
		current = raft.KRaftVersion1
	}
	switch {
	case q.stopped != nil:
		return q.stopped
	case !q.accepting || q.leaving:
		return ErrNotLeader
	case level == current:
		return nil
	case level < current:
		return errors.New("kraft.version cannot be downgraded")
	case level > raft.KRaftVersion1:
		return fmt.Errorf("the highest supported kraft.version is %d", raft.KRaftVersion1)
	case q.upgrade.err != nil || validateOnly:
		return q.upgrade.err
	}
	b, err := metalog.ControlBatch(record.BatchOptions{LeaderEpoch: q.status.Epoch}, q.opts.nowMs(), metalog.KRaftVersionRecord(level), metalog.VotersRecord(q.upgrade.voters))
	if err != nil {
		return err
	}
	q.upgrade.queued = true
	q.queueLocked(b)
	q.signal()
	return nil
}
