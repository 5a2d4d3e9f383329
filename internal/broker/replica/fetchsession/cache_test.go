package fetchsession

import (
	"testing"
	"time"
)

// Two clients with one session would get each other's partitions and positions.
func TestSessionsThatDrawTheSameNumberGetDifferentIDs(t *testing.T) {
	draws := uint32(0)
	c := NewCache[int, int](1000, func() uint32 {
		draws++
		return 1 + draws/(4*shards)
	})
	seen := map[int32]bool{}
	for range 3 * shards {
		s, _, _ := c.Begin(0, initialEpoch, true, false, time.Time{})
		id, _ := c.Finish(s, time.Time{})
		if id == 0 || seen[id] {
			t.Fatalf("session id %d", id)
		}
		seen[id] = true
	}
}
