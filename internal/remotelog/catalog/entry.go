package catalog

import (
	"bytes"
	"cmp"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// entry is a remotelog.Segment in 112 bytes.
type entry struct {
	id           kafka.UUID
	start, end   kafka.Offset // end is exclusive
	maxTimestamp kafka.TimestampMs
	eventTime    kafka.TimestampMs
	// epochs is nil if the segment has only lastEpoch, from its start on.
	epochs *[]kafka.EpochStart
	// custom is a string because that is shorter than a slice. hasCustom is false for null.
	custom        string
	lastEpoch     kafka.LeaderEpoch
	broker        kafka.BrokerID
	size          int32
	state         remotelog.State
	hasCustom     bool
	txnIndexEmpty bool
	// abandoned is set if the deletion began before the upload had finished.
	abandoned bool

	// The index maintains the following fields for finished segments.

	// reach is at least the end of this and every earlier entry, and never decreases along the index.
	reach kafka.Offset
	// bytesBefore, less that of an earlier entry, is the size of the entries from there to here.
	bytesBefore int64
	// chain numbers the runs of neighbors that continue each other within one leader epoch.
	chain int64
}

func (e *entry) setCustom(custom []byte) {
	e.custom = string(custom)
	e.hasCustom = custom != nil
}

func (e *entry) segment(p kafka.TopicIDPartition) remotelog.Segment {
	s := remotelog.Segment{
		Partition:      p,
		ID:             e.id,
		Start:          e.start,
		Last:           e.end - 1,
		MaxTimestamp:   e.maxTimestamp,
		EventTimestamp: e.eventTime,
		Broker:         e.broker,
		Epochs:         e.epochStarts(),
		Size:           e.size,
		TxnIndexEmpty:  e.txnIndexEmpty,
		State:          e.state,
	}
	if e.hasCustom {
		s.Custom = []byte(e.custom)
	}
	return s
}

func (e *entry) epochStarts() []kafka.EpochStart {
	if e.epochs != nil {
		return *e.epochs
	}
	return []kafka.EpochStart{{Epoch: e.lastEpoch, Start: e.start}}
}

// epochAt returns the segment's leader epoch at one of its offsets.
func (e *entry) epochAt(offset kafka.Offset) kafka.LeaderEpoch {
	epochs := e.epochStarts()
	i := len(epochs) - 1
	for i > 0 && epochs[i].Start > offset {
		i--
	}
	return epochs[i].Epoch
}

func (e *entry) sharedEnd(h remotelog.History) kafka.Offset {
	return h.SharedEnd(remotelog.Segment{Start: e.start, Last: e.end - 1, Epochs: e.epochStarts()})
}

func (e *entry) isWhole(h remotelog.History) bool {
	return e.sharedEnd(h) == e.end
}

// continues reports whether e follows previous without a gap, and both have the same single epoch.
func (e *entry) continues(previous *entry) bool {
	return e.start == previous.end && e.epochs == nil && previous.epochs == nil && e.lastEpoch == previous.lastEpoch
}

func compareEntries(a, b *entry) int {
	if a.start != b.start {
		return cmp.Compare(a.start, b.start)
	}
	return cmp.Or(cmp.Compare(a.end, b.end), bytes.Compare(a.id[:], b.id[:]))
}
