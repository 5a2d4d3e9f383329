package isr

import (
	"slices"

	"barnabas/internal/protocol/kafka"
)

// Replicated returns the offset below which every follower that may succeed this leader has the leader's log, which
// ends at logEnd. Those followers are the members of the maximal in-sync set that are in no list of except. Unlike the
// high watermark, the offset ignores min.insync.replicas, and can fall when a follower joins that set.
func (l *Leader) Replicated(logEnd kafka.Offset, except ...[]kafka.BrokerID) kafka.Offset {
	replicated := logEnd
	for i := range l.followers {
		f := &l.followers[i]
		excepted := slices.ContainsFunc(except, func(ids []kafka.BrokerID) bool { return slices.Contains(ids, f.id) })
		if l.inMaximalISR(f.id) && !excepted {
			replicated = min(replicated, f.logEnd)
		}
	}
	return replicated
}
