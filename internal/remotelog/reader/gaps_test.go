package reader

import (
	"errors"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// sealEmpty uploads a segment from which compaction has removed every batch. Its timestamp is that
// of its file, which is later than any record.
func (s *source) sealEmpty() {
	s.next += 3
	s.largest.timestamp = 1 << 40
	s.seal()
}

// compactedLog has three segments. Each digit of shape in base 4 chooses the form of one.
func compactedLog(w *world, shape int) *source {
	s := w.source(0)
	for range 3 {
		switch shape % 4 {
		case 0:
			s.sealEmpty()
		case 1:
			s.next += 2
			s.write(1, 100)
			s.next += 2
			s.seal()
		case 2:
			s.writeTxn(7, 100)
			s.seal()
			s.sealEmpty()
			s.end(7, record.EndTxnMarker{})
			s.timestamp++
			s.seal()
		case 3:
			s.write(2, 100)
			s.seal()
		}
		shape /= 4
	}
	return s
}

// KAFKA-15388: a topic that was once compacted has segments without any batch.
func TestEmptySegmentsArePassed(t *testing.T) {
	for shape := range 4 * 4 * 4 {
		w := newWorld(t)
		s := compactedLog(w, shape)
		for from := range s.next {
			w.restart()
			w.mustReadAll(s, from, 1<<20)
		}
		if w.logs.Len() > 0 {
			t.Fatalf("shape %d: %s", shape, &w.logs)
		}
	}
}

func TestSearchesPassEmptySegments(t *testing.T) {
	for shape := range 4 * 4 * 4 {
		w := newWorld(t)
		s := compactedLog(w, shape)
		var last kafka.Offset
		for rest := s.all; len(rest) > 0; rest = rest[mustHeader(rest).Size:] {
			h := mustHeader(rest)
			last = h.LastOffset()
			if h.Attributes.IsControl() {
				continue
			}
			w.restart()
			if m, found, err := w.search(s.history(), w.reader.SearchTime(h.MaxTimestamp)); err != nil || !found || m.Offset != last {
				t.Fatalf("shape %d: found %v, %+v, want offset %d; %v", shape, found, m, last, err)
			}
		}
		if m, found, err := w.search(s.history(), w.reader.SearchTime(s.timestamp)); err != nil || found {
			t.Fatalf("shape %d: found %+v after the last record; %v", shape, m, err)
		}
		w.restart()
		if m, found, err := w.search(s.history(), w.reader.SearchMax(0)); err != nil || found != (len(s.all) > 0) || m.Offset != last {
			t.Fatalf("shape %d: found %v, %+v, want the maximum at %d; %v", shape, found, m, last, err)
		}
	}
}

func TestAnAbortIsFoundBeyondAnEmptySegment(t *testing.T) {
	w := newWorld(t)
	s := compactedLog(w, 2*4)
	q := request(0, 1<<20)
	q.Committed = true
	_, records, err := w.read(s.history(), q)
	if err != nil || len(records.Aborted) != 1 || records.Aborted[0].FirstOffset != 3 {
		t.Errorf("aborted transactions %+v, want one at offset 3; %v", records.Aborted, err)
	}
}

// Each wait stands for the latency of the store, in which all started downloads end.
func TestTinySegmentsAreDownloadedInParallel(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	for range 25 {
		s.write(10, 20)
		s.seal()
	}
	waits := 0
	for from := kafka.Offset(0); from < s.next; {
		records, err := w.reader.Read(s.history(), request(from, 1<<20), w.waiter(new(waker)))
		if errors.Is(err, remotelog.ErrPending) && len(w.started) > 0 {
			waits++
			for range len(w.started) {
				w.step()
			}
			continue
		}
		if err != nil || records.Length == 0 {
			t.Fatalf("offset %d: %d bytes, %v", from, records.Length, err)
		}
		from = release(records).Next
	}
	if waits > 6 || w.gets() != 2*25 {
		t.Errorf("25 segments took %d waits and %d requests", waits, w.gets())
	}
}
