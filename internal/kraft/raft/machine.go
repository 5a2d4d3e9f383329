package raft

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// Role is the part that a node plays in the current epoch.
type Role int8

// The roles of KIP-595 and KIP-996. An observer is Unattached or a Follower.
const (
	Unattached Role = iota // follows no leader and is not campaigning
	Leader
	Resigned // led this epoch and asks the voters to elect a successor
	Follower
	Prospective // asks for pre-votes
	Candidate   // asks for votes
)

// String is the role's name in lower case.
func (r Role) String() string {
	return [...]string{"unattached", "leader", "resigned", "follower", "prospective", "candidate"}[r]
}

// maxEpoch is never entered, because no epoch could follow it.
const maxEpoch = math.MaxInt32

// Config describes this node. The durations and sizes are the controller.quorum.*
// settings of the same names and must be positive.
type Config struct {
	// Self is this node as it would enter the voter set.
	Self Voter
	// BrokerOnly says that the node can never be a voter.
	BrokerOnly bool
	// Listener names the endpoint on which other nodes are reached.
	Listener string
	// ListenPort is the port to which that listener is bound, or 0 if it is not known.
	ListenPort uint16
	// Bootstrap are addresses at which to look for the leader, besides the voters'.
	Bootstrap []string
	AutoJoin  bool
	// ReplaceOwnEntry is auto-join only for a node that the voter set lists at this
	// node's address with another directory id.
	ReplaceOwnEntry bool
	// Recovery is what the node may have forgotten when it starts.
	Recovery Recovery

	ElectionTimeout    time.Duration
	ElectionBackoffMax time.Duration
	FetchTimeout       time.Duration
	RequestTimeout     time.Duration
	RetryBackoff       time.Duration

	FetchMaxBytes         int
	FetchSnapshotMaxBytes int

	Log Log
	// Random returns a number in [0, n).
	Random func(n int64) int64
}

// Machine is one node's part in the quorum.
type Machine struct {
	cfg      Config
	members  Membership
	election ElectionState
	role     Role
	// deadline is when the role times out. A leader has none.
	deadline time.Time

	hw       kafka.Offset // never falls; kafka.NoOffset until a leader has reported one
	leaderHW kafka.Offset // the highest that a leader has reported
	// leaderHeard is when a leader last responded to a fetch of this node.
	leaderHeard time.Time

	committedBatch CommittedBatch

	epoch    epochState
	ballot   ballot      // of a Prospective or Candidate
	follow   followState // of a Follower
	lead     *leadState  // of a Leader or a Resigned leader
	stop     *stopState  // set by Stop
	lostRuns int         // elections lost since a leader was last known
	joined   bool        // auto-join is done: this process has been a voter
	recovery recoveryState

	shortOfSpace     bool // see SetShortOfSpace
	unopposedReports int  // see reportsToConfirm

	links  []*link
	lastID uint64
	wake   time.Time // the earliest time that the running Tick waits for
	out    []Effect
}

// epochState is volatile knowledge that is dropped when the epoch changes.
type epochState struct {
	endpoints  []Endpoint // of the leader, as a message named them
	address    string     // where the leader itself has responded
	ended      bool       // the leader said that it no longer leads
	yielded    bool       // this node has delayed its campaign for another's
	reported   bool       // the leader has accepted this node's UpdateVoter
	timedOut   bool       // a round of pre-votes has ended without a decision
	unknownLog bool       // a voter without pre-votes has responded to this Blank node
}

// New returns a machine that waits for Start. The whole log must be durable by the
// time the machine sends a request. New refuses a node that can neither lead nor
// find a leader.
func New(cfg Config, election ElectionState, members Membership) (*Machine, error) {
	m := &Machine{cfg: cfg, election: election, members: members, hw: kafka.NoOffset, leaderHW: kafka.NoOffset}
	m.recovery = recoveryState{Recovery: cfg.Recovery, epochReported: map[kafka.BrokerID]bool{}}
	self := cfg.Self
	listed, isListed := members.Voters.ByID(self.ID)
	switch {
	case cfg.BrokerOnly && isListed && members.KRaftVersion == KRaftVersion0:
		return nil, fmt.Errorf("node %d has only the broker role, so it must not be in controller.quorum.voters", self.ID)
	case m.IsVoter() || m.mayCampaign() || len(m.contacts()) > 0:
		return m, nil
	case len(members.Voters) == 0:
		return nil, errors.New("the metadata quorum has no voters: if this node has run before, set controller.quorum.voters as it was; " +
			"otherwise format the directory with --standalone or --initial-controllers, or name other nodes in controller.quorum.bootstrap.servers or controller.quorum.voters")
	case isListed:
		return nil, fmt.Errorf("voter %d of the metadata quorum has directory.id %s, but this directory has %s", self.ID, listed.Directory, self.Directory)
	}
	return nil, fmt.Errorf("node %d is not among the voters %s of the metadata quorum, and controller.quorum.bootstrap.servers names no other node", self.ID, members.Voters)
}

// Start takes up the persisted state. A voter asks for pre-votes at once: that
// disturbs no leader, and finds the leader if there is one.
func (m *Machine) Start(now time.Time) {
	m.recovery.since = now
	m.finishRecovery()
	last := m.cfg.Log.End().Epoch
	if m.election.Epoch < last {
		// quorum-state was lost or is older than the log (R2).
		m.persist(ElectionState{Epoch: last, LeaderID: kafka.NoBroker, Voted: NoReplica()})
	}
	if m.SoleVoter() && m.election.votedFor(m.cfg.Self.ReplicaKey) && m.election.Epoch > last {
		// The vote is on disk, the leadership is not: the epoch was never led (R3).
		m.askVoters(now, Candidate)
		return
	}
	m.campaign(now)
}

// Effects returns what the inputs since the last call require, in order.
func (m *Machine) Effects() []Effect {
	out := m.out
	m.out = nil
	return out
}

// Tick handles timeouts and sends the requests that are due. The owner calls it after
// other inputs, and again by the time it returns, which is zero if nothing is awaited.
func (m *Machine) Tick(now time.Time) time.Time {
	m.wake = time.Time{}
	m.expireRequests(now)
	if m.role == Leader {
		m.tickLeader(now)
	}
	if m.role != Leader && !m.deadline.IsZero() && m.due(now, m.deadline) {
		m.epoch.timedOut = m.epoch.timedOut || m.role == Prospective
		m.campaign(now)
	}
	switch m.role {
	case Unattached:
		m.discover(now)
	case Prospective:
		m.requestVotes(now)
		m.discover(now)
	case Candidate:
		m.requestVotes(now)
	case Follower:
		m.tickRecovery(now)
		m.fetch(now)
		m.maintainMembership(now)
	case Resigned:
		m.announceEnd(now)
	}
	m.wakeAt(m.deadline)
	m.tickStop(now)
	return m.wake
}

// Handle processes any request but AddVoter and RemoveVoter. The owner carries out
// the effects before it sends the response.
func (m *Machine) Handle(now time.Time, r Request) Response {
	switch r.Kind {
	case Vote:
		return m.handleVote(now, r)
	case BeginEpoch:
		return m.handleBeginEpoch(now, r)
	case EndEpoch:
		return m.handleEndEpoch(now, r)
	case Fetch:
		return m.handleFetch(now, r)
	case FetchSnapshot:
		return m.handleFetchSnapshot(now, r)
	case UpdateVoter:
		return m.handleUpdateVoter(now, r)
	}
	return m.respond(kafka.ErrInvalidRequest)
}

// SetMembership reports the voters after an append, a truncation or a snapshot.
func (m *Machine) SetMembership(now time.Time, members Membership) {
	m.members = members
	if m.role == Leader {
		m.trackVoters(now)
	}
}

// Role is the current role.
func (m *Machine) Role() Role { return m.role }

// Epoch is the current epoch.
func (m *Machine) Epoch() kafka.LeaderEpoch { return m.election.Epoch }

// Voted is the replica that has this node's vote while no leader is known.
func (m *Machine) Voted() ReplicaKey { return m.election.Voted }

// LeaderID is the leader that this node is or follows, or kafka.NoBroker.
func (m *Machine) LeaderID() kafka.BrokerID {
	if m.role == Leader || m.role == Follower && !m.follow.lost {
		return m.election.LeaderID
	}
	return kafka.NoBroker
}

// LeaderAddress is the address of LeaderID, or "".
func (m *Machine) LeaderAddress() string {
	if m.LeaderID() == kafka.NoBroker {
		return ""
	}
	return m.leaderAddress()
}

// HighWatermark is the end of what is committed and in the local log, or
// kafka.NoOffset.
func (m *Machine) HighWatermark() kafka.Offset { return m.hw }

// LeaderHighWatermark is the highest high watermark that a leader has reported, or
// kafka.NoOffset. It is above HighWatermark while the node catches up.
func (m *Machine) LeaderHighWatermark() kafka.Offset { return m.leaderHW }

// LeaderHeard returns when a leader last responded to a fetch of this node, or the zero time.
func (m *Machine) LeaderHeard() time.Time { return m.leaderHeard }

// IsVoter reports whether this node is in the voter set.
func (m *Machine) IsVoter() bool {
	return !m.cfg.BrokerOnly && m.members.Voters.Contains(m.cfg.Self.ReplicaKey)
}

// SoleVoter reports whether this node is the only voter. A node that has lost records may
// have lost those that added the others.
func (m *Machine) SoleVoter() bool {
	return len(m.members.Voters) == 1 && m.IsVoter() && !m.recovery.Restricted()
}

func (m *Machine) emit(e Effect) { m.out = append(m.out, e) }

func (m *Machine) warn(message, format string, args ...any) {
	m.emit(Warn{message, fmt.Sprintf(format, args...)})
}

// persist changes the election state. A new epoch also clears what was known of the
// old one, including the backoff of every peer.
func (m *Machine) persist(s ElectionState) {
	if s == m.election {
		return
	}
	if s.Epoch != m.election.Epoch {
		m.epoch, m.links = epochState{}, nil
	}
	m.election = s
	m.emit(Persist{s})
}

// enter changes the role. Responses to the requests of the old role are ignored (R6).
func (m *Machine) enter(role Role, deadline time.Time) {
	if m.role == Leader {
		m.finishChange(kafka.ErrNotLeaderOrFollower, "The leader changed before the voter change was committed.")
	}
	if role != Resigned {
		m.lead = nil
	}
	m.role, m.deadline, m.follow = role, deadline, followState{snapshot: NoPosition()}
	for _, l := range m.links {
		l.id = 0
	}
}

// enterEpoch moves to a higher epoch whose leader is not known yet. A voter leaves the
// candidate of that epoch, if there is one, time to ask for its vote.
func (m *Machine) enterEpoch(now time.Time, epoch kafka.LeaderEpoch) {
	m.persist(ElectionState{Epoch: epoch, LeaderID: kafka.NoBroker, Voted: NoReplica()})
	m.enter(Unattached, now.Add(m.yieldTime()+m.stagger()))
}

// followLeader accepts leader for the epoch, which is not below the current one.
func (m *Machine) followLeader(now time.Time, epoch kafka.LeaderEpoch, leader kafka.BrokerID, endpoints []Endpoint) {
	m.sawHistory()
	m.persist(ElectionState{Epoch: epoch, LeaderID: leader, Voted: NoReplica()})
	if len(endpoints) > 0 {
		m.epoch.endpoints = endpoints
	}
	m.epoch.ended, m.lostRuns = false, 0
	m.enter(Follower, now.Add(m.cfg.FetchTimeout))
}

// observe takes the epoch and leader from a response and reports whether the role
// changed. direct says that the responder is the leader that it names. Only that
// brings back a leader that this node has given up on, since other nodes may not have
// noticed the failure yet.
func (m *Machine) observe(now time.Time, r Response, direct bool) bool {
	named := r.LeaderID >= 0 && r.LeaderID != m.cfg.Self.ID
	known := m.election.LeaderID
	if direct && named {
		m.checkSecondLeader(r)
	}
	switch {
	case r.Epoch < m.election.Epoch || r.Epoch == maxEpoch:
		return false
	case r.Epoch > m.election.Epoch && !named:
		m.enterEpoch(now, r.Epoch)
		return true
	case r.Epoch > m.election.Epoch, named && known == kafka.NoBroker:
	case !named || known != r.LeaderID || m.role == Follower:
		return false
	case !direct || m.epoch.ended:
		if len(r.LeaderEndpoints) > 0 {
			m.epoch.endpoints = r.LeaderEndpoints
		}
		return false
	}
	m.followLeader(now, r.Epoch, r.LeaderID, r.LeaderEndpoints)
	return true
}

// respond starts a response with this node's epoch and leader.
func (m *Machine) respond(code kafka.ErrorCode) Response {
	r := ErrorResponse(code)
	r.Epoch, r.LeaderID = m.election.Epoch, m.LeaderID()
	if r.LeaderID != kafka.NoBroker {
		r.LeaderEndpoints = m.leaderEndpoints()
	}
	return r
}

// leaderEndpoints are those of the epoch's leader, whether it is followed or not.
// The configured address of a static voter takes precedence over what it advertises.
func (m *Machine) leaderEndpoints() []Endpoint {
	listed, isListed := m.members.Voters.ByID(m.election.LeaderID)
	advertised := m.epoch.endpoints
	if m.election.LeaderID == m.cfg.Self.ID {
		advertised = m.cfg.Self.Endpoints
	}
	upgraded := m.lead != nil && m.lead.beganStatic && m.members.KRaftVersion > KRaftVersion0
	if len(advertised) == 0 || (upgraded && isListed) {
		return listed.Endpoints
	}
	if !isListed || m.members.KRaftVersion > KRaftVersion0 {
		return advertised
	}
	out := slices.Clone(listed.Endpoints)
	for _, e := range advertised {
		if _, ok := FindEndpoint(out, e.Listener); !ok {
			out = append(out, e)
		}
	}
	return out
}

func (m *Machine) leaderAddress() string {
	if address := m.address(m.leaderEndpoints()); address != "" {
		return address
	}
	return m.epoch.address
}

// address picks the endpoint of the configured listener, or else the first.
func (m *Machine) address(endpoints []Endpoint) string {
	if e, ok := FindEndpoint(endpoints, m.cfg.Listener); ok {
		return e.Address()
	}
	if len(endpoints) > 0 {
		return endpoints[0].Address()
	}
	return ""
}

// due reports whether t has come, and otherwise has Tick wait for it.
func (m *Machine) due(now, t time.Time) bool {
	if now.Before(t) {
		m.wakeAt(t)
		return false
	}
	return true
}

func (m *Machine) wakeAt(t time.Time) {
	if !t.IsZero() && (m.wake.IsZero() || t.Before(m.wake)) {
		m.wake = t
	}
}

// hurry moves the role's deadline forward to t, never back.
func (m *Machine) hurry(t time.Time) {
	if t.Before(m.deadline) {
		m.deadline = t
	}
}
