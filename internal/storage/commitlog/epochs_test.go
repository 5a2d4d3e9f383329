package commitlog

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
)

// The epoch file is written with a raised log start, which the crash then undoes. Without
// the earlier epochs, a leader would accept a follower whose log diverges in them.
func TestEpochsComeBackWithTheLogStart(t *testing.T) {
	for _, start := range []kafka.Offset{7, 12, 15} {
		for _, recoveryPoint := range []kafka.Offset{0, 15} {
			fx := newFixture(t)
			fx.follow(3, 5)
			fx.follow(4, 5)
			fx.follow(6, 5)
			fx.log.SetHighWatermark(15)
			must(t, fx.log.Flush(15))
			must(t, fx.log.IncrementLogStart(start))
			must(t, fx.log.Checkpoint(15))
			fx.kill(recoveryPoint)
			if got, want := fx.log.Snapshot().epochs, (epochs{{Epoch: 3, Start: 0}, {Epoch: 4, Start: 5}, {Epoch: 6, Start: 10}}); !slices.Equal(got, want) {
				t.Errorf("log start %d, recovery point %d: the epochs are %v, want %v", start, recoveryPoint, got, want)
			}
		}
	}
}
