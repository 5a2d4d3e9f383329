package standby

import (
	"reflect"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// release opens a followed topic as an operator can.
func (p *pair) release(topic string) {
	check(p.t, p.options.Cluster.Admin.AlterConfigs(p.t.Context(), client.ConfigChanges{client.TopicConfigs(topic): {client.Unset(kafka.RestoreInProgressKey), client.Unset(kafka.RestoreFollowsKey)}}))
	p.awaitBroker()
}

func TestAFollowerLeavesOtherTopicsOfTheSameNameAlone(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.options.DeletedRetention = DefaultDeletedRetention
	check(t, p.options.Cluster.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "own", Partitions: 1}))
	p.appendBatches(p.source.CreateTopic("own", 2)[0], 1)
	p.source.CreateTopic(kafka.StandbyStateTopic, 2)
	old := p.source.CreateTopic("reused", 1)[0]
	p.appendBatches(old, 1)
	p.backUp()
	p.followWithStatus()
	p.source.DeleteTopic(old.Topic)
	p.appendBatches(p.source.CreateTopic("reused", 2)[0], 3)
	p.backUp()
	status := p.followWithStatus()
	wantText(t, "failures", status.Failures, "Topic own is not followed")
	p.awaitBroker()
	for name, topic := range must(p.options.Cluster.Topics(t.Context())) {
		if topic.Partitions != 1 && !kafka.IsInternalTopic(name) {
			t.Errorf("topic %s has %d partitions", name, topic.Partitions)
		}
	}
	if len(status.Failures) != 1 || len(status.Deleted) != 1 || !status.Deleted[0].NameInUse || p.heldEnd("reused") != 2 {
		t.Errorf("the status is %+v", status)
	}
}

func TestTooFewBrokersAreReportedOnceWithTheKey(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.options.Replicas = 0
	p.source.CreateTopic("audit", 1)
	p.source.CreateTopic("orders", 1)
	p.backUp()
	status := p.followWithStatus()
	wantText(t, "failures", status.Failures, "audit, orders. Start more brokers, or set a lower replication.factor")
	if len(status.Failures) != 1 || status.Topics != 0 {
		t.Errorf("the status is %+v", status)
	}
}

func TestAChangeNeedsTheTopicToBeStillFollowed(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.source.CreateTopic("orders", 1)
	p.backUp()
	p.followWithStatus()
	r := &round{session: p.openSession()}
	check(t, r.listTopics(t.Context()))
	orders := r.topics["orders"]
	check(t, r.confirmFollowed(t.Context(), orders))
	replaced := *orders
	replaced.source = state.ID{9}
	if r.confirmFollowed(t.Context(), &replaced) == nil {
		t.Error("a topic that follows another one is confirmed")
	}
	// The key that names the source stays, so only the other one shows the release.
	check(t, r.cluster.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Unset(kafka.RestoreInProgressKey)}}))
	p.awaitBroker()
	if r.deleteTopic(t.Context(), orders) == nil {
		t.Error("a released topic is deleted")
	}
}

func TestAKnownTopicIsDescribedAgainIfItHasAnotherID(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t)
	check(t, createStateTopic(t.Context(), cluster))
	known := map[string]*topic{kafka.StandbyStateTopic: {Topic: inspect.Topic{ID: kafka.UUID{9}}, followed: true}}
	if must(readTopics(t.Context(), cluster, known))[kafka.StandbyStateTopic].followed {
		t.Error("a topic counts as followed, because an earlier one of its name was")
	}
}

func TestOnlyTheFollowedTopicWithAllPartitionsIsCurrent(t *testing.T) {
	id := state.ID{1}
	point := state.Point{State: state.New()}
	point.Topics[id] = state.Topic{Name: "orders", Partitions: 2}
	for name, c := range map[string]struct {
		listed *topic
		want   bool
	}{
		"whole":            {listed: &topic{Partitions: 2, source: id, followed: true}, want: true},
		"not listed":       {},
		"released":         {listed: &topic{Partitions: 2, source: id}},
		"of another topic": {listed: &topic{Partitions: 2, source: state.ID{2}, followed: true}},
		"too small":        {listed: &topic{Partitions: 1, source: id, followed: true}},
	} {
		r := &round{session: &session{topics: map[string]*topic{"orders": c.listed}}, point: point}
		if got := r.setCurrent([]state.ID{id}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOnlyKeysThatDifferAreChanged(t *testing.T) {
	changes := configChanges(map[string]string{"same": "1", "changed": "1", "removed": "1"}, map[string]string{"same": "1", "changed": "2", "empty": ""})
	want := []client.ConfigChange{client.Set("changed", "2"), client.Set("empty", ""), client.Unset("removed")}
	isMissing := func(wanted client.ConfigChange) bool {
		return !slices.ContainsFunc(changes, func(c client.ConfigChange) bool { return reflect.DeepEqual(c, wanted) })
	}
	if len(changes) != len(want) || slices.ContainsFunc(want, isMissing) {
		t.Errorf("the changes are %+v", changes)
	}
}

func TestATopicGrowsAndARefusedOneDoesNotStopIt(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 2)[0].Topic
	whole := p.source.Other.Topics[id]
	smaller := whole
	smaller.Partitions = 1
	p.source.Other.Topics[id] = smaller
	p.backUp()
	p.followWithStatus()
	p.source.Other.Topics[id] = whole
	p.source.CreateTopic("no topic may have this name", 1)
	p.backUp()
	status := p.followWithStatus()
	wantText(t, "failures", status.Failures, "because the standby refuses it")
	if status.Topics != 1 || status.Partitions != 2 {
		t.Errorf("the status is %+v", status)
	}
}
