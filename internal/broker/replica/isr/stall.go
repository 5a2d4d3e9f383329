package isr

import (
	"slices"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// OmittedPartitionTimeout is how long a follower may block a partition while it fetches other partitions. It is
// longer than the progress.Timeout of a silent follower, because a healthy follower leaves a partition out of its
// requests while it syncs that log, and for replica.fetch.backoff.ms after an error.
const OmittedPartitionTimeout = 5 * progress.Timeout

// Cause says how a follower has stalled.
type Cause string

// The causes.
const (
	Silent         Cause = "its broker sends no fetch requests"
	OmitsPartition Cause = "its fetch requests omit the partition"
)

// Stall is a follower that has blocked the high watermark for too long.
type Stall struct {
	Replica kafka.BrokerID
	Epoch   kafka.BrokerEpoch
	Cause   Cause
}

// WaitsWithThreeOrMoreReplicas reports whether the high watermark waits for followers, in a partition with at least
// three assigned replicas. With fewer, no removal leaves a majority (I7). It does not say that the ISR can spare a
// member. It is false below min.insync.replicas, where no removal helps (I5).
func (l *Leader) WaitsWithThreeOrMoreReplicas() bool {
	return l.highWatermark < l.localEnd && l.Replicas() > l.majority() && !l.BelowMinISR()
}

func (l *Leader) majority() int { return l.Replicas()/2 + 1 }

// minISRAfterRemoval is the smallest ISR that the removal of a stalled follower may leave (I7).
func (l *Leader) minISRAfterRemoval() int { return max(l.minISR, l.majority()) }

// FindStalls returns the stalled followers, which the owner passes to Liveness.StartProbation. The owner calls it
// after each check while WaitsWithThreeOrMoreReplicas is true. The high watermark stops waiting for a stalled
// follower outside the maximal in-sync set, which needs no proposal. A member of the ISR is left to RemoveStalled.
//
// If needsFetchReports is true, the owner must pass the followers' next fetches to Fetched even if their offsets have
// not changed. Suppose that a follower has a backlog in other partitions, and so gets no records of this one in many
// responses. Its offset stays the same, and without those reports it would seem to omit the partition.
func (l *Leader) FindStalls(lv *Liveness) (stalls []Stall, needsFetchReports bool) {
	for i := range l.followers {
		f := &l.followers[i]
		// A follower that has not fetched this partition from this leader yet may still be creating thousands of logs,
		// so it starts no probation. RemoveStalled has no such exception for a broker that is on probation already.
		if f.logEnd == kafka.NoOffset || !f.eligible() || !l.blocks(f, lv) {
			f.blockingSince = time.Time{}
			continue
		}
		if f.blockingSince.IsZero() {
			f.blockingSince = lv.now
		}
		if !lv.judge.Overdue(f.blockingSince) {
			continue
		}
		cause, stalled := f.stallCause(lv)
		if !stalled {
			needsFetchReports = true
			continue
		}
		stalls = append(stalls, Stall{Replica: f.id, Epoch: f.broker.Epoch, Cause: cause})
		if !l.inMaximalISR(f.id) {
			f.forgetProgress()
		}
	}
	return stalls, needsFetchReports
}

// stallCause reports whether a follower that blocks the high watermark has stalled, and how.
//
// Being far behind is no stall. Each fetch of the partition clears blockingSince, so a follower that fetches it more
// often than once a second has the maximal lag to catch up. But one whose broker pauses for 1.5 s between a response
// and its next request is silent in that pause, and stalls.
func (f *follower) stallCause(lv *Liveness) (Cause, bool) {
	if lv.silentFor(f.id) >= progress.Timeout {
		return Silent, true
	}
	since := later(f.blockingSince, lv.brokers[f.id].requestingSince)
	if !f.blockingSince.IsZero() && lv.judge.Waited(since) >= OmittedPartitionTimeout {
		return OmitsPartition, true
	}
	return "", false
}

// blocks reports whether the high watermark waits for f although enough other replicas are ahead of it and
// responsive.
//
// Suppose that the leader of three replicas is at offset 100, with min.insync.replicas=2. A follower at 90
// blocks if the other one is at 100 and still fetches. If both are at 90, neither does: the fault is more
// likely in the leader or its network.
//
// An ISR that is smaller than minISRAfterRemoval can never have that many replicas ahead, so it is enough that all of
// its members are. That matters only for a follower outside the ISR. Suppose that the leader is alone in the ISR, with
// min.insync.replicas=1, and a follower catches up and then freezes. Writes would otherwise wait for the maximal lag.
func (l *Leader) blocks(f *follower, lv *Liveness) bool {
	if f.logEnd >= l.localEnd || !l.awaits(f) {
		return false
	}
	ahead := 1 // the leader
	for i := range l.followers {
		other := &l.followers[i]
		inSyncAndAhead := other.logEnd > f.logEnd && l.InSync(other.id)
		if inSyncAndAhead && other.isResponsive(lv) {
			ahead++
		}
	}
	return ahead >= min(l.minISRAfterRemoval(), len(l.isr))
}

// isResponsive reports whether the follower's broker is eligible and was active a moment ago. The limit is half of the
// time after which a broker is silent, so that of two followers which stop almost together, neither has the other removed.
func (f *follower) isResponsive(lv *Liveness) bool {
	return f.eligible() && lv.silentFor(f.id) < progress.Timeout/2
}

// SetLiveness sets the Liveness that says which brokers are on probation. It is nil if none is.
func (l *Leader) SetLiveness(lv *Liveness) { l.liveness = lv }

// RemoveStalled proposes to remove a stalled follower whose broker is on probation (I7).
//
// Suppose that a broker has stalled in one partition and is still silent when a write arrives for another. The second
// partition removes it as soon as it blocks. Otherwise each partition would wait out the timeout on its own.
//
// That includes a partition that the follower has not fetched from this leader yet. FindStalls never reports such a
// follower, so its writes would otherwise wait for a broker that is known to have stalled, for up to the maximal lag.
func (l *Leader) RemoveStalled() {
	if l.liveness == nil || l.pending != nil || len(l.isr) <= l.minISRAfterRemoval() {
		return
	}
	for i := range l.followers {
		f := &l.followers[i]
		if !l.InSync(f.id) || !l.liveness.onProbation(f.id, f.broker.Epoch) || !l.blocks(f, l.liveness) {
			continue
		}
		if _, stalled := f.stallCause(l.liveness); stalled {
			l.propose(slices.DeleteFunc(slices.Clone(l.isr), func(id kafka.BrokerID) bool { return id == f.id }), ShrinkStalled)
			return
		}
	}
}

// probationBarsJoining reports whether a follower has to stay outside the ISR because its broker is on probation (I8).
// An ISR that is smaller than minISRAfterRemoval needs every replica that it can get, so it ignores the probation.
func (l *Leader) probationBarsJoining(f *follower) bool {
	return l.liveness.onProbation(f.id, f.broker.Epoch) && len(l.isr) >= l.minISRAfterRemoval()
}
