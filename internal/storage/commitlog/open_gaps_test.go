package commitlog

import "testing"

// The process dies after retention has removed a segment, and before the first leader epoch file is
// written. The checkpoint has the log start at the next opening, and no longer at the one after it.
func TestARemovalThatACrashInterruptedIsNoLossAtALaterStart(t *testing.T) {
	fx := newFixture(t, func(c *Config) { c.SegmentBytes = 1000 })
	must(t, fx.log.AssignEpoch(0))
	fx.fill(6, 300)
	fx.log.SetHighWatermark(6)
	removal, err := fx.log.Snapshot().Removable(Removal{}, func(s SegmentInfo) bool { return s.Base == 0 })
	must(t, err)
	_, err = fx.log.Remove(removal, fx.now)
	must(t, err)
	if _, err := fx.mem.Stat(joinPath(testDir, epochFileName)); err == nil || removal.Start == 0 {
		t.Fatalf("the log starts at %d with the files %s", removal.Start, fx.files())
	}

	for _, o := range []Options{{Replicated: true, LogStart: removal.Start, LogStartListed: true}, {Replicated: true}} {
		fx.log.Abandon()
		fx.open(o)
		if len(fx.report.Gaps) > 0 || fx.log.LogStart() != removal.Start {
			t.Errorf("the log starts at %d, want %d; gaps: %v", fx.log.LogStart(), removal.Start, fx.report.Gaps)
		}
	}
}
