package state

import (
	"bytes"
	"cmp"
	"time"

	"barnabas/internal/protocol/kafka"
)

// ID is a topic id or a segment id in its text form.
type ID kafka.UUID

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	parsed, err := kafka.ParseUUID(string(text))
	*id = ID(parsed)
	return err
}

func (id ID) String() string { return kafka.UUID(id).String() }

// Compare orders ids by their bytes.
func (id ID) Compare(other ID) int { return bytes.Compare(id[:], other[:]) }

// PartitionID names a partition by its topic id, so it differs for a topic that was deleted and created again.
type PartitionID struct {
	Topic     ID    `json:"topic"`
	Partition int32 `json:"partition"`
}

// Compare orders partitions by their topic id, and then by their number.
func (id PartitionID) Compare(other PartitionID) int {
	return cmp.Or(id.Topic.Compare(other.Topic), cmp.Compare(id.Partition, other.Partition))
}

// Copy is the number of a series of stored batches of one partition. They are stored in the order of their offsets.
type Copy int64

// Partition is a partition at a restore point. All ends are exclusive.
type Partition struct {
	// A restore brings back the offsets from Start to End, without the transactions that are left out.
	// End is at most Start for an Unprotected topic, and the end of the remote segments for a Tiered one.
	Start kafka.Offset `json:"start,omitempty"`
	End   kafka.Offset `json:"end,omitempty"`
	// Wanted is the high watermark that was last read, and so the end that the point should have. Offsets between End
	// and Wanted are missing from the point.
	Wanted kafka.Offset `json:"wanted,omitempty"`
	// Issued is the highest end that the partition is known to have had, also before a truncation. A restore raises
	// the log's end to it, so that no offset is issued twice.
	Issued kafka.Offset `json:"issued,omitempty"`
	// Oldest is the time of the oldest record that is missing from the point, or zero if that is unknown.
	Oldest time.Time `json:"oldest,omitzero"`
	// Extents say which copy has which offsets, in ascending order.
	Extents []Extent `json:"extents,omitempty"`
	// Transactions are those that are open at End, or are left out of the point.
	Transactions []Transaction `json:"transactions,omitempty"`
	// Epochs is the history of the leader of a Tiered partition.
	Epochs []Epoch `json:"epochs,omitempty"`
	// Progress is what the next round needs. A restore does not use it.
	Progress Progress `json:"progress,omitzero"`
}

// Missing returns the number of offsets that the point should have, and lacks.
func (p Partition) Missing() int64 { return int64(max(0, p.Wanted-max(p.Start, p.End))) }

// FinishedEnd returns the offset below which all transactions are finished. Transactions has those that are open or
// left out. One that the point includes before its marker has arrived counts too.
func (p Partition) FinishedEnd() kafka.Offset {
	end := p.End
	for _, t := range p.Transactions {
		end = min(end, t.First)
	}
	return end
}

// Extent says that a copy has the offsets from From to the next extent, or to the end.
type Extent struct {
	Copy Copy         `json:"copy"`
	From kafka.Offset `json:"from"`
}

// Epoch is a leader epoch and its first offset.
type Epoch struct {
	Epoch kafka.LeaderEpoch `json:"epoch"`
	Start kafka.Offset      `json:"start"`
}
