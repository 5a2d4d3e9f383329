package importer

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/protocol/kafka"
)

var first = kafka.TopicPartition{Topic: "a"}

// history is the batches of a partition in a backup.
type history struct {
	batches [][]byte
	offsets []kafka.Offset
	end     kafka.Offset
}

func randomHistory(r *rand.Rand) (h history) {
	skip := func() kafka.Offset { return []kafka.Offset{0, 0, 0, 1, 40, 5 << 30}[r.IntN(6)] }
	for range r.IntN(30) {
		h.end += skip()
		var offsets []kafka.Offset
		for range 1 + r.IntN(3) {
			offsets = append(offsets, h.end)
			h.end += kafka.Offset(1 + r.IntN(2))
		}
		h.batches = append(h.batches, batchOf(10, offsets...))
		h.offsets = append(h.offsets, offsets...)
	}
	h.end += skip()
	return h
}

// feed gives an importer all histories from their beginning, and gives up after some calls.
func feed(t *testing.T, i *Importer, histories []history, r *rand.Rand, calls int) (complete bool) {
	for n, id := range partitionsOf("a", len(histories)) {
		for chunk := range slices.Chunk(histories[n].batches, 1+r.IntN(6)) {
			calls--
			if calls < 0 {
				return false
			}
			check(t, i.Append(t.Context(), id, slices.Concat(chunk...)))
			time.Sleep(time.Duration(r.IntN(3)) * time.Millisecond)
		}
		check(t, i.RaiseEnd(t.Context(), id, histories[n].end))
	}
	check(t, i.Flush(t.Context()))
	return true
}

func TestEveryRecordArrivesOnceThroughFaultsAndRestarts(t *testing.T) {
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			histories := make([]history, 1+r.IntN(6))
			for n := range histories {
				histories[n] = randomHistory(r)
			}
			c := newFakeCluster(len(histories))
			c.random = rand.New(rand.NewPCG(seed, 2))
			i := c.open(t)
			for calls := 5; !feed(t, i, histories, r, calls); calls *= 3 {
				i.Close()
				i = c.open(t)
			}
			ends := i.Ends()
			for n, id := range partitionsOf("a", len(histories)) {
				h := histories[n]
				if got := offsetsIn(t, c.logs[n].batches); !slices.Equal(got, h.offsets) || c.logs[n].end() != h.end || ends[id] != h.end {
					t.Fatalf("seed %d: %s has %v and ends at %d (%d), want %v and %d", seed, id, got, c.logs[n].end(), ends[id], h.offsets, h.end)
				}
			}
		})
	}
}

func TestLostRecordsAreNotFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1)
		i := c.open(t)
		check(t, i.Append(t.Context(), first, slices.Concat(batchOf(1, 0), batchOf(1, 1))))
		check(t, i.Flush(t.Context()))
		c.change(func() { c.logs[0].batches = c.logs[0].batches[:1] })
		check(t, i.RaiseEnd(t.Context(), first, 10))
		if err := i.Flush(t.Context()); err == nil || !strings.Contains(err.Error(), "the log ends at offset 1") {
			t.Errorf("got %v", err)
		}
		if end := c.open(t).Ends()[first]; end != 1 {
			t.Errorf("the next restore continues at %d", end)
		}
	})
}

func TestDeposedLeaderIsNotAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1)
		old := must(c.Metadata(t.Context(), nil))
		c.logs[0].elect()
		i := c.open(t)
		c.change(func() {
			c.logs[0].elect()
			c.stale = old
			c.requests = 0
		})
		check(t, i.Append(t.Context(), first, batchOf(1, 0)))
		check(t, i.Flush(t.Context()))
		if c.requests != 2 {
			t.Errorf("%d requests, want one to the last leader and one to the new", c.requests)
		}
	})
}

func TestLastingFailuresEndTheImport(t *testing.T) {
	for want, fault := range map[string]func(*fakeCluster){
		ErrNotRestoring.Error():  func(c *fakeCluster) { c.restoring = false },
		"a-0: the topic was del": func(c *fakeCluster) { c.id = kafka.UUID{} },
		"deleted during":         func(c *fakeCluster) { c.id = kafka.UUID{0: 2} },
		"has failed for 2m0s":    func(c *fakeCluster) { c.logs[0].leader = -1 },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(1)
			i := c.open(t)
			c.change(func() { fault(c) })
			check(t, i.Append(t.Context(), first, batchOf(1, 0)))
			err := i.Flush(t.Context())
			if err == nil || !strings.Contains(err.Error(), want) || len(c.logs[0].batches) > 0 {
				t.Errorf("got %v and %d batches, want %q", err, len(c.logs[0].batches), want)
			}
			if later := i.RaiseEnd(t.Context(), first, 5); !errors.Is(later, err) {
				t.Errorf("a later call gives %v", later)
			}
		})
	}
}

func TestAppendWaitsWhileTooMuchIsQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		c := newFakeCluster(1)
		i := c.open(t)
		c.change(func() { c.stall = make(chan struct{}) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		next := kafka.Offset(0)
		for next < 2*maxBuffered/size && i.Append(ctx, first, batchOf(size, next)) == nil {
			next++
		}
		if next > maxBuffered/size || next < maxBuffered/size/2 {
			t.Errorf("%d MiB were queued", next)
		}
		close(c.stall)
		check(t, i.Flush(t.Context()))
		if c.logs[0].end() != next || i.buffered != 0 {
			t.Errorf("the log ends at %d of %d, and %d bytes are still counted", c.logs[0].end(), next, i.buffered)
		}
	})
}

func TestPartitionsShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 3000
		c := newFakeCluster(partitions)
		i := c.open(t)
		for _, id := range partitionsOf("a", partitions) {
			check(t, i.Append(t.Context(), id, batchOf(100, 0)))
		}
		check(t, i.Flush(t.Context()))
		if c.requests > 3*(maxInFlight+2) {
			t.Errorf("%d requests", c.requests)
		}
	})
}

// Each call brings one transaction, whose marker is left out.
func TestMarkersLeaveNoEmptyBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(1)
		i := c.open(t)
		for _, offset := range []kafka.Offset{0, 2} {
			check(t, i.Append(t.Context(), first, batchOf(1, offset)))
			time.Sleep(time.Second)
		}
		check(t, i.RaiseEnd(t.Context(), first, 4))
		check(t, i.Flush(t.Context()))
		if got := describe(t, slices.Concat(c.logs[0].batches...)); got != "0..1[0]@1000000 2..3[2]@1000002" {
			t.Errorf("the log has %s", got)
		}
	})
}

func TestOnlyASmallGapAtTheEndIsCoveredByTheLastBatch(t *testing.T) {
	for _, c := range []struct {
		end  kafka.Offset
		want string
	}{
		{end: 101, want: "0..100[0]@1000000"},
		{end: 102, want: "0..0[0]@1000000 1..101[]@1000000"},
		{end: 1_000_000, want: "0..0[0]@1000000 1..999999[]@1000000"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newFakeCluster(1)
			i := cluster.open(t)
			check(t, i.Append(t.Context(), first, batchOf(1, 0)))
			check(t, i.RaiseEnd(t.Context(), first, c.end/2))
			check(t, i.RaiseEnd(t.Context(), first, c.end))
			check(t, i.Flush(t.Context()))
			if got := describe(t, slices.Concat(cluster.logs[0].batches...)); got != c.want {
				t.Errorf("%+v: the log has %s", c, got)
			}
		})
	}
}
