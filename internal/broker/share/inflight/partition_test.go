package inflight

import (
	"math"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

var testConfig = Config{LockDuration: time.Second, DeliveryLimit: 5, MaxLocks: 2000}

func TestNothingIsAcquiredBeforeTheInitialStartIsCommitted(t *testing.T) {
	p, err := Load(sharestate.State{StateEpoch: 3, LeaderEpoch: 7, Start: sharestate.NoStart}, 40, testConfig)
	if err != nil {
		t.Fatal(err)
	}
	fetch := Fetch{Member: "a", From: 40, Batches: []LogBatch{{First: 38, Last: 41}}, MaxRecords: 10}
	for _, end := range []func(){p.Failed, p.Committed} {
		if _, ok := p.NextFetch(); ok || p.Acquire(fetch, time.Time{}) != nil {
			t.Fatal("records can be acquired before the start is stored")
		}
		w, _ := p.NextWrite()
		if want := (sharestate.State{StateEpoch: 3, LeaderEpoch: 7, Start: 40}); !reflect.DeepEqual(w.Change, want) {
			t.Fatalf("the write is %+v, want %+v", w.Change, want)
		}
		end()
	}
	if got := p.Acquire(fetch, time.Time{}); !reflect.DeepEqual(got, []Acquired{{First: 40, Last: 41, Count: 1}}) {
		t.Errorf("acquired %v", got)
	}
}

func TestLoadRefusesImpossibleState(t *testing.T) {
	for name, stored := range map[string]sharestate.State{
		"negative start": {Start: -2},
		"overlap":        {Batches: []sharestate.Batch{{First: 5, Last: 9}, {First: 0, Last: 5}}},
		"reversed range": {Batches: []sharestate.Batch{{First: 5, Last: 4}}},
		"endless range":  {Batches: []sharestate.Batch{{First: 5, Last: math.MaxInt64}}},
		"unknown state":  {Batches: []sharestate.Batch{{State: 5}}},
		"negative count": {Batches: []sharestate.Batch{{Count: -1}}},
	} {
		if _, err := Load(stored, 0, testConfig); err == nil {
			t.Errorf("%s: loaded", name)
		}
	}
}

func TestMalformedAcknowledgementsChangeNothing(t *testing.T) {
	newPlayer(t).run(`
		config
		produce 10
		fetch a 10 => 0-9/1
		ack a 0-1:accept 5-4:accept => INVALID_REQUEST
		ack a 0-1:accept 1-2:accept => INVALID_REQUEST
		ack a 0-2:accept,accept => INVALID_REQUEST
		ack a 0-1:accept,unknown => INVALID_REQUEST
		ack a 0-9223372036854775807:accept => INVALID_REQUEST Batch record not found. The last offset in request is past acquired records.
		ack a 0-9:accept => ok`)
}

func TestStatsAndExplanation(t *testing.T) {
	pl := newPlayer(t)
	pl.run(`
		config share.partition.max.record.locks=10
		produce 10
		fetch a 10 => 0-9/1
		ack a 0-1:accept 2-3:release 4-4:reject 5-5:renew 6-7:accept => ok
		sleep 30000
		fetch b 1 limit => 2-2/2`)
	stats := Stats{InFlight: 8, Acquired: 1, Complete: 3,
		Delivered: 11, Redelivered: 1, Accepted: 4, Released: 2, Rejected: 1, Renewed: 1, Archived: 1, LockTimeouts: 3}
	if got := pl.p.Stats(); got != stats {
		t.Errorf("got %+v\nwant %+v", got, stats)
	}
	oldest := Range{First: 2, Last: 2, State: sharestate.Acquired, Count: 2, Member: "b", Until: pl.now.Add(30 * time.Second)}
	want := Explanation{Start: 2, End: 10, Config: pl.config, Oldest: &oldest, Redelivered: []Range{
		oldest, {First: 3, Last: 3, Count: 1}, {First: 5, Last: 5, Count: 1}, {First: 8, Last: 9, Count: 1},
	}}
	if got := pl.p.Explain(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

func TestIdlePartitionIsSmallAndHasNoDeadline(t *testing.T) {
	pl := newPlayer(t)
	pl.run(`
		config
		produce 12
		fetch a 12 => 0-11/1
		ack a 0-11:release,gap,release,gap,release,gap,release,gap,release,gap,release,gap => ok
		delete 12`)
	if _, ok := pl.p.Deadline(); ok || cap(pl.p.spans) > idleSpans {
		t.Errorf("an idle partition has a deadline, or capacity for %d spans", cap(pl.p.spans))
	}
	if size := unsafe.Sizeof(Partition{}) + idleSpans*unsafe.Sizeof(span{}); size > 1200 {
		t.Errorf("an idle partition takes %d bytes", size)
	}
}

func TestAllocationsDoNotGrowWithRecords(t *testing.T) {
	p, err := Load(sharestate.State{}, 0, testConfig)
	if err != nil {
		t.Fatal(err)
	}
	batches := make([]LogBatch, 1)
	acks := []Ack{{Types: []int8{Accept}}}
	allocations := testing.AllocsPerRun(100, func() {
		from, _ := p.NextFetch()
		batches[0] = LogBatch{First: from, Last: from + 499}
		p.Acquire(Fetch{Member: "a", From: from, Batches: batches, MaxRecords: 500, BatchSize: 500}, time.Time{})
		acks[0].First = from
		acks[0].Last = from + 499
		p.Acknowledge("a", acks, time.Time{})
		p.NextWrite()
		p.Committed()
	})
	if allocations > 1 || p.Start() != kafka.Offset(101*500) {
		t.Errorf("%v allocations for 500 records, and the start is %d", allocations, p.Start())
	}
}
