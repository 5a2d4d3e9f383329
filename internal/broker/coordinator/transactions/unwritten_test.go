package transactions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"
)

// A partition without its marker would block its readers, or join the producer's next transaction.
func TestTransactionCompletesOnlyWhenEveryPartitionHasItsMarker(t *testing.T) {
	for code := kafka.ErrorCode(-1); code <= kafka.ErrTransactionAbortable; code++ {
		if code == kafka.ErrNone || code == kafka.ErrInvalidProducerEpoch || code == kafka.ErrTransactionCoordinatorFenced {
			continue
		}
		inWorld(t, func(w *world) {
			w.answerNext(tp("t", 1), code)
			w.end("a", w.begin("a", tp("t", 0), tp("t", 1)), true)
			w.wantState("a", "PrepareCommit")
			time.Sleep(firstPause + time.Millisecond)
			w.wantState("a", "CompleteCommit")
			w.wantMarkers("1/1 by 0 commit true to [t-0 t-1]\n1/1 by 0 commit true to [t-1]")
		})
	}
}

func TestRemoteMarkersNameEachPartitionOfEachTopic(t *testing.T) {
	inWorld(t, func(w *world) {
		list := []kafka.TopicPartition{tp("t", 0), tp("t", 1), tp("u", 2), tp("u", 3)}
		for _, p := range list {
			w.move(p, 2)
		}
		w.end("a", w.begin("a", list...), true)
		w.broker(2).want("1/1 by 0 commit true v2 t[0 1] u[2 3]")
	})
}

func TestFullRequestLeavesEveryOtherEntryQueuedInOrder(t *testing.T) {
	var queue []*enlistment
	for i := range maxRequestEntries + 5 {
		queue = append(queue, &enlistment{r: txn.Partitions{TransactionalID: fmt.Sprint(max(i, 1))}})
	}
	batch, rest := takeBatch[string](slices.Clone(queue))
	if want := append([]*enlistment{queue[1]}, queue[maxRequestEntries+1:]...); len(batch) != maxRequestEntries || !slices.Equal(rest, want) {
		t.Errorf("%d entries are sent and %d left", len(batch), len(rest))
	}
}

// A late batch of an older client must not begin a transaction that nobody would end.
func TestVerificationAddsNoPartition(t *testing.T) {
	inWorld(t, func(w *world) {
		p := w.init("a")
		for _, speaks := range []Speaks{SpeaksV1, SpeaksAbortable} {
			w.Enlist(txn.Partitions{TransactionalID: "a", ProducerID: p.ID, Epoch: p.Epoch, List: []kafka.TopicPartition{tp("t", 0)}}, speaks, func(codes []kafka.ErrorCode) {
				if codes[0] == kafka.ErrNone {
					t.Error("the partition is verified")
				}
			})
			w.wantState("a", "Empty")
		}
	})
}

func TestSearchOfAPartitionThatIsNotLedIsIncomplete(t *testing.T) {
	inWorld(t, func(w *world) {
		p := w.begin("a", tp("t", 0))
		for partition, want := range []string{"1 true", "0 false"} {
			found, complete := w.SearchPartition(w.t.Context(), int32(partition), []kafka.ProducerID{p.ID})
			if got := fmt.Sprint(len(found), complete); got != want {
				t.Errorf("partition %d: %s, want %s", partition, got, want)
			}
		}
	})
}

func TestMarkerWaitsForAPartitionWithoutALeader(t *testing.T) {
	inWorld(t, func(w *world) {
		w.move(tp("t", 0), kafka.NoBroker)
		w.answerNext(tp("t", 0), kafka.ErrNotLeaderOrFollower)
		w.end("a", w.begin("a", tp("t", 0)), true)
		w.wantState("a", "PrepareCommit")
		w.move(tp("t", 0), 2)
		w.wantState("a", "CompleteCommit")
		w.broker(2).want("1/1 by 0 commit true v2 t[0]")
	})
}

func TestReplacedCoreStopsSendingMarkers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.answerNext(tp("t", 0), kafka.ErrNotEnoughReplicas)
		w.end("a", w.begin("a", tp("t", 0)), true)
		w.lead(2)
		time.Sleep(time.Second)
		w.wantState("a", "CompleteCommit")
		w.wantMarkers("1/1 by 0 commit true to [t-0]\n1/1 by 2 commit true to [t-0]")
	})
}
