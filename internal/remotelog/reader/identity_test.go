package reader

import (
	"errors"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// mustRefuse requires that a read gets no record, and an error that names an object.
func (w *world) mustRefuse(s *source, from kafka.Offset, key string) {
	w.t.Helper()
	data, _, err := w.read(s.history(), request(from, minBlock))
	if len(data) > 0 || !errors.Is(err, remotelog.ErrUnreadable) || !strings.Contains(err.Error(), key) {
		w.t.Fatalf("from offset %d: %d bytes, then %v", from, len(data), err)
	}
}

// swap puts an object of another segment under a segment's key.
func (w *world) swap(s, other remotelog.Segment, suffix bucket.Suffix) (key string, undo func()) {
	var object []byte
	w.change(other, suffix, func(b []byte) []byte {
		object = b
		return b
	})
	return w.change(s, suffix, func([]byte) []byte { return object })
}

// shape is a segment of equal batches, with a gap before and after them.
type shape struct {
	start, before, after kafka.Offset
	batches, size        int
}

func (w *world) shaped(partition int32, c shape) (*source, remotelog.Segment) {
	s := w.source(partition)
	s.next = c.start
	s.roll()
	s.next += c.before
	s.write(c.batches, c.size)
	s.next += c.after
	return s, s.seal()
}

func TestTheObjectOfAnotherSegmentIsRefusedBeforeAnyRecord(t *testing.T) {
	large := shape{start: 940, batches: 477, size: 1000}
	small := shape{start: 940, batches: 20, size: 1000}
	for name, c := range map[string]struct {
		suffix     bucket.Suffix
		own, other shape
	}{
		"later and longer log":      {suffix: bucket.LogSuffix, own: large, other: shape{start: 1025, batches: 497, size: 1000}},
		"longer log":                {suffix: bucket.LogSuffix, own: large, other: shape{start: 940, batches: 478, size: 1000}},
		"shorter log":               {suffix: bucket.LogSuffix, own: large, other: shape{start: 940, batches: 476, size: 1000}},
		"later log of equal size":   {suffix: bucket.LogSuffix, own: large, other: shape{start: 1025, batches: 477, size: 1000}},
		"earlier log of equal size": {suffix: bucket.LogSuffix, own: large, other: shape{start: 900, batches: 477, size: 1000}},
		"small log that ends later": {suffix: bucket.LogSuffix, own: small, other: shape{start: 950, batches: 20, size: 1000}},
		"small log without an index entry": {
			suffix: bucket.LogSuffix, own: shape{start: 940, batches: 3, size: 10}, other: shape{start: 942, batches: 3, size: 10},
		},
		"small log within the offsets": {
			suffix: bucket.LogSuffix, own: shape{start: 940, after: 50, batches: 20, size: 1000}, other: shape{start: 950, batches: 20, size: 1000},
		},
		"later log of large batches": {
			suffix: bucket.LogSuffix, own: shape{start: 940, batches: 6, size: 100 << 10}, other: shape{start: 944, batches: 6, size: 100 << 10},
		},
		"longer indexes":        {suffix: bucket.IndexesSuffix, own: large, other: shape{start: 940, batches: 497, size: 1000}},
		"indexes of equal size": {suffix: bucket.IndexesSuffix, own: large, other: shape{start: 940, batches: 477, size: 1004}},
		"manifest":              {suffix: bucket.ManifestSuffix, own: large, other: large},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s, own := w.shaped(5, c.own)
			_, other := w.shaped(2, c.other)
			key, undo := w.swap(own, other, c.suffix)
			for _, from := range []kafka.Offset{own.Start + kafka.Offset(c.own.batches), own.Start} {
				w.restart()
				w.mustRefuse(s, from, key)
			}
			undo()
			w.awaitRepair(s, own.Start)
		})
	}
}

// awaitRepair reads a source whose objects have been put back.
func (w *world) awaitRepair(s *source, from kafka.Offset) {
	w.t.Helper()
	for range 10 {
		w.settle()
		w.clock.Advance(lastBackoff)
		if _, err := w.readAll(s.history(), from, minBlock); err == nil {
			break
		}
	}
	w.mustReadAll(s, from, minBlock)
}

// KAFKA-15388: a topic that was once compacted has gaps at both ends of its segments.
func TestGapsAtTheEdgesOfASegmentAreReadWithThreeRequests(t *testing.T) {
	for _, batches := range []int{1, 20, 477} {
		w := newWorld(t)
		s, own := w.shaped(0, shape{start: 940, before: 85, after: 7, batches: batches, size: 1000})
		data, _, err := w.read(s.history(), request(own.Start, 1000))
		if len(data) == 0 || err != nil || w.gets() > 3 {
			t.Errorf("%d batches: %d bytes after %d requests, %v", batches, len(data), w.gets(), err)
		}
		w.mustReadAll(s, own.Start, minBlock)
	}
}

// The cleaner of older versions of Apache Kafka gives several batches one entry, with their last offset.
func TestIndexEntriesForSeveralBatchesContradictNothing(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.next = 5
	for i := range 60 {
		s.write(1, 1500)
		if n := len(s.indexes.Offset); n > 0 && i%3 == 2 {
			s.indexes.Offset[n-5] = byte(s.next - 1)
		}
		s.next += kafka.Offset(i % 2)
	}
	s.seal()
	w.mustReadAll(s, 0, minBlock)
	w.restart()
	w.mustReadAll(s, 120, minBlock)
}
