package failover

import "time"

// A probe half-closes its connection, because any broker then closes it without a log line, whatever its security
// protocol. The partitions of a broker that fails it get, if possible, a leader that has just responded. After a
// refused probe, the broker joins no ISR until it sends a heartbeat.

// Pauses between the probes of one broker double from firstPause. They start short
// because the kernel may close the heartbeat connection of a killed process a moment
// before its listening socket, and a broker may listen a moment after it is unfenced.
const (
	firstPause      = time.Millisecond
	maxSuspectPause = 500 * time.Millisecond // of a suspect
	maxVerifyPause  = 30 * time.Second       // address not reached yet
)

// probes is what the detector knows of the probes of a broker's current address.
type probes struct {
	verified bool // the address has responded to a probe
	inFlight bool

	started time.Time // of the latest probe
	next    time.Time // earliest start of the next probe; zero is at once
	pause   time.Duration

	// These are rounds; see witness.go.
	startedIn int // the latest probe started in this one
	reachedIn int // the latest probe that succeeded started in this one
	missedIn  int // the latest probe that has ended failed in this one; 0 if it succeeded
}

func (p *probes) probeSoon() {
	p.next = time.Time{}
	p.pause = 0
}

// Due returns the addresses to probe now, and when to call again; zero is not before the
// next change. The owner must call Probed once for each.
func (d *Detector) Due(now time.Time) (targets []Target, next time.Time) {
	d.look(now)
	round := d.openRound()
	for _, b := range d.brokers {
		neededAsWitness := b.isWitness() && !b.state.hasOpenFailure() && b.startedIn < round
		switch {
		case b.inFlight:
		case neededAsWitness || (d.needsProbes(b) && !b.next.After(now)):
			b.inFlight = true
			b.started = now
			b.startedIn = d.round
			targets = append(targets, b.Target)
		case d.needsProbes(b):
			next = earlier(next, b.next)
		}
		if b.inFlight && b.waitingSince.IsZero() && d.mayBeSilent(b) {
			b.waitingSince = now
		}
		next = earlier(next, d.nextLook(b))
		next = earlier(next, d.nextWitnessCheck(b))
	}
	return targets, next
}

// needsProbes reports whether the broker is probed for its own sake (invariant 4).
func (d *Detector) needsProbes(b *broker) bool {
	unverified := !b.verified && !b.Fenced
	// Only a response lets its next silence count, so each heartbeat of such a broker is followed by a probe.
	mayBeReachableAgain := b.state == unreachable && !b.Fenced && d.active && b.heard.After(b.started)
	return unverified || mayBeReachableAgain || d.mayBeDead(b) || d.mayBeSilent(b)
}

// earlier returns the earlier of two times, of which zero is never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Probed records the result of a probe.
func (d *Detector) Probed(t Target, result Result, now time.Time) {
	b := d.find(t.Registration)
	if b == nil || b.Address != t.Address {
		return
	}
	if result == Reached && !b.verified {
		b.verified = true
		b.pause = 0
	}
	d.now = now
	b.inFlight = false
	d.scheduleProbe(b, now)
	if result == Refused && d.mayBeDead(b) {
		d.apply(b, probeRefused)
	}
	if result == Reached {
		b.reachedIn = b.startedIn
		b.missedIn = 0
		b.waitingSince = time.Time{}
		d.apply(b, probeReached)
	} else {
		b.missedIn = d.round
	}
	d.look(now)
	if result == Refused && d.hasFailed(b, ConnectionRefused) {
		b.unreported = ConnectionRefused
	}
}

// scheduleProbe sets the earliest start of the probe after one that has ended now.
func (d *Detector) scheduleProbe(b *broker, now time.Time) {
	b.pause = max(2*b.pause, firstPause)
	switch {
	case !b.verified:
		b.pause = min(b.pause, maxVerifyPause)
	case d.isConnected(b):
		b.pause = maxSuspectPause
	default:
		b.pause = min(b.pause, maxSuspectPause)
	}
	b.next = now.Add(b.pause)
	if !b.waitingSince.IsZero() {
		// A broker that runs only for a moment must then find a probe to respond to.
		b.next = b.started.Add(b.pause)
	}
}
