package logmanager

import (
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

func (p *testReplica) copyTo(f *Future) {
	p.dir.t.Helper()
	for range 100 {
		_, caughtUp, err := f.Copy(p.log, 200)
		must(p.dir.t, err)
		if caughtUp {
			return
		}
	}
	p.dir.t.Fatal("the copy does not catch up")
}

func TestAMovedReplicaIsDurableAndEqualToItsSource(t *testing.T) {
	source := newDir(t)
	target := newDir(t)
	p := source.create("a")
	must(t, logdir.WriteCheckpoint(target.disk, dirPath, logdir.CleanerOffsets, map[kafka.TopicPartition]kafka.Offset{p.tp: 99}))
	target = target.crashed()
	f, err := target.NewFuture(source.Dir, p, p.options())
	must(t, err)
	p.copyTo(f)

	// The source is truncated twice while the copy waits, and grows beyond it.
	p.truncate(22)
	p.append(1, 10)
	p.truncate(28)
	p.append(2, 7)
	p.log.SetHighWatermark(31)
	must(t, p.log.IncrementLogStart(15))
	p.copyTo(f)
	must(t, p.log.AssignEpoch(3))
	log, err := f.Promote(p.log, p.options().Config)
	must(t, err)
	if log.LatestEpoch() != 3 {
		t.Errorf("the copy leads in epoch %d", log.LatestEpoch())
	}
	target.expectStored(logdir.CleanerOffsets, p, 0)

	for _, when := range []string{"at once", "after a checkpoint"} {
		moved := target.crashed().reopen("a")
		moved.expectRange(15, 35)
		if moved.log.HighWatermark() != 31 || moved.incomplete != "" {
			t.Errorf("a crash %s: high watermark %d, incomplete: %q", when, moved.log.HighWatermark(), moved.incomplete)
		}
		for o := kafka.Offset(15); o < 35; o++ {
			if got, want := moved.log.Snapshot().EpochOf(o), p.log.Snapshot().EpochOf(o); got != want {
				t.Errorf("a crash %s: offset %d is of epoch %d, want %d", when, o, got, want)
			}
		}
		target.checkpointAll()
	}

	// The copy's active segment has records that were compacted only in the source.
	must(t, source.SetCleaned(p, 20, source.Truncations(p)))
	moved := &testReplica{dir: target, tp: p.tp, log: log}
	target.Add(moved)
	must(t, f.Commit(moved, 0))
	if cleaned, _ := target.CleanedOffset(p.tp); cleaned > log.SealedEnd() {
		t.Errorf("cleaner offset %d in an active segment from %d on", cleaned, log.SealedEnd())
	}
}
