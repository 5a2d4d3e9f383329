package fetcher

import (
	"errors"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

var (
	// ErrNotFollowing is returned by every method of a Replica whose assignment is over.
	ErrNotFollowing = errors.New("the replica no longer follows this leader epoch")
	// ErrNotSynced is returned by Replica.Position while the log end must not be reported
	// because it is not on disk. The owner calls Pool.Wake when it is.
	ErrNotSynced = errors.New("the log is being synced")
	// ErrNewerEpoch is returned by Replica.Append when the first batch belongs to a leader
	// epoch that this broker has not seen in the metadata yet.
	ErrNewerEpoch = errors.New("the leader sent records of a newer leader epoch")
	// ErrMayBeElectable is returned by Replica.Append while the log has to be copied again, but the
	// metadata does not show yet that the controller has stopped counting on it.
	ErrMayBeElectable = errors.New("this broker has not registered yet, or is listed in the ISR or the ELR")
)

// Assignment says that a replica follows a leader in one leader epoch.
type Assignment struct {
	Partition   kafka.TopicIDPartition
	Leader      kafka.BrokerID
	LeaderEpoch kafka.LeaderEpoch
	Replica     Replica
	// Synced says that the replica syncs what it has appended before it reports its next position.
	Synced bool
}

// Replica is the local log of one Assignment. One goroutine calls it at a time. The
// methods may block on the disk.
type Replica interface {
	// Position reports where the log stands.
	Position() (Position, error)
	// Append appends the whole batches in Records, which may be empty, and adopts the
	// leader's offsets. It returns the new log end and does not keep Records. It may empty a
	// compacted log instead, so that it is copied again.
	Append(Fetched) (kafka.Offset, error)
	// EndOffsetForEpoch returns the end of the largest local epoch that is not above the
	// given one, or kafka.NoOffset if the log cannot tell.
	EndOffsetForEpoch(kafka.LeaderEpoch) kafka.Offset
	// TruncateTo removes the records at and above an offset, and the rest of its batch.
	TruncateTo(kafka.Offset) error
	// RestartAt removes all records and lets the log start at an offset.
	RestartAt(kafka.Offset) error
	// Tiering reports what tiered storage means for the replica.
	Tiering() Tiering
	// Rebuild removes all records, which the leader is known to have, and lets the log continue
	// at a checkpoint with the leader's log start.
	Rebuild(c remotelog.Checkpoint, logStart kafka.Offset) error
}

// Tiering is the zero value for a replica whose topic is not tiered.
type Tiering struct {
	Enabled bool
	// FromLastTiered is follower.fetch.last.tiered.offset.enable.
	FromLastTiered bool
	Standing       Standing
}

// Standing says whether the controller counts on a replica to have all committed records.
type Standing int8

// The standings.
const (
	Unknown   Standing = iota // the metadata may be about an earlier process
	Electable                 // in the ISR or the ELR
	OutOfSync
)

// Position is what a follower reports to its leader.
type Position struct {
	LogStart, LogEnd, HighWatermark kafka.Offset
	// LastEpoch is the leader epoch of the last batch, or kafka.NoLeaderEpoch.
	LastEpoch kafka.LeaderEpoch
	// Throttled says that follower.replication.throttled.replicas lists the replica.
	Throttled bool
	// InISR exempts a throttled replica from waiting. Its bytes count all the same.
	InISR bool
	// StartUnsynced says that a higher LogStart is being written. The owner calls Pool.Wake
	// when it is on disk.
	StartUnsynced bool
	// Withdrawn says that the replica has no space. It is not fetched, and only follows the
	// leader's log start.
	Withdrawn bool
}

// Fetched is a leader's response for one partition.
type Fetched struct {
	Records                 []byte
	HighWatermark, LogStart kafka.Offset
}
