package reader

import (
	"math/rand/v2"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func (w *world) search(h remotelog.History, s remotelog.Search) (at remotelog.Match, found bool, err error) {
	w.t.Helper()
	err = w.await(func(waiter remotelog.Waiter) error {
		at, found, err = s.Step(h, waiter)
		return err
	})
	return at, found, err
}

// records lists the records from an offset on.
func (s *source) records(from kafka.Offset) (all []remotelog.Match) {
	var walker record.Walker
	defer walker.Close()
	for rest := s.all; len(rest) > 0; {
		h := mustHeader(rest)
		for walker.Reset(rest[:h.Size]); walker.Next(); {
			if walker.Offset() >= from {
				all = append(all, remotelog.Match{Timestamp: walker.Timestamp(), Offset: walker.Offset(), LeaderEpoch: h.LeaderEpoch})
			}
		}
		rest = rest[h.Size:]
	}
	return all
}

// Redpanda 18097: a search by time returns an offset that DeleteRecords has removed.
func TestSearchesAgreeWithAScanFromTheLogStart(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 3))
		w := newWorld(t)
		s := w.source(0)
		for range 4 {
			for range 20 + random.IntN(100) {
				s.timestamp = max(1, s.timestamp+random.Int64N(41)-18-int64(seed%2*4))
				s.write(1, 5000)
			}
			s.next += kafka.Offset(random.IntN(2))
			s.seal()
			s.elect(s.epoch() + 1)
		}
		for range 20 {
			h := s.history()
			h.LogStart = kafka.Offset(random.Int64N(int64(s.next)))
			target := 700 + random.Int64N(1500)
			var first, largest remotelog.Match
			for _, r := range s.records(h.LogStart) {
				if r.Timestamp >= target && first.Timestamp == 0 {
					first = r
				}
				if r.Timestamp >= target && r.Timestamp > largest.Timestamp {
					largest = r
				}
			}
			if got, found, err := w.search(h, w.reader.SearchTime(target)); err != nil || got != first || found != (first.Timestamp > 0) {
				t.Fatalf("seed %d, log start %d, time %d: %+v, want %+v; %v", seed, h.LogStart, target, got, first, err)
			}
			if got, _, err := w.search(h, w.reader.SearchMax(target)); err != nil || got != largest {
				t.Fatalf("seed %d, log start %d, largest from %d: %+v, want %+v; %v", seed, h.LogStart, target, got, largest, err)
			}
		}
	}
}

func TestASearchDownloadsOneBlockAndDoesNotTrustTheTimeIndex(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(400, 5000)
	s.seal()
	s.write(400, 5000)
	offsetIndexSize := len(s.indexes.Offset)
	segment := s.seal()
	want := remotelog.Match{Timestamp: 2200, Offset: 1200}
	got, _, err := w.search(s.history(), w.reader.SearchTime(want.Timestamp))
	if n := w.store.Counts().Downloaded; err != nil || got != want || n > 2*searchBytes {
		t.Errorf("%+v after %d bytes, %v", got, n, err)
	}
	const entry = 198 // the last one before the timestamp
	for bit := 8 * 6; bit < 8*timeEntrySize; bit++ {
		_, undo := w.change(segment, bucket.IndexesSuffix, flip(8*(offsetIndexSize+entry*timeEntrySize)+bit))
		w.restart()
		if got, _, err := w.search(s.history(), w.reader.SearchTime(want.Timestamp)); err != nil || got != want {
			t.Fatalf("bit %d: %+v, %v", bit, got, err)
		}
		undo()
	}
}
