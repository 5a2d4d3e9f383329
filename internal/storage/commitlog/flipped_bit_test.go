package commitlog

import (
	"bytes"
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func (fx *fixture) killCommitted(highWatermark kafka.Offset) {
	fx.log.Abandon()
	fx.open(Options{Replicated: true, Adjoining: true, Committed: highWatermark})
	fx.log.SetHighWatermark(highWatermark)
	fx.log.MarkDamage(fx.report.Damages)
}

// Nothing is below the recovery point, as after a kill soon after the start.
func TestRecoveryKeepsCommittedBatchesAfterAFlippedBit(t *testing.T) {
	good := sampleLog(t)
	eachFlip(t, good, logSuffix, func(name string, bit int) {
		fx := good.clone(nil)
		fx.flip(name, bit)
		must(fx.t, fx.mem.Remove(testDir+"/"+epochFileName))
		damaged := fx.joined(logSuffix)
		fx.killCommitted(good.log.LogEnd())
		if !bytes.Equal(fx.joined(logSuffix), damaged) || fx.log.LogEnd() != good.log.LogEnd() {
			fx.t.Fatalf("the log ends at %d, cuts %+v", fx.log.LogEnd(), fx.report.Cuts)
		}
		if len(fx.report.Damages) > 0 {
			if !slices.Equal(fx.log.epochs, good.log.epochs) {
				fx.t.Fatalf("epochs %v", fx.log.epochs)
			}
			fx.repair(logSource{good.log})
			fx.expectSameAs(good)
		}
	})
}

func TestRecoveryLeavesAFlippedEpochOutOfTheHistory(t *testing.T) {
	for _, c := range []struct {
		batches []kafka.LeaderEpoch
		want    epochs
	}{
		{[]kafka.LeaderEpoch{1, 3, 1, 1}, epochs{{Epoch: 1, Start: 0}}},
		{[]kafka.LeaderEpoch{1, 257, 1}, epochs{{Epoch: 1, Start: 0}}},
		{[]kafka.LeaderEpoch{257, 1, 1}, epochs{{Epoch: 1, Start: 0}}},
		{[]kafka.LeaderEpoch{1, 257, 2, 2}, epochs{{Epoch: 1, Start: 0}, {Epoch: 2, Start: 2}}},
		{[]kafka.LeaderEpoch{1, 3, 1, 3}, epochs{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 1}}},
		{[]kafka.LeaderEpoch{1, 3, 3, 1}, epochs{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 1}}},
		{[]kafka.LeaderEpoch{1, 3, 0, 3}, epochs{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 1}}},
	} {
		fx := newFixture(t)
		for o, epoch := range c.batches {
			b := fetched(fx, kafka.Offset(o), epoch)
			fx.overwrite(fileName(0, logSuffix), int64(o*len(b)), b)
		}
		fx.kill(0)
		if !slices.Equal(fx.log.epochs, c.want) {
			t.Errorf("batches %v: the history is %v", c.batches, fx.log.epochs)
		}
	}
}

// No other replica may have these batches, so a mark could stay for ever.
func TestRecoveryCutsAtTornAndUncommittedBatches(t *testing.T) {
	good := sampleLog(t)
	name := good.names(logSuffix)[0]
	second := good.contents()[1]
	at := good.contents()[0].Size
	for what, damage := range map[string]func(*fixture) kafka.Offset{
		"uncommitted": func(fx *fixture) kafka.Offset { fx.flip(name, 8*(at+record.HeaderSize)); return second.LastOffset() },
		"torn header": func(fx *fixture) kafka.Offset {
			fx.overwrite(name, int64(at), make([]byte, 12))
			return fx.log.LogEnd()
		},
		"torn records": func(fx *fixture) kafka.Offset {
			fx.overwrite(name, int64(at+record.HeaderSize), make([]byte, 12))
			return fx.log.LogEnd()
		},
	} {
		fx := good.clone(nil)
		fx.killCommitted(damage(fx))
		if fx.log.LogEnd() != second.BaseOffset {
			t.Errorf("%s: the log ends at %d", what, fx.log.LogEnd())
		}
	}
}
