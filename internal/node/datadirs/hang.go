package datadirs

import (
	"slices"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/base/vfs"
)

const (
	// writeHangTimeout is how long writes may be pending, with none of them ending, before the disk
	// counts as hung. It allows for a journal commit on a busy disk, which can block all writes for a
	// second or two.
	writeHangTimeout = 5 * time.Second
	// syncHangTimeout is how long syncs may be pending, with no sync and no write ending, before the disk
	// counts as hung. It allows for a whole segment that is synced to a slow disk after the producers
	// have stopped.
	syncHangTimeout = 30 * time.Second
	// recoveryTime is how long a directory that has hung must work before it counts as working,
	// so that a disk which lets a write through now and then does not return each time.
	recoveryTime = 5 * time.Second
)

// wait is the time for which calls have been pending without progress.
type wait struct {
	ended uint64
	since time.Time // zero: no call is pending
}

func (w *wait) observe(now time.Time, ended uint64, pending bool) {
	switch {
	case !pending:
		w.since = time.Time{}
	case w.since.IsZero() || ended != w.ended:
		w.since = now
	}
	w.ended = ended
}

func (w *wait) pending() bool { return !w.since.IsZero() }

// hangDetector decides from the counts of a gate whether its disk hangs.
type hangDetector struct {
	judge         progress.Judge
	writes, syncs wait
	hung          bool
	lastStuck     time.Time // the last look at which a hung disk was still stuck
}

// look takes in the gate's counts. No wait counts as a hang before atLeast.
func (h *hangDetector) look(now time.Time, gate *vfs.Gate, atLeast time.Duration) {
	written, writing := gate.Progress(vfs.Writing)
	synced, syncing := gate.Progress(vfs.Syncing)
	h.judge.Look(now)
	h.writes.observe(now, written, writing)
	h.syncs.observe(now, written+synced, syncing)
	if !h.hung {
		overdue := func(w wait, timeout time.Duration) bool {
			return w.pending() && h.judge.Waited(w.since) >= max(timeout, atLeast)
		}
		h.hung = overdue(h.writes, writeHangTimeout) || overdue(h.syncs, syncHangTimeout)
		h.lastStuck = now
		return
	}
	// A pause of this process is no sign that the disk works, so all time counts here.
	stuck := func(w wait, limit time.Duration) bool { return w.pending() && now.Sub(w.since) >= limit }
	if stuck(h.writes, progress.Timeout) || stuck(h.syncs, syncHangTimeout) {
		h.lastStuck = now
	}
	h.hung = now.Sub(h.lastStuck) < recoveryTime
}

func (h *hangDetector) isStuck(now time.Time) bool {
	return h.hung && now.Sub(h.lastStuck) <= progress.Timeout
}

// Hung reports whether the directory's writes hung at the last LookForHangs.
func (dir *Dir) Hung() bool { return dir.hung.Load() }

// Stuck reports whether some directory is hung and has not worked for the last progress.Timeout.
// Only the goroutine that calls LookForHangs may call it.
func (d *Set) Stuck(now time.Time) bool {
	return slices.ContainsFunc(d.all, func(dir *Dir) bool { return dir.detector.isStuck(now) })
}

// All returns the directories, which the caller must not change.
func (d *Set) All() []*Dir { return d.all }

// LookForHangs updates Hung of each directory, and returns those for which it has changed. It does no
// I/O. One goroutine calls it, and does so again after progress.Period if soon is set.
func (d *Set) LookForHangs(now time.Time) (changed []*Dir, soon bool) {
	var atLeast time.Duration
	if d.config.IsSet("broker.session.timeout.ms") {
		atLeast = d.config.Lifecycle.SessionTimeout // the operator has said how long a broker may stand still
	}
	for _, dir := range d.all {
		h := &dir.detector
		h.look(now, vfs.GateOf(dir.fs), atLeast)
		if dir.hung.Swap(h.hung) != h.hung {
			changed = append(changed, dir)
		}
		soon = soon || h.hung || h.writes.pending() || h.syncs.pending()
	}
	return changed, soon
}
