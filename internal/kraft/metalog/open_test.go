package metalog

import (
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
)

func TestAnEpochThatAStartHasReadSurvivesAPowerCut(t *testing.T) {
	l := newLog(t)
	must(t, l.persistEpoch(5))

	// The process is killed after the rename of quorum-state.
	l.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpSyncDir {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	if err := l.persistEpoch(6); err == nil {
		t.Fatal("the directory was not synced")
	}
	l.disk.Inject(nil)

	started, err := l.openOn(l.disk, true)
	must(t, err)
	restarted, err := l.openOn(l.disk.Crash(), true)
	must(t, err)
	if started.voter.opened.Epoch != 6 || restarted.voter.opened.Epoch != 6 {
		t.Errorf("epoch %d, and %d after the power cut", started.voter.opened.Epoch, restarted.voter.opened.Epoch)
	}
}
