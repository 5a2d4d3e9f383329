package logmanager

import (
	"sync"

	"barnabas/internal/base/vfs"
)

// writeBackLogs is how many logs a step of a close handles, at least, between two early syncs.
const writeBackLogs = 1024

// writeBack syncs a volume while a step of a close is still writing files. The disk then works at the same
// time as the processors, and the sync after the step has little left to write.
type writeBack struct {
	volume vfs.Volume
	inline bool // sync on the caller's goroutine (Options.Sequential)
	syncs  sync.WaitGroup

	mu      sync.Mutex // guards all below
	logs    int        // since the last sync began
	syncing bool
	err     error
}

// countLog notes that the step is done with a log. It starts a sync if one is due and none is running.
func (w *writeBack) countLog() {
	if !w.claimSync() {
		return
	}
	if w.inline {
		w.sync()
	} else {
		w.syncs.Go(w.sync)
	}
}

func (w *writeBack) claimSync() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logs++
	if w.logs < writeBackLogs || w.syncing || w.err != nil {
		return false
	}
	w.logs = 0
	w.syncing = true
	return true
}

func (w *writeBack) sync() {
	err := w.volume.Sync()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.syncing = false
	w.err = err
}

// wait returns when no sync is running. After an error the close must take no further step, because the
// volume reports a failed write-back only once (invariant 10).
func (w *writeBack) wait() error {
	w.syncs.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
