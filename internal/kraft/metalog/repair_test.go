package metalog

import (
	"bytes"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// scrub runs a scrub and its repair on a node that has applied the records below delivered.
func (l *testLog) scrub(delivered kafka.Offset) {
	l.segments.SetHighWatermark(l.LogEnd())
	l.opts.Loop.Delivered = func() kafka.Offset { return delivered }
	l.opts.Loop.Submit = func(do func() error) { must(l.t, do()) }
	must(l.t, l.Scrub(func(int) error { return nil }))
}

func (l *testLog) expectState(start kafka.Offset, damagedFiles int) {
	l.t.Helper()
	if got := l.segments.LogStart(); got != start || len(l.damaged) != damagedFiles {
		l.t.Fatalf("log start %d, want %d; damaged files: %v", got, start, l.damaged)
	}
}

func TestADamagedSegmentGoesOnlyWhenAnAppliedSnapshotHasItsRecords(t *testing.T) {
	for offset, start := range map[kafka.Offset]kafka.Offset{8: 12, 14: 18} {
		l := threeSegments(t)
		l.flipBatch(offset)
		l.scrub(offset)
		l.snapshotBytes(SnapshotID{EndOffset: offset, Epoch: 1})
		l.expectState(0, 1)
		l.scrub(offset + 2)
		l.snapshotBytes(SnapshotID{EndOffset: offset + 2, Epoch: 1})
		l.expectState(offset+2, 1)
		l.snapshotBytes(SnapshotID{EndOffset: start, Epoch: 1})
		l.expectState(offset+2, 1)
		l.scrub(start)
		l.expectState(start, 0)
	}
}

func TestADamagedSnapshotReplacesNoRecordsUntilItIsRewritten(t *testing.T) {
	l := threeSegments(t)
	id := SnapshotID{EndOffset: 12, Epoch: 1}
	l.flip(l.snapshots.path(id), len(l.snapshotBytes(id))-2)
	l.scrub(18)
	l.expectState(0, 1)
	l.snapshotBytes(id)
	l.expectState(0, 0)
}

func TestAWrongLeaderEpochFileIsRebuiltFromTheBatches(t *testing.T) {
	l := threeSegments(t)
	for _, wrong := range []string{"0\n1\n2 0\n", "?"} {
		must(t, l.Checkpoint())
		must(t, vfs.WriteFileAtomic(l.disk, l.epochFilePath(), []byte(wrong)))
		l.scrub(18)
		got, err := vfs.ReadFile(l.disk.Crash(), l.epochFilePath())
		if err != nil || !bytes.Equal(got, []byte("0\n1\n1 0\n")) {
			t.Errorf("%q became %q, %v", wrong, got, err)
		}
	}
}
