package node

import (
	"fmt"
	"reflect"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// syncStore calls a broker's sharestate.Store and fails the test on an error.
type syncStore struct {
	t *testing.T
	sharestate.Store
}

func (f *fixture) shareStore() syncStore { return syncStore{t: f.t, Store: f.broker.shareStates} }

func (s syncStore) run(op func(done func(sharestate.Error))) {
	s.t.Helper()
	result := make(chan sharestate.Error, 1)
	op(func(err sharestate.Error) { result <- err })
	if err := <-result; err.Code != kafka.ErrNone {
		s.t.Fatalf("%+v", err)
	}
}

func (s syncStore) initialize(key sharestate.Key) {
	s.t.Helper()
	s.run(func(done func(sharestate.Error)) { s.Initialize(key, 1, sharestate.NoStart, done) })
}

func (s syncStore) write(key sharestate.Key, change sharestate.State) {
	s.t.Helper()
	s.run(func(done func(sharestate.Error)) { s.Write(key, change, done) })
}

func (s syncStore) wantRead(key sharestate.Key, want sharestate.State) {
	s.t.Helper()
	var got sharestate.State
	s.run(func(done func(sharestate.Error)) {
		s.Read(key, 1, func(state sharestate.State, err sharestate.Error) {
			got = state
			done(err)
		})
	})
	if !reflect.DeepEqual(got, want) {
		s.t.Errorf("%s has state %+v, want %+v", key.CoordinatorKey(), got, want)
	}
}

func (f *fixture) topicID(name string) kafka.UUID {
	testwait.Until(f.t, "topic "+name, func() bool { return f.Image().Topics.ByName(name) != nil })
	return f.Image().Topics.ByName(name).ID
}

func shareStateFrom(start kafka.Offset) sharestate.State {
	return sharestate.State{StateEpoch: 1, Start: start, Batches: []sharestate.Batch{{First: start + 2, Last: start + 3, State: sharestate.Acknowledged, Count: 1}}}
}

func asLeader(state sharestate.State) sharestate.State {
	state.LeaderEpoch = 1
	return state
}

// The group's name has a colon, at which Apache Kafka once split the key (KAFKA-20183).
func TestShareStateIsReachedFromEveryBrokerAndSurvivesItsCoordinator(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker", "broker")
	nodes := map[int]*fixture{}
	for id := 1; id <= 3; id++ {
		n := p.launch(id, "share.coordinator.state.topic.num.partitions=2", "share.coordinator.state.topic.replication.factor=2",
			"share.coordinator.state.topic.min.isr=1")
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	nodes[2].create("jobs", 4, nil)
	keys := make([]sharestate.Key, 4)
	find := &kmsg.FindCoordinatorRequest{CoordinatorType: 2}
	for i := range keys {
		keys[i] = sharestate.Key{Group: "a:b", TopicID: nodes[2].topicID("jobs"), Partition: int32(i)}
		find.CoordinatorKeys = append(find.CoordinatorKeys, fmt.Sprintf("a:b:%s:%d", keys[i].TopicID, i))
		nodes[2].shareStore().initialize(keys[i])
		nodes[3].topicID("jobs")
		nodes[3].shareStore().wantRead(keys[i], sharestate.State{StateEpoch: 1, Start: sharestate.NoStart})
		nodes[3].shareStore().write(keys[i], asLeader(shareStateFrom(kafka.Offset(10*i))))
	}

	c, closeClient := nodes[2].client()
	resp, err := c.SeedBrokers()[0].Request(testwait.Context(t), find)
	closeClient()
	if err != nil {
		t.Fatal(err)
	}
	found := map[int]int64{}
	for _, coordinator := range resp.(*kmsg.FindCoordinatorResponse).Coordinators {
		found[int(coordinator.NodeID)]++
	}
	for id := 2; id <= 3; id++ {
		if writes := nodes[id].broker.shareCoordinator.Stats().Writes; found[id] == 0 || writes < found[id] {
			t.Errorf("FindCoordinator names node %d for %d keys, and it received %d writes", id, found[id], writes)
		}
	}

	nodes[3].stop()
	for i, key := range keys {
		nodes[2].shareStore().wantRead(key, shareStateFrom(kafka.Offset(10*i)))
	}
}

func TestShareStateLogIsPrunedAndDeletedTopicsLeaveIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	settings := []string{
		"share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.snapshot.update.records.per.snapshot=3", "share.coordinator.state.topic.prune.interval.ms=10",
		"share.coordinator.cold.partition.snapshot.interval.ms=20",
	}
	n := start(t, dir, settings...)
	n.create("jobs", 2, nil)
	cold := sharestate.Key{Group: "g", TopicID: n.topicID("jobs")}
	hot := sharestate.Key{Group: "g", TopicID: n.topicID("jobs"), Partition: 1}
	n.shareStore().initialize(cold)
	n.shareStore().write(cold, asLeader(shareStateFrom(7)))
	n.shareStore().initialize(hot)
	for start := range kafka.Offset(10) {
		n.shareStore().write(hot, asLeader(shareStateFrom(10*start)))
	}
	records := func() (start, end kafka.Offset) {
		epoch := n.Image().Topics.ByName(kafka.ShareGroupStateTopic).Partition(0).LeaderEpoch
		state, _ := n.broker.replicas.Led(kafka.ShareGroupStateTopic, 0, epoch).State()
		return state.Start, state.End
	}
	testwait.Until(t, "a log of two snapshots", func() bool {
		start, end := records()
		return end-start == 2
	})
	n.stop()

	n = start(t, dir, settings...)
	defer n.stop()
	n.shareStore().wantRead(cold, shareStateFrom(7))
	n.shareStore().wantRead(hot, shareStateFrom(90))
	c, closeClient := n.client()
	defer closeClient()
	deletion := &kmsg.DeleteTopicsRequest{TimeoutMillis: limitMillis, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("jobs")}}}
	if _, err := c.Request(testwait.Context(t), deletion); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "an empty log", func() bool {
		start, end := records()
		return start > 0 && start == end
	})
}

// The metadata of a restarted broker can be older than its log of __share_group_state. As a
// coordinator, it would delete the state of the topics that it does not know yet.
func TestRestartedBrokerCoordinatesNoShareStateBeforeItIsRegistered(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker")
	launchNode := func(id int) *fixture {
		n := p.launch(id, "barnabas.fast.failover.enable=false", "broker.session.timeout.ms=600000", "share.coordinator.state.topic.num.partitions=1",
			"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")
		t.Cleanup(func() { _ = n.Kill() })
		return n
	}
	launchNode(1)
	n := launchNode(2)
	n.awaitServing()
	n.create("jobs", 1, nil)
	n.shareStore().initialize(sharestate.Key{Group: "g", TopicID: n.topicID("jobs")})
	if err := n.Kill(); err != nil {
		t.Fatal(err)
	}
	n = launchNode(2) // the session of its predecessor keeps it from registering
	n.topicID(kafka.ShareGroupStateTopic)
	if leader := n.Image().Topics.ByName(kafka.ShareGroupStateTopic).Partition(0).Leader; leader != 2 {
		t.Fatalf("the metadata names node %d as the coordinator, want 2", leader)
	}
	if stats := n.broker.shareCoordinator.Stats(); stats.Active+stats.Loading+stats.Failed != 0 {
		t.Errorf("the unregistered broker coordinates share state: %+v", stats)
	}
}
