package fetchserver

import (
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

// Partition is a replica of this broker. Its values are comparable. Arguments are passed by value,
// because a pointer or a closure would cost an allocation for each call.
type Partition interface {
	ID() *kafka.TopicIDPartition
	// Stopped reports whether the replica has been deleted or moved away, or the node stops.
	Stopped() bool
	// Role returns the current role, for a client that names a leader epoch or NoLeaderEpoch.
	Role(Access, kafka.LeaderEpoch) Role
	// Leads reports whether this broker knows that its leadership of an epoch goes on.
	Leads(kafka.LeaderEpoch) bool
	// Confirm finds out what Leads does not know. It calls done once, on any goroutine, with ErrNone if this broker leads.
	Confirm(epoch kafka.LeaderEpoch, done func(kafka.ErrorCode))
	// Watchers returns the lists in which fetches wait for a change.
	Watchers() (consumers, followers *purgatory.Watchers)
	// History describes a snapshot to the catalog of remote segments. It is valid only if tiered is true.
	History(*commitlog.Snapshot) (h remotelog.History, tiered bool)
	// CommittedEpoch is the latest epoch that a log without records is known to have reached.
	CommittedEpoch(*commitlog.Snapshot) kafka.LeaderEpoch
	// ReadFailed takes in an error of reading a log, and returns the client's error.
	ReadFailed(*commitlog.Log, error) kafka.ErrorCode
	// Count counts the partition's part of a response.
	Count(code kafka.ErrorCode, consumedBytes int64)

	Leader
}

// Leader is the part of a Partition that knows the followers.
type Leader interface {
	// ReportsDue grows when every follower has to report its position again, although it has not changed.
	ReportsDue() uint32
	// Report takes in a follower's position. It returns woken with the watchers that this has woken.
	Report(p Position, woken purgatory.Woken) (Receipt, purgatory.Woken)
	// ReadReplica returns a follower in the rack that can serve an offset, or NoBroker.
	ReadReplica(kafka.Offset, Rack) kafka.BrokerID
}

// Access says which replicas serve a request.
type Access int8

const (
	// LeaderOnly is served by a leader that serves clients.
	LeaderOnly Access = iota
	// Replication is LeaderOnly for a follower, to which the throttle applies.
	Replication
	// LeaderOrFollower is also served by the followers of a partition that has a leader.
	LeaderOrFollower
	// AnyOnline is served by every replica whose log is open.
	AnyOnline
)

// Role is what a replica is at one moment.
type Role struct {
	// Log is not nil if Refusal is ErrNone.
	Log         *commitlog.Log
	Leader      kafka.BrokerID
	LeaderEpoch kafka.LeaderEpoch
	// Refusal is why the request is not served, or ErrNone.
	Refusal kafka.ErrorCode
	// Code is ErrNone while this broker serves clients as the leader.
	Code kafka.ErrorCode
	// Gone is the error for a reader of an earlier role.
	Gone kafka.ErrorCode
	// Restoring says that the leader of a blank tiered log does not know yet what remote storage has.
	Restoring bool
	// ClosedToReaders says that the topic is being loaded from a backup. It serves replicas and their comparisons, but no consumer.
	ClosedToReaders bool
	// Reloading says that it is closed, belongs to a standby, and has had a partition reset.
	Reloading bool
	// ImportEnd applies to consumers, and is zero unless the topic was restored.
	ImportEnd offsetgap.End
	// Throttled is set, for Replication only, if leader.replication.throttled.replicas names the replica.
	Throttled bool
}

// Position is where a follower fetches.
type Position struct {
	isr.Fetch
	// Checked is the role against whose log the offset was checked.
	Checked Role
	// First says that this is the first report since the request named the partition.
	First bool
}

// Receipt is what a leader has made of a Position. The zero value says that the leadership is over.
type Receipt struct {
	Leading bool
	Outcome isr.FetchResult
	// ReportsDue and InSync are set if the position is Counted.
	ReportsDue uint32
	InSync     bool
}

// Counted reports whether the leader has accepted the position.
func (r Receipt) Counted() bool {
	return r.Leading && r.Outcome != isr.NotReplica && r.Outcome != isr.StaleBroker
}
