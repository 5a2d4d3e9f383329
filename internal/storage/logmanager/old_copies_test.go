package logmanager

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/storage/logdir"
)

// dirWithOldCopy returns a directory, before its logs are opened, in which a copy of "a" ends at 33
// with three records that were replaced since. The only sign of that is the recovery point of 35.
func dirWithOldCopy(t *testing.T) *testDir {
	d := newDir(t)
	p := d.create("a")
	p.append(0, 3)
	putBack := p.copyFolder()
	p.replaceTail(1)
	must(t, p.log.Flush(35))
	d.checkpointAll()
	putBack()
	must(t, d.disk.SyncDir(d.Folder(p.tp)))
	return readDir(t, d.disk)
}

func (p *testReplica) expectOldCopy(want bool) {
	p.dir.t.Helper()
	if got := p.dir.MayBeOldCopy(p.tp, p.log.Snapshot()); got != want {
		p.dir.t.Errorf("MayBeOldCopy is %v, want %v", got, want)
	}
}

func TestAnOldCopyIsRememberedAcrossRestarts(t *testing.T) {
	d := dirWithOldCopy(t)
	d.reopen("a")
	d = d.crashed()
	d.reopen("a").expectOldCopy(true)
	d.checkpointAll()
	d.Close(1)
	p := d.crashed().reopen("a")
	p.expectOldCopy(true)
	if p.incomplete != "" {
		t.Errorf("the clean shutdown does not count: %s", p.incomplete)
	}
}

func TestAnOldCopyIsRecordedBeforeItsSignIsRemoved(t *testing.T) {
	for n := 1; ; n++ {
		d := dirWithOldCopy(t)
		p := &testReplica{dir: d, tp: d.Found()[0].TopicPartition}
		left := n
		d.failWhen(syscall.EIO, func(vfs.Op) bool {
			left--
			return left <= 0
		})
		_, err := d.Reopen(p.options())
		d.disk.Inject(nil)
		d.crashed().reopen("a").expectOldCopy(true)
		if err == nil {
			return
		}
	}
}

func TestAnOldCopyIsForgottenOnceReplicationHasPassedIt(t *testing.T) {
	for name, pass := range map[string]func(*testReplica){
		"committed": func(p *testReplica) { p.log.SetHighWatermark(33) },
		"continued": func(p *testReplica) { p.append(1, 1) },
		"replaced by a shorter tail": func(p *testReplica) {
			p.truncate(30)
			p.append(1, 1)
		},
		"deleted": func(p *testReplica) { must(p.dir.t, p.dir.Forget(p.tp)) },
	} {
		t.Run(name, func(t *testing.T) {
			d := dirWithOldCopy(t)
			p := d.reopen("a")
			d.checkpointAll()
			d.expectStored(logdir.OldCopies, p, 33)
			pass(p)
			p.expectOldCopy(false)
			d.checkpointAll()
			d.expectStored(logdir.OldCopies, p, 0)
		})
	}
}

func TestAnOldCopyOpensOnAFullDisk(t *testing.T) {
	d := dirWithOldCopy(t)
	d.failWhen(syscall.ENOSPC, func(op vfs.Op) bool { return strings.Contains(op.Path, string(logdir.OldCopies)) })
	if d.reopen("a").incomplete == "" {
		t.Error("this start does not report the copy")
	}
}

func TestACrashAloneRecordsNoOldCopy(t *testing.T) {
	d := newDir(t)
	d.create("a").append(0, 3)
	d.checkpointAll()
	d = readDir(t, d.disk)
	d.reopen("a").expectOldCopy(false)
	d.Close(1)
	if _, err := d.disk.Stat(filepath.Join(dirPath, string(logdir.OldCopies))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the checkpoint: %v", err)
	}
}
