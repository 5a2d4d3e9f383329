package replica

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/leaderrecovery"
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

const (
	// proposeAgain is the time after which a proposal that has had no effect is repeated.
	proposeAgain = 500 * time.Millisecond
	// A comparison that has taken stuckAfter is logged, at most once in stuckLogInterval.
	stuckAfter       = 15 * time.Second
	stuckLogInterval = time.Minute
	// uncleanPatience is how long a topic with unclean.leader.election.enable waits for a replica
	// that the controller counts as live.
	uncleanPatience = 30 * time.Second
)

// comparison is the state of one recovering leader in one leader epoch. The fields below begun are
// guarded by leaderRecoveries.mu.
type comparison struct {
	leaderrecovery.Subject
	p     *Partition
	begun time.Time

	reports  map[kafka.BrokerID]report
	failures int
	cause    error     // of the latest failure
	proposed time.Time // zero before the first proposal
	conflict string    // of the latest verdict
}

// report holds until its broker restarts, because an operator may change the files in between.
type report struct {
	leaderrecovery.Report
	brokerEpoch kafka.BrokerEpoch
}

func newComparisonLocked(p *Partition, r *role) *comparison {
	snap := r.log.Snapshot()
	log := leaderrecovery.Log{
		Epoch: snap.LastBatchEpoch(), Start: snap.LogStart(), End: snap.LogEnd(), HighWatermark: snap.HighWatermark(),
		LocalStart: snap.LocalStart(), Tiered: snap.Tiered(),
		LedLast: p.lastLead == ledLast && !r.dir.m.startCheck.doubts(p, r.dir), EpochAt: snap.EpochOf, RecordFrom: p.recordFrom,
	}
	log.EpochEnd = func(epoch kafka.LeaderEpoch) kafka.Offset {
		_, end := snap.EndOffsetForEpoch(epoch)
		return end
	}
	return &comparison{
		Subject: leaderrecovery.Subject{Partition: p.id, LeaderEpoch: r.leaderEpoch, Leader: log},
		p:       p, begun: p.env.now(), reports: map[kafka.BrokerID]report{},
	}
}

// recordFrom reads a sample for a comparison. Errors are left to the readers that serve clients.
func (p *Partition) recordFrom(o kafka.Offset) (leaderrecovery.Record, bool) {
	for range staleLimit {
		r := p.role.Load()
		if !r.recovering {
			break
		}
		at, batchTimestamp, ok, err := r.log.Snapshot().RecordFrom(o)
		if !errors.Is(err, commitlog.ErrStale) {
			return leaderrecovery.Record{Offset: at.Offset, Epoch: at.LeaderEpoch, Timestamp: at.Timestamp, BatchTimestamp: batchTimestamp}, ok && err == nil
		}
	}
	return leaderrecovery.Record{}, false
}

func (c *comparison) over() bool {
	r := c.p.role.Load()
	return !r.recovering || r.leaderEpoch != c.LeaderEpoch
}

func (c *comparison) fail(id kafka.BrokerID, err error) {
	c.failures++
	c.cause = fmt.Errorf("broker %d: %w", id, err)
}

// verdict is what a comparison needs next.
type verdict struct {
	c       *comparison
	missing []kafka.BrokerID // live replicas that have not reported
	cause   error
	// conflict, if not empty, says why there is no proposal although all have reported.
	conflict string
	// successor is set if the proposal is a handover.
	successor leaderrecovery.Report
	proposal  isr.Proposal
	// propose says that the proposal is to be sent, and first that none was before.
	propose, first bool
}

// judge decides from the reports so far. A replica that is not live is not awaited: the controller
// elects a recovering leader without it only where an unclean election is allowed.
func (c *comparison) judge(img *image.Image, now time.Time) verdict {
	v := verdict{c: c, cause: c.cause}
	reg := img.Topics.Partition(c.Partition.ID, c.Partition.Partition)
	if reg == nil || reg.LeaderEpoch != c.LeaderEpoch || reg.RecoveryState != kafka.Recovering {
		return v // the role is about to change
	}
	var reports []leaderrecovery.Report
	for _, id := range reg.Replicas {
		report, reported := c.reports[id]
		switch {
		case id == reg.Leader || !canReport(img, reg, id):
		case reported && report.brokerEpoch == img.Cluster.Broker(id).Epoch:
			reports = append(reports, report.Report)
		default:
			v.missing = append(v.missing, id)
		}
	}
	unclean := c.p.role.Load().settings.topic.UncleanLeaderElectionEnable
	waited := now.Sub(c.begun)
	if len(v.missing) > 0 && (!unclean || waited < uncleanPatience) {
		return v
	}
	if conflict := c.Leader.Conflict(reports); conflict != "" && !unclean {
		v.conflict = conflict
		return v
	}
	v.proposal = isr.Proposal{
		LeaderEpoch: reg.LeaderEpoch, PartitionEpoch: reg.PartitionEpoch,
		ISR: []isr.Member{{ID: reg.Leader}}, Recovery: kafka.Recovered, Change: isr.Recover,
	}
	// A controller of Apache Kafka rejects the handover, so that wait has a limit too.
	successor, behind := c.Leader.Successor(reports)
	if behind && (!unclean || waited < 2*uncleanPatience) {
		v.successor = successor
		v.proposal.ISR = []isr.Member{{ID: successor.Replica, Epoch: kafka.NoBrokerEpoch}}
		v.proposal.Recovery = kafka.Recovering
	}
	v.first = c.proposed.IsZero()
	v.propose = now.Sub(c.proposed) >= proposeAgain
	if v.propose {
		c.proposed = now
	}
	return v
}

func (v verdict) handsOver() bool { return v.proposal.Recovery == kafka.Recovering }

// canReport says whether a replica is on an unfenced broker and in an online directory.
func canReport(img *image.Image, reg *image.Partition, id kafka.BrokerID) bool {
	b := img.Cluster.Broker(id)
	dir, _ := reg.Directory(id)
	return b != nil && !b.Fenced && b.HasDirectory(dir)
}

func (r *leaderRecoveries) logProposals(proposals []verdict) {
	var handovers []string
	for _, v := range proposals {
		if v.first && v.handsOver() {
			handovers = append(handovers, v.describeSuccessor())
		}
	}
	if len(handovers) > 0 {
		r.m.env.log.Warn("this broker was elected but lacks records that another replica has; it hands the leadership over",
			"partitions", len(handovers), "first", firstOf(handovers))
	}
}

func (r *leaderRecoveries) logStuck(stuck []verdict) {
	var silent, rejected, conflicts []string
	for _, v := range stuck {
		switch {
		case v.conflict != "":
			conflicts = append(conflicts, fmt.Sprintf("%s (%s)", v.c.Partition.TopicPartition(), v.conflict))
		case v.handsOver():
			rejected = append(rejected, v.describeSuccessor())
		case len(v.missing) > 0:
			silent = append(silent, fmt.Sprintf("%s (no response from brokers %v; %v)", v.c.Partition.TopicPartition(), v.missing, v.cause))
		}
	}
	if len(conflicts) > 0 {
		r.m.env.log.Error("partitions stay unavailable because their logs contradict each other; "+why.ConflictAdvice,
			"partitions", len(conflicts), "first", firstOf(conflicts))
	}
	if len(silent) > 0 {
		r.m.env.log.Error("partitions stay unavailable until this broker has compared its log with the other replicas; restore the connection to them, "+
			"or accept a possible loss with barnabas configs --alter --entity-type topics --entity-name TOPIC --add-config unclean.leader.election.enable=true",
			"partitions", len(silent), "first", firstOf(silent))
	}
	if len(rejected) > 0 {
		r.m.env.log.Error("partitions stay unavailable because this broker lacks records and the controller does not accept the handover; "+
			"stop this broker, run barnabas leader-election --election-type unclean for them, and start it again",
			"partitions", len(rejected), "first", firstOf(rejected))
	}
}

func (v verdict) describeSuccessor() string {
	return fmt.Sprintf("%s (log end offset %d here, %d on broker %d)", v.c.Partition.TopicPartition(), v.c.Leader.End, v.successor.End, v.successor.Replica)
}

func firstOf(lines []string) string {
	return strings.Join(lines[:min(len(lines), changesLogged)], ", ")
}
