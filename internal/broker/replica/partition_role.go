package replica

import (
	"errors"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// registration is what the metadata says of a partition.
type registration struct {
	isr.Registration
	leader     kafka.BrokerID
	lastServed kafka.LeaderEpoch // follow sets it; see lastServedAfter
}

// follow lets the partition be what the metadata says. An older registration
// than the one it knows is ignored.
func (p *Partition) follow(reg registration) {
	p.mu.Lock()
	if reg.PartitionEpoch < p.wanted.PartitionEpoch || reg.LeaderEpoch < p.wanted.LeaderEpoch {
		p.mu.Unlock()
		return
	}
	reg.lastServed = lastServedAfter(p.wanted, reg)
	p.trackElectionsLocked(reg)
	p.wanted = reg
	p.assume(*p.role.Load())
}

// resign has the partition led by nobody, until the metadata says something newer.
func (p *Partition) resign() {
	p.mu.Lock()
	p.wanted.leader = kafka.NoBroker
	p.assume(*p.role.Load())
}

// assume takes on the wanted role, with what next says of the log. It is called
// with the append lock and gives it back.
func (p *Partition) assume(next role) {
	old := p.role.Load()
	next.leaderID, next.leaderEpoch = p.wanted.leader, p.wanted.LeaderEpoch
	next.code = kafka.ErrNotLeaderOrFollower
	next.recovering = false
	next.restoring = false
	next.replicated = len(p.wanted.Replicas) > 1
	var e effects
	var err error
	beginsReset := false
	if next.phase == online && p.awaitsResetLocked(&next) {
		// Like a log that is still being opened, this one neither leads nor follows, and is not compared.
		next.leaderID = kafka.NoBroker
		next.leaderEpoch = kafka.NoLeaderEpoch
		beginsReset = !p.flags.has(resetting)
		p.flags.set(resetting, true)
	}
	if next.phase == online {
		err = p.assumeLocked(old, &next)
	}
	p.role.Store(&next)
	p.followLocked(&next)
	p.announceLocked()
	if next.recovering {
		p.env.comparisons.begin(newComparisonLocked(p, &next))
	}
	// Before the registration, the metadata may show a leadership of the previous process.
	serves := next.code == kafka.ErrNone && (p.env.registered.Load() || len(p.wanted.Replicas) == 1)
	begins := serves && p.uncompared
	p.uncompared = p.uncompared && !serves
	if err == nil && next.phase == online {
		next.log.MarkChanged()
		p.advanceLocked(&next, &e)
	}
	p.mu.Unlock()
	if err != nil {
		next.dir.fail("become leader", p.id.TopicPartition(), err)
		return
	}
	if begins {
		p.checkMissingAsLeader(&next)
	}
	if old.leaderEpoch != next.leaderEpoch || old.code != next.code || old.recovering != next.recovering || old.restoring != next.restoring {
		p.endWaits(kafka.ErrNotLeaderOrFollower)
	}
	p.settleNow(e)
	if beginsReset {
		next.dir.submitReset(p)
	}
}

// assumeLocked makes or updates the leader's state, or drops it.
func (p *Partition) assumeLocked(old, next *role) error {
	leading := p.leader != nil && old.leaderEpoch == next.leaderEpoch
	next.recovering = next.leaderID == p.env.self && !leading && p.wanted.Recovery == kafka.Recovering && len(p.wanted.Replicas) > 1
	next.restoring = next.leaderID == p.env.self && !leading && !next.recovering && p.awaitsRestoreLocked(next)
	if next.leaderID != p.env.self || next.recovering || next.restoring {
		p.leader = nil
		p.flags.set(belowMinISR, false)
		p.withdrawInheritedEpochLocked(next.log)
		return nil
	}
	next.code = kafka.ErrNone
	if leading {
		p.keepLeadingLocked()
		return nil
	}
	// No batch is newer than current metadata. Recovery has then read a damaged epoch, which
	// would make the followers truncate their good copies.
	latest := next.log.LatestEpoch()
	if latest < next.leaderEpoch || latest > next.leaderEpoch && p.env.registered.Load() && next.log.LatestEpochIsOneBatch() {
		if err := next.log.AssignEpoch(next.leaderEpoch); err != nil {
			return err
		}
		p.flags.set(inheritedEpoch, !p.env.registered.Load())
	}
	next.epochStart = next.log.LogEnd()
	p.beginLeadingLocked(next)
	return nil
}

// withdrawInheritedEpochLocked follows the end of a leadership. An old copy of the log would otherwise
// claim that an epoch which it never had ends at its end, and so seem to be ahead of the replicas
// that have that epoch's records.
func (p *Partition) withdrawInheritedEpochLocked(log *commitlog.Log) {
	if p.flags.has(inheritedEpoch) {
		p.flags.set(inheritedEpoch, false)
		log.WithdrawEpoch()
	}
}

// settleNow is settle for those who have nothing more urgent to do.
func (p *Partition) settleNow(e effects) {
	var woken purgatory.Woken
	p.settle(e, &woken)
	p.env.wake(&woken)
}

// opened gives the partition its log. From now on it serves. It is false when the
// replica was given up meanwhile: then the log is not its own.
func (p *Partition) opened(log *commitlog.Log) bool {
	p.mu.Lock()
	old := p.role.Load()
	if old.phase != opening {
		p.mu.Unlock()
		return false
	}
	next := *old
	next.phase, next.log = online, log
	log.SetConfig(next.settings.logOf(p.id.Partition))
	next.dir.Watch(p.stored(), log)
	p.flushed.Store(int64(log.RecoveryPoint()))
	p.uncompared = true
	p.lastFlush = p.env.now().Sub(p.env.begun)
	// Nobody may see an open log that is not led yet: to a coordinator that waits
	// for it, its leadership would look like one that is over.
	p.assume(next)
	return true
}

// configure gives the partition other settings.
func (p *Partition) configure(s *settings) {
	var e effects
	p.mu.Lock()
	next := *p.role.Load()
	changesFetcher := p.following != nil && next.settings.flushEach != s.flushEach
	next.settings = s
	p.role.Store(&next)
	if changesFetcher {
		p.beginFollowingLocked(&next)
	}
	p.announceLocked()
	if next.phase == online {
		next.log.SetConfig(s.logOf(p.id.Partition))
		next.log.MarkChanged()
		if p.leader != nil {
			p.leader.SetMinISR(s.topic.MinInsyncReplicas)
		}
		if end := next.log.LogEnd(); s.flushDue(end - p.flushedOffset()) {
			p.wantFlushLocked(end, &e)
		}
		p.advanceLocked(&next, &e)
	}
	p.mu.Unlock()
	p.settleNow(e)
}

// leave ends the partition's service, for good: with phase offline when its
// directory has failed, else with stopped. When it returns, nothing of it touches
// the log any more, which is handed to the caller; it is nil if there is none, or
// if the partition had left before. The exception is the followers' fetches after
// phase offline, so that log is closed by closeOfflineLog.
func (p *Partition) leave(to phase) *commitlog.Log {
	p.mu.Lock()
	next := *p.role.Load()
	if next.phase >= to {
		p.mu.Unlock()
		return nil
	}
	log, code := next.log, kafka.ErrNotLeaderOrFollower
	if to == offline {
		code = kafka.ErrKafkaStorageError
	}
	if next.phase == offline {
		log = nil // was handed out then
	}
	next.stopHandingOver()
	next.handingOver = to == offline && p.followersLackLeaderAcksLocked()
	next.phase, next.code = to, code
	next.recovering = false
	next.restoring = false
	p.leader = nil
	p.flags.set(belowMinISR, false)
	p.role.Store(&next)
	p.followLocked(&next)
	p.announceLocked()
	p.mu.Unlock()
	p.endWaits(code)
	return log
}

// readFailed takes in an error of reading the log, and says what clients are
// told. Bytes that make no sense are the log's trouble alone; an error of the
// system is the directory's.
func (p *Partition) readFailed(r *role, err error) kafka.ErrorCode {
	if now := p.role.Load(); now.phase != online || now.log != r.log {
		return now.gone() // the log was closed or moved under the reader
	}
	if errors.Is(err, vfs.ErrRevoked) {
		return kafka.ErrNotLeaderOrFollower // the log was truncated under the reader
	}
	if errors.Is(err, commitlog.ErrDamaged) {
		return p.damagedCode() // the repair logs it
	}
	if errors.Is(err, commitlog.ErrTxnsInDoubt) {
		return kafka.ErrKafkaStorageError // clients retry it
	}
	if errors.Is(err, commitlog.ErrBelowLocalStart) {
		return kafka.ErrOffsetNotAvailable // the next attempt reads remote storage
	}
	if !commitlog.IsDiskError(err) {
		p.env.log.Error("cannot read a log", "partition", p.id.TopicPartition().String(), "error", err)
		return kafka.ErrCorruptMessage
	}
	r.dir.fail("read", p.id.TopicPartition(), err)
	return kafka.ErrKafkaStorageError
}
