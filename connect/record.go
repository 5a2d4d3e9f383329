package connect

import (
	"time"

	"barnabas/client"
)

// Record is a record on its way from a source to Kafka, or from Kafka to a sink.
type Record struct {
	Topic string
	// Partition is nil if the producer is to choose it.
	Partition  *int32
	Key, Value Value
	// Timestamp is zero if the record has none.
	Timestamp time.Time
	Headers   []Header
	// Origin is the record as it was read from Kafka, whatever transforms have changed since.
	// Offsets refer to its topic and partition. It is nil in a source task.
	Origin *client.Record
}

// Header is a header of a Record. Several may have the same key.
type Header struct {
	Key   string
	Value Value
}
