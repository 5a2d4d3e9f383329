package datadirs

import (
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/base/vfs"
)

// watchedDisk is a gate and its detector on a clock of their own.
type watchedDisk struct {
	*vfs.Gate
	t        *testing.T
	detector hangDetector
	now      time.Time
	atLeast  time.Duration
}

func newWatchedDisk(t *testing.T) *watchedDisk {
	return &watchedDisk{Gate: vfs.NewGate(vfs.GateLimit), t: t, now: time.Unix(1, 0)}
}

// pass lets time pass, calls the functions before each look, and checks at the end whether the disk counts as hung.
func (d *watchedDisk) pass(length time.Duration, wantHung bool, each ...func()) {
	d.t.Helper()
	for end := d.now.Add(length); d.now.Before(end); d.now = d.now.Add(progress.Period) {
		for _, f := range each {
			f()
		}
		d.detector.look(d.now, d.Gate, d.atLeast)
	}
	if d.detector.hung != wantHung {
		d.t.Fatalf("at %v, hung is %t", d.now.Sub(time.Unix(1, 0)), d.detector.hung)
	}
}

func (d *watchedDisk) write() {
	d.Begin(vfs.Writing)
	d.End(vfs.Writing)
}

// readAndSync are the calls that a frozen file system still completes.
func (d *watchedDisk) readAndSync() {
	d.Enter()
	d.Leave()
	d.Begin(vfs.Syncing)
	d.End(vfs.Syncing)
}

func TestWriteHangsAlthoughReadsAndSyncsEnd(t *testing.T) {
	d := newWatchedDisk(t)
	d.pass(time.Minute, false)
	d.Begin(vfs.Writing)
	d.pass(4*time.Second, false, d.readAndSync)
	d.pass(2*time.Second, true, d.readAndSync)
	d.End(vfs.Writing)
	d.pass(4*time.Second, true)
	d.pass(2*time.Second, false)
}

func TestBusyDiskDoesNotHangWhileWritesEnd(t *testing.T) {
	d := newWatchedDisk(t)
	d.Begin(vfs.Syncing)
	d.Begin(vfs.Writing)
	for range 30 {
		d.pass(4*time.Second, false)
		d.write()
	}
	d.End(vfs.Writing)
	d.pass(29*time.Second, false)
	d.pass(2*time.Second, true)
	d.pass(time.Minute, true)
}

func TestDiskThatLetsSingleWritesThroughStaysHung(t *testing.T) {
	d := newWatchedDisk(t)
	d.Begin(vfs.Writing)
	d.pass(6*time.Second, true)
	for range 10 {
		d.write()
		d.pass(3*time.Second, true)
	}
	d.pass(6*time.Second, false, d.write)
}

func TestDiskThatWorksAgainIsSoonNoLongerStuck(t *testing.T) {
	d := newWatchedDisk(t)
	d.Begin(vfs.Writing)
	d.pass(6*time.Second, true)
	if !d.detector.isStuck(d.now) {
		t.Error("a disk that hangs is not stuck")
	}
	d.End(vfs.Writing)
	d.pass(2*time.Second, true, d.write)
	if d.detector.isStuck(d.now) {
		t.Error("a disk that has worked for two seconds is stuck")
	}
}

func TestPausedProcessDoesNotJudgeItsDisk(t *testing.T) {
	d := newWatchedDisk(t)
	d.Begin(vfs.Writing)
	d.pass(time.Second, false)
	d.now = d.now.Add(time.Minute)
	d.pass(4*time.Second, false)
	d.pass(2*time.Second, true)
	d.now = d.now.Add(time.Minute)
	d.pass(progress.Period, true)
}

func TestLongerSessionLengthensTheHangTimeout(t *testing.T) {
	d := newWatchedDisk(t)
	d.atLeast = time.Minute
	d.Begin(vfs.Writing)
	d.pass(59*time.Second, false)
	d.pass(2*time.Second, true)
}
