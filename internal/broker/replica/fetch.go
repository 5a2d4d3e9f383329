package replica

import (
	"time"

	"barnabas/internal/broker/replica/fetchserver"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

type (
	// Fetch is one Fetch request.
	Fetch = fetchserver.Fetch
	// FetchAnswer is the response to it.
	FetchAnswer = fetchserver.Answer
)

// ComparingReplica is the replica id of a broker that compares its log with the one here.
const ComparingReplica = fetchserver.ComparingReplica

// newFetchServer connects package fetchserver to this broker.
func newFetchServer(m *Manager) *fetchserver.Server {
	e := m.env
	return fetchserver.New(fetchserver.Options{
		Self: e.self, Config: e.config, Wheel: e.wheel, Log: e.log, Image: m.image.Load, Cluster: e.cluster.Load,
		OtherLeader: e.otherLeader, Submit: e.answers.submit, RemoteQuota: e.remoteQuota,
		Now:    func() time.Time { return e.now() },
		Random: func() uint32 { return uint32(e.draw()) },
		Wake:   func(woken purgatory.Woken) { e.wake(&woken) },
		Hosted: func(topic string, index int32) (fetchserver.Partition, kafka.ErrorCode) {
			p, code := m.hosted(topic, index)
			if p == nil {
				return nil, code
			}
			return (*servedPartition)(p), code
		},
		ReadRemote: func(h remotelog.History, r remotelog.Read, w remotelog.Waiter) (remotelog.Records, error) {
			return e.remote.Reads.Read(h, r, w)
		},
	})
}

// Fetch takes in a request. See fetchserver.Server.Fetch.
func (m *Manager) Fetch(f *Fetch) { m.env.fetches.Fetch(f) }

// servedPartition implements fetchserver.Partition.
type servedPartition Partition

func (x *servedPartition) ID() *kafka.TopicIDPartition { return &x.id }
func (x *servedPartition) Stopped() bool               { return x.role.Load().phase == stopped }
func (x *servedPartition) ReportsDue() uint32          { return x.reportsDue.Load() }

func (x *servedPartition) Role(access fetchserver.Access, epoch kafka.LeaderEpoch) fetchserver.Role {
	r := x.role.Load()
	refusal := r.forFetch(access, epoch)
	if r.handingOver && access == fetchserver.Replication && (*Partition)(x).servesFollowers(r) {
		refusal = r.checkEpoch(epoch)
	}
	return fetchserver.Role{
		Log: r.log, Leader: r.leaderID, LeaderEpoch: r.leaderEpoch, Refusal: refusal,
		Code: r.code, Gone: r.gone(), Restoring: r.restoring, ClosedToReaders: r.closedToReaders(),
		Reloading: r.isReloading(), ImportEnd: r.settings.importEnd(x.id.Partition),
		Throttled: access == fetchserver.Replication && r.settings.leaderThrottled.Has(x.id.Partition, x.env.self),
	}
}

// forFetch says why a fetch that names a leader epoch is not served, or gives ErrNone.
func (r *role) forFetch(access fetchserver.Access, epoch kafka.LeaderEpoch) kafka.ErrorCode {
	switch {
	case access == fetchserver.LeaderOrFollower:
		return r.forAnyReplica(epoch)
	case access != fetchserver.AnyOnline:
		return r.forClient(epoch)
	case r.phase != online:
		return r.gone()
	}
	return r.checkEpoch(epoch)
}

func (x *servedPartition) Leads(epoch kafka.LeaderEpoch) bool {
	return Led{p: (*Partition)(x), epoch: epoch}.Leads()
}

func (x *servedPartition) Confirm(epoch kafka.LeaderEpoch, done func(kafka.ErrorCode)) {
	Led{p: (*Partition)(x), epoch: epoch}.Confirm(done)
}

func (x *servedPartition) Watchers() (consumers, followers *purgatory.Watchers) {
	return &x.watchers, &x.replicaWatchers
}

func (x *servedPartition) History(snap *commitlog.Snapshot) (h remotelog.History, tiered bool) {
	p := (*Partition)(x)
	return p.history(snap), p.isTiered()
}

func (x *servedPartition) CommittedEpoch(snap *commitlog.Snapshot) kafka.LeaderEpoch {
	return x.role.Load().dir.CommittedEpoch(x.id, snap)
}

func (x *servedPartition) ReadFailed(log *commitlog.Log, err error) kafka.ErrorCode {
	r := x.role.Load()
	if r.log != log {
		return r.gone()
	}
	return (*Partition)(x).readFailed(r, err)
}

func (x *servedPartition) Count(code kafka.ErrorCode, consumedBytes int64) {
	x.traffic.countFetch(code, consumedBytes)
}

func (x *servedPartition) Report(at fetchserver.Position, woken purgatory.Woken) (fetchserver.Receipt, purgatory.Woken) {
	p := (*Partition)(x)
	if p.noteFollowerEnd(at) {
		// A follower that does not count as in sync is served, and reports its position again.
		return fetchserver.Receipt{Leading: true, Outcome: isr.Counted}, woken
	}
	if at.First {
		p.suspectRefetch(at.Checked.Log, at.Replica, at.Offset)
	}
	var changed effects
	receipt := p.followerFetched(at.Checked.LeaderEpoch, at.Fetch, &changed)
	if receipt.Counted() {
		p.env.fetches.Arrived(x, at.Replica)
		p.settle(changed, &woken)
	}
	return receipt, woken
}

func (x *servedPartition) ReadReplica(offset kafka.Offset, rack fetchserver.Rack) kafka.BrokerID {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.leader == nil {
		return kafka.NoBroker
	}
	return x.leader.ReadReplica(offset, rack.Has)
}
