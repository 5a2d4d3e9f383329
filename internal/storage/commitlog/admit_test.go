package commitlog

import (
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

func verifying(c *Config) { c.VerifyTransactions = true }

func (fx *fixture) guardOf(id kafka.ProducerID) producerstate.Guard {
	guard, _ := fx.log.BeginVerification(fx.now, producerstate.Verification{ProducerID: id})
	return guard
}

// beginWith appends a transactional batch for each guard, of producers 1, 2 and so on.
func (fx *fixture) beginWith(guards ...producerstate.Guard) []Appended {
	var batches []record.Batch
	for i := range guards {
		batches = append(batches, batch(1, fx.now, producerOpt(kafka.ProducerID(i+1), 0, 0), inTxn))
	}
	out := make([]Appended, len(guards))
	must(fx.t, fx.log.AppendCoordinator(0, fx.now, batches, guards, out))
	return out
}

func TestEachBatchOfARunNeedsItsOwnGuard(t *testing.T) {
	fx := newFixture(t, verifying)
	first := fx.guardOf(1)
	fx.guardOf(3)
	out := fx.beginWith(first, fx.guardOf(2), first)
	if out[0].Err != kafka.ErrNone || out[1].Err != kafka.ErrNone || out[2].Err != kafka.ErrInvalidTxnState {
		t.Errorf("%+v", out)
	}
}

// A late batch would otherwise open a transaction that no coordinator ends.
func TestAMarkerEndsAVerificationOnALeaderAndOnAFollower(t *testing.T) {
	leader := newFixture(t, verifying)
	follower := newFixture(t, verifying)
	guards := map[*fixture]producerstate.Guard{leader: leader.guardOf(1), follower: follower.guardOf(1)}
	_, err := leader.appendMarkers(kafka.Marker{ProducerID: 1})
	must(t, err)
	_, err = follower.log.AppendFollower(0, follower.now, leader.joined(logSuffix))
	must(t, err)
	for fx, guard := range guards {
		if out := fx.beginWith(guard); out[0].Err != kafka.ErrInvalidTxnState {
			t.Errorf("leader: %v: %+v", fx == leader, out)
		}
	}
}

func TestTheSuccessorOfALogAcceptsItsGuards(t *testing.T) {
	old := newFixture(t, verifying)
	guard := old.guardOf(1)
	fx := newFixture(t, verifying)
	must(t, fx.log.Succeed(old.log))
	if out := fx.beginWith(guard); out[0].Err != kafka.ErrNone {
		t.Errorf("%+v", out)
	}
}

// A snapshot has only the last batch of a producer; the others are read from the log.
func TestARetryAfterARestartIsMatchedOnlyWithBatchesOfItsProducerAndEpoch(t *testing.T) {
	fx := newFixture(t)
	of := func(id kafka.ProducerID, epoch kafka.ProducerEpoch, sequence int32, records int) record.Batch {
		return batch(records, fx.now, producerOpt(id, epoch, sequence), inTxn)
	}
	fx.append(of(1, 0, 0, 2), of(1, 1, 0, 1), of(2, 1, 0, 2))
	for range producerstate.KeptBatches {
		_, err := fx.appendMarkers(kafka.Marker{ProducerID: 1, ProducerEpoch: 1})
		must(t, err)
	}
	fx.append(of(1, 1, 1, 1))
	fx.restart()
	written := fx.now
	fx.now += 5
	fx.failOperations(vfs.OpRead)
	if out := fx.try(of(1, 1, 0, 1)); out[0].Err != kafka.ErrKafkaStorageError {
		t.Errorf("a retry while the log cannot be read: %+v", out)
	}
	fx.mem.Inject(nil)
	out := fx.try(of(1, 1, 0, 2), of(1, 1, 0, 1))
	if out[0].Err != kafka.ErrOutOfOrderSequenceNumber || out[1] != (Appended{Base: 2, Last: 2, Duplicate: true, Timestamp: written}) {
		t.Errorf("%+v", out)
	}
}
