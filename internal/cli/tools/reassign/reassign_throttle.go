package reassign

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/kafka"
)

// The configuration keys of replication throttles (KIP-73, KIP-113).
const (
	leaderRateKey       = "leader.replication.throttled.rate"
	followerRateKey     = "follower.replication.throttled.rate"
	logDirRateKey       = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderReplicasKey   = "leader.replication.throttled.replicas"
	followerReplicasKey = "follower.replication.throttled.replicas"
)

// throttledReplicas returns the replicas that send data and those that receive it, for
// the running reassignments and the new ones together: the topic's lists are replaced as
// a whole, and must keep covering the running ones.
func throttledReplicas(target, current assignment, running map[kafka.TopicPartition]tool.Reassignment) (sources, destinations assignment) {
	sources, destinations = assignment{}, assignment{}
	for tp, r := range running {
		sources[tp], destinations[tp] = r.Original(), r.Adding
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

func (t *reassignTool) setThrottles(plan *reassignmentPlan, current assignment, running map[kafka.TopicPartition]tool.Reassignment) error {
	if t.throttle >= 0 || t.logDirThrottle >= 0 {
		t.o.Printf("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.\n")
	}
	if t.throttle >= 0 {
		sources, destinations := throttledReplicas(plan.target, current, running)
		leaders, followers := throttleLists(sources), throttleLists(destinations)
		for _, topic := range sources.topics() {
			ops := []configs.Op{{Key: leaderReplicasKey, Value: new(leaders[topic])}, {Key: followerReplicasKey, Value: new(followers[topic])}}
			if err := t.admin.Alter(t.ctx, kmsg.ConfigResourceTypeTopic, topic, ops); err != nil {
				return &tool.ExecutionError{Err: err}
			}
		}
		rate := strconv.FormatInt(t.throttle, 10)
		ops := []configs.Op{{Key: leaderRateKey, Value: &rate}, {Key: followerRateKey, Value: &rate}}
		if err := t.alterBrokers(append(sources.brokers(), destinations.brokers()...), ops); err != nil {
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
		if err := t.alterBrokers(brokers, []configs.Op{{Key: logDirRateKey, Value: &rate}}); err != nil {
			return err
		}
		t.o.Printf("The replica-alter-dir throttle limit was set to %s B/s\n", rate)
	}
	return nil
}

// clearThrottles removes the throttles of the topics, of the brokers and of all live
// brokers, since a finished reassignment no longer names its sources.
func (t *reassignTool) clearThrottles(topics []string, brokers []int32) error {
	brokers = tool.SortedSet(slices.Concat(brokers, t.admin.Nodes))
	t.o.Printf("Clearing broker-level throttles on broker%s %s\n", plural(len(brokers)), tool.JoinIDs(brokers))
	if err := t.alterBrokers(brokers, []configs.Op{{Key: leaderRateKey}, {Key: followerRateKey}, {Key: logDirRateKey}}); err != nil {
		return err
	}
	t.o.Printf("Clearing topic-level throttles on topic%s %s\n", plural(len(topics)), strings.Join(tool.AsInHashMap(topics, tool.StringHash, tool.SmallestTable), ","))
	var failed error // a deleted topic must not leave the others throttled
	for _, topic := range topics {
		err := t.admin.Alter(t.ctx, kmsg.ConfigResourceTypeTopic, topic, []configs.Op{{Key: leaderReplicasKey}, {Key: followerReplicasKey}})
		if err != nil && failed == nil {
			failed = &tool.ExecutionError{Err: err}
		}
	}
	return failed
}

// alterBrokers changes the configuration of each broker. Only a broker itself accepts such
// a request, so one that is down is skipped with a warning; Apache Kafka's tool times out,
// which rules out a throttle when moving replicas off a dead broker.
func (t *reassignTool) alterBrokers(brokers []int32, ops []configs.Op) error {
	for _, id := range tool.SortedSet(brokers) {
		if !t.admin.Controllers && !slices.Contains(t.admin.Nodes, id) {
			t.o.Logf("WARN", "barnabas.client", "Broker %d is not live. Its throttle rates are left unchanged.", id)
		} else if err := t.admin.Alter(t.ctx, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)), ops); err != nil {
			return &tool.ExecutionError{Err: err}
		}
	}
	return nil
}
