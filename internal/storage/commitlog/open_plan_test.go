package commitlog

import (
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// operationsOf records the calls to the file system that do makes.
func (fx *fixture) operationsOf(do func()) (ops []vfs.Op) {
	fx.mem.Inject(func(op vfs.Op) vfs.Fault {
		ops = append(ops, op)
		return vfs.Fault{}
	})
	defer fx.mem.Inject(nil)
	do()
	return ops
}

func TestOpenChangesNothingWhileItPlans(t *testing.T) {
	stoppedLogs(t, func(t *testing.T, fx *fixture, o Options) {
		for _, lost := range [...]string{"", fileName(0, logSuffix)} {
			fx := fx.twin()
			if lost != "" {
				must(t, fx.mem.Remove(joinPath(testDir, lost)))
			}
			o.Env = fx.env
			o.Dir = testDir
			o.Config = &fx.config
			planning := fx.operationsOf(func() {
				pl, err := planOpen(o)
				must(t, err)
				retireAll(pl.segments)
			})
			for _, op := range planning {
				if op.Kind != vfs.OpReadDir && op.Kind != vfs.OpOpen && op.Kind != vfs.OpRead {
					t.Errorf("planning makes the call %+v", op)
				}
			}
			if opened := fx.operationsOf(func() { fx.open(o) }); len(planning) == 0 || !slices.Equal(opened[:len(planning)], planning) {
				t.Errorf("Open begins with %+v, want %+v", opened, planning)
			}
		}
	})
}

func TestALogCountsAsClosedOnlyIfItEndsAsItWasClosed(t *testing.T) {
	last := fileName(8, logSuffix)
	for name, c := range map[string]struct {
		change func(*fixture, *Options)
		want   string
	}{
		"unchanged":            {change: func(*fixture, *Options) {}},
		"without a last batch": {change: func(_ *fixture, o *Options) { o.Closed = record.Identity{} }},
		"longer":               {change: func(_ *fixture, o *Options) { o.RecoveryPoint-- }, want: "closed at 11"},
		"shorter":              {change: func(_ *fixture, o *Options) { o.RecoveryPoint++ }, want: "closed at 13"},
		"another checksum":     {change: func(_ *fixture, o *Options) { o.Closed.CRC++ }, want: "last batch"},
		"another epoch":        {change: func(_ *fixture, o *Options) { o.Closed.Epoch++ }, want: "last batch"},
		"torn":                 {change: func(fx *fixture, _ *Options) { fx.overwrite(last, int64(len(fx.file(last))), []byte("torn")) }, want: "no batch"},
		"without its snapshot": {change: func(fx *fixture, _ *Options) { must(t, fx.mem.Remove(filePath(testDir, 12, snapshotSuffix))) }, want: "lacks"},
		"with a later snapshot": {
			change: func(fx *fixture, _ *Options) {
				must(t, vfs.WriteFile(fx.mem, filePath(testDir, 20, snapshotSuffix), nil))
			},
			want: "snapshot at 20",
		},
	} {
		for _, replicated := range [...]bool{true, false} {
			fx := threeSegments(t)
			closed, err := fx.log.Snapshot().BatchAt(11)
			must(t, err)
			must(t, fx.log.Close())
			o := Options{Clean: true, Replicated: replicated, RecoveryPoint: 12, Closed: closed}
			c.change(fx, &o)
			fx.open(o)
			r := fx.report
			if !strings.Contains(r.Mismatch, c.want) || (r.Mismatch == "") != (c.want == "") || (r.SegmentsRecovered == 0) != (c.want == "") {
				t.Errorf("%s: %+v", name, r)
			}
			fx.expectRange(0, 12)
		}
	}
}

func TestTheLastBatchOfALogThatHasJustRolledIsCompared(t *testing.T) {
	fx := threeSegments(t)
	must(t, fx.log.Roll(fx.now))
	for o, matches := range map[kafka.Offset]bool{11: true, 10: false} {
		closed, err := fx.log.Snapshot().BatchAt(o)
		must(t, err)
		must(t, fx.log.Close())
		fx.open(Options{Clean: true, RecoveryPoint: 12, Closed: closed})
		if (fx.report.Mismatch == "") != matches {
			t.Errorf("closed with offset %d: %q", o, fx.report.Mismatch)
		}
	}
}

func TestAPowerCutReadsNoSegmentButTheLastSyncedOneAndLaterOnes(t *testing.T) {
	fx := threeSegments(t)
	must(t, fx.log.Checkpoint(10))
	fx.log.Abandon()
	fx.mem = fx.mem.Crash()
	fx.env = testEnv(fx.mem)
	for _, op := range fx.operationsOf(func() { fx.open(Options{Replicated: true, RecoveryPoint: 10, Cleaned: 4}) }) {
		if op.Kind == vfs.OpRead && op.Path == filePath(testDir, 0, logSuffix) {
			t.Fatalf("%+v; %+v", op, fx.report)
		}
	}
}

// The batches cannot tell where epoch 1 begins, because its first one is torn.
func TestAHistoryThatAgreesWithTheBatchesOutlivesAMismatch(t *testing.T) {
	_, good := tornCopy(t, []kafka.LeaderEpoch{0, 0, 1, 1, 2}, 2)
	size := len(batch(1, good.now))
	fx := good.clone(func(fx *fixture) {
		fx.overwrite(fileName(0, logSuffix), int64(2*size), make([]byte, size))
		must(t, fx.mem.Remove(filePath(testDir, 5, snapshotSuffix)))
	})
	if fx.report.Mismatch == "" || !slices.Equal(fx.log.epochs, good.log.epochs) {
		t.Errorf("mismatch: %q; epochs %v, want %v", fx.report.Mismatch, fx.log.epochs, good.log.epochs)
	}
}
