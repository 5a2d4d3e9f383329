package fetchserver

import (
	"log/slog"
	"time"

	"barnabas/internal/base/instant"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/storage/commitlog"
)

// highWatermarkLinger is how long a follower's fetch waits for records when there is only
// a new high watermark to report. Under load the next records carry it, which saves every
// second round trip.
const highWatermarkLinger = 25 * time.Millisecond

// admitFollower checks the sender of a follower's fetch. If it returns false, the request
// is answered and has touched no session.
func (srv *Server) admitFollower(f *Fetch) bool {
	q := f.Request
	if q.ClusterID != nil && *q.ClusterID != f.ClusterID {
		const code = kafka.ErrInconsistentClusterID
		claimed := (*q.ClusterID)[:min(len(*q.ClusterID), 64)]
		srv.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: wrongCluster}, code, "its_cluster_id", claimed)
		a := f.newAnswer()
		a.Response.ErrorCode = int16(code)
		f.Caller.Fetched(f, a)
		return false
	}
	b := srv.opts.Cluster().Broker(f.replica)
	if b == nil || f.replicaEpoch == kafka.NoBrokerEpoch || f.replicaEpoch >= b.Epoch {
		if b != nil {
			f.counts = srv.activity.receive(f.replica)
		}
		srv.throttle.SetRate(srv.opts.Config().Replication.LeaderThrottledRate)
		return true
	}
	const code = kafka.ErrNotLeaderOrFollower
	srv.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: staleBroker}, code, "its_epoch", f.replicaEpoch, "registered_epoch", b.Epoch)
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

// followerReport is the outcome of the last fetch that a session reported to the
// partition's leader state. The zero value asks for a report.
type followerReport struct {
	due    uint32 // Partition.ReportsDue at the time
	inSync bool
}

// current reports whether the same fetch offset need not be reported again. A follower
// outside the ISR always reports, because that is what lets it back in.
func (r followerReport) current(p Partition) bool {
	return r.inSync && r.due == p.ReportsDue()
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
func (srv *Server) readForFollower(f *Fetch, e *readEntry, limit int, woken *purgatory.Woken) (done bool) {
	v := &e.slot.Value
	part := v.partition
	r := part.Role(Replication, e.slot.CurrentLeaderEpoch)
	if code := r.Refusal; code != kafka.ErrNone {
		srv.refuseFollowerEpoch(f, e, r, code)
		return false
	}
	if !v.report.current(part) && !srv.reportFollower(f, e, r, woken) {
		f.read.final = true
		return false
	}
	e.throttled = r.Throttled
	if e.throttled && !v.report.inSync {
		e.delay = srv.throttle.Delay(f.now)
	}
	done = srv.readLog(f, e, r, limit)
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
func (srv *Server) refuseFollowerEpoch(f *Fetch, e *readEntry, r Role, code kafka.ErrorCode) {
	e.refuse(code)
	srv.tellLeader(e, code)
	// A follower that is ahead in the metadata, or whose leader is restoring, would back off after
	// the error. Its fetch waits instead, and the role change that is on its way wakes it.
	waits := code == kafka.ErrUnknownLeaderEpoch || (code == kafka.ErrNotLeaderOrFollower && r.Restoring)
	f.read.final = f.read.final || !waits
	if code == kafka.ErrFencedLeaderEpoch {
		srv.logRefusal(slog.LevelInfo, refusal{replica: f.replica, reason: staleLeader}, code,
			"partition", e.slot.Value.partition.ID().TopicPartition().String(), "its_epoch", e.slot.CurrentLeaderEpoch, "leader_epoch", r.LeaderEpoch)
	}
}

// reportFollower reports the follower's fetch offset to the leader state, if the offset is
// in the local log. Otherwise it fills in the error or the diverging epoch and returns false.
func (srv *Server) reportFollower(f *Fetch, e *readEntry, r Role, woken *purgatory.Woken) bool {
	v := &e.slot.Value
	part := v.partition
	snap := r.Log.Snapshot()
	if code := e.checkOffset(snap, offsetgap.End{}); code != kafka.ErrNone {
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
	at := Position{
		Replica: f.replica, Epoch: f.replicaEpoch, Offset: e.slot.FetchOffset, LogStart: e.slot.LogStartOffset, Time: f.received,
		Checked: r, First: v.report == (followerReport{}),
	}
	var receipt Receipt
	receipt, *woken = part.Report(at, *woken)
	code := kafka.ErrNotLeaderOrFollower
	switch {
	case !receipt.Leading:
	case receipt.Outcome == isr.StaleBroker:
		srv.logRefusal(slog.LevelWarn, refusal{replica: f.replica, reason: staleBroker}, code, "its_epoch", f.replicaEpoch)
	case receipt.Outcome == isr.NotReplica:
		// A replica that a reassignment has just added retries after this error.
		if e.slot.CurrentLeaderEpoch != kafka.NoLeaderEpoch {
			code = kafka.ErrUnknownLeaderEpoch
		}
		srv.logRefusal(slog.LevelInfo, refusal{replica: f.replica, reason: notAssigned}, code, "partition", part.ID().TopicPartition().String())
	default:
		v.report = followerReport{due: receipt.ReportsDue, inSync: receipt.InSync}
		return true
	}
	return e.refuse(code)
}

// followerDeadline is when a follower's fetch is answered unless records arrive first, and
// recheck is when it has to be looked at again, which is not later.
func (srv *Server) followerDeadline(f *Fetch) (deadline, recheck time.Time) {
	deadline = f.deadline
	if srv.hurry.hurried(f.replica, f.now) {
		deadline = instant.Earlier(deadline, f.received.Add(hurriedWait))
	}
	if f.read.highNews {
		linger := highWatermarkLinger
		if srv.rackAware {
			linger = 0 // consumers wait for it on the follower
		}
		deadline = instant.Earlier(deadline, f.received.Add(linger))
	}
	recheck = deadline
	if f.read.uncommitted {
		// A high watermark that moves wakes nobody here. The interval doubles while it
		// stands still.
		recheck = instant.Earlier(recheck, f.received.Add(max(highWatermarkLinger, 2*f.now.Sub(f.received))))
	}
	if f.read.delay > 0 {
		recheck = instant.Earlier(recheck, f.now.Add(f.read.delay))
	}
	return deadline, recheck
}
