package isr

import (
	"slices"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// CutOffTimeout is how long a leader gets no fetch from any in-sync follower before it suspects its own network.
// If the followers had failed instead, the controller would have removed them from the ISR by then.
const CutOffTimeout = 5 * progress.Timeout

// WaitsWithInSyncFollower reports whether the high watermark waits, and the ISR has a follower that could lead.
func (l *Leader) WaitsWithInSyncFollower() bool {
	return l.highWatermark < l.localEnd && len(l.isr) > 1
}

// IsCutOff reports whether writes wait, and the brokers of all in-sync followers have been silent for CutOffTimeout
// although all of those followers are eligible. It is false while a proposal is pending, and after the controller has
// refused a resignation, until the next registration.
func (l *Leader) IsCutOff(lv *Liveness) bool {
	if !l.WaitsWithInSyncFollower() || l.pending != nil || l.resignationRefused {
		return false
	}
	for i := range l.followers {
		f := &l.followers[i]
		if l.InSync(f.id) && (!f.eligible() || lv.silentFor(f.id) < CutOffTimeout) {
			return false
		}
	}
	return true
}

// Resign proposes the ISR without the leader, which asks the controller to elect another member.
// The owner may call it only if IsCutOff is true, because it would replace a pending proposal (I4).
func (l *Leader) Resign() {
	l.propose(slices.DeleteFunc(slices.Clone(l.isr), func(id kafka.BrokerID) bool { return id == l.local }), Resignation)
}

// Resigning reports whether the controller may have accepted a resignation.
func (l *Leader) Resigning() bool { return l.pending != nil && l.pending.Change == Resignation }
