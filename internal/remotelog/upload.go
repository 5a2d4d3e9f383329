package remotelog

import (
	"io"

	"barnabas/internal/protocol/kafka"
)

// Indexes are the files that accompany a segment, in the formats of log.dirs.
type Indexes struct {
	Offset, Time []byte
	// ProducerSnapshot is the state at the base offset of the next segment.
	ProducerSnapshot []byte
	// LeaderEpochs is a leader-epoch-checkpoint with the epochs that begin before the next segment.
	LeaderEpochs []byte
	// Txn is nil if no transaction was aborted in the segment.
	Txn []byte
}

// LocalSegment describes a sealed segment of a local log.
type LocalSegment struct {
	// Start is the base offset, and Next that of the next segment.
	Start, Next kafka.Offset
	Size        int64
	// MaxTimestamp is the largest timestamp of its records, or else the time of its last change.
	MaxTimestamp kafka.TimestampMs
}

// Upload is a sealed segment that is held open for an upload.
type Upload struct {
	// Log has the bytes of the segment. Whoever uploads them checks the CRC of each batch.
	Log     io.ReaderAt
	Indexes Indexes
	// Release ends the use of Log. It is called once.
	Release func()
}
