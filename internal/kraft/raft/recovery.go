package raft

import (
	"time"

	"barnabas/internal/protocol/kafka"
)

// A directory id also tells the controller which disk holds a broker's replicas, so the new id of a dynamic voter
// contains a hash of the disk's first id. A sole voter keeps its id, because no other node could change the voter
// set.
//
// --auto-format derives the directory ids of initial controllers from the cluster id and the node id, so a node
// with an empty disk would get its old id again. It takes a random one if another controller already has its
// registration.

// Recovery says what a node may have forgotten, and so what it must not do (R9). The
// zero value restricts nothing. The owner makes a change durable before it carries out
// the effects of the input that caused it.
type Recovery struct {
	// Blank marks a voter without any state. It is new or has lost its disk, and cannot
	// tell which. It takes part only in an election among empty logs.
	Blank bool
	// Forgot marks a node that may have lost votes or acknowledged records. It neither
	// votes nor campaigns.
	Forgot bool
	// Retire makes a Forgot node take a new directory id if the voters turn out to be
	// dynamic, so that it never votes under the old one again.
	Retire bool
	// Floor is where the log ended before damaged records were set aside. The node votes
	// as if it still had them, and does not campaign.
	Floor Position
	// Rejoin makes the node replace its old entry in the voter set.
	Rejoin bool
}

// Restricted reports whether the node cannot vote or campaign as usual.
func (r Recovery) Restricted() bool { return r.Forgot || r.Floor != Position{} }

// recoveryState is the volatile progress of a Recovery.
type recoveryState struct {
	Recovery
	since         time.Time
	epochReported map[kafka.BrokerID]bool // voters that have reported their epoch; only looked up
	waited        bool                    // the epochs were queried after every earlier candidacy had ended
	named         bool                    // a Forgot node may fetch under its own id
	counted       bool                    // and has sent such a fetch
	retired       kafka.UUID              // the directory id that this process has given up
}

// Recovery is what the node has not recovered from yet.
func (m *Machine) Recovery() Recovery { return m.recovery.Recovery }

// anonymous reports whether fetches must not name this node. A named fetch acknowledges
// records, perhaps to a leader that this node has voted out and forgotten about.
func (m *Machine) anonymous() bool {
	return m.recovery.Blank || (m.recovery.Forgot && !m.recovery.named)
}

// sawHistory tells a Blank voter that the quorum has had a leader without its vote.
func (m *Machine) sawHistory() {
	if m.recovery.Blank {
		m.recovery.Blank = false
		m.recovery.Forgot = true
	}
}

// mayVoteFor reports whether a candidate with that log end has everything that this node
// has acknowledged.
func (m *Machine) mayVoteFor(end Position) bool {
	return !m.recovery.Forgot && end.Compare(m.recovery.Floor) >= 0 && end.Compare(m.cfg.Log.End()) >= 0
}

// mayFound keeps Blank voters from electing each other while a voter that may have the
// cluster's history has yet to respond. A silent voter delays that by one round per epoch.
// A voter that cannot say whether it has a log must win the first election itself.
func (m *Machine) mayFound() bool {
	if m.recovery.Blank && m.epoch.unknownLog {
		return false
	}
	return !m.recovery.Blank || m.epoch.timedOut || len(m.ballot.voters(m.members.Voters, awaited)) == 0
}

// caughtUp reports whether the log has all that an established leader last reported as
// committed.
func (m *Machine) caughtUp() bool {
	return m.hasLiveLeader() && m.follow.established && m.hw >= m.leaderHW
}

// tickRecovery advances the recovery of a Forgot follower.
func (m *Machine) tickRecovery(now time.Time) {
	r := &m.recovery
	switch {
	case !r.Forgot || r.named:
	case !m.caughtUp():
		m.queryEpochs(now) // the voters may yet change, so its result does not count
	case r.Retire && m.members.KRaftVersion >= KRaftVersion1:
		// Even a node that is no voter now: its old id could return to the voter set.
		r.Rejoin = r.Rejoin || m.IsVoter()
		m.emit(RenewDirectory{})
	case m.IsVoter():
		r.named = m.queryEpochs(now)
	case m.hw > m.members.Offset: // else a new leader may undo its removal
		r.Recovery = Recovery{Rejoin: r.Rejoin}
	}
}

// queryEpochs asks the other voters for their epochs. It reports whether this node's epoch is at least
// that of every election that its forgotten votes can decide. That is so when all voters have responded.
// After two election timeouts those elections are over, so the voters are asked again, and a response
// from a member of every majority that includes this node is enough.
func (m *Machine) queryEpochs(now time.Time) bool {
	if r := &m.recovery; !r.waited && m.due(now, r.since.Add(2*m.cfg.ElectionTimeout)) {
		r.waited = true
		clear(r.epochReported)
	}
	set := m.members.Voters
	silent := 0
	for _, v := range set {
		if v.ID == m.cfg.Self.ID || m.recovery.epochReported[v.ID] {
			continue
		}
		silent++
		if l := m.ready(now, m.address(v.Endpoints), epochQuery); l != nil {
			m.send(now, l, v.ID, m.inquiry(Position{}))
		}
	}
	return silent == 0 || (m.recovery.waited && silent+1 < set.majority())
}

// receiveQueriedEpoch handles a response to queryEpochs. The voter counts as having reported only if it
// has named an epoch, and this node's epoch has reached that one.
func (m *Machine) receiveQueriedEpoch(now time.Time, l *link, r Response) {
	m.backOff(now, l)
	m.observe(now, r, false)
	if r.Epoch >= 0 && r.Epoch <= m.election.Epoch {
		m.recovery.epochReported[l.to] = true
	}
}

// finishRecovery lifts the restrictions that the records just replicated make needless.
// Once the leader has seen a named fetch, it no longer counts what was acknowledged before,
// and its high watermark covers whatever that has committed.
func (m *Machine) finishRecovery() {
	r := &m.recovery
	switch {
	case r.Forgot && !r.counted:
	case m.caughtUp():
		r.Recovery = Recovery{Rejoin: r.Rejoin}
	case m.cfg.Log.End().Compare(r.Floor) >= 0:
		r.Floor = Position{}
	}
}

// DirectoryRenewed reports the directory id that RenewDirectory has made durable. Under it
// the node has never promised anything.
func (m *Machine) DirectoryRenewed(id kafka.UUID) {
	m.recovery.Recovery = Recovery{Rejoin: m.recovery.Rejoin || m.IsVoter() || m.listedAtOwnAddress()}
	if id != m.cfg.Self.Directory {
		m.recovery.retired = m.cfg.Self.Directory
	}
	m.cfg.Self.Directory = id
	m.joined = false
}
