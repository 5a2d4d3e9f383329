package group

import "testing"

func TestTheTotalLagIsNeverAPartialSum(t *testing.T) {
	known := position{Offset: new(int64(1)), Lag: new(int64(4))}
	uncommitted := position{}
	leaderless := position{Offset: new(int64(1))}
	if sum := totalLag([]position{known, uncommitted, known}); sum == nil || *sum != 8 {
		t.Errorf("the sum is %v", sum)
	}
	if sum := totalLag([]position{known, leaderless, known}); sum != nil {
		t.Errorf("the sum is %d, although an end is unknown", *sum)
	}
}

func TestAPartitionWithoutACommitMakesTheTotalALowerBound(t *testing.T) {
	var d description
	d.MinLag, d.LagIncomplete = lagBound([]position{{lagUnknown: true}, {Offset: new(int64(1)), Lag: new(int64(4))}})
	if got := d.lagText(); got != "at least 4" {
		t.Error(got)
	}
}
