package reassign

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/balance"
)

// logDirRateKey throttles moves between log directories (KIP-113). Package balance has the keys
// of the throttles between brokers (KIP-73).
const logDirRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"

// throttledReplicas returns the replicas that send data and those that receive it, for
// the running reassignments and the new ones together: the topic's lists are replaced as
// a whole, and must keep covering the running ones.
func throttledReplicas(target, current assignment, running reassignments) (sources, destinations assignment) {
	sources = assignment{}
	destinations = assignment{}
	for tp, r := range running {
		sources[tp] = tool.WithoutIDs(r.Replicas, r.Adding)
		destinations[tp] = r.Adding
	}
	for tp, replicas := range target {
		if _, ok := sources[tp]; !ok {
			sources[tp] = current[tp]
		}
		destinations[tp] = tool.WithoutIDs(replicas, sources[tp])
	}
	return sources, destinations
}

// throttleLists returns each topic's replicas as "partition:broker,...".
func throttleLists(a assignment) map[string]string {
	pairs := map[string][]string{}
	for tp, ids := range a {
		for _, id := range ids {
			pairs[tp.Topic] = append(pairs[tp.Topic], fmt.Sprintf("%d:%d", tp.Partition, id))
		}
	}
	lists := map[string]string{}
	for topic, list := range pairs {
		lists[topic] = strings.Join(tool.SortedSet(list), ",")
	}
	return lists
}

func (t *reassignTool) setThrottles(plan *reassignmentPlan, current assignment, running reassignments) error {
	if t.throttle >= 0 || t.logDirThrottle >= 0 {
		t.o.Printf("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.\n")
	}
	if t.throttle >= 0 {
		sources, destinations := throttledReplicas(plan.target, current, running)
		leaders := throttleLists(sources)
		followers := throttleLists(destinations)
		changes := configChanges{}
		for _, topic := range sources.topics() {
			changes[client.TopicConfigs(topic)] = []client.ConfigChange{client.Set(balance.LeaderReplicasKey, leaders[topic]), client.Set(balance.FollowerReplicasKey, followers[topic])}
		}
		if err := t.alterConfigs(changes); err != nil {
			return err
		}
		rate := strconv.FormatInt(t.throttle, 10)
		if err := t.alterBrokers(append(sources.brokers(), destinations.brokers()...), client.Set(balance.LeaderRateKey, rate), client.Set(balance.FollowerRateKey, rate)); err != nil {
			return err
		}
		t.o.Printf("The inter-broker throttle limit was set to %s B/s\n", rate)
	}
	if t.logDirThrottle >= 0 {
		var brokers []int32
		for r := range plan.logDirs {
			brokers = append(brokers, r.broker)
		}
		rate := strconv.FormatInt(t.logDirThrottle, 10)
		if err := t.alterBrokers(brokers, client.Set(logDirRateKey, rate)); err != nil {
			return err
		}
		t.o.Printf("The replica-alter-dir throttle limit was set to %s B/s\n", rate)
	}
	return nil
}

// clearThrottles removes the throttles of the topics, of the brokers and of all live
// brokers, since a finished reassignment no longer names its sources.
func (t *reassignTool) clearThrottles(topics []string, brokers []int32) error {
	brokers = tool.SortedSet(slices.Concat(brokers, t.nodes))
	t.o.Printf("Clearing broker-level throttles on broker%s %s\n", plural(len(brokers)), tool.JoinIDs(brokers))
	if err := t.alterBrokers(brokers, client.Unset(balance.LeaderRateKey), client.Unset(balance.FollowerRateKey), client.Unset(logDirRateKey)); err != nil {
		return err
	}
	t.o.Printf("Clearing topic-level throttles on topic%s %s\n", plural(len(topics)), strings.Join(tool.AsInHashMap(topics, java.StringHash, tool.SmallestTable), ","))
	changes := configChanges{}
	for _, topic := range topics {
		changes[client.TopicConfigs(topic)] = []client.ConfigChange{client.Unset(balance.LeaderReplicasKey), client.Unset(balance.FollowerReplicasKey)}
	}
	return t.alterConfigs(changes)
}

type configChanges = client.ConfigChanges

// alterConfigs changes all resources that it can, so that a deleted topic does not leave the
// others throttled.
func (t *reassignTool) alterConfigs(changes configChanges) error {
	if err := t.admin.AlterConfigs(t.ctx, changes); err != nil {
		return &tool.ExecutionError{Err: tool.ClientError(err)}
	}
	return nil
}

// alterBrokers changes the configuration of each broker. Only a broker itself accepts such
// a request, so one that is down is skipped with a warning; Apache Kafka's tool times out,
// which rules out a throttle when moving replicas off a dead broker.
func (t *reassignTool) alterBrokers(brokers []int32, each ...client.ConfigChange) error {
	changes := configChanges{}
	for _, id := range tool.SortedSet(brokers) {
		if t.admin.Conn.Controllers || slices.Contains(t.nodes, id) {
			changes[client.BrokerConfigs(strconv.Itoa(int(id)))] = each
		} else {
			t.o.Warnf("Broker %d is not live. Its throttle rates are left unchanged.", id)
		}
	}
	return t.alterConfigs(changes)
}
