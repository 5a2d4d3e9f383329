package reader

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/storage/producerstate"
)

func committed(from kafka.Offset, maxBytes int) remotelog.Read {
	q := request(from, maxBytes)
	q.Committed = true
	return q
}

// KAFKA-16780: an abort is indexed where its marker is, possibly many segments later.
func TestALateAbortIsFoundWithoutDownloadingEmptyIndexes(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.writeTxn(7, 100)
	s.writeTxn(7, 100)
	s.write(1, 100)
	for range 50 {
		s.seal()
		s.write(1, 100)
	}
	s.end(7, record.EndTxnMarker{})

	_, records, err := w.read(s.history(), committed(2, 1))
	if err != nil || len(records.Aborted) != 0 || records.AbortsFrom != s.base || w.gets() != 2 {
		t.Errorf("with the marker in the local log: %+v, %d requests, %v", records, w.gets(), err)
	}
	s.seal()
	_, records, err = w.read(s.history(), committed(2, 1)) // two more requests: a manifest and an index
	if err != nil || len(records.Aborted) != 1 || records.Aborted[0].FirstOffset != 0 || records.AbortsFrom != kafka.NoOffset || w.gets() != 4 {
		t.Errorf("with the marker in the store: %+v, %d requests, %v", records, w.gets(), err)
	}
}

// KAFKA-15241: the same transaction is aborted in one history and committed in the other.
func TestAnAbortOfAnotherHistoryIsNotListed(t *testing.T) {
	w := newWorld(t)
	old := w.source(0)
	old.writeTxn(7, 100)
	old.seal()
	elected := *old
	elected.all = slices.Clone(old.all)
	old.end(7, record.EndTxnMarker{})
	old.seal()
	elected.elect(1)
	elected.end(7, record.EndTxnMarker{Commit: true})
	elected.seal()
	for want, s := range []*source{&elected, old, &elected} {
		if _, records, err := w.read(s.history(), committed(0, 1)); err != nil || len(records.Aborted) != want%2 {
			t.Errorf("read %d: %v, %v", want, records.Aborted, err)
		}
	}
}

func TestEachReadListsTheTransactionsThatOverlapIt(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 2))
		w := newWorld(t, func(o *Options) { o.Limits.IndexBytes = 1 << (seed % 2 * 20) })
		s := w.source(0)
		var all txnIndex
		for range 300 {
			p := kafka.ProducerID(random.IntN(4))
			first, open := s.open[p]
			if open && random.IntN(2+10*int(p)) == 0 {
				commit := random.IntN(2) == 0
				if !commit {
					all = append(all, producerstate.AbortedTxn{ProducerID: p, FirstOffset: first, LastOffset: s.next})
				}
				s.end(p, record.EndTxnMarker{Commit: commit})
			}
			s.writeTxn(p, 3000)
			if random.IntN(40) == 0 {
				s.seal()
			}
		}
		for from := kafka.Offset(0); from < s.base; {
			_, records, err := w.read(s.history(), committed(from, 1<<(10+random.IntN(7))))
			got := records.Aborted
			if records.AbortsFrom != kafka.NoOffset {
				got, _ = all.between(records.AbortsFrom, s.next).collect(records.Next, got)
			}
			want, _ := all.between(from, s.next).collect(records.Next, nil)
			for i := range got {
				got[i].LastStableOffset = 0
			}
			if err != nil || !slices.Equal(got, want) || (records.AbortsFrom >= 0 && records.AbortsFrom < s.base) {
				t.Fatalf("seed %d, offsets [%d, %d): %v, want %v; %v", seed, from, records.Next, got, want, err)
			}
			from = records.Next
		}
	}
}

func TestAWrongTransactionIndexStopsOnlyReadersOfCommittedRecords(t *testing.T) {
	for field, byteInEntry := range map[string]int{"version": 1, "producer": 9, "first offset": 17, "last offset": 20} {
		t.Run(field, func(t *testing.T) {
			w := newWorld(t)
			s := w.source(0)
			s.writeTxn(7, 100)
			s.end(7, record.EndTxnMarker{})
			key, undo := w.change(s.seal(), bucket.IndexesSuffix, func(b []byte) []byte { return flip(8 * (len(b) - txnEntrySize + byteInEntry))(b) })
			_, records, err := w.read(s.history(), committed(0, 1000))
			if !errors.Is(err, remotelog.ErrUnreadable) || !strings.Contains(fmt.Sprint(err), key) {
				t.Fatalf("%+v, %v", records, err)
			}
			w.mustReadAll(s, 0, 1000)
			undo()
			for range 3 {
				w.settle()
				w.clock.Advance(lastBackoff)
				_, records, err = w.read(s.history(), committed(0, 1000))
			}
			if err != nil || len(records.Aborted) != 1 {
				t.Errorf("after the repair: %+v, %v", records, err)
			}
		})
	}
}
