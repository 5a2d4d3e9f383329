package fetchserver

import (
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// DebugReplica is the replica id of tools that read from any replica, such as
// replica-verification. They see what a consumer sees.
const DebugReplica kafka.BrokerID = -2

// followerFetchVersion is the first Fetch version whose consumers may read from
// followers (KIP-392).
const followerFetchVersion = 11

// readForConsumer reads one partition, at most limit bytes unless nothing else was read
// yet. It returns true if the partition need not be looked at until it changes.
func (srv *Server) readForConsumer(f *Fetch, e *readEntry, limit int) (done bool) {
	access := LeaderOnly
	if f.Request.Version >= followerFetchVersion || f.replica == DebugReplica {
		access = LeaderOrFollower
	}
	r := e.slot.Value.partition.Role(access, e.slot.CurrentLeaderEpoch)
	if srv.waitsForReload(f, e, r) {
		e.out.HighWatermark = int64(e.slot.FetchOffset)
		e.out.LastStableOffset = int64(e.slot.FetchOffset)
		return false
	}
	if r.ClosedToReaders && r.Refusal == kafka.ErrNone && f.replica != DebugReplica {
		// Every client retries this error, and some do so at once. It can last for hours, so the fetch waits.
		return e.refuse(kafka.ErrNotLeaderOrFollower)
	}
	if code := r.Refusal; code != kafka.ErrNone {
		f.read.final = true
		srv.tellLeader(e, code)
		return e.refuse(code)
	}
	if id := srv.preferredReadReplica(f, e, r); id != kafka.NoBroker {
		f.read.final = true
		e.out.PreferredReadReplica = int32(id)
		e.setOffsets(r.Log.Snapshot())
		return false
	}
	return srv.readLog(f, e, r, limit)
}

// lastVersionWithoutRetries is the highest Fetch version of kafka-go.
const lastVersionWithoutRetries = 10

// waitsForReload reports whether a consumer waits as at the log end, in place of an error, while a standby loads a
// partition of its topic again. After any error kafka-go lists the offsets, and it fails after three refusals, which
// take half a second. It also does so after an empty response whose high watermark is not its position.
func (srv *Server) waitsForReload(f *Fetch, e *readEntry, r Role) bool {
	if !r.Reloading || !f.fromConsumer() || f.Request.Version > lastVersionWithoutRetries {
		return false
	}
	// The leader does not lead while it empties its log.
	if r.Refusal == kafka.ErrNotLeaderOrFollower {
		other, _ := srv.opts.OtherLeader(e.slot.Topic, e.slot.Index)
		return other == kafka.NoBroker
	}
	return r.Refusal == kafka.ErrNone
}

// preferredReadReplica is the follower to which the leader sends the consumer, or
// NoBroker. The leader keeps the consumers of its own rack and those without a rack.
func (srv *Server) preferredReadReplica(f *Fetch, e *readEntry, r Role) kafka.BrokerID {
	if !srv.rackAware || f.Request.Rack == "" || f.replica == DebugReplica || r.Code != kafka.ErrNone {
		return kafka.NoBroker
	}
	rack := Rack{cluster: srv.opts.Cluster(), name: f.Request.Rack, listener: f.Listener}
	if rack.Has(srv.opts.Self) {
		return kafka.NoBroker
	}
	return e.slot.Value.partition.ReadReplica(e.slot.FetchOffset, rack)
}

// Rack is the rack of a consumer.
type Rack struct {
	cluster        *image.Cluster
	name, listener string
}

// Has reports whether a broker is in the rack and has the consumer's listener.
func (r Rack) Has(id kafka.BrokerID) bool {
	b := r.cluster.Broker(id)
	if b == nil || b.Rack == nil || *b.Rack != r.name {
		return false
	}
	_, reachable := b.Endpoint(r.listener)
	return reachable
}
