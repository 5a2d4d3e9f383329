package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
	"barnabas/internal/clientkit/balance"
)

func (e *exam) checkReassignments(ctx context.Context) {
	var blocked, running affected
	var copying []balance.Partition
	for _, p := range e.state.Partitions {
		switch down := slices.IndexFunc(p.Adding, func(id int32) bool { return !e.state.IsLive(id) }); {
		case !p.Moving():
		case p.Leader < 0:
			blocked.add(fmt.Sprintf("%s has no leader", p.TopicPartition), p.Topic)
		case down >= 0:
			blocked.add(fmt.Sprintf("%s moves to broker %d, which %s", p.TopicPartition, p.Adding[down], e.replicaFault(e.state, &p, p.Adding[down])), p.Topic, p.Adding[down])
		default:
			copying = append(copying, p)
		}
	}
	stalled := e.stalledBrokers(ctx, copying)
	var slow affected
	for _, p := range copying {
		line := fmt.Sprintf("%s to %v", p.TopicPartition, p.Target())
		standsStill := slices.ContainsFunc(p.Adding, func(id int32) bool { _, ok := stalled[id]; return ok })
		switch id, fault := e.firstFault(&p, append([]int32{p.Leader}, p.Adding...)); {
		case !standsStill:
			running.add(line, p.Topic)
		case fault != "":
			blocked.add(fmt.Sprintf("%s waits for broker %d, which %s", p.TopicPartition, id, fault), p.Topic, id)
		default:
			slow.add(line, p.Topic)
		}
	}
	e.addAffected(Warning, blocked, "Reassignments that cannot finish", "Start or repair the broker, or cancel them with --cancel of barnabas cluster rebalance or reassign-partitions, whichever started them.")
	e.addAffected(Warning, slow, fmt.Sprintf("Reassignments that came no closer to their end in %s", e.Observe),
		"The throttle must be higher than the rate at which producers write to these partitions: repeat the command that started them with a higher --throttle. Otherwise read the logs of the new replicas' brokers.")
	e.addAffected(Note, running, "Running reassignments", "If barnabas cluster rebalance or drain was interrupted, run it again to finish.")
}

// stalledBrokers watches the brokers that receive replicas until each one's backlog has shrunk,
// and returns those whose backlog has not. A throttle is shared, so one partition can stand
// still while its broker advances.
func (e *exam) stalledBrokers(ctx context.Context, copying []balance.Partition) map[int32]int64 {
	stalled := balance.Backlog(ctx, e.brokers(), copying)
	maps.DeleteFunc(stalled, func(id int32, backlog int64) bool {
		return backlog == 0 || e.nodes[id] == nil || e.state.Broker(id).DirsErr != nil
	})
	for start := time.Now(); len(stalled) > 0 && time.Since(start) < e.Observe; {
		if !retry.Sleep(ctx, min(e.Observe, time.Second)) {
			return nil
		}
		now := balance.Backlog(ctx, e.brokers(), copying)
		maps.DeleteFunc(stalled, func(id int32, backlog int64) bool { return now[id] < backlog })
	}
	return stalled
}

// checkThrottles finds throttles that no reassignment uses. They slow a replica that falls out
// of the ISR, when it is needed most.
func (e *exam) checkThrottles(context.Context) {
	if !e.knowsMoves || slices.ContainsFunc(e.state.Partitions, func(p balance.Partition) bool { return p.Moving() }) {
		return
	}
	found := map[bool][]string{} // by whether rebalance or drain has set them
	for _, id := range e.state.LiveIDs() {
		for _, key := range []string{balance.LeaderRateKey, balance.FollowerRateKey} {
			if n := e.nodes[id]; n != nil && n.settings[key].Source == kmsg.ConfigSourceDynamicBrokerConfig {
				own := balance.IsOwnRate(n.settings[key].Value)
				found[own] = append(found[own], fmt.Sprintf("broker %d: %s=%s", id, key, n.settings[key].Value))
			}
		}
	}
	for _, topic := range e.state.Topics() {
		for _, key := range []string{balance.LeaderReplicasKey, balance.FollowerReplicasKey} {
			kinds := map[bool]bool{}
			for _, entry := range balance.Entries(e.topics[topic][key].Value) {
				_, own := balance.OwnPartition(entry)
				kinds[own] = true
			}
			for own := range kinds {
				found[own] = append(found[own], fmt.Sprintf("topic %s: %s", topic, key))
			}
		}
	}
	e.addList(Warning, found[true], "Throttle settings that an interrupted rebalance or drain has left", "Run that command again to finish it, or run barnabas cluster rebalance --cancel.")
	e.addList(Warning, found[false], "Replication throttle settings without a running reassignment, which slow replicas that have to catch up",
		"Unless they are intended, remove them with barnabas reassign-partitions --verify and the plan that set them, or with barnabas configs --alter --delete-config.")
}
