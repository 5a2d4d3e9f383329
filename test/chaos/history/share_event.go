package history

import "time"

// The kinds of a ShareEvent, beside Send.
const (
	// Acquire is a ShareFetch request for Partitions. Records are those that it acquired.
	Acquire Kind = "acquire"
	// Acknowledge is the acknowledgements of one partition in one request.
	Acknowledge Kind = "acknowledge"
	// Describe is a response to DescribeShareGroupOffsets. Each of Records has a start offset and a lag.
	Describe Kind = "describe"
)

// Acknowledgement is what a member says about a record. The values are those of the protocol.
type Acknowledgement int8

// The types of acknowledgement.
const (
	Accept Acknowledgement = iota + 1
	Release
	Reject
	Renew
)

// ShareEvent is a request of a client of one share group that reads one topic.
type ShareEvent struct {
	Kind Kind `json:"kind"`
	// Session names a share session. It has one request at a time, never loses a partition, and ends
	// at the first request whose response is lost. Its member id is not used after that.
	Session    string        `json:"session,omitempty"`
	Broker     int32         `json:"broker,omitempty"`
	Begun      time.Duration `json:"begun"` // on a clock that all clients share
	Ended      time.Duration `json:"ended"`
	Outcome    Outcome       `json:"outcome"`
	Partitions []int32       `json:"partitions,omitempty"`
	Records    []ShareRecord `json:"records,omitempty"`
}

// ShareRecord is what an event says about one offset.
type ShareRecord struct {
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	ID        string `json:"id,omitempty"`
	// LeaderEpoch is that of the record's batch, and Count its delivery count. Acquire has both.
	LeaderEpoch int32           `json:"leaderEpoch,omitempty"`
	Count       int             `json:"count,omitempty"`
	Type        Acknowledgement `json:"type,omitempty"`
	Lag         int64           `json:"lag,omitempty"`
}

// ShareRules are the settings that a history of a share group is checked against.
type ShareRules struct {
	Topic         string
	Partitions    int32
	Lock          time.Duration // share.record.lock.duration.ms
	DeliveryLimit int           // share.delivery.count.limit
	// Late is how long after its client gave up a fetch can still acquire records.
	Late time.Duration
}

// ShareResult is what CheckShare found.
type ShareResult struct {
	Anomalies []Anomaly
	// These count the records that the producer had acknowledged, by how they ended. Unconfirmed is an
	// accept or reject of unknown outcome. Unseen reached the delivery limit only if fetches without
	// a response acquired it.
	Accepted, Rejected, Exhausted, Unconfirmed, Unseen int
	// Deliveries counts all deliveries, and Exclusive those that were provably held for some time.
	Deliveries, Exclusive int
}
