package isr

import (
	"maps"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// ProbationPeriod is how long a broker that has stalled must fetch without a gap of progress.Timeout before its
// probation ends. A broker that runs briefly every few seconds catches up each time, and would
// otherwise return to the ISR only to block the next write.
const ProbationPeriod = 5 * progress.Timeout

// Activity counts the Fetch requests that one follower's broker has sent to this one.
type Activity struct {
	Broker              kafka.BrokerID
	Received, Responded uint64
}

// Liveness is what a broker knew about its followers' brokers at one check. All its Leaders share
// it, so it is immutable: Check and StartProbation return a new one. The zero value has made no check.
type Liveness struct {
	judge   progress.Judge // measures waits, leaving out pauses of this process
	now     time.Time
	brokers map[kafka.BrokerID]brokerLiveness
}

// brokerLiveness is what a Liveness knows about one broker. Its times are those of checks.
type brokerLiveness struct {
	received uint64
	// lastRequest is the last check that found a new Fetch request.
	lastRequest time.Time
	// requestingSince is the end of the last gap of progress.Timeout or more between two requests.
	requestingSince time.Time
	// lastActive is the last check that found a new request, or one that has no response yet. In the second case the
	// follower waits for the leader: for records, for the leader's disk, or for an append lock. That is not its fault.
	lastActive time.Time
	// activeSince is the end of the last gap of progress.Timeout or more in which the broker was not active, or the
	// last start of a probation if that is later.
	activeSince time.Time

	onProbation bool
	lastStall   time.Time         // when a follower on this broker was last found stalled
	epoch       kafka.BrokerEpoch // in which it stalled; a restart ends the probation
}

// Check returns the Liveness of a later moment. The owner calls it every progress.Period while a high watermark
// waits for followers or a broker is on probation.
//
// A probation also ends when the broker has been neither active nor found stalled for longer than maxLag. The owner
// would otherwise go on checking for ever for a broker that never returns.
func (lv *Liveness) Check(now time.Time, activity []Activity, maxLag time.Duration) *Liveness {
	next := &Liveness{judge: lv.judge, now: now, brokers: make(map[kafka.BrokerID]brokerLiveness, len(activity))}
	next.judge.Look(now)
	for _, a := range activity {
		b := lv.brokers[a.Broker]
		if next.judge.Overdue(b.lastRequest) {
			b.requestingSince = now
		}
		if next.judge.Overdue(b.lastActive) {
			b.activeSince = now
		}
		if a.Received != b.received {
			b.lastRequest = now
		}
		if a.Received != b.received || a.Received != a.Responded {
			b.lastActive = now
		}
		b.received = a.Received
		fetchedSteadily := b.lastActive.Sub(b.activeSince) >= ProbationPeriod
		gone := now.Sub(later(b.lastActive, b.lastStall)) > maxLag
		if fetchedSteadily || gone {
			b.onProbation = false
		}
		next.brokers[a.Broker] = b
	}
	return next
}

// StartProbation returns a Liveness in which the broker of a stalled follower begins its probation.
// If that broker is on probation already, the probation starts again and first is false.
func (lv *Liveness) StartProbation(s Stall) (next *Liveness, first bool) {
	b := lv.brokers[s.Replica]
	first = !lv.onProbation(s.Replica, s.Epoch)
	if !first && b.lastStall.Equal(lv.now) {
		return lv, false
	}
	b.onProbation = true
	b.lastStall = lv.now
	b.epoch = s.Epoch
	b.activeSince = lv.now
	next = &Liveness{judge: lv.judge, now: lv.now, brokers: map[kafka.BrokerID]brokerLiveness{}}
	maps.Copy(next.brokers, lv.brokers)
	next.brokers[s.Replica] = b
	return next, first
}

// AnyOnProbation reports whether some broker is on probation.
func (lv *Liveness) AnyOnProbation() bool {
	for _, b := range lv.brokers {
		if b.onProbation {
			return true
		}
	}
	return false
}

// onProbation reports whether a broker is on probation. With a nil Liveness, none is.
func (lv *Liveness) onProbation(id kafka.BrokerID, epoch kafka.BrokerEpoch) bool {
	return lv != nil && lv.brokers[id].onProbation && lv.brokers[id].epoch == epoch
}

// silentFor returns how long another broker has not been active. Only time in which this broker ran counts.
func (lv *Liveness) silentFor(id kafka.BrokerID) time.Duration {
	return lv.judge.Waited(lv.brokers[id].lastActive)
}
