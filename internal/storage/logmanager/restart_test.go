package logmanager

import (
	"fmt"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// Whichever operation of a shutdown fails, the next start is told no more than is on the disk.
func TestAShutdownPromisesOnlyWhatIsDurable(t *testing.T) {
	for _, failure := range []error{syscall.EIO, syscall.ENOSPC} {
		for n, left := 1, 0; left <= 0; n++ {
			d := newDir(t)
			d.create("a").append(1, 5)
			left = n
			d.failWhen(failure, func(vfs.Op) bool {
				left--
				return left == 0
			})
			d.Close(7)
			after := d.crashed()
			p := after.reopen("a")
			clean := after.CleanShutdown()
			if p.incomplete != "" || (clean.Clean && p.log.LogEnd() != 35) || (left > 0 && clean.BrokerEpoch != 7) {
				t.Fatalf("%v at operation %d: %+v, log end %d, incomplete: %q", failure, n, clean, p.log.LogEnd(), p.incomplete)
			}
			if after.crashed().CleanShutdown().Clean {
				t.Fatal("the mark of a clean shutdown outlives the next start")
			}
		}
	}
}

func TestAShutdownOfManyLogsMakesThemDurable(t *testing.T) {
	d := newDir(t)
	for i := range batchFrom {
		d.add(fmt.Sprint("t", i), d.Create).append(1, 2)
	}
	d.Close(7)
	after := d.crashed()
	p := after.reopen("t9")
	p.expectRange(0, 2)
	if !after.CleanShutdown().Clean || p.incomplete != "" || p.log.LatestEpoch() != 1 {
		t.Errorf("%+v, epoch %d, incomplete: %q", after.CleanShutdown(), p.log.LatestEpoch(), p.incomplete)
	}
}

func TestAfterAKillUnsyncedRecordsDoNotCountAsSynced(t *testing.T) {
	d := newDir(t)
	p := d.checkpointed("a")
	p.append(0, 5)
	p = readDir(t, d.disk).reopen("a")
	p.expectRange(15, 35)
	if p.log.RecoveryPoint() != 30 || p.log.HighWatermark() != 30 || p.incomplete != "" {
		t.Errorf("recovery point %d, high watermark %d, incomplete: %q", p.log.RecoveryPoint(), p.log.HighWatermark(), p.incomplete)
	}
}

func TestALogThatEndsBelowItsCheckpointsIsIncompleteAndLowersThem(t *testing.T) {
	d := newDir(t)
	p := d.create("a")
	for _, c := range []logdir.Checkpoint{logdir.RecoveryPoints, logdir.HighWatermarks, logdir.CleanerOffsets} {
		must(t, logdir.WriteCheckpoint(d.disk, dirPath, c, map[kafka.TopicPartition]kafka.Offset{p.tp: 40}))
	}
	d = d.crashed()
	p = d.reopen("a")
	d.expectNothingAbove(p, 30)
	if p.incomplete == "" || p.log.HighWatermark() != 0 {
		t.Errorf("high watermark %d, incomplete: %q", p.log.HighWatermark(), p.incomplete)
	}
}

func TestADeletedReplicaStaysDeletedAndItsFilesWaitForTheDelay(t *testing.T) {
	d := newDir(t)
	p := d.create("a")
	d.DeleteFolder(p.tp, 1000)
	must(t, d.removeDue(d.time))
	for _, found := range [][]logdir.Folder{d.crashed().Found(), readDir(t, d.disk).Found()} {
		if len(found) != 1 || found[0].Kind != logdir.Deleted {
			t.Errorf("found %+v", found)
		}
	}
}
