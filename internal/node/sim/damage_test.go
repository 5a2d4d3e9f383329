package sim

import (
	"cmp"
	"testing"
	"time"
)

// damageGateSeeds is how many seeds TestDamagedMetadata runs without flags.
const damageGateSeeds = 4

// Even seeds have dynamic voters.
func TestDamagedMetadata(t *testing.T) {
	first := cmp.Or(*firstSeed, 1)
	count := cmp.Or(*seedCount, damageGateSeeds)
	if *firstSeed != 0 {
		count = cmp.Or(*seedCount, 1)
	}
	for seed := first; seed < first+count; seed++ {
		s := NewScenario(seed)
		s.Voters = max(s.Voters, 3)
		s.DynamicVoters = seed%2 == 0
		s.Spares = 0
		s.Partitions = 1
		s.MetadataDamage = true
		s.Duration = 10 * time.Second
		if v := Run(s, nil).Violation; v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}
