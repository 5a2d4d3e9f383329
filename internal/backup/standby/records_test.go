package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Each row begins with a standby that has the offsets 0 to 3 in two batches.
func TestAPartitionIsContinuedEmptiedOrLeftAsItIs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*pair, state.PartitionID)
		end     kafka.Offset
		reloads int64
		failure string
	}{
		"new records": {end: 6, change: func(p *pair, id state.PartitionID) { p.appendBatches(id, 1) }},
		"an open transaction": {end: 6, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 1)
			p.source.Append(id, 7)
			p.appendBatches(id, 1)
		}},
		"a marker at the end": {end: 7, change: func(p *pair, id state.PartitionID) {
			p.source.Append(id, 7)
			p.source.EndTransaction(id, 7, record.EndTxnMarker{Commit: true})
		}},
		"the longest gap that is covered": {end: 6 + maxCoveredGap, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 1)
			p.source.Skip(id, maxCoveredGap)
		}},
		"a longer gap": {end: 6, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 1)
			p.source.Skip(id, maxCoveredGap+1)
		}},
		"a longer gap that an empty batch fills": {end: 6, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 1)
			p.source.AppendEmpty(id, maxCoveredGap+1)
		}},
		"only an empty batch": {end: 4, change: func(p *pair, id state.PartitionID) { p.source.AppendEmpty(id, 5) }},
		"records after an empty batch": {end: 1006, change: func(p *pair, id state.PartitionID) {
			p.source.AppendEmpty(id, 1000)
			p.backUp()
			p.followWithStatus()
			p.appendBatches(id, 1)
		}},
		"a truncation": {end: 2, reloads: 1, change: func(p *pair, id state.PartitionID) { p.source.Truncate(id, 2) }},
		"a truncation below the new log start": {end: 6, change: func(p *pair, id state.PartitionID) {
			p.source.Truncate(id, 2)
			p.appendBatches(id, 2)
			p.source.DeleteRecords(id, 4)
		}},
		"a truncation that is not copied to its end": {end: 4, failure: "waits to be loaded again", change: func(p *pair, id state.PartitionID) {
			p.source.Truncate(id, 2)
			p.appendBatches(id, 3)
			p.source.HoldBack(id, 1)
		}},
		"a truncation that is copied later": {end: 8, reloads: 1, change: func(p *pair, id state.PartitionID) {
			p.source.Truncate(id, 2)
			p.appendBatches(id, 3)
			p.source.HoldBack(id, 1)
			p.backUp()
			p.followWithStatus()
			p.source.HoldBack(id, 0)
		}},
		"records that are no longer copied": {reloads: 1, change: func(p *pair, id state.PartitionID) {
			topic := p.source.Other.Topics[id.Topic]
			topic.Kind = state.Unprotected
			p.source.Other.Topics[id.Topic] = topic
		}},
		"a renewed copy": {end: 8, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 2)
			p.backUp()
			p.source.Recopy(id, 10)
		}},
		"a renewed copy, and the old one is lost": {end: 8, reloads: 1, change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 2)
			p.backUpAndLose()
			p.source.Recopy(id, 10)
		}},
		"a lost pack": {end: 6, failure: "cannot be read", change: func(p *pair, id state.PartitionID) {
			p.appendBatches(id, 1)
			p.backUp()
			p.appendBatches(id, 1)
			p.backUpAndLose()
			p.appendBatches(id, 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t)
			id := p.source.CreateTopic("orders", 1)[0]
			p.appendBatches(id, 2)
			p.backUp()
			p.followWithStatus()
			c.change(p, id)
			p.backUp()
			status := p.followWithStatus()
			if end := p.heldEnd("orders"); end != c.end || status.Reloads != c.reloads {
				t.Errorf("the partition ends at %d after %d reloads, want %d after %d", end, status.Reloads, c.end, c.reloads)
			}
			wantText(t, "failures", status.Failures, c.failure)
			if isComplete := status.CompleteUpTo.Equal(status.Applied.Began); isComplete != (c.failure == "") {
				t.Errorf("the standby is complete up to %v, and has applied %+v", status.CompleteUpTo, status.Applied)
			}
		})
	}
}

func TestUnparsableBatchesAreLeftForTheImporterToRefuse(t *testing.T) {
	empty := record.AppendEmpty(nil, 0, 9, 0)
	builder := record.NewBuilder(record.BatchOptions{})
	builder.Append(record.Record{Value: []byte("v")})
	whole := must(builder.Build())
	for _, batches := range [][]byte{slices.Concat(empty, empty[:10]), whole[:len(whole)-1]} {
		if kept, _ := upToLastRecord(batches); len(kept) != len(batches) {
			t.Errorf("%d of %d bytes are kept", len(kept), len(batches))
		}
	}
}

func TestASessionAppliesAPointAgainAfterAFailure(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 1)
	p.backUp()
	p.followWithStatus()
	s := p.openSession()
	f := New(p.options)
	var ends []kafka.Offset
	apply := func() {
		p.backUp()
		check(t, f.applyNewest(t.Context(), s))
		ends = append(ends, p.heldEnd("orders"))
	}
	p.appendBatches(id, 1)
	apply()
	p.appendBatches(id, 1)
	putBack := p.backUpAndLose()
	apply()
	putBack()
	apply()
	if got := fmt.Sprint(ends); got != "[4 4 6]" || len(f.Status().Failures) > 0 {
		t.Errorf("the ends were %s, and the status is %+v", got, f.Status())
	}
}

// The copy from which a partition would continue can have expired. That fails the read of all partitions.
func TestOnlyThePartitionThatLacksItsSavedCopyIsLoadedAgain(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	expired := p.source.CreateTopic("expired", 1)[0]
	intact := p.source.CreateTopic("intact", 1)[0]
	p.appendBatches(expired, 1)
	p.appendBatches(intact, 1)
	p.backUp()
	p.followWithStatus()
	for _, id := range []state.PartitionID{expired, intact} {
		p.appendBatches(id, 2)
		p.source.Recopy(id, 10)
	}
	p.backUp()
	s := p.openSession()
	saved := s.saved.topics["expired"].Extents
	saved[0] = []state.Extent{{Copy: 99}, {Copy: saved[0][0].Copy, From: 6}}
	f := New(p.options)
	check(t, f.applyNewest(t.Context(), s))
	if got := fmt.Sprint(f.Status().Reloads, p.heldEnd("expired"), p.heldEnd("intact")); got != "1 6 6" {
		t.Errorf("the reloads and the ends are %s", got)
	}
}

func TestAFailingStoreEmptiesNothingAndCompletesNothing(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 1)
	p.backUp()
	complete := p.followWithStatus().CompleteUpTo
	p.appendBatches(id, 2)
	p.source.Recopy(id, 10)
	p.backUp()
	p.store.Inject(func(_ context.Context, r memstore.Request) (f memstore.Fault) {
		if strings.Contains(r.Key, "/packs/") {
			f.Err = objectstore.ErrDenied
		}
		return f
	})
	if err := p.follow(); !errors.Is(err, objectstore.ErrDenied) {
		t.Errorf("the follower has returned %v", err)
	}
	if saved := p.openSession().saved.standby; !saved.CompleteUpTo.Equal(complete) || p.heldEnd("orders") != 2 {
		t.Errorf("the standby has %+v, and ends at %d", saved, p.heldEnd("orders"))
	}
}

func TestAPartitionThatWaitsToBeLoadedAgainIsNotChanged(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 2)
	p.backUp()
	p.followWithStatus()
	p.source.Truncate(id, 2)
	p.appendBatches(id, 3)
	p.source.HoldBack(id, 1)
	p.source.DeleteRecords(id, 2)
	p.backUp()
	p.followWithStatus()
	p.release("orders")
	if got := p.values("orders"); got != "0 of copy 1, 2 of copy 1" {
		t.Errorf("the topic has %s", got)
	}
}

func TestTheLogStartFollowsThePoint(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 2)
	p.backUp()
	p.followWithStatus()
	p.source.DeleteRecords(id, 2)
	p.backUp()
	p.followWithStatus()
	p.release("orders")
	if got := p.values("orders"); got != "2 of copy 1" {
		t.Errorf("the topic has %s", got)
	}
}
