package node

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kadm"
)

// partition is the first partition of a topic in the node's metadata.
func (f *fixture) partition(topic string) *image.Partition {
	f.t.Helper()
	testwait.Until(f.t, "the node knows topic "+topic, func() bool { return f.Image().Topics.ByName(topic) != nil })
	return f.Image().Topics.ByName(topic).Partition(0)
}

func (f *fixture) awaitFenced(id kafka.BrokerID) {
	f.t.Helper()
	testwait.Until(f.t, fmt.Sprint("broker ", id, " is fenced"), func() bool { return f.Image().Cluster.Broker(id).Fenced })
}

func TestReplicasSpanRacksAndLeadersReturnToThePreferredReplica(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker", "broker")
	racks := map[kafka.BrokerID]string{1: "a", 2: "a", 3: "b"}
	start := func(id kafka.BrokerID) *fixture {
		n := p.launchAs(int(id), p.cluster, "broker.rack="+racks[id], "leader.imbalance.check.interval.seconds=1")
		n.awaitServing()
		return n
	}
	first := start(1)
	_ = start(2)
	third := start(3)
	if _, err := first.adminClient().CreateTopic(testwait.Context(t), 6, 2, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for number, partition := range first.Image().Topics.ByName("t").All() {
		if racks[partition.Replicas[0]] == racks[partition.Replicas[1]] {
			t.Errorf("partition %d has both replicas in one rack: %v", number, partition.Replicas)
		}
	}
	displaced := func() (n int) {
		for _, partition := range first.Image().Topics.ByName("t").All() {
			if partition.Leader != partition.PreferredLeader() {
				n++
			}
		}
		return n
	}
	first.produce("t", 0, 12)
	third.stop()
	first.awaitFenced(3)
	if displaced() == 0 {
		t.Fatal("no leadership has moved")
	}
	third = start(3)
	testwait.Until(t, "the preferred replicas lead", func() bool { return displaced() == 0 })
	third.consume("t", 12)
}

func TestAnUncleanElectionByConfigurationLosesOnlyTheUnreplicatedRecords(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker", "broker")
	controller := p.launchAs(1, p.cluster, "unclean.leader.election.interval.ms=20")
	nodes := p.start(2, 3)
	if _, err := nodes[2].adminClient().CreateTopic(testwait.Context(t), 1, 2, nil, "t"); err != nil {
		t.Fatal(err)
	}
	nodes[2].produce("t", 0, 10)
	nodes[3].stop()
	nodes[2].awaitFenced(3)
	nodes[2].produce("t", 100, 5)
	nodes[2].stop()

	stale := p.start(3)[3]
	if leader := stale.partition("t").Leader; leader != kafka.NoBroker {
		t.Fatalf("broker %d leads without unclean.leader.election.enable", leader)
	}
	change := []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}}
	if resp, err := stale.adminClient().AlterTopicConfigs(testwait.Context(t), change, "t"); err != nil || resp[0].Err != nil {
		t.Fatalf("%+v, %v", resp, err)
	}
	testwait.Until(t, "the stale replica leads", func() bool { return stale.partition("t").Leader == 3 })
	stale.produce("t", 10, 10)
	if n := controller.controller.controller.Stats().UncleanElections; n != 1 {
		t.Errorf("%d unclean elections", n)
	}

	back := p.start(2)[2]
	testwait.Until(t, "the former leader is in sync", func() bool { return slices.Contains(back.partition("t").ISR, 2) })
	stale.stop()
	back.awaitFenced(3)
	back.consume("t", 20)
}
