package logmanager

import (
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// checkpointed returns a replica with an entry in each checkpoint file.
func (d *testDir) checkpointed(topic string) *testReplica {
	p := d.create(topic)
	must(d.t, p.log.IncrementLogStart(15))
	must(d.t, d.SetCleaned(p, 30, 0))
	d.checkpointAll()
	return p
}

func (d *testDir) expectNothingAbove(p *testReplica, end kafka.Offset) {
	d.t.Helper()
	for _, c := range logdir.Checkpoints() {
		if got := d.stored(c, p); got > end {
			d.t.Errorf("%s has %d for a log that ends at %d", c, got, end)
		}
	}
}

func TestCheckpointsFollowTheLog(t *testing.T) {
	d := newDir(t)
	p := d.checkpointed("a")
	q := d.create("b")
	p.append(0, 5)
	p.log.SetHighWatermark(32)
	must(t, p.log.Flush(33))
	must(t, d.checkpointLogStarts())
	q.append(0, 1) // the other jobs still owe p a visit
	must(t, d.checkpointHighWatermarks())
	d.expectStored(logdir.HighWatermarks, p, 32)
	d.checkpointAll()
	d.expectStored(logdir.RecoveryPoints, p, 33)
	d.expectStored(logdir.LogStartOffsets, p, 15)
	d.expectStored(logdir.CleanerOffsets, p, 30)
}

func TestATruncationLowersEveryCheckpointAtOnce(t *testing.T) {
	for _, full := range []bool{false, true} {
		d := newDir(t)
		p := d.checkpointed("a")
		other := d.checkpointed("b")
		d.failWhen(syscall.ENOSPC, func(op vfs.Op) bool {
			return full && op.Kind == vfs.OpWrite && strings.Contains(op.Path, "offset-checkpoint")
		})
		p.truncate(12)
		d.expectNothingAbove(p, 12)
		d.disk.Inject(nil)
		if d.MoveCleaned(p, 30, 0) {
			t.Error("a cleaning from before the truncation moves the cleaner offset")
		}
		must(t, d.SetCleaned(other, 20, 0))
		d.checkpointAll()
		d.expectNothingAbove(p, 12)
		d.expectStored(logdir.CleanerOffsets, p, 10) // the active segment is dirty
		d.expectStored(logdir.RecoveryPoints, other, 30)
	}
}

func TestATruncationDuringACheckpointLimitsWhatIsWritten(t *testing.T) {
	d := newDir(t)
	p := d.create("a")
	p.onCheckpoint = func() {
		p.truncate(12)
		p.append(1, 10)
		p.truncate(20)
	}
	must(t, d.checkpointRecovery())
	d.expectNothingAbove(p, 12)
}

func TestANewReplicaInheritsNoCheckpoint(t *testing.T) {
	d := newDir(t)
	p := d.checkpointed("a")
	other := d.checkpointed("b")
	must(t, d.Forget(p.tp))
	d.expectNothingAbove(p, 0)
	must(t, d.SetCleaned(other, 20, 0))
	d.expectNothingAbove(p, 0)
}

func TestAFailedCheckpointIsRepeated(t *testing.T) {
	d := newDir(t)
	p := d.checkpointed("a")
	must(t, p.log.IncrementLogStart(17))
	d.failWhen(syscall.ENOSPC, func(op vfs.Op) bool { return op.Kind == vfs.OpWrite })
	if err := d.checkpointLogStarts(); err == nil {
		t.Fatal("no error")
	}
	d.disk.Inject(nil)
	d.BeginOpening(1) // no sweep of all replicas
	must(t, d.checkpointLogStarts())
	d.expectStored(logdir.LogStartOffsets, p, 17)
}

func TestLogsThatAreNotOpenKeepTheirCheckpoints(t *testing.T) {
	d := newDir(t)
	unopened := d.checkpointed("a")
	d.checkpointed("b")
	d = d.crashed()
	d.BeginOpening(2)
	d.reopen("b")
	d.Opened()
	d.checkpointAll()
	d.Close(1)
	d.expectStored(logdir.RecoveryPoints, unopened, 30)
	d.expectStored(logdir.HighWatermarks, unopened, 30)
	d.expectStored(logdir.LogStartOffsets, unopened, 15)
	if d.crashed().CleanShutdown().Clean {
		t.Error("a log that was never recovered counts as cleanly closed")
	}
}

func TestDeletedRecordsAreConfirmedOnlyWithADurableLogStart(t *testing.T) {
	for _, fails := range []bool{false, true} {
		d := newDir(t)
		p := d.create("a")
		must(t, p.log.IncrementLogStart(15))
		d.failWhen(syscall.EIO, func(op vfs.Op) bool { return fails && op.Kind == vfs.OpSync })
		confirmed := false
		d.KeepLogStarts(func(err error) { confirmed = err == nil && d.stored(logdir.LogStartOffsets, p) == 15 })
		d.KeepLogStarts(func(err error) {
			if (err != nil) != fails {
				t.Errorf("the disk fails: %v, error %v", fails, err)
			}
		})
		if confirmed == fails || d.Online() == fails {
			t.Errorf("the disk fails: %v, confirmed: %v, online: %v", fails, confirmed, d.Online())
		}
	}
}

func TestAFailedChoreTakesTheLogsOffline(t *testing.T) {
	d := newDir(t)
	p := d.create("a")
	d.failWhen(syscall.EIO, func(op vfs.Op) bool { return op.Kind == vfs.OpSync })
	d.RunChores(d.time)
	if d.Online() || p.log.Usable() {
		t.Errorf("online: %v, the log accepts appends: %v", d.Online(), p.log.Usable())
	}
}
