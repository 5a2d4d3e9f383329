package raft

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// staggerStep separates the campaigns of voters that lose their leader at the same
// moment. It is several round trips in a data center.
const staggerStep = 30 * time.Millisecond

// answer is what a voter said to a vote request or to a resignation.
type answer int8

const (
	awaited answer = iota
	granted
	denied
	unreachable
)

// ballot holds the answers of one round of pre-votes or votes. It is only looked up,
// never iterated.
type ballot map[kafka.BrokerID]answer

func (b ballot) answer(id kafka.BrokerID) answer { return b[id] }

// voters lists the voters that gave the answer.
func (b ballot) voters(set VoterSet, a answer) []kafka.BrokerID {
	return slices.DeleteFunc(set.IDs(), func(id kafka.BrokerID) bool { return b[id] != a })
}

// electionTimeout is random in [election.timeout, 2 × election.timeout).
func (m *Machine) electionTimeout() time.Duration {
	return m.cfg.ElectionTimeout + time.Duration(m.cfg.Random(int64(m.cfg.ElectionTimeout)))
}

// yieldTime is how long a voter waits for another's campaign before it starts its own.
func (m *Machine) yieldTime() time.Duration { return m.cfg.ElectionTimeout / 4 }

// stagger is this voter's delay: one step for each voter with a lower id, not counting
// the leader.
func (m *Machine) stagger() time.Duration {
	var d time.Duration
	for _, v := range m.members.Voters {
		if v.ID < m.cfg.Self.ID && v.ID != m.election.LeaderID {
			d += staggerStep
		}
	}
	return min(d, m.cfg.ElectionBackoffMax)
}

// mayCampaign is true for a voter, and for a former voter until its removal is known to
// be committed: it may have the only log that can win (R7).
func (m *Machine) mayCampaign() bool {
	if m.stop != nil || m.cfg.BrokerOnly || m.recovery.Restricted() || m.election.Epoch >= maxEpoch-1 {
		return false
	}
	if Superseded(m.cfg.Log.End().Epoch, m.election.Epoch) {
		return false
	}
	return m.IsVoter() || (m.members.Previous.Contains(m.cfg.Self.ReplicaKey) && m.hw <= m.members.Offset)
}

// campaign is what a node without a leader does: a voter asks for pre-votes, an
// observer looks for the leader.
func (m *Machine) campaign(now time.Time) {
	if m.mayCampaign() {
		m.askVoters(now, Prospective)
		return
	}
	m.enter(Unattached, time.Time{})
}

// askVoters starts a round as Prospective or Candidate.
func (m *Machine) askVoters(now time.Time, role Role) {
	m.enter(role, now.Add(m.electionTimeout()))
	m.ballot = ballot{}
	if m.IsVoter() {
		m.count(now, m.cfg.Self.ID, granted)
	}
}

// requestVotes asks the voters that have not granted. A denied pre-vote is asked again,
// because the voter may notice the leader's failure a moment later.
func (m *Machine) requestVotes(now time.Time) {
	for _, v := range m.members.Voters {
		a := m.ballot.answer(v.ID)
		if v.ID == m.cfg.Self.ID || a == granted || (a == denied && m.role == Candidate) {
			continue
		}
		if l := m.ready(now, m.address(v.Endpoints), Vote); l != nil {
			r := m.request(Vote)
			r.To = v.ReplicaKey
			r.Position = m.cfg.Log.End()
			r.PreVote = m.role == Prospective
			m.send(now, l, v.ID, r)
		}
	}
}

func (m *Machine) receiveVote(now time.Time, l *link, r Response) {
	if m.role == Candidate && now.After(m.deadline) {
		return // the voter may have lost its disk since, and recovered (R9)
	}
	if r.Err == kafka.ErrNone && r.Granted && r.Epoch == m.election.Epoch {
		m.count(now, l.to, granted)
		return
	}
	m.backOff(now, l)
	switch {
	case m.observe(now, r, r.LeaderID == l.to):
	case m.recovery.Blank && r.Err == kafka.ErrNone && !r.Granted:
		// A pre-vote is denied only by a voter with a leader or a longer log.
		m.sawHistory()
		m.campaign(now)
	default:
		m.count(now, l.to, denied)
	}
}

// count records an answer and moves on if the round is decided.
func (m *Machine) count(now time.Time, voter kafka.BrokerID, a answer) {
	m.ballot[voter] = a
	set := m.members.Voters
	yes := m.ballot.voters(set, granted)
	switch {
	case m.role == Prospective && !m.mayFound():
	case len(yes) >= set.majority() && m.role == Prospective:
		m.recovery.Blank = false
		m.persist(ElectionState{Epoch: m.election.Epoch + 1, LeaderID: kafka.NoBroker, Voted: m.cfg.Self.ReplicaKey})
		m.askVoters(now, Candidate)
	case len(yes) >= set.majority():
		m.becomeLeader(now, yes)
	case m.role == Candidate && len(m.ballot.voters(set, denied)) > 0 &&
		len(yes)+len(m.ballot.voters(set, awaited)) < set.majority():
		// The vote is split. A short random delay resolves that sooner than the
		// election timeout; it doubles with each loss.
		m.lostRuns++
		limit := min(2*staggerStep<<min(m.lostRuns, 10), m.cfg.ElectionBackoffMax)
		m.hurry(now.Add(time.Duration(m.cfg.Random(int64(limit)))))
	}
}

// checkSender validates what Vote, BeginEpoch and EndEpoch have in common. A request
// that fails here changes nothing, not even the epoch.
func (m *Machine) checkSender(r Request) kafka.ErrorCode {
	self := m.cfg.Self
	switch {
	case r.Epoch < m.election.Epoch:
		return kafka.ErrFencedLeaderEpoch
	case r.From.ID < 0 || r.Epoch == maxEpoch:
		return kafka.ErrInvalidRequest
	case r.To.ID >= 0 && !(Voter{ReplicaKey: r.To}).Is(self.ReplicaKey):
		return kafka.ErrInvalidVoterKey
	case r.From.ID == self.ID || !m.acceptsSender(r):
		return kafka.ErrInconsistentVoterSet
	}
	return kafka.ErrNone
}

// acceptsSender decides about a sender outside the voter set. With dynamic voters it may
// have been added by a record that this node lacks (KIP-853), which is ruled out while
// this node is in touch with a leader, or if its own log is at least as long.
func (m *Machine) acceptsSender(r Request) bool {
	listed, ok := m.members.Voters.ByID(r.From.ID)
	switch {
	case ok && (r.From.Directory.IsZero() || listed.Is(r.From.ReplicaKey)):
		return true
	case r.Kind != Vote && r.Epoch == m.election.Epoch && r.From.ID == m.election.LeaderID:
		return true
	case m.members.KRaftVersion == KRaftVersion0 && len(m.members.Voters) > 0, m.hasLiveLeader():
		return false
	}
	return r.Kind != Vote || r.Position.Compare(m.cfg.Log.End()) > 0
}

// hasLiveLeader reports whether this node leads, or has fetched from its leader and has
// no sign of its failure.
func (m *Machine) hasLiveLeader() bool {
	return m.role == Leader || (m.role == Follower && m.follow.fetched && !m.follow.lost)
}

func (m *Machine) handleVote(now time.Time, r Request) Response {
	last := r.Position
	if last.Offset < 0 || last.Epoch < 0 || last.Epoch > r.Epoch || (last.Epoch == r.Epoch && !r.PreVote) {
		return m.respond(kafka.ErrInvalidRequest)
	}
	if code := m.checkSender(r); code != kafka.ErrNone {
		return m.respond(code)
	}
	if Superseded(last.Epoch, r.Epoch) {
		return m.respond(kafka.ErrInconsistentVoterSet)
	}
	m.heardFrom(r.From.ID)
	if m.recovery.Blank && last.Offset > 0 {
		m.sawHistory()
		m.campaign(now)
	}
	if r.Epoch > m.election.Epoch {
		m.enterEpochOf(now, r)
	}
	var grant bool
	if r.PreVote {
		grant = m.grantPreVote(now, r)
	} else {
		grant = m.grantVote(now, r)
	}
	resp := m.respond(kafka.ErrNone)
	resp.Granted = grant
	return resp
}

func (m *Machine) grantPreVote(now time.Time, r Request) bool {
	if m.role == Follower && r.From.ID == m.election.LeaderID {
		// The leader campaigns, so it has restarted or resigned.
		m.loseLeader(now, m.stagger())
	}
	order := r.Position.Compare(m.cfg.Log.End())
	if m.hasLiveLeader() || !m.mayVoteFor(r.Position) {
		return false
	}
	// Two campaigns at once would split the vote, so this node holds its own back. If
	// both have started, the longer log or else the lower id goes first. It yields once
	// per epoch, since the other node may be unable to win.
	until := now.Add(m.yieldTime() + m.stagger())
	switch {
	case m.epoch.yielded || m.role == Candidate:
	case m.role == Prospective && (order > 0 || r.From.ID < m.cfg.Self.ID):
		m.epoch.yielded = true
		m.enter(Unattached, until)
	case m.role != Prospective && !m.deadline.IsZero() && m.deadline.Before(until):
		m.epoch.yielded = true
		m.deadline = until
	}
	return true
}

func (m *Machine) grantVote(now time.Time, r Request) bool {
	e := m.election
	if e.LeaderID != kafka.NoBroker || e.Voted.ID != kafka.NoBroker {
		return e.votedFor(r.From.ReplicaKey) && !m.recovery.Forgot
	}
	if !m.mayVoteFor(r.Position) {
		return false
	}
	m.recovery.Blank = false
	m.persist(ElectionState{Epoch: e.Epoch, LeaderID: kafka.NoBroker, Voted: r.From.ReplicaKey})
	m.enter(Unattached, now.Add(m.electionTimeout()))
	return true
}

// checkLeader validates a request in which the sender claims to lead the epoch.
func (m *Machine) checkLeader(r Request) kafka.ErrorCode {
	if code := m.checkSender(r); code != kafka.ErrNone {
		return code
	}
	if known := m.election.LeaderID; r.Epoch == m.election.Epoch && known != kafka.NoBroker && known != r.From.ID {
		return kafka.ErrInvalidRequest
	}
	return kafka.ErrNone
}

func (m *Machine) handleBeginEpoch(now time.Time, r Request) Response {
	if code := m.checkLeader(r); code != kafka.ErrNone {
		return m.respond(code)
	}
	if r.Epoch > m.election.Epoch || m.role != Follower || m.epoch.ended {
		m.followLeader(now, r.Epoch, r.From.ID, r.From.Endpoints)
	} else if len(r.From.Endpoints) > 0 {
		m.epoch.endpoints = r.From.Endpoints
	}
	return m.respond(kafka.ErrNone)
}

func (m *Machine) handleEndEpoch(now time.Time, r Request) Response {
	if code := m.checkLeader(r); code != kafka.ErrNone {
		return m.respond(code)
	}
	if r.Epoch > m.election.Epoch || m.election.LeaderID == kafka.NoBroker {
		m.followLeader(now, r.Epoch, r.From.ID, r.From.Endpoints)
	}
	m.epoch.ended = true
	if m.role == Follower {
		rank := slices.IndexFunc(r.Successors, func(k ReplicaKey) bool { return Voter{ReplicaKey: k}.Is(m.cfg.Self.ReplicaKey) })
		if rank < 0 {
			rank = len(r.Successors)
		}
		m.loseLeader(now, min(time.Duration(rank)*2*staggerStep, m.cfg.ElectionBackoffMax))
	}
	if m.stop != nil {
		// The leader need not wait for this node to succeed it.
		return m.respond(kafka.ErrBrokerNotAvailable)
	}
	return m.respond(kafka.ErrNone)
}
