package failover

import (
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// A proxy or a firewall that restarts makes live brokers fail their probes, and so does a network that cuts off
// the controller. Both affect most brokers at once, whereas the loss of a rack leaves most of them running. So
// the first failure of a suspect begins a round in which the other brokers are probed as witnesses, and their
// majority decides (invariant 5). Rounds order probes and failures, which times could not do within one tick
// of the clock.
//
// The suspect is not among its witnesses. So a rack with exactly half of the brokers fails over: of twelve, six
// of the eleven others respond. That is safe, because only one side of a split network has an active controller.
//
// A broker that was replaced in the last 2 seconds counts against the majority. A proxy that closes its listeners
// one by one would otherwise pass the test each time.

const (
	// witnessWait is how long a failure waits for the remaining witnesses when a majority has responded.
	// It lets healthy brokers respond before new leaders are chosen from those that did. If the network has
	// only just recovered, it also lets the suspect respond.
	witnessWait = progress.Period
	// slowMajority is how long a majority may take to respond before the controller doubts its own network.
	slowMajority = progress.Patience / 2
	// recentFailure is how long a broker that was declared failed still counts as a witness that has failed.
	// Otherwise a proxy that closes its listeners one after another would find a majority among the remaining
	// brokers each time, until none is left. Without a limit, old failures would block new ones for good.
	recentFailure = 2 * progress.Patience
)

// isWitness reports whether the broker is expected to respond to a probe.
func (b *broker) isWitness() bool {
	inService := b.verified && !b.Fenced
	return inService && b.history == neverDeclaredDead && !b.onProbation
}

// beginRound begins the round of a broker that has just failed.
func (d *Detector) beginRound(b *broker) {
	d.round++
	b.failedIn = d.round
	b.failedAt = d.now
	b.witnessWaitEnd = time.Time{}
}

// openRound returns the latest round whose failure is still open, or 0.
func (d *Detector) openRound() (round int) {
	for _, b := range d.brokers {
		if b.state.hasOpenFailure() {
			round = max(round, b.failedIn)
		}
	}
	return round
}

// failedWith reports whether the broker is failing its probes during the failure of a suspect.
func (b *broker) failedWith(suspect *broker) bool {
	suspected := b.state.hasOpenFailure() || b.state == stalled || b.state == leftToSession
	return suspected || b.missedIn >= suspect.failedIn
}

// respondedAfter reports whether the broker has responded to a probe that started after the failure of a
// suspect, and has failed none since.
func (b *broker) respondedAfter(suspect *broker) bool {
	return b.reachedIn >= suspect.failedIn && !b.failedWith(suspect)
}

// declaredShortlyBefore reports whether the broker was declared failed less than recentFailure before a
// suspect failed, or later, and has not recovered.
func (b *broker) declaredShortlyBefore(suspect *broker) bool {
	return b.state != responsive && b.declaredAt.Add(recentFailure).After(suspect.failedAt)
}

// tally counts the witnesses of one failure.
type tally struct{ responded, failed, awaited int }

// hasMajority reports whether more than half of the witnesses have responded, or there are none.
func (t tally) hasMajority() bool {
	return t == tally{} || t.responded > t.failed+t.awaited
}

// hasLostMajority reports whether at least half of the witnesses have failed.
func (t tally) hasLostMajority() bool {
	return t.failed > 0 && t.failed >= t.responded+t.awaited
}

// countWitnesses counts the other brokers by their probes. The broker of the controller's own process
// counts as one that has responded, so that combined nodes have the same majority as dedicated ones.
func (d *Detector) countWitnesses(suspect *broker) tally {
	t := tally{responded: d.localWitnesses}
	for _, other := range d.brokers {
		switch {
		case other == suspect:
		case !other.isWitness():
			if other.declaredShortlyBefore(suspect) {
				t.failed++
			}
		case other.failedWith(suspect):
			t.failed++
		case other.respondedAfter(suspect):
			t.responded++
		default:
			t.awaited++
		}
	}
	return t
}

// checkWitnesses applies what the probes of the other brokers mean for an open failure.
//
// When a controller was cut off for a moment, the probes that it sent meanwhile succeed one by one, as TCP
// retransmits them. The first majority must not confirm the silence of the rest. So while a majority is slow
// to respond, the waits for all probes start again (invariant 2).
func (d *Detector) checkWitnesses(suspect *broker) {
	t := d.countWitnesses(suspect)
	if t.hasMajority() && suspect.witnessWaitEnd.IsZero() {
		suspect.witnessWaitEnd = d.now.Add(witnessWait)
	}
	switch {
	case t.hasLostMajority():
		d.suspectNetwork(suspect)
	case !t.hasMajority():
		if d.now.Sub(suspect.failedAt) >= slowMajority {
			d.cutOffAt = d.now
		}
	case t.awaited > 0 && d.now.Before(suspect.witnessWaitEnd):
	case suspect.state != silent || d.overdue(suspect):
		d.apply(suspect, peersResponded)
	}
}

// suspectNetwork leaves a suspect to its session, with the witnesses that have failed or are still being probed.
// A proxy does not return for all of them in the same instant, so a majority that responds later must not
// confirm the rest.
func (d *Detector) suspectNetwork(suspect *broker) {
	for _, other := range d.brokers {
		if other.isWitness() && (other.inFlight || other.failedWith(suspect)) {
			d.apply(other, peersFailed)
		}
	}
	d.apply(suspect, peersFailed)
}

// nextWitnessCheck returns when time alone can change what the witnesses mean for the broker, or zero.
func (d *Detector) nextWitnessCheck(b *broker) time.Time {
	if b.state.awaitsPeerProbes() && b.witnessWaitEnd.After(d.now) {
		return b.witnessWaitEnd
	}
	return time.Time{}
}

// Unresponsive returns the other brokers that are failing their probes, or have not responded as witnesses of
// the latest failure of this one. They may have failed with it, although their heartbeats are not late yet.
func (d *Detector) Unresponsive(failed Registration) (ids []kafka.BrokerID) {
	suspect := d.find(failed)
	if suspect == nil {
		return nil
	}
	for _, other := range d.brokers {
		absentWitness := other.isWitness() && !other.respondedAfter(suspect)
		if other != suspect && (other.state != responsive || absentWitness) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}
