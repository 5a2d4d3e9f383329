package raft

import (
	"time"

	"barnabas/internal/protocol/kafka"
)

// Kind is the type of a request.
type Kind int8

// The requests that replicas exchange.
const (
	Vote Kind = iota
	BeginEpoch
	EndEpoch
	Fetch
	FetchSnapshot
	AddVoter
	RemoveVoter
	UpdateVoter
	APIVersions // asks a future voter which levels of kraft.version it supports

	epochQuery   // names the link of a Fetch that only asks for a voter's epoch
	addressProbe // names the link of a BeginEpoch that checks a voter's reported address
	joinProbe    // and of one that checks the address of a future voter
)

// String is the name of the Kafka API.
func (k Kind) String() string {
	return [...]string{"Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "Fetch", "FetchSnapshot",
		"AddRaftVoter", "RemoveRaftVoter", "UpdateRaftVoter", "ApiVersions", "Fetch", "BeginQuorumEpoch", "BeginQuorumEpoch"}[k]
}

// Request is a request between replicas, independent of its wire version.
type Request struct {
	Kind Kind
	// From is the sender. In AddVoter and RemoveVoter it is the voter to add or
	// remove. Endpoints are set in BeginEpoch, EndEpoch, AddVoter and UpdateVoter,
	// the kraft.version range in UpdateVoter.
	From Voter
	// To is the voter that a Vote or BeginEpoch is meant for, or NoReplica.
	To    ReplicaKey
	Epoch kafka.LeaderEpoch
	// Position is the end of the sender's log, or in FetchSnapshot the snapshot.
	Position Position
	// Wait is how long the leader may hold a Fetch, or may take to add a voter.
	Wait time.Duration

	PreVote          bool         // Vote
	SkippedPreVote   bool         // Vote: the sender's software has no pre-votes
	Successors       []ReplicaKey // EndEpoch: the most up-to-date voter first
	HighWatermark    kafka.Offset // Fetch: the one that the sender knows
	MaxBytes         int          // Fetch, FetchSnapshot
	SnapshotAt       int64        // FetchSnapshot: the byte position
	AckWhenCommitted bool         // AddVoter
}

// Response is the response to a Request.
type Response struct {
	Err     kafka.ErrorCode
	Message string // explains Err in voter changes

	// Epoch is the responder's, or kafka.NoLeaderEpoch if the response has none.
	// LeaderID is the leader that the responder knows, or kafka.NoBroker.
	Epoch           kafka.LeaderEpoch
	LeaderID        kafka.BrokerID
	LeaderEndpoints []Endpoint

	Granted bool // Vote

	HighWatermark kafka.Offset // Fetch
	LogStart      kafka.Offset // Fetch: the leader's; its owner fills it in
	Diverging     Position     // Fetch: the follower must truncate
	Snapshot      Position     // Fetch: the follower must fetch it; FetchSnapshot: the one served
	// Bytes are record batches or a chunk of a snapshot. The machine passes them on
	// unread, and the leader's owner fills them in.
	Bytes                    []byte
	SnapshotAt, SnapshotSize int64

	MinKRaftVersion, MaxKRaftVersion int16 // APIVersions
}

// ErrorResponse is a response that carries only an error code.
func ErrorResponse(code kafka.ErrorCode) Response {
	return Response{
		Err: code, Epoch: kafka.NoLeaderEpoch, LeaderID: kafka.NoBroker,
		HighWatermark: kafka.NoOffset, Diverging: NoPosition(), Snapshot: NoPosition(),
	}
}

// ServesRecords reports whether a Fetch response accepts the fetch position, so that
// the records from there on belong in it.
func (r *Response) ServesRecords() bool {
	return r.Err == kafka.ErrNone && r.Diverging.Epoch < 0 && r.Snapshot == NoPosition()
}
