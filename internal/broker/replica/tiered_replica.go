package replica

import (
	"errors"
	"fmt"
	"math"
	"time"

	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
)

var errNotTiered = errors.New("the topic is no longer tiered")

// tieredReplica implements remotelog.Replica.
type tieredReplica struct{ p *Partition }

// announceLocked notifies the observer of the role that has just been stored.
func (p *Partition) announceLocked() {
	switch {
	case p.isTiered() && p.role.Load().phase == online:
		p.flags.set(observed, true)
		p.env.remote.Observer.Hosted(p.id, tieredReplica{p: p})
	case p.flags.has(observed):
		p.flags.set(observed, false)
		p.env.remote.Observer.Left(p.id)
	}
}

// reportChangeLocked notifies the observer that a tiered leader may have something to upload or delete.
func (p *Partition) reportChangeLocked() {
	if p.flags.has(observed) && p.leader != nil {
		p.env.remote.Observer.Changed(p.id)
	}
}

// coveredFunc returns logmanager.Options.Covered.
func (m *Manager) coveredFunc() func(logmanager.Replica, *commitlog.Snapshot) kafka.Offset {
	if m.env.remote == nil {
		return nil
	}
	return func(stored logmanager.Replica, snap *commitlog.Snapshot) kafka.Offset {
		covered, err := m.env.remote.Catalog.Covered(stored.(storedReplica).p.history(snap), snap.LocalStart())
		if err != nil {
			return kafka.NoOffset
		}
		return covered
	}
}

// View implements remotelog.Replica.
func (t tieredReplica) View() (view remotelog.View, err error) {
	for range staleLimit {
		view, err = t.tryView()
		if !errors.Is(err, commitlog.ErrStale) {
			break
		}
	}
	return view, err
}

func (t tieredReplica) tryView() (remotelog.View, error) {
	p := t.p
	p.mu.Lock()
	r := p.role.Load()
	if err := r.checkTiered(); err != nil {
		p.mu.Unlock()
		return remotelog.View{}, err
	}
	snap := r.log.Snapshot()
	allInSync := p.leader != nil && p.leader.AllInSync()
	p.mu.Unlock()
	view := remotelog.View{
		History:     p.history(snap),
		LeaderEpoch: r.leaderEpoch,
		Leads:       p.checkUploader(r, r.leaderEpoch) == nil,
		LastStable:  snap.LastStableOffset(),
		AllInSync:   allInSync,
		Sealed:      make([]remotelog.LocalSegment, 0, snap.SealedSegments()),
		ActiveSize:  snap.Size(),
		Policy:      policyOf(&r.settings.topic),
	}
	snap.SealedSizes(func(base, next kafka.Offset, size int64) {
		view.Sealed = append(view.Sealed, remotelog.LocalSegment{Start: base, Next: next, Size: size})
		view.ActiveSize -= size
	})
	for i := range view.Sealed {
		var err error
		view.Sealed[i].MaxTimestamp, err = snap.LargestTimestamp(i)
		if err != nil {
			return remotelog.View{}, p.tieredReadFailed(r, err)
		}
	}
	return view, nil
}

func (r *role) checkTiered() error {
	switch {
	case r.phase != online:
		return r.gone()
	case !r.settings.log.Tiered:
		return errNotTiered
	}
	return nil
}

// checkUploader says why the replica may not change remote storage as the leader of an epoch. Until
// this process is registered, its leaderships and topic configurations may be long out of date.
func (p *Partition) checkUploader(r *role, epoch kafka.LeaderEpoch) error {
	if code := r.forWriter(epoch); code != kafka.ErrNone {
		return code
	}
	if !p.env.registered.Load() {
		return kafka.ErrNotLeaderOrFollower
	}
	return r.checkTiered()
}

// tieredReadFailed takes the directory offline after an error of the disk, and returns err.
func (p *Partition) tieredReadFailed(r *role, err error) error {
	if commitlog.IsDiskError(err) {
		_ = p.readFailed(r, err) // the code is for clients
	}
	return err
}

func policyOf(t *config.Topic) remotelog.Policy {
	policy := remotelog.Policy{
		Retention:      -1,
		RetentionBytes: -1,
		CopyDisabled:   t.RemoteLogCopyDisable,
		CopyLag:        durationOf(t.RemoteCopyLagMs),
		CopyLagBytes:   t.RemoteCopyLagBytes,
	}
	if t.Delete {
		policy.Retention = durationOf(t.RetentionMs)
		policy.RetentionBytes = t.RetentionBytes
	}
	return policy
}

// durationOf converts milliseconds without overflow.
func durationOf(ms int64) time.Duration {
	return time.Duration(max(-1, min(ms, math.MaxInt64/int64(time.Millisecond)))) * time.Millisecond
}

// Open implements remotelog.Replica. The segment is synced first: after a power cut the log must not
// end below what remote storage has.
func (t tieredReplica) Open(epoch kafka.LeaderEpoch, start kafka.Offset) (remotelog.Upload, error) {
	p := t.p
	r := p.role.Load()
	if err := p.checkUploader(r, epoch); err != nil {
		return remotelog.Upload{}, err
	}
	snap := r.log.Snapshot()
	end := kafka.NoOffset
	snap.SealedSizes(func(base, next kafka.Offset, _ int64) {
		if base == start {
			end = next
		}
	})
	if end < 0 || end > snap.LastStableOffset() {
		return remotelog.Upload{}, fmt.Errorf("no sealed segment begins at offset %d and ends at or below the last stable offset %d", start, snap.LastStableOffset())
	}
	if err := t.awaitSynced(epoch, end); err != nil {
		return remotelog.Upload{}, err
	}
	files, err := snap.HoldSealed(start)
	if err != nil {
		return remotelog.Upload{}, fmt.Errorf("segment %d: %w", start, p.tieredReadFailed(r, err))
	}
	// A leader does not truncate, so the files are those of its history if it still leads.
	if err := p.checkUploader(p.role.Load(), epoch); err != nil {
		files.Log.Release()
		return remotelog.Upload{}, err
	}
	return remotelog.Upload{
		Log:     files.Log,
		Release: files.Log.Release,
		Indexes: remotelog.Indexes{
			Offset:           files.OffsetIndex,
			Time:             files.TimeIndex,
			ProducerSnapshot: files.ProducerSnapshot,
			LeaderEpochs:     files.LeaderEpochs,
			Txn:              files.TxnIndex,
		},
	}, nil
}

// awaitSynced returns when the offsets below end are synced, or the leadership is over.
func (t tieredReplica) awaitSynced(epoch kafka.LeaderEpoch, end kafka.Offset) error {
	p := t.p
	for p.stored().Flush(end) < end {
		if err := p.checkUploader(p.role.Load(), epoch); err != nil {
			return err
		}
		p.awaitFlush()
	}
	return nil
}

// ReportDamage implements remotelog.Replica.
func (t tieredReplica) ReportDamage(start kafka.Offset) {
	if r := t.p.role.Load(); r.phase == online {
		r.log.Snapshot().Suspect(start)
	}
}

// RaiseLogStart implements remotelog.Replica. Followers learn the log start from their next fetch.
func (t tieredReplica) RaiseLogStart(epoch kafka.LeaderEpoch, offset kafka.Offset) error {
	p := t.p
	d, err := t.raiseInMemory(epoch, offset)
	if err != nil {
		return err
	}
	p.logStartMoved()
	written := make(chan error, 1)
	d.keepLogStarts(func(err error) {
		p.endKeepingStart(offset)
		written <- err
	})
	p.env.runScheduled()
	if err := <-written; err != nil {
		return err
	}
	if stored := d.StoredLogStart(p.id.TopicPartition()); stored < offset {
		return fmt.Errorf("the log start %d could not be written to %s: the disk is full, or the replica has changed", offset, d.Path())
	}
	return nil
}

// raiseInMemory returns the directory that has to write the new log start.
func (t tieredReplica) raiseInMemory(epoch kafka.LeaderEpoch, offset kafka.Offset) (*Dir, error) {
	p := t.p
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.role.Load()
	if err := p.checkUploader(r, epoch); err != nil {
		return nil, err
	}
	before := r.log.LogStart()
	if err := r.log.IncrementLogStart(offset); err != nil {
		return nil, fmt.Errorf("log start %d with high watermark %d: %w", offset, r.log.HighWatermark(), err)
	}
	p.appended = true // the epochs that ended are to leave their file
	p.beginKeepingStartLocked(before)
	return r.dir, nil
}
