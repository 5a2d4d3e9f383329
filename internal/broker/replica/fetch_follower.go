package replica

import (
	"log/slog"
	"time"

	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// highWatermarkLinger is how long a follower's fetch waits for records when there is only
// a new high watermark to report. Under load the next records carry it, which saves every
// second round trip.
const highWatermarkLinger = 25 * time.Millisecond

// The reasons for which a follower's fetch is refused.
const (
	wrongCluster = "it belongs to another cluster"
	staleBroker  = "its broker epoch is older than the registered one"
	staleLeader  = "its leader epoch is older than the partition's"
	notAssigned  = "it is not a replica of the partition"
)

// admitFollower checks the sender of a follower's fetch. If it returns false, the request
// is answered and has touched no session.
func (m *Manager) admitFollower(f *Fetch) bool {
	q := f.Request
	if q.ClusterID != nil && *q.ClusterID != f.ClusterID {
		const code = kafka.ErrInconsistentClusterID
		claimed := (*q.ClusterID)[:min(len(*q.ClusterID), 64)]
		m.env.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: wrongCluster}, code, "its_cluster_id", claimed)
		a := f.newAnswer()
		a.Response.ErrorCode = int16(code)
		f.Caller.Fetched(f, a)
		return false
	}
	b := m.env.followers.cluster.Load().Broker(f.replica)
	if b == nil || f.replicaEpoch == kafka.NoBrokerEpoch || f.replicaEpoch >= b.Epoch {
		m.env.followers.throttle.SetRate(m.config().Replication.LeaderThrottledRate)
		return true
	}
	const code = kafka.ErrNotLeaderOrFollower
	m.env.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: staleBroker}, code, "its_epoch", f.replicaEpoch, "registered_epoch", b.Epoch)
	a := f.newAnswer()
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			p := newFetchPartition(t.Partitions[j].Partition)
			p.ErrorCode = int16(code)
			a.add(t.Topic, t.TopicID, p, commitlog.Slice{})
		}
	}
	f.Caller.Fetched(f, a)
	return false
}

// adoptSession has every partition of the session reported again if the follower has
// registered anew since its last request.
func (f *Fetch) adoptSession() {
	v := &f.session.Value
	if v.replica == f.replica && v.replicaEpoch == f.replicaEpoch {
		return
	}
	v.replica = f.replica
	v.replicaEpoch = f.replicaEpoch
	for slot := range f.session.All {
		slot.Value.report = followerReport{}
		v.pending.Add(slot.Number())
	}
}

// readForFollower is readForConsumer for a follower: it reports the follower's position to
// the leader state and reads up to the log end.
func (m *Manager) readForFollower(f *Fetch, e *readEntry, limit int, woken *purgatory.Woken) (done bool) {
	v := &e.slot.Value
	part := v.partition
	r := part.role.Load()
	if code := r.forClient(e.slot.CurrentLeaderEpoch); code != kafka.ErrNone {
		m.refuseFollowerEpoch(f, e, r, code)
		return false
	}
	if !v.report.current(part) && !m.reportFollower(f, e, r, woken) {
		f.read.final = true
		return false
	}
	e.throttled = r.settings.leaderThrottled.Has(part.id.Partition, m.env.self)
	if e.throttled && !v.report.inSync {
		e.delay = m.env.followers.throttle.Delay(f.now)
	}
	done = m.readLog(f, e, r, limit)
	if e.out.ErrorCode != 0 {
		return false
	}
	if e.delay > 0 && !done {
		f.read.delay = e.delay
	}
	if e.slot.LogStartMoved(kafka.Offset(e.out.LogStartOffset)) {
		f.read.final = true // DeleteRecords waits for the follower to learn it
	}
	known := e.slot.KnownHighWatermark(f.session.Incremental())
	f.read.highNews = f.read.highNews || kafka.Offset(e.out.HighWatermark) > known
	if known < e.slot.FetchOffset {
		f.read.uncommitted = true
		return false
	}
	return done && v.report.inSync
}

// refuseFollowerEpoch refuses a partition that this node does not lead in the epoch that
// the follower names.
func (m *Manager) refuseFollowerEpoch(f *Fetch, e *readEntry, r *role, code kafka.ErrorCode) {
	e.refuse(code)
	m.tellLeader(e, code)
	// A follower that is ahead in the metadata, or whose leader is restoring, would back off after
	// the error. Its fetch waits instead, and the role change that is on its way wakes it.
	waits := code == kafka.ErrUnknownLeaderEpoch || (code == kafka.ErrNotLeaderOrFollower && r.restoring)
	f.read.final = f.read.final || !waits
	if code == kafka.ErrFencedLeaderEpoch {
		m.env.logRefusal(slog.LevelInfo, refusal{replica: f.replica, reason: staleLeader}, code,
			"partition", e.slot.Value.partition.id.TopicPartition().String(), "its_epoch", e.slot.CurrentLeaderEpoch, "leader_epoch", r.leaderEpoch)
	}
}

// reportFollower reports the follower's fetch offset to the leader state, if the offset is
// in the local log. Otherwise it fills in the error or the diverging epoch and returns false.
func (m *Manager) reportFollower(f *Fetch, e *readEntry, r *role, woken *purgatory.Woken) bool {
	v := &e.slot.Value
	part := v.partition
	snap := r.log.Snapshot()
	if code := e.checkOffset(snap); code != kafka.ErrNone {
		return e.refuse(code)
	}
	if e.out.DivergingEpoch.Epoch >= 0 {
		return false
	}
	if e.slot.FetchOffset < snap.LocalStart() {
		// The offsets stay in the response: Apache Kafka's follower takes the log start from it.
		e.out.ErrorCode = int16(kafka.ErrOffsetMovedToTieredStorage)
		return false
	}
	if v.report == (followerReport{}) {
		part.suspectRefetch(r, f.replica, e.slot.FetchOffset)
	}
	var changed effects
	report, verdict, leading := part.followerFetched(r, isr.Fetch{
		Replica: f.replica, Epoch: f.replicaEpoch, Offset: e.slot.FetchOffset, LogStart: e.slot.LogStartOffset, Time: f.received,
	}, &changed)
	code := kafka.ErrNotLeaderOrFollower
	switch {
	case !leading:
	case verdict == isr.StaleBroker:
		m.env.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: staleBroker}, code, "its_epoch", f.replicaEpoch)
	case verdict == isr.NotReplica:
		// A replica that a reassignment has just added retries after this error.
		if e.slot.CurrentLeaderEpoch != kafka.NoLeaderEpoch {
			code = kafka.ErrUnknownLeaderEpoch
		}
		m.env.logRefusal(slog.LevelInfo, refusal{replica: f.replica, reason: notAssigned}, code, "partition", part.id.TopicPartition().String())
	default:
		v.report = report
		m.env.followers.arrived(part, f.replica)
		part.settle(changed, woken)
		return true
	}
	return e.refuse(code)
}

// followerDeadline is when a follower's fetch is answered unless records arrive first, and
// recheck is when it has to be looked at again, which is not later.
func (m *Manager) followerDeadline(f *Fetch) (deadline, recheck time.Time) {
	deadline = f.deadline
	if m.env.followers.hurried(f.replica, f.now) {
		deadline = earlier(deadline, f.received.Add(hurriedWait))
	}
	if f.read.highNews {
		linger := highWatermarkLinger
		if m.env.followers.rackAware {
			linger = 0 // consumers wait for it on the follower
		}
		deadline = earlier(deadline, f.received.Add(linger))
	}
	recheck = deadline
	if f.read.uncommitted {
		// A high watermark that moves wakes nobody here. The interval doubles while it
		// stands still.
		recheck = earlier(recheck, f.received.Add(max(highWatermarkLinger, 2*f.now.Sub(f.received))))
	}
	if f.read.delay > 0 {
		recheck = earlier(recheck, f.now.Add(f.read.delay))
	}
	return deadline, recheck
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
