package commitlog

import "testing"

// Recovery cuts whole batches after bad bytes. If they stayed on the disk, a second power cut
// could leave them after new batches that have replaced the bad bytes.
func TestTheCutOfARecoveryIsDurable(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, 5)
	fx.follow(0, 5)
	segment := fileName(0, logSuffix)
	fx.overwrite(segment, 30, []byte("torn"))
	must(t, fx.log.Flush(10))
	fx.crash(fx.mem.Crash(), 0)
	if end := fx.log.LogEnd(); end != 0 {
		t.Fatalf("the log ends at %d, want 0", end)
	}
	fx.mem = fx.mem.Crash()
	if left := len(fx.file(segment)); left != 0 {
		t.Errorf("a power cut brings back %d bytes that were cut", left)
	}
}
