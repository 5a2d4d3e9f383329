package sim

import (
	"slices"

	"barnabas/internal/broker/replica"
	"barnabas/internal/protocol/kafka"
)

// The rare cases that have pinned seeds, as keys of Result.Counts. Counting one draws no random
// number and schedules no event, so it shifts no run.
const (
	caseTornCopy             = "copy opened with a torn batch"
	caseLateStart            = "copy starts above the checkpointed log start"
	caseInheritedEpoch       = "copy with uncommitted records inherits an epoch"
	caseSecondStart          = "restored last leader starts twice"
	caseTruncationInTear     = "truncation inside a tear below the high watermark"
	caseReplacedLeader       = "follower truncates for a replaced leader"
	caseCopiedAgainAfterFork = "committed batch dropped to be copied again after an unclean election"
)

// restoredCopy is a partition directory that an operator has put back. It is zero if there is none.
type restoredCopy struct {
	last     entry // the last intact batch
	openings int   // as the last leader
}

// noteRestoredCopy counts the cases of a restored copy that still ends as it did, in a batch whose
// offsets were committed with other records.
func (c *recordChecker) noteRestoredCopy(p *process, number int, v replica.View, reopened bool) {
	h := c.partitions[number]
	m := &p.replicas[number]
	if m.entries.last() != m.restored.last {
		m.restored = restoredCopy{}
	}
	if !h.contradicts(m.restored.last) {
		return
	}
	if v.IsLeader && !p.registered() && v.LeaderEpoch > m.restored.last.epoch {
		c.w.note(caseInheritedEpoch, h.name, p.id, v.LeaderEpoch)
	}
	if reopened && h.lastLeader() == p.id {
		m.restored.openings++
		if m.restored.openings == 2 {
			c.w.note(caseSecondStart, h.name, p.id)
		}
	}
}

// contradicts reports whether other records were committed at the offsets of a batch.
func (h *history) contradicts(e entry) bool {
	return e != entry{} && e.base < h.committed.end() && !h.committed.contains(e)
}

// lastLeader returns the leader of the latest epoch that had one.
func (h *history) lastLeader() kafka.BrokerID {
	latest := kafka.NoLeaderEpoch
	for epoch := range h.leaders {
		latest = max(latest, epoch)
	}
	return h.leaders[latest]
}

// hasTornBytes reports whether the log's damage is more than missing offsets.
func (m *mirror) hasTornBytes() bool {
	return slices.ContainsFunc(m.damage, func(t tear) bool { return len(t.content) > 0 })
}
