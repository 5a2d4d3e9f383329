package remotelog

import (
	"time"

	"barnabas/internal/protocol/kafka"
)

// Replica is a hosted replica of a tiered topic. Any goroutine may call its methods. Those that
// take a leader epoch fail unless the replica serves as the leader in that epoch.
type Replica interface {
	// View does no I/O unless a segment's timestamp has not been read yet. It fails if the replica
	// has no open log.
	View() (View, error)
	// Open prepares the sealed segment with a base offset for an upload. It refuses a segment with
	// known damage or a doubted transaction index, and rebuilds a missing producer snapshot.
	Open(epoch kafka.LeaderEpoch, start kafka.Offset) (Upload, error)
	// ReportDamage tells that an upload found a bad batch in the segment with a base offset.
	ReportDamage(start kafka.Offset)
	// RaiseLogStart returns once the log start is at least offset, and that is durable.
	RaiseLogStart(epoch kafka.LeaderEpoch, offset kafka.Offset) error
}

// View is a replica at one moment.
type View struct {
	History History
	// LeaderEpoch is that of the partition. Leads says whether this replica serves as its leader.
	LeaderEpoch kafka.LeaderEpoch
	Leads       bool
	LastStable  kafka.Offset
	// AllInSync says that every assigned replica is in the ISR and has fetched in this leader epoch.
	// No replica that could be elected has another history then.
	AllInSync bool
	// Sealed are the local segments but the active one, oldest first.
	Sealed     []LocalSegment
	ActiveSize int64
	Policy     Policy
}

// Policy is the part of a topic's configuration that uploads and deletions follow.
type Policy struct {
	// Retention and RetentionBytes limit the whole log. A negative value is no limit.
	Retention      time.Duration
	RetentionBytes int64
	// CopyDisabled is remote.log.copy.disable.
	CopyDisabled bool
	// CopyLag and CopyLagBytes are remote.copy.lag.ms and remote.copy.lag.bytes (KIP-1241), with -1
	// replaced by the local retention. If that has no limit, they stay negative.
	CopyLag      time.Duration
	CopyLagBytes int64
	// KeepReplaced is how long the segments of a history that an unclean election has replaced are
	// kept, because they can be the only copy of committed records. Zero is a week.
	KeepReplaced time.Duration
}

// Uploads reports on the uploads and deletions of this broker.
type Uploads interface {
	// UploadError returns why the last upload or deletion of a partition failed, and when. The reason
	// is empty if it succeeded. It does no I/O.
	UploadError(p kafka.TopicIDPartition) (reason string, at time.Time)
}

// Observer is told about the replicas of tiered topics. Its methods are called under the replica's
// append lock, which keeps them in order. They do not block, call no method of a Replica before they
// return, and take no lock that is held during such a call.
type Observer interface {
	// Hosted is called when a tiered replica has an open log, also after a change of its role, its
	// log directory or its configuration.
	Hosted(p kafka.TopicIDPartition, r Replica)
	// Changed is called when a leader has rolled a segment, its last stable offset has passed the
	// end of a sealed segment, or its log start has risen.
	Changed(p kafka.TopicIDPartition)
	// Left is called when the replica is removed, goes offline or is no longer tiered.
	Left(p kafka.TopicIDPartition)
}
