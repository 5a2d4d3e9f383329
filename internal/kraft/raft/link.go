package raft

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// maxLinks bounds the addresses whose backoff is remembered.
const maxLinks = 256

// link is the state of one kind of request to one address: at most one is in flight,
// and the next waits for a backoff.
type link struct {
	address string
	kind    Kind

	id      uint64         // of the request in flight, or 0
	to      kafka.BrokerID // its receiver, or kafka.NoBroker
	expires time.Time
	// replacesPreVote says that the request in flight is the Fetch of askForLeader.
	replacesPreVote bool

	retryAt  time.Time
	failures int // in a row
}

// Failure says why a request has no response.
type Failure int8

// The failures that the machine tells apart.
const (
	Broken      Failure = iota // a timeout or a broken connection
	Refused                    // the peer's address refused a new connection
	Unsupported                // the peer serves no version that can express the request, so it was not sent
)

// ready returns the link if a request may be sent on it now, else nil.
func (m *Machine) ready(now time.Time, address string, kind Kind) *link {
	if address == "" {
		return nil
	}
	at := slices.IndexFunc(m.links, func(l *link) bool { return l.address == address && l.kind == kind })
	if at < 0 {
		if len(m.links) >= maxLinks {
			m.links = slices.DeleteFunc(m.links, func(l *link) bool { return l.id == 0 })
		}
		at = len(m.links)
		m.links = append(m.links, &link{address: address, kind: kind})
	}
	if l := m.links[at]; l.id == 0 && m.due(now, l.retryAt) {
		return l
	}
	return nil
}

func (m *Machine) send(now time.Time, l *link, to kafka.BrokerID, r Request) {
	timeout := m.cfg.RequestTimeout + r.Wait
	m.lastID++
	l.id = m.lastID
	l.to = to
	l.replacesPreVote = false
	l.expires = now.Add(timeout)
	m.wakeAt(l.expires)
	m.emit(Send{ID: l.id, Address: l.address, Request: r, Timeout: timeout})
}

// request starts a request of this node in the current epoch.
func (m *Machine) request(kind Kind) Request {
	r := Request{Kind: kind, From: m.cfg.Self, To: NoReplica(), Epoch: m.election.Epoch}
	if kind == Fetch && m.anonymous() {
		r.From = Voter{ReplicaKey: NoReplica()}
	}
	return r
}

// inquiry starts a Fetch that the leader does not hold, and that returns at most one batch.
func (m *Machine) inquiry(at Position) Request {
	r := m.request(Fetch)
	r.Position = at
	r.HighWatermark = m.hw
	r.MaxBytes = 1
	return r
}

// backOff delays the next request. The delay grows slowly, so that a short outage such
// as an election or a restart ends without a long wait.
func (m *Machine) backOff(now time.Time, l *link) {
	l.failures++
	delay := m.cfg.RetryBackoff
	switch {
	case l.failures > 75:
		delay = max(delay, min(25*delay, m.cfg.FetchTimeout/4))
	case l.failures > 25:
		delay = max(delay, min(5*delay, m.cfg.FetchTimeout/4))
	}
	l.retryAt = now.Add(delay)
}

// heardFrom ends the backoff of a voter that could not be reached and has now sent a
// request.
func (m *Machine) heardFrom(id kafka.BrokerID) {
	if m.ballot.answer(id) != unreachable {
		return
	}
	for _, l := range m.links {
		if l.to == id && l.kind == Vote {
			l.retryAt = time.Time{}
			l.failures = 0
		}
	}
}

// complete returns the link of the request in flight, or nil if it is not awaited.
func (m *Machine) complete(id uint64) *link {
	for _, l := range m.links {
		if l.id == id && id != 0 {
			l.id = 0
			return l
		}
	}
	return nil
}

// Receive processes the response to a Send. Late and duplicate responses are ignored.
func (m *Machine) Receive(now time.Time, id uint64, r Response) {
	l := m.complete(id)
	if l == nil {
		return
	}
	switch r.Err {
	case kafka.ErrInconsistentClusterID:
		m.warn("a node rejected a quorum request", "%s to %s: %s: that node has another cluster id than this node's meta.properties; "+
			"correct the controllers' addresses, or empty the directory that was formatted with the wrong id and format it again", l.kind, l.address, r.Err)
	case kafka.ErrInconsistentVoterSet, kafka.ErrInvalidVoterKey, kafka.ErrInvalidRequest,
		kafka.ErrClusterAuthorizationFailed, kafka.ErrUnknownServerError:
		m.warn("a node rejected a quorum request", "%s to %s: %s %s", l.kind, l.address, r.Err, r.Message)
	}
	if l.replacesPreVote {
		m.receiveLeaderReport(now, l, r)
		return
	}
	switch l.kind {
	case Vote:
		m.receiveVote(now, l, r)
	case Fetch:
		m.receiveFetch(now, l, r)
	case BeginEpoch, EndEpoch:
		m.receiveAnnouncement(now, l, r)
	case epochQuery:
		m.receiveQueriedEpoch(now, l, r)
	case APIVersions:
		m.receiveAPIVersions(now, r)
	case addressProbe:
		m.receiveAddressProbe(now, l, r)
	case joinProbe:
		m.receiveJoinProbe(now, l, r)
	default:
		m.receiveMembership(now, l, r)
	}
}

// Fail reports that a Send has no response.
func (m *Machine) Fail(now time.Time, id uint64, why Failure) {
	l := m.complete(id)
	if l == nil {
		return
	}
	if why == Unsupported && l.kind == Vote && m.role == Prospective && !l.replacesPreVote {
		m.askForLeader(now, l)
		return
	}
	m.backOff(now, l)
	if l.failures == 1 && why == Broken {
		// The connection may have been stale. A new one also shows at once whether
		// the peer's process is gone.
		l.retryAt = now
	}
	switch {
	case l.kind == Vote:
		m.count(now, l.to, unreachable)
	case l.kind == Fetch && m.role == Follower && why == Refused:
		m.loseLeader(now, m.stagger())
	case l.kind == EndEpoch && why == Refused:
		m.lead.voter(l.to).notified = unreachable
	case l.kind == BeginEpoch:
		m.lead.voter(l.to).noteTry(why == Refused)
	case l.kind == UpdateVoter && why == Unsupported:
		m.epoch.reported = true // a leader before Apache Kafka 3.9 has no use for it
		m.countReport(kafka.ErrUnsupportedVersion)
	case l.kind == APIVersions || l.kind == joinProbe:
		m.probeFailed(l, why)
	case l.kind == addressProbe && l.failures > 1:
		m.warnUnreached(l)
	}
}

// expireRequests fails the requests whose outcome was never reported.
func (m *Machine) expireRequests(now time.Time) {
	for _, l := range m.links {
		if l.id != 0 && m.due(now, l.expires) {
			m.Fail(now, l.id, Broken)
		}
	}
}
