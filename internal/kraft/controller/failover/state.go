package failover

// state is how far the active controller has come in deciding whether a broker has failed. Only apply changes it,
// by the table in transitions. A killed process and a frozen one usually take these paths:
//
//	killed: responsive → refusing → refusalConfirmed → dead
//	frozen: responsive → probesOverdue → silent → silenceConfirmed → awaitsProbeResponse
type state uint8

const (
	// responsive: no failed probe counts against the broker.
	responsive state = iota
	// refusing: it has no heartbeat connection and has refused a probe. It awaits peer probes.
	refusing
	// refusalConfirmed: most peers have responded, and its next refusal is reported to the owner.
	refusalConfirmed
	// dead: it was declared dead in this leadership.
	dead
	// probesOverdue: its probes have become overdue while it had a lease (invariant 7). That is no failure yet.
	probesOverdue
	// silent: its probes became overdue, and its lease has ended. It awaits peer probes.
	silent
	// silenceConfirmed: most peers have responded, and its silence is reported to the owner.
	//
	// The broker can still be declared dead. Suppose that a frozen process is killed before the owner has declared
	// its silence. Its address then refuses a probe, and the peers have responded already, so that refusal is reported.
	silenceConfirmed
	// awaitsProbeResponse: its probes were overdue, and then it sent a heartbeat, was declared silent, or ceased to be a
	// suspect while its silence was open. Until its address responds, overdue probes do not count again (invariant 6).
	// A refusal still counts.
	awaitsProbeResponse
	// awaitsSessionExpiry: at least half of the peers failed during some failure, so the network is suspected
	// (invariant 5). The suspect and the failing peers enter this state, and so does a healthy peer whose probe is still
	// in flight. No failure opens in it. The broker leaves it by responding to a probe, by a heartbeat, or by a reset,
	// but not by being fenced or by Resign.
	awaitsSessionExpiry
)

// event is something that the detector has learned about a broker.
type event uint8

const (
	// probeReached: its process has responded to a probe.
	probeReached event = iota
	// probeRefused: its address has refused a probe while it has no heartbeat connection (invariant 1).
	probeRefused
	// responseOverdue: its probes have been unanswered or refused for progress.Timeout.
	responseOverdue
	// leaseExpired: its probes are overdue, and its lease has ended.
	leaseExpired
	// responseNotOverdue: its probes are not overdue. Every check raises this for every healthy broker, to no effect.
	// It changes only a confirmed silence, whose wait has restarted because the controller was paused or cut off
	// (invariant 2).
	responseNotOverdue
	// peersResponded: most peers have responded to probes that started after its failure.
	peersResponded
	// peersFailed: at least half of the peers have failed their probes too.
	peersFailed
	// suspicionEnded: it has sent a heartbeat or was unfenced, in any state. A check also raises this when the broker
	// has an open failure and has ceased to be a suspect, for example because it was fenced or the controller has
	// resigned. Without an open failure, fencing raises no event.
	suspicionEnded
	// silenceDeclared: the owner acts on its silence.
	silenceDeclared
	// deathDeclared: the owner acts on its refusal.
	deathDeclared
	// reset: a leadership has begun, or the broker has a new address. A dead broker can then fail again,
	// because the record that fenced it may have been lost with the last leadership.
	reset
)

// transitions has the state that follows each state and event. An event that is not listed changes nothing.
var transitions = map[state]map[event]state{
	responsive: {
		probeRefused:    refusing,
		responseOverdue: probesOverdue,
		peersFailed:     awaitsSessionExpiry,
	},
	refusing: {
		probeReached:   responsive,
		leaseExpired:   silent,
		peersResponded: refusalConfirmed,
		peersFailed:    awaitsSessionExpiry,
		suspicionEnded: responsive,
		reset:          responsive,
	},
	refusalConfirmed: {
		probeReached:   responsive,
		leaseExpired:   silent,
		peersFailed:    awaitsSessionExpiry,
		suspicionEnded: responsive,
		deathDeclared:  dead,
		reset:          responsive,
	},
	dead: {
		suspicionEnded: responsive,
		reset:          responsive,
	},
	probesOverdue: {
		probeReached:   responsive,
		probeRefused:   refusing,
		leaseExpired:   silent,
		peersFailed:    awaitsSessionExpiry,
		suspicionEnded: awaitsProbeResponse,
		reset:          responsive,
	},
	silent: {
		probeReached:   responsive,
		peersResponded: silenceConfirmed,
		peersFailed:    awaitsSessionExpiry,
		suspicionEnded: awaitsProbeResponse,
		reset:          responsive,
	},
	silenceConfirmed: {
		probeReached:       responsive,
		responseNotOverdue: silent,
		peersFailed:        awaitsSessionExpiry,
		suspicionEnded:     awaitsProbeResponse,
		silenceDeclared:    awaitsProbeResponse,
		deathDeclared:      dead, // see the comment on silenceConfirmed
		reset:              responsive,
	},
	awaitsProbeResponse: {
		probeReached: responsive,
		probeRefused: refusing,
		reset:        responsive,
	},
	awaitsSessionExpiry: {
		probeReached:   responsive,
		suspicionEnded: responsive,
		reset:          responsive,
	},
}

// after returns the state that follows the event.
func (s state) after(e event) state {
	if next, ok := transitions[s][e]; ok {
		return next
	}
	return s
}

// awaitsPeerProbes reports whether the broker has failed a probe, and counts as failed once most
// peers respond to theirs.
func (s state) awaitsPeerProbes() bool { return s == refusing || s == silent }

// isConfirmed reports whether most peers have responded, or there are none.
func (s state) isConfirmed() bool { return s == refusalConfirmed || s == silenceConfirmed }

// hasOpenFailure reports whether the broker has a failure that is neither declared nor dropped yet.
func (s state) hasOpenFailure() bool { return s.awaitsPeerProbes() || s.isConfirmed() }

// apply moves the broker to the state that follows the event, and does what entering that state requires.
func (d *Detector) apply(b *broker, e event) {
	before := b.state
	b.state = before.after(e)
	if b.state == before {
		return
	}
	if b.state.hasOpenFailure() && !before.hasOpenFailure() {
		d.beginRound(b)
	}
	if b.state.isConfirmed() {
		// The broker may have refused while a proxy restarted, and the peers may have responded once the proxy
		// was back. So a refusal is reported only if another probe is refused too.
		b.probeSoon()
	}
	if b.state == silenceConfirmed {
		b.unreportedCause = Silent
	}
}
