package group

import (
	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/lag"
)

// ShareHoldings yields the share groups that have initialized partitions, from the committed state.
func (c *Core) ShareHoldings(yield func(lag.Holding) bool) {
	for id, e := range timeline.AllCommitted(c.groups) {
		if e.share == nil {
			continue
		}
		holding := lag.Holding{Group: id, Members: e.share.Size() > 0}
		for _, t := range e.share.Partitions.Initialized {
			holding.Partitions += len(t.Partitions)
		}
		if holding.Partitions > 0 && !yield(holding) {
			return
		}
	}
}
