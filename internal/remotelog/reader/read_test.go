package reader

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func TestAColdReadTakesThreeRequestsAndOneWithCachedIndexes(t *testing.T) {
	for _, size := range []int{100, 300 << 10} {
		w := newWorld(t)
		s := w.source(0)
		s.write(3<<20/(size+80), size)
		s.seal()
		for _, c := range []struct {
			from     kafka.Offset
			requests int
		}{{from: s.next / 4 * 2, requests: 3}, {from: 2, requests: 1}} {
			before := w.gets()
			data, _, err := w.read(s.history(), request(c.from, 1000))
			w.settle()
			if n := w.gets() - before; err != nil || len(data) == 0 || !bytes.HasPrefix(s.from(c.from), data) || n != c.requests {
				t.Errorf("batches of %d bytes, offset %d: %d bytes with %d requests, want %d; %v", size, c.from, len(data), n, c.requests, err)
			}
		}
	}
}

// Without its optional cache, Aiven's plug-in downloads each byte six times for fetches of 100 KB.
func TestASequentialReaderDownloadsEachByteOnceAndInParallel(t *testing.T) {
	for name, segmentBytes := range map[string]int{"large segments": 12 << 20, "small segments": 100 << 10} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s := w.source(0)
			for len(s.all) < 24<<20 {
				s.write(segmentBytes/10000, 10000)
				s.seal()
			}
			h := s.history()
			var parallel, waits int
			for from, rest := kafka.Offset(0), s.all; from < h.LocalStart; {
				records, err := w.reader.Read(h, request(from, 100<<10), w.waiter(new(waker)))
				parallel = max(parallel, len(w.started))
				w.settle()
				if errors.Is(err, remotelog.ErrPending) {
					waits++
					continue
				}
				if err != nil || !bytes.HasPrefix(rest, bytesOf(records)) {
					t.Fatalf("wrong records at %d: %v", from, err)
				}
				rest = rest[records.Length:]
				from = release(records).Next
			}
			ratio := float64(w.store.Counts().Downloaded) / float64(len(s.all))
			if ratio > 1.05 || parallel < 3 || waits > 3 {
				t.Errorf("%.2f bytes downloaded for each byte, at most %d downloads at once, %d waits", ratio, parallel, waits)
			}
		})
	}
}

// KAFKA-15388: compaction leaves gaps, also at the end of a segment.
func TestRandomLogsAreReadExactly(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 1))
		w := newWorld(t, withMemory(256<<10<<random.IntN(6)), func(o *Options) {
			o.Limits = Limits{Threads: 1 + random.IntN(4), MaxPending: 1 + random.IntN(4), IndexBytes: 1 << (random.IntN(2) * 20)}
		})
		s := w.source(0)
		s.interval = []int{0, 4096, 200 << 10, 1 << 30}[random.IntN(4)]
		for range 1 + random.IntN(4) {
			for range 1 + random.IntN(40) {
				s.next += kafka.Offset(random.IntN(4) / 3 * random.IntN(50))
				s.write(1, 10<<random.IntN(15))
				if random.IntN(20) == 0 {
					s.elect(s.epoch() + 1)
					s.write(1, 10)
				}
			}
			s.next += kafka.Offset(random.IntN(2) * 9)
			s.seal()
		}
		for range 4 {
			w.mustReadAll(s, kafka.Offset(random.Int64N(int64(s.next))), 1<<random.IntN(21))
		}
		if w.logs.Len() > 0 {
			t.Fatalf("seed %d: %s", seed, &w.logs)
		}
		w.settle()
		w.clock.Advance(2 * idleTime)
		if m := &w.reader.memory; m.used != 0 || m.streams != 0 || len(w.reader.segments) != 0 {
			t.Fatalf("seed %d: an idle reader keeps %d bytes, %d streams and %d segments", seed, m.used, m.streams, len(w.reader.segments))
		}
	}
}

func TestABatchLargerThanAnyBlockAndTheBudgetIsServed(t *testing.T) {
	w := newWorld(t, withMemory(1<<20))
	s := w.source(0)
	s.write(3, 100)
	s.write(1, maxBlock+1<<20)
	s.write(3, 100)
	s.seal()
	k := new(waker)
	for from, rest := kafka.Offset(0), s.all; len(rest) > 0; {
		records, err := w.reader.Read(s.history(), request(from, 1000), w.waiter(k))
		if errors.Is(err, remotelog.ErrPending) && w.step() {
			continue
		}
		if err != nil || records.Length == 0 || !bytes.HasPrefix(rest, bytesOf(records)) {
			t.Fatalf("offset %d: %d bytes, %v", from, records.Length, err)
		}
		rest = rest[records.Length:]
		from = release(records).Next
	}
}

func TestASeekWithoutAnIndexPassesMoreThanTheBudgetWithoutWaiting(t *testing.T) {
	w := newWorld(t, withMemory(512<<10))
	s := w.source(0)
	s.interval = 1 << 30
	s.write(400, 5000)
	s.seal()
	began := w.clock.Now()
	w.mustReadAll(s, 790, 1000)
	if waited := w.clock.Now().Sub(began); waited > 0 {
		t.Errorf("waited %v for memory", waited)
	}
}

func TestAReadKeepsItsLimits(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(100, 1000)
	s.seal()
	size := mustHeader(s.all).Size
	for name, c := range map[string]struct {
		q                  remotelog.Read
		batches, firstSize int
	}{
		"bytes":                  {q: remotelog.Read{From: 3, UpTo: 200, MaxBytes: 41*size - 1}, batches: 40},
		"upper bound":            {q: remotelog.Read{From: 3, UpTo: 60, MaxBytes: 1 << 20}, batches: 29},
		"bound inside a batch":   {q: remotelog.Read{From: 2, UpTo: 3, MaxBytes: 1 << 20}},
		"first batch too large":  {q: remotelog.Read{From: 3, UpTo: 200, MaxBytes: size - 1}, firstSize: size},
		"first batch regardless": {q: remotelog.Read{From: 3, UpTo: 200, WholeFirst: true}, batches: 1},
	} {
		c.q.UsualBytes = 1 << 20
		data, records, err := w.read(s.history(), c.q)
		if err != nil || !bytes.Equal(data, s.from(3)[:c.batches*size]) || records.FirstSize != c.firstSize {
			t.Errorf("%s: %d bytes, first size %d, %v", name, len(data), records.FirstSize, err)
		}
		if c.batches > 0 && records.Next != kafka.Offset(2+2*c.batches) {
			t.Errorf("%s: next offset %d", name, records.Next)
		}
	}
}

// KAFKA-15241: after an unclean election the bucket holds another history at the same offsets.
func TestOnlyTheSharedPartOfASegmentIsServed(t *testing.T) {
	w := newWorld(t)
	old := w.source(0)
	old.write(5, 100)
	elected := *old
	elected.all = slices.Clone(old.all)
	old.write(5, 100)
	old.seal()
	elected.roll()
	elected.elect(1)
	elected.write(8, 200)
	elected.seal()
	w.mustReadAll(old, 0, 1<<20)
	w.mustReadAll(&elected, 0, 1<<20)
}

// KAFKA-16890: replicas roll at different offsets, so the segments of two leaders overlap.
func TestOverlappingSegmentsGiveNoDuplicate(t *testing.T) {
	w := newWorld(t)
	first := w.source(0)
	first.write(60, 5000)
	first.seal()
	second := w.source(0)
	second.write(40, 5000)
	second.roll()
	second.write(20, 5000)
	second.elect(1)
	second.write(30, 5000)
	second.seal()
	w.mustReadAll(second, 0, 20000)
}

func TestAHoleBetweenSegmentsIsAnErrorAndIsNotSkipped(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(2, 100)
	s.seal()
	good := len(s.all)
	s.write(2, 100)
	s.roll()
	s.write(2, 100)
	s.seal()
	data, err := w.readAll(s.history(), 0, 1<<20)
	if len(data) != good || !errors.Is(err, remotelog.ErrNoSegment) || bytes.Count(w.logs.Bytes(), []byte("no remote segment holds")) != 1 {
		t.Errorf("%d bytes, want %d; error %v; log: %s", len(data), good, err, &w.logs)
	}
	if _, _, err := w.search(s.history(), w.reader.SearchTime(1005)); !errors.Is(err, remotelog.ErrNoSegment) {
		t.Errorf("a search across the hole: %v", err)
	}
}
