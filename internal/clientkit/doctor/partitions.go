package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/protocol/kafka"
)

func (e *exam) checkBrokers(ctx context.Context) {
	e.judgeHungDisks()
	replicas := map[int32]int{}
	factor := map[int32]int{} // the factor is the largest of a broker's partitions
	leaderless := map[int32]bool{}
	for _, p := range e.state.Partitions {
		for _, id := range p.Replicas {
			replicas[id]++
			leaderless[id] = leaderless[id] || p.Leader < 0
			factor[id] = max(factor[id], len(p.Target()))
		}
	}
	for _, b := range e.state.Brokers {
		switch {
		case b.Live, e.isHung(b.ID):
		case replicas[b.ID] == 0:
			e.addAbout(ofBroker(b.ID), Warning, fmt.Sprintf("Broker %d is fenced. It holds no replicas, but can be given those of new topics.", b.ID),
				fmt.Sprintf("Start it, or remove it for good with barnabas cluster unregister --id %d.", b.ID))
		default:
			drain := "run"
			if factor[b.ID] > len(e.state.LiveIDs()) {
				drain = "start a new node with its id, or add a broker and run"
			}
			action := fmt.Sprintf("Start it; if it runs, /readyz on its admin listener shows what it waits for. If it will not return, %s barnabas cluster drain %d.", drain, b.ID)
			if leaderless[b.ID] {
				action += " A drain cannot move its partitions that have no leader, so follow the advice for those first. " +
					"One that has no other replica gets a leader, without its records, only from a new node with this id."
			}
			e.addAbout(ofBroker(b.ID), Warning, fmt.Sprintf("Broker %d is down, fenced or unregistered. Replicas on it: %d.", b.ID, replicas[b.ID]), action)
		}
	}
	e.checkInternalTopic(Critical, "__consumer_offsets", offsetsFactorKey, "Consumer groups")
	e.checkInternalTopic(Note, "__transaction_state", transactionsFactorKey, "Transactions")
	e.checkShareStateCreation(ctx)
}

// checkInternalTopic finds a coordinator's topic that is missing and needs more brokers than the
// cluster has. Clients then only see a coordinator that never becomes available.
func (e *exam) checkInternalTopic(severity Severity, topic, key, users string) {
	if factor := e.unmetFactor(topic, key); factor > 0 {
		e.add(severity, fmt.Sprintf("%s cannot work: %s needs %d brokers to be created, and the cluster has %d.", users, topic, factor, len(e.state.Brokers)),
			"Start more brokers, or lower "+key+" on each broker and restart. Unless it is set, the topic waits for the broker of each combined voter, or for three with separate controllers.")
	}
}

// unmetFactor returns the replication factor of a missing topic if it exceeds the number of brokers, or else 0.
func (e *exam) unmetFactor(topic, key string) int {
	for _, b := range e.state.Brokers {
		if e.nodes[b.ID] == nil || e.state.Partition(client.TopicPartition{Topic: topic}) != nil {
			continue
		}
		if factor, err := strconv.Atoi(e.nodes[b.ID].settings[key].Value); err == nil && factor > len(e.state.Brokers) {
			return factor
		}
	}
	return 0
}

const minISRKey = "min.insync.replicas"

func (e *exam) checkPartitions(ctx context.Context) {
	var err error
	if !e.leaderless {
		if now, err := balance.ReadStateWithReassignments(ctx, e.bootstrap, nil); err != nil {
			e.skipped("running reassignments", err)
		} else {
			e.state.Partitions = now.Partitions
			e.knowsMoves = true
		}
	}
	e.topics, err = balance.ReadSettings(ctx, e.bootstrap, kmsg.ConfigResourceTypeTopic, e.state.Topics(), minISRKey, uncleanKey, remoteStorageKey, kafka.RestoreInProgressKey, kafka.RestoreFollowsKey,
		kafka.RestoreReadableKey, topicFlushKey, balance.LeaderReplicasKey, balance.FollowerReplicasKey)
	if err != nil {
		e.skipped("min.insync.replicas and the throttles of topics", err)
	}
	e.scrapeAll(ctx) // for strays and known faults
	e.checkRecoveringLeaders(ctx)
	e.checkCutOffBrokers(ctx)
	e.countConditions()
	e.judgePartitions()
	e.judgeTieredTopics()
	e.judgeHeldTopics()
	e.checkShareStateWrites(ctx)
}

func (e *exam) conditionOf(p *balance.Partition) Condition {
	minISR, _ := strconv.Atoi(e.topics[p.Topic][minISRKey].Value) // 0 if unknown
	return ConditionOf(p, minISR)
}

// countConditions counts nothing while a dead broker can keep its place in the metadata: without an active
// controller, and until the controller has fenced a broker that does not respond.
func (e *exam) countConditions() {
	if e.leaderless || e.report.HasSilentBroker() {
		return
	}
	e.report.Conditions = map[Condition]int{InSync: 0}
	for i := range e.state.Partitions {
		e.report.Conditions[e.conditionOf(&e.state.Partitions[i])]++
	}
}

func (e *exam) judgePartitions() {
	strays := e.straysByNumber()
	var withStray, offline, unconfirmed, underMin, under, atMin, single affected
	var unexplained, unexplainedTiered bool // a replica is out of sync without a known fault
	for _, p := range e.state.Partitions {
		factor := len(p.Replicas) - len(p.Adding)
		condition := e.conditionOf(&p)
		missing := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !isMissing(&p, id) })
		lacks := func() string { return e.describeMissing(&p, missing) }
		if e.hasUnexplained(&p, missing) {
			unexplained = true
			unexplainedTiered = unexplainedTiered || isTrue(e.topics[p.Topic][remoteStorageKey].Value)
		}
		var itsStrays string
		if p.Leader < 0 {
			itsStrays = describeStrays(p.TopicPartition, strays[p.Partition])
		}
		switch {
		case itsStrays != "":
			withStray.add(fmt.Sprintf("%s (%s; replicas: %s)", p.TopicPartition, itsStrays, e.describeReplicas(&p, p.Replicas)), p.Topic, p.Replicas...)
		case p.Leader < 0 && len(p.Offline) == 0 && !slices.ContainsFunc(p.Replicas, func(id int32) bool { return !e.state.IsLive(id) || e.diskFault(id) != "" }):
			unconfirmed.add(fmt.Sprintf("%s (replicas: %s)", p.TopicPartition, e.describeReplicas(&p, p.Replicas)), p.Topic, p.Replicas...)
		case p.Leader < 0:
			offline.add(fmt.Sprintf("%s (replicas: %s)", p.TopicPartition, e.describeReplicas(&p, p.Replicas)), p.Topic, p.Replicas...)
		case condition == RefusesWrites:
			underMin.add(lacks(), p.Topic, missing...)
		case condition == AtMinimum:
			atMin.add(lacks(), p.Topic, missing...)
		case condition == UnderReplicated:
			under.add(lacks(), p.Topic, missing...)
		}
		if p.Partition == 0 && factor == 1 && len(e.state.Brokers) > 1 {
			single.add(p.Topic, p.Topic)
		}
	}
	const elect = "barnabas leader-election --bootstrap-server HOST:PORT --election-type unclean --all-topic-partitions"
	restore := "Start the brokers that are down, and correct the other faults that are named here."
	if unexplained {
		restore += " A broker that runs is catching up, is throttled, has a slow disk, or cannot reach the leader."
	}
	if unexplainedTiered {
		restore += " A new or wiped replica of a tiered topic also cannot catch up while its broker cannot read the remote store."
	}
	caution := e.strayCaution()
	if len(withStray.texts) > 0 {
		caution += "The election would include the partitions that have a stray, so deal with those first. "
	}
	e.addAffected(Critical, withStray, "Partitions without a leader that have a stray directory, which may have records that their replicas lack",
		"An election ignores strays. Start the brokers that are down, and compare the stray with the replicas: barnabas dump-log --files 'DIRECTORY/*.log' shows the offsets. "+
			"If it has more, follow "+strayProcedure+". Only then run "+elect+", which elects the best live replica; records that only a missing one has are lost.")
	e.addAffected(Critical, offline, "Partitions without a leader, which cannot be read or written",
		"Start the brokers that hold them, or repair their log directories. A replica that is down may have records that the others lack, so those that run are not elected. "+
			caution+"If a replica will not return, "+elect+" elects the best live replica; records that only the missing one has are lost.")
	e.addAffected(Critical, unconfirmed, "Partitions without a leader although all replicas run, because none is known to have every record",
		"Usually the last leader and another replica have come back with new disks. Check that every broker has its volumes mounted and all its directories in log.dirs. "+caution+"Then "+elect+
			" compares the logs and elects the best; only records that no replica has now are lost.")
	e.addAffected(Critical, underMin, "Partitions below min.insync.replicas, which reject writes with acks=all", restore)
	e.addAffected(Warning, atMin, "Under-replicated partitions that reject writes with acks=all if one more replica fails", restore)
	e.addAffected(Warning, under, "Under-replicated partitions", restore)
	e.addAffected(Note, single, "Topics with one replica, which are lost with one disk", "Raise their replication factor with barnabas cluster rebalance --topic TOPIC --replication-factor N.")
}

// hasUnexplained reports whether one of the replicas that are missing from an ISR has no known reason for that.
func (e *exam) hasUnexplained(p *balance.Partition, missing []int32) bool {
	isExpected := func(id int32) bool { return slices.Contains(e.expectedFollowers(e.state, p), id) }
	return !slices.Contains(e.cutOff, p.Leader) && slices.ContainsFunc(missing, isExpected)
}

// describeMissing names a partition and why replicas are missing from its ISR. Healthy followers of a
// leader that is cut off or has a known fault are not at fault, and are left out.
func (e *exam) describeMissing(p *balance.Partition, missing []int32) string {
	var causes []string
	fault := e.replicaFault(e.state, p, p.Leader)
	if slices.Contains(e.cutOff, p.Leader) {
		fault = "may be cut off"
	}
	if fault != "" {
		causes = append(causes, fmt.Sprintf("its leader, broker %d, %s", p.Leader, fault))
		missing = slices.DeleteFunc(slices.Clone(missing), func(id int32) bool { return e.replicaFault(e.state, p, id) == "" })
	}
	if len(missing) > 0 {
		causes = append(causes, "not in sync: "+e.describeReplicas(p, missing))
	}
	return fmt.Sprintf("%s (%s)", p.TopicPartition, strings.Join(causes, "; "))
}

// describeReplicas says of each of these replicas of a partition what state its broker is in.
func (e *exam) describeReplicas(p *balance.Partition, ids []int32) string {
	var parts []string
	for _, id := range ids {
		parts = append(parts, fmt.Sprintf("broker %d %s", id, cmp.Or(e.replicaFault(e.state, p, id), "runs")))
	}
	return strings.Join(parts, ", ")
}

func (e *exam) checkDisks(ctx context.Context) {
	e.state.ReadLogDirs(ctx, e.brokers())
	e.judgeDisks()
}

// A volume is nearly full below these percentages of free space.
const (
	freeWarning  = 10
	freeCritical = 2
)

func (e *exam) judgeDisks() {
	for _, b := range e.state.Brokers {
		if isDenied(b.DirsErr) {
			e.skipped("log directories", b.DirsErr)
			return
		} else if b.DirsErr != nil {
			e.skipped(fmt.Sprintf("the log directories of broker %d", b.ID), b.DirsErr)
		}
		for _, d := range b.Dirs {
			subject := fmt.Sprintf("The log directory %s of broker %d", d.Path, b.ID)
			switch {
			case d.Hung: // the brokers check has reported it
			case d.Offline:
				e.addAbout(ofBroker(b.ID), Critical, subject+" is offline.", "The broker's first ERROR line with this path names the failure. Stop the broker, and repair or replace the disk. "+
					"Format a new one with barnabas storage format --ignore-formatted. Then start the broker; it copies the partitions that have another replica.")
			case d.Total > 0 && d.Usable >= 0 && d.Usable < d.Total/100*freeWarning:
				severity := Warning
				if d.Usable < d.Total/100*freeCritical {
					severity = Critical
				}
				e.addAbout(ofBroker(b.ID), severity, fmt.Sprintf("%s is nearly full: %s of %s are free.", subject, balance.FormatBytes(d.Usable), balance.FormatBytes(d.Total)),
					"barnabas log-dirs --describe lists the sizes. Lower the retention of large topics, add space, or add a broker and run barnabas cluster rebalance.")
			}
		}
	}
}

// checkBalance reports what a rebalance would improve, so it never asks for the impossible.
func (e *exam) checkBalance(context.Context) {
	if slices.ContainsFunc(e.state.Brokers, func(b balance.Broker) bool { return !b.Live }) ||
		slices.ContainsFunc(e.state.Partitions, func(p balance.Partition) bool { return p.Moving() }) {
		e.add(Note, "Not checked while a broker is down or a reassignment runs: racks and balance.", "Run doctor again afterwards.")
		return
	}
	goal := balance.Goal{SizeTolerance: balance.DefaultSizeTolerance}
	p, err := e.state.Plan(goal)
	if errors.Is(err, balance.ErrMixedRacks) {
		e.add(Warning, "Some brokers have a broker.rack and others have none, so replicas cannot be placed by rack.", "Set broker.rack on all brokers.")
		goal.IgnoreRacks = true
		p, err = e.state.Plan(goal)
	}
	if err != nil {
		e.skipped("racks and balance", err)
		return
	}
	const rebalance = "barnabas cluster rebalance shows the moves that correct this."
	var crowded, uneven, misled affected
	for _, partition := range p.RackRepairs {
		crowded.add(fmt.Sprintf("%s (replicas: %v)", partition, partition.Replicas), partition.Topic)
	}
	for _, b := range p.Brokers {
		if isUneven(b) {
			uneven.addBroker(fmt.Sprintf("broker %d has %s; its share is %s", b.ID, describeLoad(b.Before), describeLoad(b.After)), b.ID)
		}
	}
	for i := range e.state.Partitions {
		if p := &e.state.Partitions[i]; p.NeedsElection() {
			misled.add(p.String(), p.Topic)
		}
	}
	e.addAffected(Warning, crowded, "Partitions that have more replicas in one rack than necessary", rebalance)
	e.addAffected(Warning, uneven, "Brokers that hold much more or less than their share", rebalance+" If you drained a broker to remove it, stop and unregister it instead.")
	e.addAffected(Note, misled, "Partitions that are not led by their preferred replica",
		"The controller corrects this within minutes unless auto.leader.rebalance.enable is false; barnabas cluster rebalance does it now.")
}

// isUneven tolerates a fifth, and the few replicas by which random placement differs.
func isUneven(b plan.BrokerChange) bool {
	const countSlack = 5
	differs := func(is, share, slack int64) bool { return max(is-share, share-is) > max(slack, share/5) }
	return differs(int64(b.Before.Replicas), int64(b.After.Replicas), countSlack) ||
		differs(int64(b.Before.Leaders), int64(b.After.Leaders), countSlack) || differs(b.Before.Bytes, b.After.Bytes, balance.SizeSlack)
}

func describeLoad(l plan.Load) string {
	return fmt.Sprintf("%d replicas, %d preferred leaders, %s", l.Replicas, l.Leaders, balance.FormatBytes(l.Bytes))
}
