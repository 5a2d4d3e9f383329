package sim

import (
	"testing"

	"barnabas/internal/protocol/kafka"
)

func TestOnlyAFollowerOfAnEarlierEpochMayTruncateACommittedBatch(t *testing.T) {
	h := newHistory(&world{counts: map[string]int{}}, "records-0")
	early := entry{base: 0, next: 1, epoch: 1}
	late := entry{base: 1, next: 2, epoch: 1}
	h.commit(1, early, 1)
	h.commit(1, late, 3)
	for _, c := range []struct {
		epoch   kafka.LeaderEpoch
		lost    entries
		allowed bool
	}{
		{epoch: 2, lost: entries{late}, allowed: true},
		{epoch: 2, lost: entries{early, late}},
		{epoch: 3, lost: entries{late}},
		{epoch: 4, lost: entries{late}},
		{epoch: kafka.NoLeaderEpoch, lost: entries{late}},
	} {
		if v := violationOf(func() { h.checkTruncated(2, c.epoch, c.lost) }); (v == nil) != c.allowed {
			t.Errorf("%v in epoch %d: %v", c.lost, c.epoch, v)
		}
	}
}
