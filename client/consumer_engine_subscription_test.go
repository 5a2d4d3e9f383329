package client_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The tests of this file also pass with the package client of release 0.1.

func twoTopics(t *testing.T) *kafkatest.Node {
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1),
		kafkatest.Config("group.consumer.min.heartbeat.interval.ms", "50"), kafkatest.Config("group.consumer.heartbeat.interval.ms", "50"))
	write(t, node, "a", "a0", "a1", "a2")
	write(t, node, "b", "b0", "b1", "b2")
	return node
}

// pollUntilAssigned polls until the assignment is the given one, and expects no records meanwhile.
func pollUntilAssigned(t *testing.T, c *client.Consumer, want ...client.TopicPartition) {
	t.Helper()
	testwait.Until(t, "the assignment", func() bool {
		pollNothing(t, c)
		return slices.Equal(c.Assignment(), want)
	})
}

func commitInRevoked(c *client.Consumer) client.RebalanceListener {
	return client.RebalanceListener{Revoked: func(ctx context.Context, _ []client.TopicPartition) error {
		return engineOf(c).CommitUncommittedOffsets(ctx)
	}}
}

func TestEngineAddsAndPurgesTopicsOfASubscription(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	b0 := client.TopicPartition{Topic: "b"}
	for name, pairs := range map[string][]string{
		"eager":       {"partition.assignment.strategy", "org.apache.kafka.clients.consumer.RangeAssignor"},
		"cooperative": {"partition.assignment.strategy", "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"},
		"consumer":    {"group.protocol", "consumer"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := engineConsumer(t, node, name, pairs...)
			noFailure(t, c.Subscribe([]string{"a"}, commitInRevoked(c)))
			same(t, poll(t, c, 3), "a0", "a1", "a2")
			engineOf(c).AddConsumeTopics("b")
			same(t, poll(t, c, 1), "b0")
			same(t, c.Subscription(), "a")
			same(t, slices.Sorted(slices.Values(engineOf(c).GetConsumeTopics())), "a", "b")
			noFailure(t, c.Subscribe([]string{"a"}, commitInRevoked(c))) // keeps the added topic
			same(t, poll(t, c, 1), "b1")

			engineOf(c).PurgeTopicsFromConsuming("b")
			pollUntilAssigned(t, c, a0)
			if at := committed(t, node, name); at["b-0"] != 2 {
				t.Errorf("the listener has committed %v", at)
			}
			engineOf(c).PurgeTopicsFromClient("a")
			pollUntilAssigned(t, c)
			engineOf(c).AddConsumeTopics("b")
			same(t, poll(t, c, 1), "b2")
			pollUntilAssigned(t, c, b0)
		})
	}
}

func TestEngineAddsAPurgedTopicAgain(t *testing.T) {
	t.Parallel()
	c := engineConsumer(t, twoTopics(t), "g")
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 2), "a0", "a1")
	engineOf(c).PurgeTopicsFromConsuming("a")
	engineOf(c).AddConsumeTopics("a")
	same(t, poll(t, c, 3), "a0", "a1", "a2")
}

func TestEngineLeavesTheGroup(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			ctx := testwait.Context(t)
			c := engineConsumer(t, node, protocol, "group.protocol", protocol)
			noFailure(t, c.Subscribe([]string{"a"}, commitInRevoked(c)))
			same(t, poll(t, c, 1), "a0")
			engine := engineOf(c)
			engine.AllowRebalance()
			noFailure(t, engine.LeaveGroupContext(ctx))
			groups, err := kadm.NewClient(engine).ListGroups(ctx)
			if at := committed(t, node, protocol); err != nil || groups[protocol].State != "Empty" || at["a-0"] != 1 || len(c.Assignment()) > 0 {
				t.Errorf("groups %v, %v, committed %v, assigned %v", groups, err, at, c.Assignment())
			}
			pollNothing(t, c)

			noFailure(t, c.Unsubscribe(), c.Subscribe([]string{"a"}, client.RebalanceListener{}))
			same(t, poll(t, c, 1), "a1")
			noFailure(t, engineOf(c).CommitUncommittedOffsets(ctx))
			if at := committed(t, node, protocol); at["a-0"] != 2 {
				t.Errorf("committed %v", at)
			}
		})
	}
}

func TestEngineLeavesTheGroupDuringAPoll(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	c := engineConsumer(t, node, "g", "enable.auto.commit", "true")
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 3), "a0", "a1", "a2")
	engine := engineOf(c)
	ctx, cancel := context.WithCancel(testwait.Context(t))
	go func() {
		defer cancel()
		engine.LeaveGroup()
	}()
	if _, err := c.Poll(ctx); !errors.Is(err, context.Canceled) || len(c.Assignment()) > 0 {
		t.Errorf("%v, assigned %v", err, c.Assignment())
	}
	if at := committed(t, node, "g"); at["a-0"] != 3 {
		t.Errorf("committed %v", at)
	}
}

func TestEngineForgetsAPauseWithTheSubscription(t *testing.T) {
	t.Parallel()
	c := engineConsumer(t, twoTopics(t), "g")
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 1), "a0")
	engineOf(c).PauseFetchTopics("a")
	noFailure(t, c.Unsubscribe(), c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 1), "a0")
}

func TestEngineCommitsAreNotOvertaken(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	c := engineConsumer(t, node, "g")
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 3), "a0", "a1", "a2")
	// The delay gives the later commit a chance; the result does not depend on it.
	slow := kgo.PreCommitFnContext(testwait.Context(t), func(*kmsg.OffsetCommitRequest) error {
		time.Sleep(50 * time.Millisecond)
		return nil
	})
	ended := make(chan struct{})
	engineOf(c).CommitOffsets(slow, engineOffset(1), func(*kgo.Client, *kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse, error) { close(ended) })
	noFailure(t, c.CommitSync(testwait.Context(t), nil))
	<-ended
	if at := committed(t, node, "g"); at["a-0"] != 3 {
		t.Errorf("committed %v", at)
	}
}

func TestEngineAddsAndRemovesPartitionsOfAnAssignment(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	c := engineConsumer(t, node, "g")
	engine := engineOf(c)
	noFailure(t, c.Assign(a0))
	same(t, poll(t, c, 1), "a0")
	same(t, engine.GetConsumeTopics(), "a")

	engine.RemoveConsumePartitions(map[string][]int32{"a": {0}})
	pollNothing(t, c)
	engine.AddConsumePartitions(map[string]map[int32]kgo.Offset{"b": {0: kgo.NewOffset().AtEnd().Relative(-2)}})
	same(t, poll(t, c, 1), "b1")
	engine.PurgeTopicsFromConsuming("b")
	pollNothing(t, c)
	engine.AddConsumeTopics("b")
	same(t, poll(t, c, 3), "b0", "b1", "b2")

	engine.AddConsumePartitions(map[string]map[int32]kgo.Offset{"a": {0: kgo.NewOffset().At(1)}})
	same(t, poll(t, c, 1), "a1")
	noFailure(t, c.CommitSync(testwait.Context(t), nil))
	if at := committed(t, node, "g"); len(at) != 1 || at["a-0"] != 2 || len(c.Assignment()) != 1 || len(c.Paused()) > 0 {
		t.Errorf("committed %v, assigned %v, paused %v", at, c.Assignment(), c.Paused())
	}

	noFailure(t, c.Seek(a0, 0))
	engine.AddConsumePartitions(map[string]map[int32]kgo.Offset{"a": {0: kgo.NewOffset().At(0)}}) // is being read
	same(t, poll(t, c, 3), "a0", "a1", "a2")
	pollNothing(t, c)
	noFailure(t, c.Assign(a0, client.TopicPartition{Topic: "b"})) // keeps the position of b
	write(t, node, "b", "b3")
	same(t, poll(t, c, 1), "b3")
}

func TestEngineRefreshesMetadata(t *testing.T) {
	t.Parallel()
	node := twoTopics(t)
	c := engineConsumer(t, node, "g")
	noFailure(t, c.SubscribePattern("a.*", client.RebalanceListener{}))
	same(t, poll(t, c, 3), "a0", "a1", "a2")
	noFailure(t, c.CommitSync(testwait.Context(t), nil))
	_, err := kadm.NewClient(engineOf(c)).CreateTopic(testwait.Context(t), 1, 1, nil, "aa")
	noFailure(t, err)
	engineOf(c).AddConsumeTopics("b") // a pattern takes no topics
	testwait.Until(t, "the new topic", func() bool {
		engineOf(c).ForceMetadataRefresh()
		pollNothing(t, c)
		return slices.Equal(c.Assignment(), []client.TopicPartition{a0, {Topic: "aa"}})
	})
}

func TestEngineUpdatesFetchSizes(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0")
	c := engineConsumer(t, node, "g", "max.poll.records", "10", "fetch.max.bytes", "1", "max.partition.fetch.bytes", "1")
	noFailure(t, c.Assign(a0))
	same(t, poll(t, c, 1), "0")
	engineOf(c).UpdateFetchMaxBytes(1<<20, 1<<20)
	write(t, node, "a", "1")
	testwait.Until(t, "two batches in one response", func() bool {
		noFailure(t, c.Seek(a0, 0))
		return len(poll(t, c, 1)) == 2
	})
}
