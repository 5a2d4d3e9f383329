package txn

import (
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
)

// The abort of a timed-out transaction can wait for a producer id, and the producer goes on meanwhile.
func TestDelayedAbortSparesATransactionThatHasNotTimedOut(t *testing.T) {
	for _, state := range []State{Ongoing, PrepareCommit, CompleteCommit} {
		r := newRig(defaults())
		current := &transaction{id: "a", state: state, partitions: noPartitions(), timeoutMs: 1000, startMs: r.Now.UnixMilli(), next: kafka.NoProducerID}
		r.Log = append(r.Log, loggedState(current))
		r.restart()
		at := r.Now.Add(time.Hour)
		if state == Ongoing {
			at = r.Now.Add(time.Second)
		}
		if d := r.AbortLate(at, "a", r.newID()); len(d.Records) > 0 {
			t.Errorf("it aborts in the state %s", state)
		}
	}
}

func TestStateOfALaterFormatFailsTheLoad(t *testing.T) {
	state := &transaction{id: "a", partitions: noPartitions()}
	if err := newRig(defaults()).Replay(machine.Replayed{Key: keyOf("a"), Value: state.value(2)}); err == nil {
		t.Error("the record was accepted")
	}
}
