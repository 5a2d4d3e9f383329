package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// stepClose syncs the log's volume and takes a step.
func stepClose(l *Log, step int) error {
	volume, err := vfs.OpenVolume(l.env.FS, l.dir)
	if err != nil {
		return err
	}
	if err := volume.Sync(); err != nil {
		return err
	}
	return errors.Join(l.StepClose(volume, step), volume.Close())
}

func closeInSteps(l *Log) error {
	for step := range SyncSteps {
		if err := stepClose(l, step); err != nil {
			return err
		}
	}
	return nil
}

// lastChecksumPosition returns where the CRC of the last batch is in the active segment.
func lastChecksumPosition(fx *fixture) int64 {
	const positionInBatch = 17
	_, size, err := fx.log.Snapshot().CheckedBatchAt(fx.log.LogEnd() - 1)
	must(fx.t, err)
	return fx.log.act.size - int64(size) + positionInBatch
}

func TestACloseInStepsSummarizesWhatTheFilesHave(t *testing.T) {
	appendIn := func(fx *fixture, epoch kafka.LeaderEpoch) {
		must(t, fx.log.AssignEpoch(epoch))
		batches := []record.Batch{batch(1, fx.now+50, producerOpt(99, 0, 0))}
		must(t, fx.log.AppendLeader(epoch, fx.now, batches, make([]Appended, 1)))
	}
	for name, change := range map[string]func(*fixture){
		"unchanged":       func(*fixture) {},
		"appended":        func(fx *fixture) { appendIn(fx, 2) },
		"in a next epoch": func(fx *fixture) { appendIn(fx, 3) },
		"rolled":          func(fx *fixture) { must(t, fx.log.Roll(fx.now)) },
		"rolled and appended": func(fx *fixture) {
			must(t, fx.log.Roll(fx.now))
			appendIn(fx, 2)
		},
		"truncated": func(fx *fixture) {
			_, err := fx.log.TruncateTo(5, fx.now)
			must(t, err)
		},
		"after a kill": func(fx *fixture) { fx.kill(fx.log.LogEnd()) },
		"after a kill, appended": func(fx *fixture) {
			fx.kill(fx.log.LogEnd())
			appendIn(fx, 2)
		},
		"after a kill, with a last batch that another program has changed": func(fx *fixture) {
			fx.kill(fx.log.LogEnd())
			fx.overwrite(fileName(3, logSuffix), lastChecksumPosition(fx), []byte{1, 2, 3, 4})
		},
		"with another segment of the same size in place of the open one": func(fx *fixture) {
			appendIn(fx, 2)
			name := fileName(3, logSuffix)
			other := fx.file(name)
			other[lastChecksumPosition(fx)]++
			must(t, vfs.WriteFileAtomic(fx.mem, joinPath(testDir, name), other))
		},
		"with a segment that another program has extended": func(fx *fixture) {
			appendIn(fx, 2)
			name := fileName(3, logSuffix)
			fx.overwrite(name, int64(len(fx.file(name))), []byte("junk"))
		},
		"with files that another program has replaced": func(fx *fixture) {
			appendIn(fx, 2)
			must(t, WritePartitionMetadata(fx.mem, testDir, kafka.UUID{8}))
			must(t, vfs.WriteFile(fx.mem, joinPath(testDir, epochFileName), epochs{{Epoch: 0, Start: 0}, {Epoch: 1, Start: 8}}.encode()))
		},
	} {
		for _, producers := range []int{2, 20} {
			fx, o := summarizedLog(t, producers)
			fx.open(o)
			change(fx)
			must(t, closeInSteps(fx.log))
			files := fx.log.summarizedFiles()
			files.earlier = ""
			if got, want := fx.log.Summarize(), files.summarize(); got != want || got == "" {
				t.Errorf("%s, %d producers: the summary is\n%x, and that of the files\n%x", name, producers, got, want)
			}
			fx.expectSameOpening(t, name, Options{Clean: true, RecoveryPoint: fx.log.LogEnd(), Summarize: true, Summary: fx.log.Summarize()})
		}
	}
}

func TestACloseInStepsReportsAnEarlierFailedWriteBack(t *testing.T) {
	fx := newFixture(t)
	fx.fill(2, 10)
	fx.failOperations(vfs.OpSync)
	must(t, stepClose(fx.log, 0))
	if err := stepClose(fx.log, 1); !errors.Is(err, syscall.EIO) || fx.log.RecoveryPoint() != 0 || fx.log.Summarize() != "" {
		t.Errorf("%v, recovery point %d, summary %x", err, fx.log.RecoveryPoint(), fx.log.Summarize())
	}
}

// history describes what a replica knows of the batches of a log.
func history(l *Log) string {
	withBatches, _ := l.epochs.truncateEnd(l.end)
	largest, _, err := l.Snapshot().MaxTimestamp()
	return fmt.Sprintf("end %d, epochs %v, producers %+v, largest timestamp %+v, %v", l.end, withBatches, l.Producers(nil), largest, err)
}

func TestAPowerCutAtAnyMomentOfACloseInStepsLosesNothingSynced(t *testing.T) {
	appendIn := func(fx *fixture, epoch kafka.LeaderEpoch, sequence int32) {
		must(t, fx.log.AssignEpoch(epoch))
		batches := []record.Batch{batch(1, fx.now+kafka.TimestampMs(sequence), producerOpt(9, 0, sequence))}
		must(t, fx.log.AppendLeader(epoch, fx.now, batches, make([]Appended, 1)))
	}
	for name, prepare := range map[string]func(*fixture){
		"the first epoch file": func(fx *fixture) { appendIn(fx, 1, 0) },
		"another epoch": func(fx *fixture) {
			appendIn(fx, 1, 0)
			fx.restart()
			appendIn(fx, 3, 1)
		},
		"the same epoch, and one without batches": func(fx *fixture) {
			appendIn(fx, 1, 0)
			fx.restart()
			appendIn(fx, 1, 1)
			must(t, fx.log.AssignEpoch(2))
		},
	} {
		for operations, closed := 0, false; !closed; operations++ {
			fx := newFixture(t)
			prepare(fx)
			o := Options{RecoveryPoint: fx.log.RecoveryPoint()}
			must(t, fx.log.Flush(fx.log.LogEnd()))
			want := history(fx.log)
			left := operations
			fx.mem.Inject(func(vfs.Op) vfs.Fault {
				left--
				if left < 0 {
					return vfs.Fault{Err: syscall.EIO}
				}
				return vfs.Fault{}
			})
			closed = closeInSteps(fx.log) == nil
			if closed {
				o = Options{Clean: true, RecoveryPoint: fx.log.RecoveryPoint()}
			}
			disk := fx.mem
			for seed := range uint64(20) {
				fx.mem = disk.CrashTorn(seed)
				fx.env = testEnv(fx.mem)
				what := fmt.Sprintf("%s, cut after %d operations, seed %d", name, operations, seed)
				if slices.Contains(fx.names(""), epochFileName) && !bytes.HasSuffix(fx.file(epochFileName), []byte("\n")) {
					t.Fatalf("%s: the epoch file is torn: %q", what, fx.file(epochFileName))
				}
				fx.open(o)
				if got := history(fx.log); got != want || fx.report.Mismatch != "" {
					t.Fatalf("%s: %s\nwant %s\n%+v", what, got, want, fx.report)
				}
			}
		}
	}
}

func TestAnIdleLogIsRecoveredAndClosedInStepsWithoutRewritingItsFiles(t *testing.T) {
	fx, o := summarizedLog(t, 1)
	operations := fx.operationsOf(func() {
		fx.open(Options{RecoveryPoint: o.RecoveryPoint})
		must(t, fx.log.AssignEpoch(3))
		must(t, closeInSteps(fx.log))
	})
	for _, op := range operations {
		changes := op.Kind == vfs.OpWrite || op.Kind == vfs.OpTruncate || op.Kind == vfs.OpRename
		if changes && !strings.HasSuffix(op.Path, "index") {
			t.Errorf("%+v", op)
		}
	}
}

func TestACloseInStepsReplacesASnapshotThatHasOtherProducers(t *testing.T) {
	fx := newFixture(t)
	fx.append(batch(1, fx.now, producerOpt(9, 0, 0)))
	fx.restart()
	fx.kill(1)
	fx.log.ExpireProducers(fx.now + kafka.TimestampMs(fx.config.ProducerExpirationMs))
	must(t, closeInSteps(fx.log))
	fx.open(Options{Clean: true, RecoveryPoint: 1})
	if n := fx.log.ProducerCount(); n != 0 {
		t.Errorf("%d expired producers are back", n)
	}
}

func TestACloseInStepsDoesNotReadASegmentThatIsUnchangedSinceRecovery(t *testing.T) {
	fx, o := summarizedLog(t, 1)
	fx.open(Options{RecoveryPoint: o.RecoveryPoint})
	for _, op := range fx.operationsOf(func() { must(t, closeInSteps(fx.log)) }) {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, logSuffix) {
			t.Errorf("%+v", op)
		}
	}
}
