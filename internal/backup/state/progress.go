package state

import (
	"time"

	"barnabas/internal/protocol/kafka"
)

// Progress is how far a partition has been copied.
type Progress struct {
	// Copied is the end of the stored batches. It can be above End after a round that was no cut.
	Copied kafka.Offset `json:"copied,omitempty"`
	// Pending are the transactions at Copied, if that is above End.
	Pending []Transaction `json:"pending,omitempty"`
	// Last is the last stored batch, and LastSize its size.
	Last     Batch `json:"last,omitzero"`
	LastSize int32 `json:"lastSize,omitempty"`
	// Newest is the largest timestamp of the protected records.
	Newest kafka.TimestampMs `json:"newest,omitempty"`
	// Fresh is set until a copy from the log start has reached the end.
	Fresh bool `json:"fresh,omitempty"`
	// Reached is when the copy was last at the end, or when a fresh one last advanced. Zero stands for
	// the beginning of the point.
	Reached time.Time `json:"reached,omitzero"`
	// Sparse and Purged are set if compaction or DeleteRecords has removed records between End and Copied.
	Sparse bool `json:"sparse,omitempty"`
	Purged bool `json:"purged,omitempty"`
	// Base is the size of a compacted log when it was last read whole, at the time Renewed. Added is
	// the size of the later batches.
	Base    int64     `json:"base,omitempty"`
	Added   int64     `json:"added,omitempty"`
	Renewed time.Time `json:"renewed,omitzero"`
	// Recopy is a new copy of a compacted partition that has not taken effect.
	Recopy *Recopy `json:"recopy,omitempty"`
}

// Batch has the fields of record.Identity.
type Batch struct {
	Base  kafka.Offset      `json:"base"`
	End   kafka.Offset      `json:"end"`
	Epoch kafka.LeaderEpoch `json:"epoch"`
	CRC   uint32            `json:"crc"`
}

// Recopy is a copy from the offset From that has reached Next, and will replace the offsets below Until.
type Recopy struct {
	Copy  Copy         `json:"copy"`
	From  kafka.Offset `json:"from"`
	Next  kafka.Offset `json:"next"`
	Until kafka.Offset `json:"until"`
	Bytes int64        `json:"bytes,omitempty"`
	// Began is the time of its first fetch.
	Began time.Time `json:"began,omitzero"`
	// Open are the transactions that are open at Next.
	Open []Transaction `json:"open,omitempty"`
}

// Commit is a record of __consumer_offsets that sets or deletes a committed offset.
type Commit struct {
	CommitKey
	Position
	// TopicID is zero if the coordinator does not record it.
	TopicID ID `json:"topicId,omitzero"`
	// Time is when the coordinator took the commit, or zero if that is unknown.
	Time kafka.TimestampMs `json:"time,omitempty"`
	// At is the offset of the record.
	At      kafka.Offset `json:"at"`
	Deleted bool         `json:"deleted,omitempty"`
}

// CommitKey is the key of a Commit.
type CommitKey struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}
