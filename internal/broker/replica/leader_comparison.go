package replica

import (
	"fmt"
	"strings"
	"time"

	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

const (
	// proposalRetryInterval is the time after which a proposal that has had no effect is repeated.
	proposalRetryInterval = 500 * time.Millisecond
	// A comparison that has taken stuckAfter is logged, at most once in stuckLogInterval.
	stuckAfter       = 15 * time.Second
	stuckLogInterval = time.Minute
	// uncleanReportTimeout is how long the leader of a topic with unclean.leader.election.enable waits for the
	// report of a replica that the controller counts as live. The leader of any other topic waits without a limit.
	uncleanReportTimeout = 30 * time.Second
	// uncleanHandoverTimeout is how long after the beginning of its comparison such a leader still proposes a
	// handover. A controller of Apache Kafka rejects handovers, and the partition would stay unavailable. After
	// the timeout the leader serves with its own log.
	uncleanHandoverTimeout = 2 * uncleanReportTimeout
)

// comparisonPlan is what one step has to do for a comparison. That of a follower only ever needs the
// leader's report.
type comparisonPlan struct {
	c          *comparison
	unreported []kafka.BrokerID // live replicas that have not reported
	lastErr    error            // a copy of c.lastErr, for use without comparisons.mu
	// conflict, if not empty, says why there is no proposal although all have reported.
	conflict string
	// successor is set if the proposal is a handover.
	successor logcompare.Report
	proposal  isr.Proposal
	// propose says that the proposal is to be sent in this step, and firstProposal that none was sent before.
	propose, firstProposal bool
}

// planAsLeader decides from the reports so far what a recovering leader does: wait for more reports, wait for
// an operator, propose a handover, or propose to end the recovery. The caller holds comparisons.mu.
//
// The leader does not wait for a replica that is not live. That is safe because the controller elects a
// recovering leader in the absence of a replica only where an unclean election is allowed.
func (c *comparison) planAsLeader(img *image.Image, now time.Time) comparisonPlan {
	plan := comparisonPlan{c: c, lastErr: c.lastErr}
	reg := img.Topics.Partition(c.Partition.ID, c.Partition.Partition)
	if reg == nil || reg.LeaderEpoch != c.LeaderEpoch || reg.RecoveryState != kafka.Recovering {
		return plan // the role is about to change
	}
	var reports []logcompare.Report
	for _, id := range reg.Replicas {
		report, reported := c.reports[id]
		switch {
		case id == reg.Leader || !canReport(img, reg, id):
		case reported && report.brokerEpoch == img.Cluster.Broker(id).Epoch:
			reports = append(reports, report.Report)
		default:
			plan.unreported = append(plan.unreported, id)
		}
	}
	unclean := c.p.role.Load().settings.topic.UncleanLeaderElectionEnable
	waited := now.Sub(c.begun)
	reportsTimedOut := unclean && waited >= uncleanReportTimeout
	if len(plan.unreported) > 0 && !reportsTimedOut {
		return plan
	}
	decision := c.Log.Decide(reports)
	if decision.Conflict != "" && !unclean {
		plan.conflict = decision.Conflict
		return plan
	}
	plan.proposal = isr.Proposal{
		LeaderEpoch: reg.LeaderEpoch, PartitionEpoch: reg.PartitionEpoch,
		ISR: []isr.Member{{ID: reg.Leader}}, Recovery: kafka.Recovered, Change: isr.Recover,
	}
	handoverTimedOut := unclean && waited >= uncleanHandoverTimeout
	if decision.HandOver && !handoverTimedOut {
		plan.successor = decision.Successor
		plan.proposal.ISR = []isr.Member{{ID: plan.successor.Replica, Epoch: kafka.NoBrokerEpoch}}
		plan.proposal.Recovery = kafka.Recovering
	}
	plan.firstProposal = c.proposedAt.IsZero()
	plan.propose = now.Sub(c.proposedAt) >= proposalRetryInterval
	if plan.propose {
		c.proposedAt = now
	}
	return plan
}

func (plan comparisonPlan) handsOver() bool { return plan.proposal.Recovery == kafka.Recovering }

// canReport reports whether a replica is on an unfenced broker and in an online directory.
func canReport(img *image.Image, reg *image.Partition, id kafka.BrokerID) bool {
	b := img.Cluster.Broker(id)
	dir, _ := reg.Directory(id)
	return b != nil && !b.Fenced && b.HasDirectory(dir)
}

func (cs *comparisons) logProposals(proposals []comparisonPlan) {
	var handovers []string
	for _, plan := range proposals {
		if plan.firstProposal && plan.handsOver() {
			handovers = append(handovers, plan.describeSuccessor())
		}
	}
	if len(handovers) > 0 {
		cs.m.env.log.Warn("this broker was elected but lacks records that another replica has; it hands the leadership over",
			"partitions", len(handovers), "first", firstOf(handovers))
	}
}

func (cs *comparisons) logStuck(stuck []comparisonPlan) {
	var silent, rejected, conflicts, following []string
	for _, plan := range stuck {
		switch {
		case plan.c.isFollower():
			following = append(following, fmt.Sprintf("%s (%v)", plan.c.Partition.TopicPartition(), plan.lastErr))
		case plan.conflict != "":
			conflicts = append(conflicts, fmt.Sprintf("%s (%s)", plan.c.Partition.TopicPartition(), plan.conflict))
		case plan.handsOver():
			rejected = append(rejected, plan.describeSuccessor())
		case len(plan.unreported) > 0:
			silent = append(silent, fmt.Sprintf("%s (no response from brokers %v; %v)", plan.c.Partition.TopicPartition(), plan.unreported, plan.lastErr))
		}
	}
	if len(following) > 0 {
		cs.m.env.log.Warn("replicas do not fetch yet, because their leaders do not respond to a comparison of logs; retrying",
			"partitions", len(following), "first", firstOf(following))
	}
	if len(conflicts) > 0 {
		cs.m.env.log.Error("partitions stay unavailable because their logs contradict each other; "+why.ConflictAdvice,
			"partitions", len(conflicts), "first", firstOf(conflicts))
	}
	if len(silent) > 0 {
		cs.m.env.log.Error("partitions stay unavailable until this broker has compared its log with the other replicas; restore the connection to them, "+
			"or accept a possible loss with barnabas configs --alter --entity-type topics --entity-name TOPIC --add-config unclean.leader.election.enable=true",
			"partitions", len(silent), "first", firstOf(silent))
	}
	if len(rejected) > 0 {
		cs.m.env.log.Error("partitions stay unavailable because this broker lacks records and the controller does not accept the handover; "+
			"stop this broker, run barnabas leader-election --election-type unclean for them, and start it again",
			"partitions", len(rejected), "first", firstOf(rejected))
	}
}

func (plan comparisonPlan) describeSuccessor() string {
	return fmt.Sprintf("%s (log end offset %d here, %d on broker %d)", plan.c.Partition.TopicPartition(), plan.c.Log.End, plan.successor.End, plan.successor.Replica)
}

func firstOf(lines []string) string {
	return strings.Join(lines[:min(len(lines), changesLogged)], ", ")
}
