package commitlog

import (
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/producerstate"
)

// The transaction index of the first segment is longer than a page.
func TestEveryRangeListsTheAbortedTransactionsThatOverlapIt(t *testing.T) {
	fx := newFixture(t, denseIndexes)
	rnd := rand.New(rand.NewPCG(1, 2))
	open := map[kafka.ProducerID]kafka.Offset{}
	sequences := map[kafka.ProducerID]int32{}
	var all []producerstate.AbortedTxn
	for len(all) < 160 {
		id := kafka.ProducerID(rnd.IntN(3))
		end := fx.log.LogEnd()
		if len(all) > 140 && rnd.IntN(10) == 0 {
			must(t, fx.log.Roll(fx.now))
		}
		if first, isOpen := open[id]; isOpen {
			delete(open, id)
			all = append(all, producerstate.AbortedTxn{ProducerID: id, FirstOffset: first, LastOffset: end})
			_, err := fx.appendMarkers(kafka.Marker{ProducerID: id})
			must(t, err)
			continue
		}
		open[id] = end
		fx.append(batch(1, fx.now, producerOpt(id, 0, sequences[id]), inTxn))
		sequences[id]++
	}
	overlapping := func(from, upTo kafka.Offset) []producerstate.AbortedTxn {
		return slices.DeleteFunc(slices.Clone(all), func(a producerstate.AbortedTxn) bool { return a.LastOffset < from || a.FirstOffset >= upTo })
	}
	same := func(a, b producerstate.AbortedTxn) bool {
		return a.ProducerID == b.ProducerID && a.FirstOffset == b.FirstOffset && a.LastOffset == b.LastOffset
	}
	s := fx.log.Snapshot()
	for from := range s.LogEnd() {
		for upTo := from + 1; upTo < min(from+5, s.LogEnd()); upTo++ {
			want := overlapping(from, upTo)
			got, err := s.AbortedBetween(from, upTo, nil)
			if err != nil || !slices.EqualFunc(got, want, same) {
				t.Fatalf("[%d, %d): %+v, %v, want %+v", from, upTo, got, err, want)
			}
		}
	}
}
