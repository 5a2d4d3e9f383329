package sim

import (
	"flag"
	"testing"
)

var mustReach = flag.Bool("reach", false, "require that each pinned seed reaches its case")

// family is a kind of scenario, and the test that runs its seeds.
type family struct {
	test string
	draw func(seed uint64) Scenario
}

var (
	tornCopies      = family{test: "TestTornCopies", draw: NewTornCopyScenario}
	divergedCopies  = family{test: "TestDivergedCopies", draw: NewDivergedCopyScenario}
	doubleFailovers = family{test: "TestDoubleFailovers", draw: NewDoubleFailoverScenario}
	tieredTopics    = family{test: "TestTiered", draw: NewTieredScenario}
)

// pins are seeds that reach a rare case, in which the product or a checker was once wrong.
var pins = []struct {
	family  family
	seed    uint64
	reaches string
}{
	{tornCopies, 10, caseTornCopy},
	{divergedCopies, 4, caseTornCopy},
	{divergedCopies, 2, caseLateStart},
	{divergedCopies, 10, caseInheritedEpoch},
	{divergedCopies, 13, caseSecondStart},
	{divergedCopies, 43, caseTruncationInTear},
	{doubleFailovers, 1, caseReplacedLeader},
	{tieredTopics, 1799159704070, caseCopiedAgainAfterFork},
}

// Any change to the simulated code can shift a run away from its case, so only -reach makes that a failure.
func TestPinnedSeeds(t *testing.T) {
	for _, p := range pins {
		t.Run(p.family.test+"/"+p.reaches, func(t *testing.T) {
			r := check(t, p.family.test, p.family.draw(p.seed), nil)
			if *mustReach && r.Violation == nil && r.Counts[p.reaches] == 0 {
				t.Errorf("seed %d no longer reaches its case\nfind another: go test ./internal/node/sim -run '%s$' -v -seeds 100", p.seed, p.family.test)
			}
		})
	}
}

// logFirstSeeds prints a candidate for each pin of the running test. firstSeeds has the keys of Result.Counts.
func logFirstSeeds(t *testing.T, firstSeeds map[string]uint64) {
	t.Helper()
	for _, p := range pins {
		if p.family.test != t.Name() {
			continue
		}
		if seed, found := firstSeeds[p.reaches]; found {
			t.Logf("first seed of %q: %d", p.reaches, seed)
		} else {
			t.Logf("no seed reaches %q", p.reaches)
		}
	}
}
