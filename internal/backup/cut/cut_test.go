package cut

import (
	"reflect"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// The model test of the package backup checks the rules of a cut on whole histories.

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// writer appends to a log.
type writer struct {
	Log
	end kafka.Offset
}

func (w *writer) write(options record.BatchOptions, r record.Record) []Aborted {
	options.BaseOffset = w.end
	options.Transactional = options.Producer != nil
	b := record.NewBuilder(options)
	b.Append(r)
	w.end++
	return must(w.Follow(must(b.Build())))
}

func (w *writer) commit(producer *record.Producer, offset kafka.Offset) {
	w.write(record.BatchOptions{Producer: producer}, record.Record{
		Key:   must(grouprec.AppendKey(nil, &grouprec.OffsetCommitKey{Group: "g", Topic: "t"})),
		Value: must(grouprec.AppendValue(nil, &grouprec.OffsetCommitValue{Offset: offset}, 4)),
	})
}

func (w *writer) mark(producer record.Producer, marker record.EndTxnMarker) []Aborted {
	producer.Epoch++
	return w.write(record.BatchOptions{Producer: &producer, Control: true}, marker.Record(0))
}

func (w *writer) cut() map[state.CommitKey]state.Commit {
	w.FirstEnd = w.end
	Choose(map[kafka.TopicPartition]*Log{{Topic: kafka.ConsumerOffsetsTopic}: &w.Log}, func(kafka.ProducerID, int) bool { return false })
	return w.TakeCommits()
}

var key = state.CommitKey{Group: "g", Topic: "t"}

func TestABacklogTakesMemoryForEachProducer(t *testing.T) {
	w := writer{IsOffsetsTopic: true, HoldsPositions: true, FirstEnd: 2000}
	for epoch := range kafka.ProducerEpoch(1000) {
		producer := record.Producer{ID: 1, Epoch: epoch}
		w.commit(&producer, kafka.Offset(epoch))
		w.mark(producer, record.EndTxnMarker{Commit: true})
	}
	saved := w.Transactions()
	if resumed := Resume(saved); len(saved) > 2 || saved[0].First != 0 || !reflect.DeepEqual(resumed.Transactions(), saved) {
		t.Errorf("the transactions are %+v", saved)
	}
	if commit := w.cut()[key]; commit.Offset != 999 || !w.Empty() {
		t.Errorf("the cut has %+v, and leaves %+v", commit, w.Transactions())
	}
}

func TestALaterCommitWinsOverAnEarlierOneOfATransaction(t *testing.T) {
	for _, cutBetween := range []bool{false, true} {
		w := writer{IsOffsetsTopic: true, HoldsPositions: true}
		producer := record.Producer{ID: 1}
		w.commit(&producer, 5)
		w.commit(nil, 7)
		position := kafka.NoOffset
		if cutBetween {
			position = w.cut()[key].Offset
		}
		w.mark(producer, record.EndTxnMarker{Commit: true})
		if commit, ok := w.cut()[key]; ok {
			position = commit.Offset
		}
		if position != 7 {
			t.Errorf("with a cut between: %v, the position is %d", cutBetween, position)
		}
	}
}

func TestAPartWithoutItsMarkerBelongsToItsCommittedTransaction(t *testing.T) {
	var marked, open writer
	producer := record.Producer{ID: 1}
	marked.write(record.BatchOptions{Producer: &producer}, record.Record{})
	open.write(record.BatchOptions{Producer: &producer}, record.Record{})
	marked.mark(producer, record.EndTxnMarker{Commit: true})
	marked.FirstEnd = marked.end
	Choose(map[kafka.TopicPartition]*Log{{Topic: "marked"}: &marked.Log, {Topic: "open"}: &open.Log}, nil)
	if parts := open.Transactions(); len(parts) != 1 || !parts[0].Included {
		t.Errorf("the other partition has %+v", parts)
	}
}

func TestAnAbortIsReportedWithItsOffsets(t *testing.T) {
	w := writer{IsOffsetsTopic: true, end: 10}
	producer := record.Producer{ID: 1}
	w.commit(&producer, 5)
	w.commit(&producer, 6)
	if aborted := w.mark(producer, record.EndTxnMarker{}); !reflect.DeepEqual(aborted, []Aborted{{Producer: 1, First: 10, Marker: 12}}) || len(w.cut()) > 0 {
		t.Errorf("aborted: %+v", aborted)
	}
}

func FuzzFollow(f *testing.F) {
	f.Add([]byte{0, 1, 0, 1, 'g', 0, 1, 't', 0, 0, 0, 0}, []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		b := record.NewBuilder(record.BatchOptions{})
		b.Append(record.Record{Key: key, Value: value})
		l := Log{IsOffsetsTopic: true}
		if _, err := l.Follow(must(b.Build())); err != nil && len(l.TakeCommits()) > 0 {
			t.Errorf("a record that fails with %v has set an offset", err)
		}
	})
}
