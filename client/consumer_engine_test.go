package client_test

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func engineOf(c *client.Consumer) *kgo.Client {
	return c.Engine() //nolint:staticcheck // the deprecated method is under test
}

func engineOffset(offset int64) map[string]map[int32]kgo.EpochOffset {
	return map[string]map[int32]kgo.EpochOffset{"a": {0: {Epoch: -1, Offset: offset}}}
}

func engineConsumer(t *testing.T, node *kafkatest.Node, group string, pairs ...string) *client.Consumer {
	return newConsumer(t, with(node, append([]string{"group.id", group, "auto.offset.reset", "earliest",
		"enable.auto.commit", "false", "max.poll.records", "1"}, pairs...)...))
}

func TestEngineActsOnTheConsumer(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0", "1", "2", "3", "4", "5")
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			ctx := testwait.Context(t)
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
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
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
	if offsets, err := c.Committed(testwait.Context(t)); err != nil || offsets[a0].Offset != 1 || next != 3 {
		t.Errorf("committed %v, %v, after %d assignments", offsets, err, next-1)
	}
}

func TestEngineFollowsAnAssignmentAndARestart(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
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
	if engine.CommitUncommittedOffsets(testwait.Context(t)) == nil {
		t.Error("a client in no group has committed")
	}

	noFailure(t, c.Unsubscribe(), c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 1), "0")
	engine = engineOf(c)
	noFailure(t, node.Stop(), node.Restart())
	same(t, poll(t, c, 1), "1")
	testwait.Until(t, "a commit of the position", func() bool {
		if engine.CommitUncommittedOffsets(testwait.Context(t)) != nil {
			return false
		}
		offsets, err := c.Committed(testwait.Context(t))
		return err == nil && len(offsets) == 1 && offsets[a0].Offset == 2
	})
}

func TestEngineOverTLSWithSASL(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	options := []kafkatest.Option{
		kafkatest.Topic("a", 1),
		kafkatest.Topic("b", 1),
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=broker password=b user_broker=b user_alice=a;`),
	}
	for key, value := range authority.Properties("node") {
		options = append(options, kafkatest.Config(key, value))
	}
	properties := with(testnode.Start(t, options...), "security.protocol", "SASL_SSL", "sasl.mechanism", "PLAIN",
		"sasl.jaas.config", jaas.PlainModule+` required username=alice password=a;`,
		"group.id", "g", "auto.offset.reset", "earliest", "enable.auto.commit", "false", "max.poll.records", "1")
	maps.Copy(properties, authority.Properties("alice"))
	ctx := testwait.Context(t)
	c := newConsumer(t, properties)
	a := &kgo.Record{Topic: "a", Value: []byte("a")}
	b := &kgo.Record{Topic: "b", Value: []byte("b")}
	noFailure(t, engineOf(c).ProduceSync(ctx, a, b).FirstErr(), c.Assign(a0))
	same(t, poll(t, c, 1), "a")
	engineOf(c).AddConsumeTopics("b")
	same(t, poll(t, c, 1), "b")

	noFailure(t, c.Unsubscribe(), c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 1), "a")
	engineOf(c).SetOffsets(engineOffset(0))
	same(t, poll(t, c, 1), "a")
	noFailure(t, engineOf(c).CommitUncommittedOffsets(ctx))
	engineOf(c).AddConsumeTopics("b")
	same(t, poll(t, c, 1), "b")
	noFailure(t, engineOf(c).LeaveGroupContext(ctx))
	offsets, err := kadm.NewClient(engineOf(c)).FetchOffsets(ctx, "g")
	if err != nil || offsets["a"][0].At != 1 || len(c.Assignment()) > 0 {
		t.Errorf("committed %v, %v, assigned %v", offsets, err, c.Assignment())
	}
}

func TestEngineHandsItsPositionToAnAssignment(t *testing.T) {
	t.Parallel()
	c := engineConsumer(t, twoTopics(t), "g", "auto.offset.reset", "latest")
	noFailure(t, c.Assign(client.TopicPartition{Topic: "b"}))
	engineOf(c).AddConsumeTopics("a")
	same(t, poll(t, c, 1), "a0")
	noFailure(t, c.Assign(a0))
	if position, err := c.Position(testwait.Context(t), a0); err != nil || position != 1 {
		t.Errorf("position %d, %v; a commit would skip records", position, err)
	}
	same(t, poll(t, c, 2), "a1", "a2")
}

func TestEngineWarnsOfCallsWithoutEffect(t *testing.T) {
	t.Parallel()
	var log testwait.Log
	c := openConsumer(t, with(twoTopics(t), "group.id", "g", "auto.offset.reset", "earliest", "enable.auto.commit", "false", "max.poll.records", "1"),
		client.Logger(slog.New(slog.NewTextHandler(&log, nil))))
	early := engineOf(c)
	noFailure(t, c.Assign(a0))
	early.SetOffsets(engineOffset(2))
	early.RemoveConsumePartitions(map[string][]int32{"a": {0}})
	same(t, poll(t, c, 1), "a0")
	noFailure(t, c.Unsubscribe(), c.Subscribe([]string{"b"}, client.RebalanceListener{}))
	early.PauseFetchTopics("b")
	same(t, poll(t, c, 1), "b0")
	noFailure(t, early.Ping(testwait.Context(t)), c.Close())
	for _, warning := range []string{"BufferedFetchRecords", "use Seek", "use Assign", "call Engine again"} {
		if n := strings.Count(log.String(), warning); n != 1 {
			t.Errorf("%d warnings with %q:\n%s", n, warning, log.String())
		}
	}
}
