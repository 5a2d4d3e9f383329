package doctor

import (
	"testing"

	"barnabas/internal/clientkit/balance"
)

func TestConditionOfAPartition(t *testing.T) {
	type ids = []int32
	for name, c := range map[string]struct {
		balance.Partition
		minISR int
		want   Condition
	}{
		"all in sync":                 {balance.Partition{Replicas: ids{1, 2}, ISR: ids{1, 2}}, 2, InSync},
		"minimum above the factor":    {balance.Partition{Replicas: ids{1}, ISR: ids{1}}, 2, InSync},
		"a planned move":              {balance.Partition{Replicas: ids{2, 1}, ISR: ids{1}, Adding: ids{2}, Removing: ids{1}}, 2, Moving},
		"a move with a lost replica":  {balance.Partition{Replicas: ids{4, 1, 2, 3}, ISR: ids{1, 2}, Adding: ids{4}}, 1, UnderReplicated},
		"above the minimum":           {balance.Partition{Replicas: ids{1, 2, 3}, ISR: ids{1, 2}}, 1, UnderReplicated},
		"at the minimum":              {balance.Partition{Replicas: ids{1, 2, 3}, ISR: ids{1, 2}}, 2, AtMinimum},
		"below the minimum":           {balance.Partition{Replicas: ids{1, 2}, ISR: ids{1}}, 2, RefusesWrites},
		"the minimum is not known":    {balance.Partition{Replicas: ids{1, 2}, ISR: ids{1}}, 0, UnderReplicated},
		"no leader, although in sync": {balance.Partition{Leader: -1, Replicas: ids{1}, ISR: ids{1}}, 1, Offline},
	} {
		if got := ConditionOf(&c.Partition, c.minISR); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
