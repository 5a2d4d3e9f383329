package commitlog

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

func TestEpochHistory(t *testing.T) {
	var e epochs
	for _, entry := range []epochEntry{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 10}, {Epoch: 4, Start: 20}} {
		e, _ = e.assign(entry.Epoch, entry.Start)
	}
	if _, changed := e.assign(4, 25); changed {
		t.Error("an epoch that is known began again later")
	}
	for _, c := range []struct {
		add  epochEntry
		want epochs
	}{
		{epochEntry{Epoch: 4, Start: 15}, epochs{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 10}, {Epoch: 4, Start: 15}}},
		{epochEntry{Epoch: 5, Start: 20}, epochs{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 10}, {Epoch: 5, Start: 20}}},
		{epochEntry{Epoch: 5, Start: 5}, epochs{{Epoch: 1, Start: 0}, {Epoch: 5, Start: 5}}},
		{epochEntry{Epoch: 3, Start: 30}, epochs{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 10}, {Epoch: 3, Start: 30}}},
		{epochEntry{Epoch: 0, Start: 40}, epochs{{Epoch: 0, Start: 40}}},
	} {
		if got, _ := e.assign(c.add.Epoch, c.add.Start); !slices.Equal(got, c.want) {
			t.Errorf("after %v: %v, want %v", c.add, got, c.want)
		}
	}
	if want := (epochs{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 10}, {Epoch: 4, Start: 20}}); !slices.Equal(e, want) {
		t.Errorf("the history was changed in place: %v", e)
	}
}

// TestOpenTransactionsOfALogAreBounded: with as many as there may be one more is refused,
// those that are open go on, the next begins when one has ended, and producers without a
// transaction come and go beside them.
func TestOpenTransactionsOfALogAreBounded(t *testing.T) {
	fx := newFixture(t)
	write := func(id kafka.ProducerID, sequence int32, txn bool) kafka.ErrorCode {
		b := record.NewBuilder(record.BatchOptions{Producer: &record.Producer{ID: id, BaseSequence: sequence}, Transactional: txn})
		b.Append(record.Record{Timestamp: fx.now, Value: []byte("v")})
		built, err := b.Build()
		must(t, err)
		var out [1]Appended
		must(t, fx.log.AppendLeader(0, fx.now, []record.Batch{built}, out[:]))
		return out[0].Err
	}
	for i := range kafka.ProducerID(producerstate.MaxOpenTxns) {
		if code := write(i, 0, true); code != kafka.ErrNone {
			t.Fatalf("transaction %d: %v", i, code)
		}
	}
	end := fx.log.LogEnd()
	if code := write(producerstate.MaxOpenTxns, 0, true); code != kafka.ErrNotEnoughReplicas || fx.log.LogEnd() != end {
		t.Errorf("one more is told %v, and the log ends at %d, before at %d", code, fx.log.LogEnd(), end)
	}
	if code := write(7, 1, true); code != kafka.ErrNone {
		t.Errorf("one that is open is told %v", code)
	}
	for i := range kafka.ProducerID(producerstate.MaxProducers + 1) {
		if code := write(1_000_000+i, 0, false); code != kafka.ErrNone {
			t.Fatalf("a producer without a transaction is told %v", code)
		}
	}
	if n := fx.log.ProducerCount(); n > producerstate.MaxOpenTxns+producerstate.MaxProducers {
		t.Errorf("%d producers are remembered", n)
	}
	marker, err := fx.log.AppendMarker(0, fx.now, record.CreateTime, kafka.Marker{ProducerID: 7, Commit: true})
	if must(t, err); marker.Err != kafka.ErrNone {
		t.Fatalf("the marker: %v", marker.Err)
	}
	if code := write(producerstate.MaxOpenTxns, 0, true); code != kafka.ErrNone {
		t.Errorf("when one has ended the next is told %v", code)
	}
}
