package commitlog

import (
	"testing"

	"barnabas/internal/protocol/kafka"
)

// A copy that lacks an index is scanned to rebuild it, and then again because it was not closed.
func TestDamageIsReportedOnceAndOnlyIfItStaysInTheLog(t *testing.T) {
	for recoveryPoint, want := range map[kafka.Offset]struct {
		end     kafka.Offset
		damages int
	}{1: {end: 2, damages: 0}, 9: {end: 5, damages: 1}} {
		fx := newFixture(t)
		for range 5 {
			fx.append(batch(1, fx.now))
		}
		fx.log.Abandon()
		fx.overwrite(fileName(0, logSuffix), int64(3*len(batch(1, fx.now))-4), []byte("torn"))
		must(t, fx.mem.Remove(filePath(testDir, 0, indexSuffix)))
		fx.open(Options{Clean: true, RecoveryPoint: recoveryPoint, Replicated: true})
		if fx.log.LogEnd() != want.end || len(fx.report.Damages) != want.damages {
			t.Errorf("recovery point %d: the log ends at %d with the damage %+v, want %+v", recoveryPoint, fx.log.LogEnd(), fx.report.Damages, want)
		}
	}
}
