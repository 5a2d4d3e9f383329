package sharestate

import "barnabas/internal/protocol/kafka"

// Key identifies a share partition.
type Key struct {
	Group     string
	TopicID   kafka.UUID
	Partition int32
}

// Delivery is the state of a record. The values are those of the wire and of the log.
type Delivery int8

// The states of a record.
const (
	Available    Delivery = 0
	Acquired     Delivery = 1 // never stored
	Acknowledged Delivery = 2
	Archiving    Delivery = 3 // its dead letter is not yet known to be written
	Archived     Delivery = 4
)

// Batch is a range of offsets with one state. Both ends are inclusive.
type Batch struct {
	First, Last kafka.Offset
	State       Delivery
	Count       int16 // deliveries so far
}

// NoStart is the start offset of a share partition that no leader has positioned yet.
const NoStart kafka.Offset = -1

// UnknownComplete is the value of State.Complete when no leader has reported it.
const UnknownComplete int32 = -1

// State is the state of a share partition, or a change to it.
type State struct {
	// StateEpoch rises when the group coordinator resets the share partition.
	StateEpoch  int32
	LeaderEpoch kafka.LeaderEpoch
	// Start is the share-partition start offset: every record below it is finished.
	Start kafka.Offset
	// Complete counts the acknowledged and archived records from Start on (KIP-1226).
	Complete int32
	Batches  []Batch
}
