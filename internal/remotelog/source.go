package remotelog

import (
	"errors"

	"barnabas/internal/protocol/kafka"
)

// Errors of lookups. Neither means that an offset is out of range.
var (
	ErrNotReady  = errors.New("the metadata of the remote segments is still loading")
	ErrNoSegment = errors.New("no remote segment holds the offset")
)

// Catalog finds the finished segments of a history. Its methods do no I/O, and any goroutine may
// call them. They fail with ErrNotReady until the partition's metadata has been read to its end.
type Catalog interface {
	// Find returns a segment that holds an offset in the epoch that h has for it, or ErrNoSegment.
	// Only the part before h.SharedEnd of a returned segment belongs to h.
	Find(h History, offset kafka.Offset) (Segment, error)
	// Segments returns the segments of h that end at or after an offset, in the order of their
	// offsets. They may overlap.
	Segments(h History, from kafka.Offset) ([]Segment, error)
	// Covered returns the end of the gapless run of h's segments that begins at or before from,
	// exclusive. It is from if no segment holds that offset. The run ends with a segment that belongs
	// to h as a whole. Covered also fails if a record of the metadata could not be decoded.
	Covered(h History, from kafka.Offset) (kafka.Offset, error)
	// Highest returns the last offset and leader epoch of the segments that belong to h as a whole,
	// or -1 for both. If they have all been deleted below the log start, only the epoch is -1.
	Highest(h History) (kafka.Offset, kafka.LeaderEpoch, error)
}

// Checkpoint is the state of a log at the end of a remote segment. A replica that installs it
// continues at Next without the records before it.
type Checkpoint struct {
	Next             kafka.Offset
	Epochs           []kafka.EpochStart
	ProducerSnapshot []byte
}

// LastEpoch is the leader epoch of the record before Next, or NoLeaderEpoch.
func (c Checkpoint) LastEpoch() kafka.LeaderEpoch {
	last := kafka.NoLeaderEpoch
	for _, e := range c.Epochs {
		if e.Start < c.Next {
			last = e.Epoch
		}
	}
	return last
}

// Checkpoints gives replicas the state with which they start after a remote segment. No method
// blocks. Each calls done exactly once, but not before it has returned, and under no lock.
type Checkpoints interface {
	// After downloads the checkpoint of the finished segment that holds an offset in a leader epoch.
	After(p kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset, done func(Checkpoint, error))
	// Newest downloads the checkpoint of the last finished segment of the highest leader epoch, and
	// tells the first offset of that history. It fails with ErrNoSegment only if all metadata that
	// was written before the call has been read, and has no such segment.
	Newest(p kafka.TopicIDPartition, done func(c Checkpoint, logStart kafka.Offset, err error))
}
