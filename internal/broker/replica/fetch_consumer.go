package replica

import (
	"barnabas/internal/protocol/kafka"
)

// debugReplica is the replica id of tools that read from any replica, such as
// replica-verification. They see what a consumer sees.
const debugReplica kafka.BrokerID = -2

// followerFetchVersion is the first Fetch version whose consumers may read from
// followers (KIP-392).
const followerFetchVersion = 11

// forAnyReplica is forClient for a request that a follower may serve too. A partition
// without a leader is not served: its high watermark stands still. Neither is a recovering
// leader, whose log may be too short and would reset the consumer's position.
func (r *role) forAnyReplica(epoch kafka.LeaderEpoch) kafka.ErrorCode {
	code := r.forClient(epoch)
	if code == kafka.ErrNotLeaderOrFollower && r.phase == online && r.leaderID != kafka.NoBroker && !r.recovering && !r.restoring {
		return kafka.ErrNone
	}
	return code
}

// readForConsumer reads one partition, at most limit bytes unless nothing else was read
// yet. It returns true if the partition need not be looked at until it changes.
func (m *Manager) readForConsumer(f *Fetch, e *readEntry, limit int) (done bool) {
	r := e.slot.Value.partition.role.Load()
	code := r.forClient(e.slot.CurrentLeaderEpoch)
	if code != kafka.ErrNone && (f.Request.Version >= followerFetchVersion || f.replica == debugReplica) {
		code = r.forAnyReplica(e.slot.CurrentLeaderEpoch)
	}
	if code != kafka.ErrNone {
		f.read.final = true
		m.tellLeader(e, code)
		return e.refuse(code)
	}
	if id := m.preferredReadReplica(f, e, r); id != kafka.NoBroker {
		f.read.final = true
		e.out.PreferredReadReplica = int32(id)
		e.setOffsets(r.log.Snapshot())
		return false
	}
	return m.readLog(f, e, r, limit)
}

// preferredReadReplica is the follower to which the leader sends the consumer, or
// NoBroker. The leader keeps the consumers of its own rack and those without a rack.
func (m *Manager) preferredReadReplica(f *Fetch, e *readEntry, r *role) kafka.BrokerID {
	if !m.env.followers.rackAware || f.Request.Rack == "" || f.replica == debugReplica || r.code != kafka.ErrNone {
		return kafka.NoBroker
	}
	cluster := m.env.followers.cluster.Load()
	near := func(id kafka.BrokerID) bool {
		b := cluster.Broker(id)
		if b == nil || b.Rack == nil || *b.Rack != f.Request.Rack {
			return false
		}
		_, reachable := b.Endpoint(f.Listener)
		return reachable
	}
	if near(m.env.self) {
		return kafka.NoBroker
	}
	p := e.slot.Value.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader == nil {
		return kafka.NoBroker
	}
	return p.leader.ReadReplica(e.slot.FetchOffset, near)
}
