package scrub

import (
	"errors"
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// testLog has the offsets [0, 20), in epoch 1 below offset 10 and in epoch 3 from there on.
type testLog struct{ highWatermark kafka.Offset }

func (testLog) LocalStart() kafka.Offset      { return 0 }
func (testLog) LogEnd() kafka.Offset          { return 20 }
func (l testLog) HighWatermark() kafka.Offset { return l.highWatermark }

func (testLog) EpochOf(o kafka.Offset) kafka.LeaderEpoch {
	if o < 10 {
		return 1
	}
	return 3
}

func (l testLog) ExpectedEpoch(base, _ kafka.Offset, _ kafka.LeaderEpoch) kafka.LeaderEpoch {
	return l.EpochOf(base)
}

// testSource serves one batch for each fetch.
type testSource struct {
	batches []record.Batch
	inSync  bool
}

func (s testSource) InSync() bool { return s.inSync }

func (s testSource) Fetch(from kafka.Offset) ([]byte, error) {
	return s.batches[slices.IndexFunc(s.batches, func(b record.Batch) bool { return b.LastOffset() >= from })], nil
}

func build(t *testing.T, o record.BatchOptions, records int) record.Batch {
	b := record.NewBuilder(o)
	for range records {
		b.Append(record.Record{Value: []byte("v")})
	}
	built, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return built
}

// The damaged offsets are [7, 9].
func TestACopyIsUsedOnlyIfItIsTheSameHistoryAndIsGaplessOnlyWithAllRecords(t *testing.T) {
	at := func(base kafka.Offset, records int, epoch kafka.LeaderEpoch) record.Batch {
		return build(t, record.BatchOptions{BaseOffset: base, LeaderEpoch: epoch}, records)
	}
	flipped := at(7, 3, 1)
	flipped[len(flipped)-2] ^= 1
	for name, c := range map[string]struct {
		batches                        []record.Batch
		behind, uncommitted, bad, gaps bool
	}{
		"the same":                   {batches: []record.Batch{at(7, 3, 1)}},
		"a wrong checksum":           {batches: []record.Batch{flipped}, bad: true},
		"beyond the range":           {batches: []record.Batch{at(7, 4, 1)}, bad: true},
		"before the range":           {batches: []record.Batch{at(6, 4, 1)}, bad: true},
		"a forgotten epoch":          {batches: []record.Batch{at(7, 3, 2)}},
		"that, from outside the ISR": {batches: []record.Batch{at(7, 3, 2)}, behind: true, bad: true},
		"that, uncommitted":          {batches: []record.Batch{at(7, 3, 2)}, uncommitted: true, bad: true},
		"an earlier epoch":           {batches: []record.Batch{at(7, 3, 0)}, bad: true},
		"an epoch after the range's": {batches: []record.Batch{at(7, 3, 4)}, bad: true},
		"without the first record":   {batches: []record.Batch{at(8, 2, 1)}, gaps: true},
		"without the last batch":     {batches: []record.Batch{at(7, 2, 1), at(10, 1, 3)}, gaps: true},
		"a compacted batch":          {batches: []record.Batch{build(t, record.BatchOptions{BaseOffset: 7, LastOffset: 9, LeaderEpoch: 1}, 2)}, gaps: true},
	} {
		log := testLog{highWatermark: 10}
		if c.uncommitted {
			log.highWatermark = 9
		}
		got, err := TryCopy(log, &Damage{FirstLost: 7, LastLost: 9}, testSource{batches: c.batches, inSync: !c.behind})
		if errors.Is(err, ErrBadCopy) != c.bad || (err == nil && got.Gapless == c.gaps) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestAnIndexEntryMustDescribeTheTransactionThatItsMarkerAborted(t *testing.T) {
	replay := NewTxnReplay(0)
	visit := func(id kafka.ProducerID, marker *record.EndTxnMarker) {
		h := build(t, record.BatchOptions{BaseOffset: replay.Next(), Producer: &record.Producer{ID: id}, Transactional: true, Control: marker != nil}, 1).Header()
		replay.Visit(&h, marker)
	}
	visit(7, nil)
	visit(7, &record.EndTxnMarker{Commit: true})
	visit(8, nil)
	visit(7, nil)
	visit(7, &record.EndTxnMarker{})
	want := producerstate.AbortedTxn{ProducerID: 7, FirstOffset: 3, LastOffset: 4, LastStableOffset: 2}
	marker := replay.Aborted()[0]
	if got := replay.Entries(); !slices.Equal(got, []producerstate.AbortedTxn{want}) || !marker.Allows(want) {
		t.Fatalf("%+v, want %+v", got, want)
	}
	marker.wholeFrom = 3 // compaction may have removed earlier batches, but not across the commit marker
	for _, change := range []func(*producerstate.AbortedTxn){
		func(a *producerstate.AbortedTxn) { a.ProducerID = 8 },
		func(a *producerstate.AbortedTxn) { a.FirstOffset = 0 },
		func(a *producerstate.AbortedTxn) { a.FirstOffset = 4 },
		func(a *producerstate.AbortedTxn) { a.LastStableOffset = 5 },
	} {
		wrong := want
		change(&wrong)
		if marker.Allows(wrong) {
			t.Errorf("%+v is allowed", wrong)
		}
	}
}
