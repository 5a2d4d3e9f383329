package fetchserver

import (
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/protocol/kafka"
)

// ComparingReplica is the replica id of a broker that compares its log with the one here. Apache Kafka
// uses it for future replicas, which also read any replica up to the log end.
//
// Such a fetch needs Fetch.MayCompare. It has no session, never waits and has no effect on the ISR.
// Below the local log start it gets OFFSET_MOVED_TO_TIERED_STORAGE.
const ComparingReplica kafka.BrokerID = logcompare.BatchFetchReplicaID

// noSessionEpoch is the session epoch of a request that wants no session.
const noSessionEpoch = -1

func (f *Fetch) comparing() bool { return f.replica == ComparingReplica && f.MayCompare }

// inspecting reports whether the client examines this particular replica.
func (f *Fetch) inspecting() bool { return f.replica == DebugReplica || f.comparing() }

// readForComparison is readForConsumer for a comparison. Every online replica that is in the named
// leader epoch serves it, whatever its role.
func (srv *Server) readForComparison(f *Fetch, e *readEntry, limit int) (done bool) {
	r := e.slot.Value.partition.Role(AnyOnline, e.slot.CurrentLeaderEpoch)
	if code := r.Refusal; code != kafka.ErrNone {
		srv.tellLeader(e, code)
		return e.refuse(code)
	}
	return srv.readLog(f, e, r, limit)
}
