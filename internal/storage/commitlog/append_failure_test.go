package commitlog

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// appendings append the same transactions to a log, as a leader or as a follower. Each goes on
// from the log's end, and returns the first error.
func appendings(t *testing.T, leader *fixture) map[string]func(*fixture) error {
	return map[string]func(*fixture) error{
		"leader": func(fx *fixture) error { return lead(t, fx) },
		"follower": func(fx *fixture) error {
			var raw []byte
			for o := fx.log.LogEnd(); o < leader.log.LogEnd(); o++ {
				raw = append(raw, read(t, leader.log.Snapshot(), ReadRequest{From: o, UpTo: o + 1, MaxBytes: 1, WholeFirst: true})...)
			}
			_, err := fx.log.AppendFollower(0, fx.now, raw)
			return err
		},
	}
}

// lead appends a batch for each of eight producers with one call, and their abort markers with another.
func lead(t *testing.T, fx *fixture) error {
	const producers = 8
	var batches []record.Batch
	for o := fx.log.LogEnd(); o < producers; o++ {
		batches = append(batches, batch(1, fx.now+int64(o), producerOpt(kafka.ProducerID(o), 0, 0), inTxn))
	}
	out := make([]Appended, len(batches))
	from := fx.log.LogEnd()
	err := fx.log.AppendLeader(0, fx.now, batches, out)
	if err == nil {
		var markers []kafka.Marker
		from = fx.log.LogEnd()
		for o := from; o < 2*producers; o++ {
			markers = append(markers, kafka.Marker{ProducerID: kafka.ProducerID(o - producers), CoordinatorEpoch: 3})
		}
		out, err = fx.appendMarkers(markers...)
	}
	for i, a := range out {
		if inLog := from+kafka.Offset(i) < fx.log.LogEnd(); fx.log.Usable() && inLog != (a.Err == kafka.ErrNone) {
			t.Fatalf("the result for offset %d is %+v, and the log ends at %d", from+kafka.Offset(i), a, fx.log.LogEnd())
		}
	}
	return err
}

// A log that stays usable after a failed append goes on as if the append had not been tried.
func TestAnAppendThatFailsAtAnyOperationCanBeRepeated(t *testing.T) {
	small := func(c *Config) {
		c.SegmentBytes = 250
		c.IndexIntervalBytes = 1
	}
	state := func(fx *fixture) string {
		aborted, err := fx.log.Snapshot().AbortedBetween(0, fx.log.LogEnd(), nil)
		must(t, err)
		return fmt.Sprint(fx.contents(), string(fx.joined(logSuffix)), aborted, fx.log.Producers(nil), fx.log.Size())
	}
	leader := newFixture(t, small)
	must(t, lead(t, leader))
	want := state(leader)
	for name, appendAll := range appendings(t, leader) {
		for n, left := 1, 0; left <= 0; n++ {
			fx := newFixture(t, small)
			left = n
			fx.mem.Inject(func(op vfs.Op) vfs.Fault {
				left--
				if left != 0 {
					return vfs.Fault{}
				}
				return vfs.Fault{Err: syscall.ENOSPC, Written: op.Bytes / 2}
			})
			err := appendAll(fx)
			fx.mem.Inject(nil)
			if !fx.log.Usable() {
				fx.kill(0)
			}
			must(t, appendAll(fx))
			if got := state(fx); got != want {
				t.Fatalf("%s, operation %d (%v):\n%s\nwant\n%s", name, n, err, got, want)
			}
			fx.kill(0)
			if got := state(fx); got != want {
				t.Fatalf("%s, operation %d (%v), after recovery:\n%s\nwant\n%s", name, n, err, got, want)
			}
		}
	}
}

func TestAFollowerRefusesBatchesThatOverlapEachOther(t *testing.T) {
	fx := newFixture(t)
	first := batch(3, fx.now)
	second := batch(3, fx.now, func(o *record.BatchOptions) { o.BaseOffset = 2 })
	if _, err := fx.log.AppendFollower(0, fx.now, slices.Concat(first, second)); err == nil || fx.log.LogEnd() != 0 {
		t.Errorf("%v, log end %d", err, fx.log.LogEnd())
	}
}
