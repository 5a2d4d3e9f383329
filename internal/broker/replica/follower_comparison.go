package replica

import (
	"errors"
	"fmt"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/protocol/kafka"
)

// A follower finds a divergence by leader epochs alone. That misses a log of another partition or of
// another history of the cluster, which has other records under the same epochs. So a log that may have
// changed since it last matched a leader's is compared with the next one before it fetches (invariant 11).

// compareWithLeaderLocked begins that comparison, if one is due. A log without records needs none, unless it
// lacks a committed batch, whose offsets may be lost.
//
// The logs are compared only once the leader serves. The follower finds that out with a request, because the
// metadata cannot tell it: an Apache Kafka leader serves at once, but stays RECOVERING in the metadata until
// a follower has joined its ISR.
func (p *Partition) compareWithLeaderLocked(r *role) {
	if !p.uncompared || p.following.contradiction != "" {
		return
	}
	missing := r.dir.missing(p)
	switch {
	case r.log.LogStart() == r.log.LogEnd() && missing.End == 0:
		p.uncompared = false
		p.env.fetchers.Wake(p.id) // retention may have emptied the log while it waited
	default:
		c := newComparisonLocked(p, r)
		c.Log.Missing = missing
		c.AwaitServing = p.wanted.Recovery == kafka.Recovering
		p.env.comparisons.begin(c)
	}
}

// comparedWithLeader processes the leader's report, and has the fetcher ask for the partition's position again.
// If the report shows another history, the log stays uncompared, and awaitComparison handles the contradiction.
func (p *Partition) comparedWithLeader(epoch kafka.LeaderEpoch, report logcompare.Report) {
	p.mu.Lock()
	r := p.role.Load()
	if p.following == nil || r.leaderEpoch != epoch || !p.uncompared {
		p.mu.Unlock()
		return
	}
	contradicts := report.LastCommonBatch == logcompare.BatchDifferent
	p.uncompared = contradicts
	if contradicts {
		p.following.contradiction = report.Contradiction()
	}
	p.beginFollowingLocked(r)
	p.mu.Unlock()
	if !contradicts {
		p.endMissing(r.dir, report.Lost)
	}
}

// refusesComparison reports whether an error means that the leader will never allow a comparison. An Apache Kafka
// leader requires READ on the topic for these requests, and a broker's principal may lack that permission. The
// follower then relies on leader epochs alone, as a follower of Apache Kafka does.
func refusesComparison(err error) bool { return errors.Is(err, kafka.ErrTopicAuthorizationFailed) }

// awaitComparison returns an error while the follower must not fetch: the comparison has not ended, or it has
// found a contradiction that an operator must resolve. If the topic allows unclean elections, the leader's log wins a
// contradiction instead. The follower then truncates its whole log, which sets the records aside, and fetches.
func (f *following) awaitComparison() error {
	r := f.lock()
	if r == nil {
		return fetcher.ErrNotFollowing
	}
	uncompared := f.p.uncompared
	contradiction := f.contradiction
	f.p.mu.Unlock()
	switch {
	case !uncompared:
		return nil
	case contradiction == "":
		return fetcher.ErrNotSynced
	case !r.settings.topic.UncleanLeaderElectionEnable:
		return fmt.Errorf("the logs of this replica and its leader contradict each other: %s; %s", contradiction, why.ConflictAdvice)
	}
	if err := f.TruncateTo(r.log.Snapshot().LogStart()); err != nil {
		return err
	}
	if f.lock() == nil {
		return fetcher.ErrNotFollowing
	}
	f.p.uncompared = false
	f.contradiction = ""
	f.p.mu.Unlock()
	f.p.endMissing(r.dir, logcompare.Range{})
	return nil
}

// conflict returns why the replica waits for an operator, or "".
func (p *Partition) conflict() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.following != nil {
		return p.following.contradiction
	}
	return p.env.comparisons.conflictOf(p)
}
