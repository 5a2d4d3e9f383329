package client_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/kafkatest"
)

func engineOf(c *client.Consumer) *kgo.Client {
	return c.Engine() //nolint:staticcheck // the deprecated method is under test
}

func engineOffset(offset int64) map[string]map[int32]kgo.EpochOffset {
	return map[string]map[int32]kgo.EpochOffset{"a": {0: {Epoch: -1, Offset: offset}}}
}

func engineConsumer(t *testing.T, node *kafkatest.Node, group string, pairs ...string) *client.Consumer {
	return newConsumer(t, with(node, append(pairs, "group.id", group, "auto.offset.reset", "earliest",
		"enable.auto.commit", "false", "max.poll.records", "1")...))
}

func TestEngineActsOnTheConsumer(t *testing.T) {
	node := kafkatest.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0", "1", "2", "3", "4", "5")
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			ctx := testContext(t)
			c := engineConsumer(t, node, protocol, "group.protocol", protocol)
			noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
			same(t, poll(t, c, 2), "0", "1")
			member := c.GroupMetadata()
			engine := engineOf(c)
			if id, generation := engine.GroupMetadata(); id != member.MemberID || generation != member.GenerationID {
				t.Errorf("the engine is %s in generation %d, the consumer %+v", id, generation, member)
			}
			noFailure(t, engine.CommitUncommittedOffsets(ctx))
			if offsets, err := c.Committed(ctx); err != nil || offsets[a0].Offset != 2 {
				t.Errorf("committed %v, %v; want 2, the offset after the returned records", offsets, err)
			}

			engine.PauseFetchTopics("a")
			noFailure(t, c.Resume(a0)) // does not end the pause of the topic
			if records, err := c.TryPoll(); err != nil || records.Len() > 0 {
				t.Errorf("%d records while paused, %v", records.Len(), err)
			}
			engine.ResumeFetchTopics("a")
			same(t, poll(t, c, 1), "2")

			engine.SetOffsets(engineOffset(5))
			noFailure(t, c.Seek(a0, 3)) // the later seek wins
			same(t, poll(t, c, 1), "3")
			noFailure(t, c.CommitSync(ctx, nil), c.Seek(a0, 0))
			engine.SetOffsets(engine.CommittedOffsets())
			same(t, poll(t, c, 1), "4")

			groups, err := kadm.NewClient(engine).ListGroups(ctx)
			noFailure(t, err)
			for name := range groups {
				if name != "classic" && name != "consumer" {
					t.Errorf("the broker knows the group %s", name)
				}
			}
		})
	}
}

// The second seek names the position that the partition had when it was revoked.
func TestEngineSeeksInAListener(t *testing.T) {
	node := kafkatest.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0", "1", "2", "3")
	c := engineConsumer(t, node, "g")
	next := int64(1)
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{
		Assigned: func(context.Context, []client.TopicPartition) error {
			engineOf(c).SetOffsets(engineOffset(next))
			next++
			return nil
		},
		Revoked: func(ctx context.Context, _ []client.TopicPartition) error {
			return engineOf(c).CommitRecords(ctx, &kgo.Record{Topic: "a", Offset: 0, LeaderEpoch: -1})
		},
	}))
	same(t, poll(t, c, 1), "1")
	noFailure(t, c.EnforceRebalance(""))
	same(t, poll(t, c, 1), "2")
	if offsets, err := c.Committed(testContext(t)); err != nil || offsets[a0].Offset != 1 || next != 3 {
		t.Errorf("committed %v, %v, after %d assignments", offsets, err, next-1)
	}
}

func TestEngineFollowsAnAssignmentAndARestart(t *testing.T) {
	node := kafkatest.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
	write(t, node, "a", "0", "1", "2")
	write(t, node, "b", "b")
	c := engineConsumer(t, node, "g")
	engine := engineOf(c)
	noFailure(t, c.Assign(client.TopicPartition{Topic: "b"}))
	same(t, poll(t, c, 1), "b")
	noFailure(t, c.Assign(a0))
	same(t, poll(t, c, 2), "0", "1")
	engine.SetOffsets(engineOffset(0))
	same(t, poll(t, c, 1), "0")

	noFailure(t, node.Stop(), node.Restart())
	same(t, poll(t, c, 1), "1")
	eventually(t, "a commit of the position", func() bool {
		if engine.CommitUncommittedOffsets(testContext(t)) != nil {
			return false
		}
		offsets, err := c.Committed(testContext(t))
		return err == nil && len(offsets) == 1 && offsets[a0].Offset == 2
	})
}
