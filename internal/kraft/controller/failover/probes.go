package failover

import (
	"time"

	"barnabas/internal/base/instant"
)

// The owner's probe half-closes its connection, because any broker then closes it without a log line, whatever its
// security protocol. The owner also uses the results in two other ways. It prefers a broker that has just responded
// as the new leader of a failed broker's partitions (Unresponsive). And it lets a broker that was declared dead join
// no ISR until that broker sends a heartbeat (Dead).

// The backoff between the probes of one broker doubles from firstBackoff. It starts short
// because the kernel may close the heartbeat connection of a killed process a moment
// before its listening socket, and a broker may listen a moment after it is unfenced.
const (
	firstBackoff      = time.Millisecond
	maxSuspectBackoff = 500 * time.Millisecond // of a suspect
	maxVerifyBackoff  = 30 * time.Second       // address not reached yet
)

// probes is what the detector knows of the probes of a broker's current address.
type probes struct {
	verified bool // the address has responded to a probe
	inFlight bool

	probeStarted time.Time // of the latest probe
	nextProbe    time.Time // earliest start of the next probe; zero is at once
	backoff      time.Duration

	// Rounds order probes and failures; see peer_probes.go.
	startedRound int // the round in which the latest probe started
	reachedRound int // the round in which the latest successful probe started
	missedRound  int // the round in which the last finished probe failed; 0 if that probe succeeded
}

func (p *probes) probeSoon() {
	p.nextProbe = time.Time{}
	p.backoff = 0
}

// Due returns the addresses to probe now, and when to call it again. If that time is zero, the owner need not call
// it before it has called another method. The owner must call Probed once for each address.
func (d *Detector) Due(now time.Time) (targets []Target, next time.Time) {
	d.check(now)
	round := d.openRound()
	for _, b := range d.brokers {
		neededAsPeer := b.countsAsPeer() && !b.state.hasOpenFailure() && b.startedRound < round
		switch {
		case b.inFlight:
		case neededAsPeer || (d.needsProbes(b) && !b.nextProbe.After(now)):
			b.inFlight = true
			b.probeStarted = now
			b.startedRound = d.round
			targets = append(targets, b.Target)
		case d.needsProbes(b):
			next = instant.Sooner(next, b.nextProbe)
		}
		if b.inFlight && b.unansweredSince.IsZero() && d.mayBeSilent(b) {
			b.unansweredSince = now
		}
		next = instant.Sooner(next, d.nextSilenceCheck(b))
		next = instant.Sooner(next, d.nextPeerCheck(b))
	}
	return targets, next
}

// needsProbes reports whether the broker is probed for its own sake (invariant 4).
func (d *Detector) needsProbes(b *broker) bool {
	unverified := !b.verified && !b.Fenced
	// Suppose that a broker was declared silent and then sends heartbeats again. Its next silence counts only after its
	// address has responded (invariant 6), but nothing else may cause a probe. So each of its heartbeats is followed by one.
	heartbeatSinceProbe := b.lastHeartbeat.After(b.probeStarted)
	unfencedAndUnanswered := !b.Fenced && b.state == awaitsProbeResponse
	mayBeReachableAgain := d.active && unfencedAndUnanswered && heartbeatSinceProbe
	mayHaveFailed := d.mayBeDead(b) || d.mayBeSilent(b)
	return unverified || mayBeReachableAgain || mayHaveFailed
}

// Probed records the result of a probe.
func (d *Detector) Probed(t Target, result Result, now time.Time) {
	b := d.find(t.Registration)
	if b == nil || b.Address != t.Address {
		return
	}
	if result == Reached && !b.verified {
		b.verified = true
		b.backoff = 0
	}
	d.now = now
	b.inFlight = false
	d.scheduleProbe(b, now)
	if result == Refused && d.mayBeDead(b) {
		d.apply(b, probeRefused)
	}
	if result == Reached {
		b.reachedRound = b.startedRound
		b.missedRound = 0
		b.unansweredSince = time.Time{}
		d.apply(b, probeReached)
	} else {
		b.missedRound = d.round
	}
	d.check(now)
	if result == Refused && d.hasFailed(b, ConnectionRefused) {
		b.unreportedCause = ConnectionRefused
	}
}

// scheduleProbe sets the earliest start of the probe after one that has ended now.
func (d *Detector) scheduleProbe(b *broker, now time.Time) {
	b.backoff = max(2*b.backoff, firstBackoff)
	switch {
	case !b.verified:
		b.backoff = min(b.backoff, maxVerifyBackoff)
	case d.isConnected(b):
		b.backoff = maxSuspectBackoff
	default:
		b.backoff = min(b.backoff, maxSuspectBackoff)
	}
	b.nextProbe = now.Add(b.backoff)
	if !b.unansweredSince.IsZero() {
		// The probe got no response. A starved broker may run only for a moment, and would miss its chance to respond
		// if no probe were in flight then. So the backoff counts from the start of the probe, not from its end.
		b.nextProbe = b.probeStarted.Add(b.backoff)
	}
}
