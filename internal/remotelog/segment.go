package remotelog

import "barnabas/internal/protocol/kafka"

// MetadataTopic holds the metadata of all remote segments.
const MetadataTopic = "__remote_log_metadata"

// State is Apache Kafka's RemoteLogSegmentState.
type State int8

// The states of a segment, with the values of the records.
const (
	CopyStarted State = iota
	CopyFinished
	DeleteStarted
	DeleteFinished
)

// Segment is the metadata of one upload of a log segment. Its slices are never changed in place.
type Segment struct {
	Partition kafka.TopicIDPartition
	// ID is new for each attempt to upload.
	ID kafka.UUID
	// Start is the base offset. Last is inclusive: it is the records' EndOffset.
	Start, Last  kafka.Offset
	MaxTimestamp kafka.TimestampMs
	// EventTimestamp and Broker say when and by whom State was recorded.
	EventTimestamp kafka.TimestampMs
	Broker         kafka.BrokerID
	// Epochs are the leader epochs of the segment, in ascending order.
	Epochs []kafka.EpochStart
	Size   int32
	// Custom is the plug-in's custom metadata, or nil.
	Custom        []byte
	TxnIndexEmpty bool
	State         State
}

// History is what a replica knows of its partition at one moment. A remote segment belongs to the
// replica only if their leader epochs agree: after an unclean election the store may hold other
// records at the same offsets.
type History struct {
	Partition kafka.TopicIDPartition
	// Epochs are in ascending order, and are never changed in place.
	Epochs []kafka.EpochStart
	// LogStart <= LocalStart <= LogEnd. The local log holds the offsets from LocalStart on.
	LogStart, LocalStart, LogEnd kafka.Offset
}
