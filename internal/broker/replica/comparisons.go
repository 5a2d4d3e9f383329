package replica

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/protocol/kafka"
)

const (
	// The pauses between two steps of comparisons double from the first to the last.
	firstComparisonPause = 2 * time.Millisecond
	lastComparisonPause  = 500 * time.Millisecond
	// maxSubjects bounds the partitions of one query.
	maxSubjects = 2000
)

// comparisons drives the replicas that compare their logs with those of other brokers. A leader in the state
// RECOVERING queries all live replicas, and then proposes to the controller either to end the state or to elect
// a replica that is ahead. A follower queries its leader.
//
// The work is done in steps (Run). Each step goes through all running comparisons, requests the reports that are
// still absent, and repeats the proposals that have had no effect. So a lost response or a rejected proposal needs
// no handling of its own. No step is scheduled while nothing is compared.
type comparisons struct {
	m      *Manager
	peers  Peers
	dialed *dialedPeers
	timer  wheel.Timer

	mu       sync.Mutex // guards all below
	running  map[*Partition]*comparison
	querying map[kafka.BrokerID]bool // a query is in flight
	backoff  retry.Backoff
	due      time.Time // of the next step; zero if none is scheduled
	warnedAt time.Time
	closed   bool
}

func newComparisons(m *Manager) *comparisons {
	cs := &comparisons{
		m: m, peers: m.opts.Peers, dialed: newDialedPeers(m),
		running: map[*Partition]*comparison{}, querying: map[kafka.BrokerID]bool{},
	}
	if cs.peers == nil {
		cs.peers = cs.dialed
	}
	return cs
}

// begin starts a comparison, unless an equivalent one is running for the partition. The caller holds the append lock.
func (cs *comparisons) begin(c *comparison) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if old := cs.running[c.p]; old != nil && old.LeaderEpoch == c.LeaderEpoch && old.AwaitServing == c.AwaitServing {
		return
	}
	cs.running[c.p] = c
	cs.backoff = retry.Backoff{}
	cs.scheduleLocked(cs.backoff.Next(firstComparisonPause, lastComparisonPause))
}

// runSoon ends the pause before the next step.
func (cs *comparisons) runSoon() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(cs.running) > 0 {
		cs.backoff = retry.Backoff{}
		cs.scheduleLocked(cs.backoff.Next(firstComparisonPause, lastComparisonPause))
	}
}

// scheduleLocked makes sure that a step runs within d.
func (cs *comparisons) scheduleLocked(d time.Duration) {
	env := cs.m.env
	at := env.now().Add(d)
	if cs.closed || (!cs.due.IsZero() && !cs.due.After(at)) {
		return
	}
	cs.due = at
	env.wheel.Schedule(&cs.timer, at, func() { env.answers.submit(cs) })
}

// Run is one step.
func (cs *comparisons) Run() {
	cs.mu.Lock()
	cs.due = time.Time{}
	queries, proposals, stuck := cs.planLocked()
	if len(cs.running) > 0 {
		cs.scheduleLocked(cs.backoff.Next(firstComparisonPause, lastComparisonPause))
	}
	cs.mu.Unlock()

	cs.logProposals(proposals)
	cs.logStuck(stuck)
	alter := cs.m.env.alter
	alter.hold()
	for _, plan := range proposals {
		alter.propose(plan.c.p, plan.proposal)
	}
	alter.release()
	for _, q := range queries {
		cs.send(q)
	}
}

// query is one logcompare.Exchange with another broker, for all comparisons that need its report.
type query struct {
	replica     kafka.BrokerID
	comparisons []*comparison
	brokerEpoch kafka.BrokerEpoch // of the replica, before the first request
}

// planLocked drops the comparisons that are obsolete, and returns what the others need now: the queries to send,
// the plans whose proposals are to be sent, and the plans that are to be logged as stuck.
func (cs *comparisons) planLocked() (queries []*query, proposals, stuck []comparisonPlan) {
	img := cs.m.image.Load()
	env := cs.m.env
	maps.DeleteFunc(cs.running, func(_ *Partition, c *comparison) bool { return c.isObsolete() })
	if !env.registered.Load() {
		return nil, nil, nil // the roles are those of the previous process
	}
	now := env.now()
	byBroker := map[kafka.BrokerID]*query{}
	for _, p := range slices.SortedFunc(maps.Keys(cs.running), bySeq) {
		c := cs.running[p]
		plan := comparisonPlan{c: c, lastErr: c.lastErr, unreported: []kafka.BrokerID{c.leader}}
		if !c.isFollower() {
			plan = c.planAsLeader(img, now)
		}
		if plan.propose {
			proposals = append(proposals, plan)
		}
		if cs.shouldLogStuckLocked(plan, now) {
			stuck = append(stuck, plan)
		}
		c.conflict = plan.conflict
		for _, id := range plan.unreported {
			q := byBroker[id]
			if b := img.Cluster.Broker(id); q == nil && b != nil && !cs.querying[id] {
				q = &query{replica: id, brokerEpoch: b.Epoch}
				byBroker[id] = q
				queries = append(queries, q)
				cs.querying[id] = true
			}
			if q != nil {
				q.comparisons = append(q.comparisons, c)
			}
		}
	}
	for _, q := range queries {
		q.limit()
	}
	if slices.ContainsFunc(stuck, func(plan comparisonPlan) bool { return plan.conflict == "" }) {
		cs.warnedAt = now
	}
	return queries, proposals, stuck
}

// shouldLogStuckLocked reports whether a step logs that a comparison makes no progress. A conflict is logged
// at once, and again only if it changes. Any other wait is logged after stuckAfter, at most once in
// stuckLogInterval for the whole broker.
func (cs *comparisons) shouldLogStuckLocked(plan comparisonPlan, now time.Time) bool {
	c := plan.c
	if plan.conflict != "" {
		return plan.conflict != c.conflict
	}
	// A follower is not stuck before one of its queries has failed. Nor does it log its wait for a leader that
	// may be recovering, because such a leader logs what it waits for.
	if c.isFollower() && (c.failures == 0 || c.AwaitServing) {
		return false
	}
	return now.Sub(c.begun) >= stuckAfter && now.Sub(cs.warnedAt) >= stuckLogInterval
}

// limit cuts the query down to maxSubjects. The comparisons that have failed least often come first, so that
// partitions which a replica cannot report do not block the others.
func (q *query) limit() {
	if len(q.comparisons) > maxSubjects {
		slices.SortStableFunc(q.comparisons, func(a, b *comparison) int { return a.failures - b.failures })
		q.comparisons = q.comparisons[:maxSubjects]
	}
}

func (cs *comparisons) send(q *query) {
	subjects := make([]logcompare.Subject, len(q.comparisons))
	for i, c := range q.comparisons {
		subjects[i] = c.Subject
	}
	cs.exchange(q, logcompare.NewExchange(q.replica, subjects))
}

// exchange sends the remaining requests of a query, one after the other.
func (cs *comparisons) exchange(q *query, x *logcompare.Exchange) {
	request := x.Next()
	if request == nil {
		cs.finish(q, x.Results())
		return
	}
	cs.peers.Send(q.replica, request, func(response kmsg.Response, err error) {
		if err != nil {
			cs.finish(q, slices.Repeat([]logcompare.Result{{Err: err}}, len(q.comparisons)))
			return
		}
		x.HandleResponse(response)
		cs.exchange(q, x)
	})
}

// conflictOf returns why the recovering leader of a partition waits for an operator, or "".
func (cs *comparisons) conflictOf(p *Partition) string {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.running[p]; c != nil && !c.isObsolete() {
		return c.conflict
	}
	return ""
}

// finish processes the results of a query. A leader's comparison stores the report for the next step. A follower's
// comparison ends with its report, or with an empty one if the leader refuses to be compared. After any other
// error, a later step repeats the query.
func (cs *comparisons) finish(q *query, results []logcompare.Result) {
	var followers []int
	cs.mu.Lock()
	delete(cs.querying, q.replica)
	for i, c := range q.comparisons {
		switch err := results[i].Err; {
		case c.isFollower() && (err == nil || refusesComparison(err)):
			followers = append(followers, i)
		case err != nil:
			c.fail(q.replica, err)
			continue
		default:
			c.reports[q.replica] = report{Report: results[i].Report, brokerEpoch: q.brokerEpoch}
		}
		if c.isFollower() && cs.running[c.p] == c {
			delete(cs.running, c.p)
		}
		cs.scheduleLocked(0)
	}
	cs.mu.Unlock()
	for _, i := range followers {
		c := q.comparisons[i]
		c.p.comparedWithLeader(c.LeaderEpoch, results[i].Report)
	}
}

func (cs *comparisons) close() {
	cs.mu.Lock()
	cs.closed = true
	cs.mu.Unlock()
	cs.m.env.wheel.Cancel(&cs.timer)
	cs.dialed.close()
}
