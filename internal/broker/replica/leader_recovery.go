package replica

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/leaderrecovery"
	"barnabas/internal/protocol/kafka"
)

const (
	// The pauses between two steps of leaderRecoveries double from the first to the last.
	firstRecoveryPause = 2 * time.Millisecond
	lastRecoveryPause  = 500 * time.Millisecond
	// maxSubjects bounds the partitions of one query.
	maxSubjects = 2000
)

// leaderRecoveries drives the partitions that this broker leads in the state RECOVERING. Such a
// leader serves nobody (invariant 8). It asks the live replicas about their logs, and then proposes
// to the controller either to end the state or to elect a replica that is ahead.
//
// A step looks at all of them and does what is due, so a lost response or a rejected proposal needs
// no handling of its own. No step is scheduled while no leader is recovering.
type leaderRecoveries struct {
	m      *Manager
	peers  Peers
	dialed *dialedPeers
	timer  wheel.Timer

	mu          sync.Mutex // guards all below
	comparisons map[*Partition]*comparison
	querying    map[kafka.BrokerID]bool // a query is in flight
	pause       time.Duration
	due         time.Time // of the next step; zero if none is scheduled
	warned      time.Time
	closed      bool
}

func newLeaderRecoveries(m *Manager) *leaderRecoveries {
	r := &leaderRecoveries{
		m: m, peers: m.opts.Peers, dialed: newDialedPeers(m),
		comparisons: map[*Partition]*comparison{}, querying: map[kafka.BrokerID]bool{},
	}
	if r.peers == nil {
		r.peers = r.dialed
	}
	return r
}

// begin starts a comparison, unless the partition has one for that leader epoch. It is called with
// the append lock.
func (r *leaderRecoveries) begin(c *comparison) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if running := r.comparisons[c.p]; running != nil && running.LeaderEpoch == c.LeaderEpoch {
		return
	}
	r.comparisons[c.p] = c
	r.pause = firstRecoveryPause
	r.scheduleLocked(r.pause)
}

// scheduleLocked makes sure that a step runs within d.
func (r *leaderRecoveries) scheduleLocked(d time.Duration) {
	env := r.m.env
	at := env.now().Add(d)
	if r.closed || (!r.due.IsZero() && !r.due.After(at)) {
		return
	}
	r.due = at
	env.wheel.Schedule(&r.timer, at, func() { env.answers.submit(r) })
}

// Run is one step.
func (r *leaderRecoveries) Run() {
	r.mu.Lock()
	r.due = time.Time{}
	queries, proposals, stuck := r.planLocked()
	if len(r.comparisons) > 0 {
		r.pause = min(2*r.pause, lastRecoveryPause)
		r.scheduleLocked(r.pause)
	}
	r.mu.Unlock()

	r.logProposals(proposals)
	r.logStuck(stuck)
	alter := r.m.env.alter
	alter.hold()
	for _, v := range proposals {
		alter.propose(v.c.p, v.proposal)
	}
	alter.release()
	for _, q := range queries {
		r.send(q)
	}
}

// query is a leaderrecovery.Query with the comparison of each subject.
type query struct {
	leaderrecovery.Query
	comparisons []*comparison
	brokerEpoch kafka.BrokerEpoch // of the replica, before the first request
}

// planLocked drops the comparisons that are over, and returns what the others need now. stuck are
// those that are due for a log line.
func (r *leaderRecoveries) planLocked() (queries []*query, proposals, stuck []verdict) {
	img := r.m.image.Load()
	env := r.m.env
	maps.DeleteFunc(r.comparisons, func(_ *Partition, c *comparison) bool { return c.over() })
	if !env.registered.Load() {
		return nil, nil, nil // the roles are those of the previous process
	}
	now := env.now()
	byBroker := map[kafka.BrokerID]*query{}
	for _, p := range slices.SortedFunc(maps.Keys(r.comparisons), bySeq) {
		c := r.comparisons[p]
		v := c.judge(img, now)
		if v.propose {
			proposals = append(proposals, v)
		}
		overdue := now.Sub(c.begun) >= stuckAfter && now.Sub(r.warned) >= stuckLogInterval
		if v.conflict != c.conflict && v.conflict != "" {
			stuck = append(stuck, v)
		} else if overdue && v.conflict == "" {
			stuck = append(stuck, v)
		}
		c.conflict = v.conflict
		for _, id := range v.missing {
			q := byBroker[id]
			if q == nil && !r.querying[id] {
				q = &query{Query: leaderrecovery.Query{Replica: id}, brokerEpoch: img.Cluster.Broker(id).Epoch}
				byBroker[id] = q
				queries = append(queries, q)
				r.querying[id] = true
			}
			if q != nil {
				q.comparisons = append(q.comparisons, c)
			}
		}
	}
	for _, q := range queries {
		q.choose()
	}
	if slices.ContainsFunc(stuck, func(v verdict) bool { return v.conflict == "" }) {
		r.warned = now
	}
	return queries, proposals, stuck
}

// choose limits the query to maxSubjects. Those that have failed least often come first, so that
// partitions which a replica cannot report do not block the others.
func (q *query) choose() {
	if len(q.comparisons) > maxSubjects {
		slices.SortStableFunc(q.comparisons, func(a, b *comparison) int { return a.failures - b.failures })
		q.comparisons = q.comparisons[:maxSubjects]
	}
	for _, c := range q.comparisons {
		q.Subjects = append(q.Subjects, c.Subject)
	}
}

func (r *leaderRecoveries) send(q *query) {
	r.peers.Send(q.Replica, q.ListOffsets(), func(listed kmsg.Response, err error) {
		if err != nil {
			r.finish(q, nil, err)
			return
		}
		r.peers.Send(q.Replica, q.Fetch(), func(fetched kmsg.Response, err error) {
			if err != nil {
				r.finish(q, nil, err)
				return
			}
			results := q.Results(listed.(*kmsg.ListOffsetsResponse), fetched.(*kmsg.FetchResponse))
			r.examine(q, results, q.Examine(results))
		})
	})
}

// examine sends the remaining requests of an examination, one after the other.
func (r *leaderRecoveries) examine(q *query, results []leaderrecovery.Result, e *leaderrecovery.Examination) {
	request := e.Next()
	if request == nil {
		r.finish(q, results, nil)
		return
	}
	r.peers.Send(q.Replica, request, func(response kmsg.Response, err error) {
		if err == nil {
			e.Take(response)
		} else if !e.Skip() {
			r.finish(q, nil, err)
			return
		}
		r.examine(q, results, e)
	})
}

// conflictOf returns why the recovering leader of a partition waits for an operator, or "".
func (r *leaderRecoveries) conflictOf(p *Partition) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.comparisons[p]; c != nil && !c.over() {
		return c.conflict
	}
	return ""
}

// finish takes in the results of a query, or the error that left it without any.
func (r *leaderRecoveries) finish(q *query, results []leaderrecovery.Result, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.querying, q.Replica)
	for i, c := range q.comparisons {
		switch {
		case err != nil:
			c.fail(q.Replica, err)
		case results[i].Err != nil:
			c.fail(q.Replica, results[i].Err)
		default:
			c.reports[q.Replica] = report{Report: results[i].Report, brokerEpoch: q.brokerEpoch}
			r.scheduleLocked(0)
		}
	}
}

func (r *leaderRecoveries) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.m.env.wheel.Cancel(&r.timer)
	r.dialed.close()
}
