package raft

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// MaxObservers bounds the observers that a leader tracks. Others are served too, but
	// are not described and cannot become voters.
	MaxObservers = 10_000
	// observerExpiry is how long a silent observer is remembered.
	observerExpiry = 5 * time.Minute
)

// Progress is what a leader knows of a replica.
type Progress struct {
	ReplicaKey
	// End is the end of the replica's log as far as it matches, or kafka.NoOffset.
	End kafka.Offset
	// LastFetch and LastCaughtUp are zero if that has not happened in this epoch.
	LastFetch, LastCaughtUp time.Time
}

type replica struct {
	Progress
	leaderEnd kafka.Offset // the leader's log end at LastFetch
	contact   time.Time    // of its last request, for check-quorum and expiry
	beginAt   time.Time    // when BeginEpoch is due
	notified  answer       // of the resignation
	// reported is what the voter said of itself in UpdateVoter and is not stored yet, or nil.
	reported   *Voter
	reportedAt time.Time
	reached    string // the reported address at which it last accepted a probe
	// misaddressed says that the last BeginEpoch to its listed address was refused, or arrived at
	// another node.
	misaddressed bool
	// tried says that a BeginEpoch to that address has ended since the voter's last UpdateVoter.
	tried bool
}

// leadState is the state of a Leader, kept while it is Resigned.
type leadState struct {
	start     kafka.Offset // of the epoch's first record
	flushed   kafka.Offset
	hw        kafka.Offset // kafka.NoOffset until the epoch's first record is committed
	voters    []*replica   // parallel to the voter set
	observers map[ReplicaKey]*replica
	sweepAt   time.Time
	change    *voterChange
	// beganStatic says that the voters were static at the election. They keep fetching from the
	// configured address for the rest of the epoch.
	beganStatic bool
	ownEntryDue bool // the leader announces an address that the voter set does not have yet
}

// voter returns the voter with this id, or a throwaway value if it has been removed.
func (s *leadState) voter(id kafka.BrokerID) *replica {
	for _, p := range s.voters {
		if p.ID == id {
			return p
		}
	}
	return &replica{}
}

func (m *Machine) becomeLeader(now time.Time, granting []kafka.BrokerID) {
	self := m.cfg.Self
	m.persist(ElectionState{Epoch: m.election.Epoch, LeaderID: self.ID, Voted: NoReplica()})
	m.enter(Leader, time.Time{})
	m.lostRuns = 0
	m.joined = true
	end := m.cfg.Log.End().Offset
	m.lead = &leadState{start: end, flushed: kafka.NoOffset, hw: kafka.NoOffset, observers: map[ReplicaKey]*replica{}}
	m.lead.beganStatic = m.members.KRaftVersion == KRaftVersion0
	m.trackVoters(now)

	start := AppendEpochStart{Epoch: m.election.Epoch, LeaderID: self.ID, Voters: m.members.Voters.IDs(), Granting: granting}
	if set := m.votersAtEpochStart(); set != nil {
		start.WithVoters = true
		start.KRaftVersion = m.members.KRaftVersion
		start.VoterSet = set
	}
	m.emit(start)
}

// trackVoters lines the tracked replicas up with the voter set. A replica keeps its
// progress when it turns from observer to voter or back.
func (m *Machine) trackVoters(now time.Time) {
	s := m.lead
	old := s.voters
	s.voters = make([]*replica, len(m.members.Voters))
	for i, v := range m.members.Voters {
		p := s.observers[v.ReplicaKey]
		delete(s.observers, v.ReplicaKey)
		if at := slices.IndexFunc(old, func(p *replica) bool { return Voter{ReplicaKey: p.ReplicaKey}.Is(v.ReplicaKey) }); at >= 0 {
			p = old[at]
			old = slices.Delete(old, at, at+1)
		} else if p == nil {
			p = &replica{End: kafka.NoOffset, contact: now}
		}
		p.ReplicaKey = v.ReplicaKey
		s.voters[i] = p
	}
	for _, p := range old {
		if p.ID != m.cfg.Self.ID {
			s.observers[p.ReplicaKey] = p
		}
	}
	m.membershipWritten()
}

// Flushed reports that the leader's log is durable below end.
func (m *Machine) Flushed(end kafka.Offset) {
	if m.role == Leader {
		m.lead.flushed = end
		m.advanceHighWatermark()
	}
}

// advanceHighWatermark commits what a majority of the voters has, once that includes a
// record of this epoch (R4).
func (m *Machine) advanceHighWatermark() {
	s := m.lead
	ends := make([]kafka.Offset, 0, 8)
	for _, p := range s.voters {
		if p.ID == m.cfg.Self.ID {
			p.End = s.flushed
		}
		ends = append(ends, p.End)
	}
	slices.Sort(ends)
	end := ends[len(ends)-m.members.Voters.majority()]
	if end <= s.start || end <= s.hw {
		return
	}
	s.hw = end
	m.unopposedReports = reportsToConfirm // a majority has fetched from this node's address
	m.leaderHW = max(m.hw, end)
	m.hw = max(m.hw, end)
	m.membershipWritten()
}

// Established reports whether this node leads and has committed a record of its epoch.
// Only then is everything that earlier leaders committed known to be committed.
func (m *Machine) Established() bool { return m.role == Leader && m.lead.hw != kafka.NoOffset }

// HasWorkingLeader reports whether this node is an established leader or is fetching from one.
func (m *Machine) HasWorkingLeader() bool {
	return m.Established() || (m.role == Follower && m.hasLiveLeader())
}

func (m *Machine) tickLeader(now time.Time) {
	s := m.lead
	if !m.IsVoter() && s.hw > m.members.Offset {
		m.Resign(now)
		return
	}
	if !m.SoleVoter() && m.due(now, m.quorumContact(now).Add(m.cfg.FetchTimeout*3/2)) {
		m.warn("resigning as leader of the metadata quorum", "no fetch from a majority of the voters %s within %s", m.members.Voters, m.cfg.FetchTimeout*3/2)
		m.Resign(now)
		return
	}
	if m.stop != nil && !m.SoleVoter() && (s.hw == m.cfg.Log.End().Offset || m.due(now, m.stop.resignBy)) {
		m.Resign(now)
		return
	}
	m.tickChange(now)
	m.tickAddresses(now)
	for i, v := range m.members.Voters {
		if v.ID == m.cfg.Self.ID || !m.due(now, s.voters[i].beginAt) {
			continue
		}
		m.sendBeginEpoch(now, v, BeginEpoch)
	}
}

// quorumContact is the latest time since which a majority has sent a fetch.
func (m *Machine) quorumContact(now time.Time) time.Time {
	times := make([]time.Time, 0, 8)
	for _, p := range m.lead.voters {
		if p.ID == m.cfg.Self.ID {
			p.contact = now
		}
		times = append(times, p.contact)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)-m.members.Voters.majority()]
}

// receiveAnnouncement takes the response to BeginEpoch or EndEpoch.
func (m *Machine) receiveAnnouncement(now time.Time, l *link, r Response) {
	if m.observe(now, r, false) {
		return
	}
	p := m.lead.voter(l.to)
	p.noteTry(r.Err == kafka.ErrInvalidVoterKey || r.Err == kafka.ErrInconsistentClusterID)
	switch {
	case l.kind == EndEpoch && r.Err == kafka.ErrNone:
		p.notified = granted
	case l.kind == EndEpoch:
		p.notified = denied
	case r.Err == kafka.ErrNone:
		l.failures = 0
		p.beginAt = now.Add(m.cfg.FetchTimeout / 2)
	default:
		m.backOff(now, l)
	}
}

// checkLeading validates a request that only the leader of its epoch can serve.
func (m *Machine) checkLeading(epoch kafka.LeaderEpoch) kafka.ErrorCode {
	switch {
	case epoch < m.election.Epoch:
		return kafka.ErrFencedLeaderEpoch
	case epoch > m.election.Epoch:
		return kafka.ErrUnknownLeaderEpoch
	case m.role != Leader:
		return kafka.ErrNotLeaderOrFollower
	}
	return kafka.ErrNone
}

// FetchResult is the response to a Fetch as of now, without its records. It changes
// nothing, so the owner also uses it to complete a fetch that it has held.
func (m *Machine) FetchResult(r Request) Response {
	at := r.Position
	if r.Wait < 0 || at.Offset < 0 || at.Epoch < 0 || at.Epoch > r.Epoch {
		return m.respond(kafka.ErrInvalidRequest)
	}
	resp := m.respond(m.checkLeading(r.Epoch))
	if resp.Err != kafka.ErrNone {
		return resp
	}
	resp.HighWatermark = m.lead.hw
	log := m.cfg.Log
	snapshot, hasSnapshot := log.Snapshot()
	end, known := log.EpochEnd(at.Epoch)
	switch {
	case hasSnapshot && (at.Offset == 0 || at.Offset < log.Start() || (!known && log.Start() > 0)):
		resp.Snapshot = snapshot
	case at.Offset == 0:
	case !known:
		resp.Diverging = Position{}
	case end.Epoch != at.Epoch || end.Offset < at.Offset:
		resp.Diverging = end
	}
	return resp
}

func (m *Machine) handleFetch(now time.Time, r Request) Response {
	resp := m.FetchResult(r)
	if resp.Err != kafka.ErrNone {
		return resp
	}
	p := m.contact(now, r.From.ReplicaKey)
	if p == nil || !resp.ServesRecords() {
		return resp
	}
	end := m.cfg.Log.End().Offset
	if r.Position.Offset >= end {
		p.LastCaughtUp = now
	} else if !p.LastFetch.IsZero() && r.Position.Offset >= p.leaderEnd {
		p.LastCaughtUp = p.LastFetch
	}
	p.End = r.Position.Offset
	p.LastFetch = now
	p.leaderEnd = end
	m.advanceHighWatermark()
	resp.HighWatermark = m.lead.hw
	return resp
}

// handleFetchSnapshot validates the epoch; the owner looks the snapshot up.
func (m *Machine) handleFetchSnapshot(now time.Time, r Request) Response {
	resp := m.respond(m.checkLeading(r.Epoch))
	if resp.Err == kafka.ErrNone {
		m.contact(now, r.From.ReplicaKey)
	}
	return resp
}

// contact notes a fetch and returns its replica, or nil if that is not tracked.
func (m *Machine) contact(now time.Time, key ReplicaKey) *replica {
	s := m.lead
	if key.ID < 0 || key.ID == m.cfg.Self.ID {
		return nil
	}
	p := s.observers[key]
	if m.members.Voters.Contains(key) {
		p = s.voter(key.ID)
	} else if p == nil {
		m.expireObservers(now)
		if len(s.observers) >= MaxObservers {
			return nil
		}
		p = &replica{ReplicaKey: key, End: kafka.NoOffset}
		s.observers[key] = p
	}
	p.contact = now
	p.beginAt = now.Add(m.cfg.FetchTimeout / 2)
	return p
}

func (m *Machine) expireObservers(now time.Time) {
	if s := m.lead; !now.Before(s.sweepAt) {
		s.sweepAt = now.Add(time.Second)
		maps.DeleteFunc(s.observers, func(_ ReplicaKey, p *replica) bool { return now.Sub(p.contact) >= observerExpiry })
	}
}

// Observers is the number of observers that a leader tracks.
func (m *Machine) Observers() int {
	if m.role != Leader {
		return 0
	}
	return len(m.lead.observers)
}

// Describe lists the voters and the observers by id. Only a leader may be asked.
func (m *Machine) Describe(now time.Time) (voters, observers []Progress) {
	m.expireObservers(now)
	self := Progress{ReplicaKey: m.cfg.Self.ReplicaKey, End: m.cfg.Log.End().Offset, LastFetch: now, LastCaughtUp: now}
	for _, p := range m.lead.voters {
		if p.ID == self.ID {
			self.ReplicaKey = p.ReplicaKey
			p = &replica{Progress: self}
		}
		voters = append(voters, p.Progress)
	}
	if !m.IsVoter() {
		observers = append(observers, self)
	}
	for _, p := range m.lead.observers {
		observers = append(observers, p.Progress)
	}
	sorting.SortFunc(observers, func(a, b Progress) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), slices.Compare(a.Directory[:], b.Directory[:]))
	})
	return voters, observers
}
