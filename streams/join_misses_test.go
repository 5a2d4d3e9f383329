package streams

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"barnabas/streams/internal/task"
)

func TestMissCounterEstimatesFromABoundedSample(t *testing.T) {
	counters := new(task.Counters)
	owner, err := task.New(task.ID{}, new(task.Plan), task.Config{Now: time.Now, Counters: counters, Log: slog.New(slog.DiscardHandler)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	const records, waitMs = 400_000, 100_000
	m := &missCounter{unmatched: owner.NewUnmatched("join"), waitMs: waitMs, waiting: map[uint64]int64{}}
	key := func(ms int64) []byte { return fmt.Append(nil, "order", ms) }
	for ms := range int64(records + waitMs + 1) {
		if ms < records {
			m.add(key(ms), ms)
		}
		if partner := ms - waitMs/2; partner%4 != 0 {
			m.matched(key(partner), partner)
		}
		m.expire(ms)
		if len(m.queue) > maxFollowed || len(m.waiting) > maxFollowed {
			t.Fatalf("%d records are followed", len(m.queue))
		}
	}
	if got := counters.Unmatched.Load(); got < records/4*9/10 || got > records/4*11/10 || m.shift != 0 {
		t.Errorf("%d of %d records are counted, and the shift ends at %d", got, records/4, m.shift)
	}
}
