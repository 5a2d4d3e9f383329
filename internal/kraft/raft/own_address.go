package raft

import (
	"time"

	"barnabas/internal/protocol/kafka"
)

// A follower makes only outgoing connections, so it works at any address. A wrong one would show
// only when the voter is needed, which in a rolling restart is after all voters have the mistake.
// So a voter finds out from the leader whether it is reached (R13).

// reportsToConfirm is how many UpdateVoter requests in a row must end without the leader's
// objection. The first ones only make the leader connect. Apache Kafka never objects.
const reportsToConfirm = 4

// UnconfirmedAddress returns the address from which the others would fetch if this voter led,
// while there is reason to doubt that it leads here. Otherwise it returns "".
func (m *Machine) UnconfirmedAddress() string {
	switch {
	case !m.IsVoter() || len(m.members.Voters) == 1:
		return ""
	case m.Established():
		return "" // a majority has fetched from it
	case m.members.KRaftVersion > KRaftVersion0 && !m.listedAtOwnAddress():
		return m.address(m.cfg.Self.Endpoints) // the leader stores it once it has reached it (R10)
	case m.doubtsListedPort():
		return m.listedAddress()
	}
	return ""
}

// doubtsListedPort reports whether the voter set has this node at a port on which it does not
// listen. That is right behind a port mapping, so the leader decides. An address with the right
// port is never doubted: its name may resolve only once this node is ready.
func (m *Machine) doubtsListedPort() bool {
	listed, _ := m.members.Voters.ByID(m.cfg.Self.ID)
	e, ok := FindEndpoint(listed.Endpoints, m.cfg.Listener)
	return ok && m.cfg.ListenPort != 0 && e.Port != m.cfg.ListenPort && m.unopposedReports < reportsToConfirm
}

// countReport takes the outcome of an UpdateVoter of this node.
func (m *Machine) countReport(code kafka.ErrorCode) {
	switch {
	case m.unopposedReports == reportsToConfirm || code == kafka.ErrRequestTimedOut:
	case code == kafka.ErrNetworkException:
		m.unopposedReports = 0
	default:
		m.unopposedReports++
	}
}

// checkReached is the leader's part. A voter that repeats its UpdateVoter is sent a BeginEpoch at
// its listed address, and gets NETWORK_EXCEPTION while that address refuses connections or leads to
// another node. A timeout or an unknown name is no evidence. Until that request has ended, the voter
// gets REQUEST_TIMED_OUT, which it does not count.
func (m *Machine) checkReached(now time.Time, v Voter) kafka.ErrorCode {
	p := m.lead.voter(v.ID)
	listed, _ := m.members.Voters.ByID(v.ID)
	moving := m.members.KRaftVersion > KRaftVersion0 && !listed.Equal(v)
	if p.reported == nil || moving {
		return kafka.ErrNone
	}
	p.beginAt = now
	if p.misaddressed {
		return kafka.ErrNetworkException
	}
	if !p.tried {
		return kafka.ErrRequestTimedOut
	}
	p.tried = false
	return kafka.ErrNone
}

func (p *replica) noteTry(misaddressed bool) {
	p.misaddressed = misaddressed
	p.tried = true
}
