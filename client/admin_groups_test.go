package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func noFailure(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func failsWith(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func quietAdmin(t *testing.T, properties client.Properties, engine ...kgo.Opt) *client.Admin {
	t.Helper()
	admin, err := client.NewAdmin(properties, client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(engine...))
	noFailure(t, err)
	t.Cleanup(func() { noFailure(t, admin.Close()) })
	return admin
}

// openTransaction leaves a transaction open with one record in a-0.
func openTransaction(t *testing.T, servers, id string) *client.Producer {
	t.Helper()
	ctx := testwait.Context(t)
	p := newProducer(t, client.Properties{"bootstrap.servers": servers, "transactional.id": id, "transaction.timeout.ms": "20000"})
	noFailure(t, p.InitTransactions(ctx), p.BeginTransaction())
	p.Send(ctx, client.ProducerRecord{Topic: "a", Value: []byte("v")}, nil)
	noFailure(t, p.Flush(ctx))
	return p
}

func TestGroupOffsetsAreListedDespiteAPendingCommit(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	admin := quietAdmin(t, with(node))
	ctx := testwait.Context(t)
	before := client.Offsets{a0: {Offset: 1, LeaderEpoch: new(int32(0)), Metadata: "m"}}
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "g", before)) // The coordinator does not exist yet.
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "h", client.Offsets{a0: client.At(2)}))
	p := openTransaction(t, node.Addr(), "tx")
	noFailure(t, p.SendOffsetsToTransaction(ctx, client.Offsets{a0: client.At(5)}, client.GroupMetadata{GroupID: "g", GenerationID: -1}))

	want := map[string]client.Offsets{"g": before, "h": {a0: client.At(2)}, "none": {}}
	old := quietAdmin(t, with(node), kgo.MaxVersions(kversion.V2_8_0())) // one group a request
	for _, admin := range []*client.Admin{admin, old} {
		if got, err := admin.ListOffsetsOfGroups(ctx, "g", "h", "none", "g"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
		if got, err := admin.DescribeConsumerGroups(ctx, "g", "h"); err != nil || got["h"].State != "Empty" {
			t.Errorf("got %v, %v", got, err)
		}
	}
	noFailure(t, p.AbortTransaction(ctx))
}

func TestGroupCallsFollowARecreatedTopic(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, testnode.AutoCreateTopics(), kafkatest.Topic("a", 1))
	admin := quietAdmin(t, with(node))
	other := quietAdmin(t, with(node))
	ctx := testwait.Context(t)
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a0: client.At(1)}))
	_, err := admin.DescribeProducers(ctx, a0)
	noFailure(t, err, other.DeleteTopics(ctx, "a"))
	failsWith(t, admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a0: client.At(1)}), client.ErrUnknownTopic)
	noFailure(t, other.CreateTopics(ctx, client.NewTopic{Name: "a", Partitions: 2}))

	a1 := client.TopicPartition{Topic: "a", Partition: 1}
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a1: client.At(4)}))
	offsets, err := admin.ListConsumerGroupOffsets(ctx, "g")
	if err != nil || offsets[a1].Offset != 4 {
		t.Errorf("%v, %v", offsets, err)
	}
	_, err = admin.DescribeProducers(ctx, a1)
	noFailure(t, err)
}

func TestGroupsAreFilteredAndMembersRemoved(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	admin := quietAdmin(t, with(node))
	ctx := testwait.Context(t)
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "idle", client.Offsets{a0: client.At(0)}))
	for group, instance := range map[string]string{"static": "one", "dynamic": ""} {
		properties := with(node, "group.id", group)
		if instance != "" {
			properties["group.instance.id"] = instance
		}
		m, err := groupmember.Start(groupmember.Config{Properties: properties, ProtocolType: "connect",
			Assign: func(_ context.Context, g groupmember.Group) (map[string][]byte, error) {
				return map[string][]byte{g.LeaderID: []byte("opaque")}, nil
			}})
		noFailure(t, err)
		(<-m.Events()).(groupmember.Rebalance).Join(groupmember.Protocol{Name: "p"})
		_ = (<-m.Events()).(groupmember.Assigned)
		noFailure(t, m.Close(ctx, groupmember.Remain))
	}
	for want, filter := range map[string]client.GroupFilter{
		"[{dynamic Classic connect Stable} {static Classic connect Stable}]": {States: []string{"stable"}, Types: []string{"CLASSIC"}},
		"[{idle Classic  Empty}]": {Protocols: []string{""}},
		"[]":                      {Types: []string{"Consumer"}},
	} {
		got, err := admin.ListGroups(ctx, filter)
		slices.SortFunc(got, func(x, y client.GroupListing) int { return strings.Compare(x.GroupID, y.GroupID) })
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%+v: %v, %v", filter, got, err)
		}
	}
	described, err := admin.DescribeConsumerGroups(ctx, "static", "dynamic", "none")
	failsWith(t, err, client.ErrUnknownGroup)
	failsWith(t, admin.RemoveMembersFromConsumerGroup(ctx, "static", "", client.MemberDescription{InstanceID: "two"}), client.ErrUnknownMember)
	noFailure(t, admin.RemoveMembersFromConsumerGroup(ctx, "static", "scaled down", client.MemberDescription{InstanceID: "one"}),
		admin.RemoveMembersFromConsumerGroup(ctx, "dynamic", "", described["dynamic"].Members...),
		admin.DeleteConsumerGroups(ctx, "static", "dynamic"))
}

func TestFencingUsesTheRequestTimeoutAndAborts(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Config("transaction.max.timeout.ms", "20000"))
	admin := quietAdmin(t, with(node, "request.timeout.ms", "12345"))
	ctx := testwait.Context(t)
	noFailure(t, admin.FenceProducers(ctx, "idle"), quietAdmin(t, with(node)).FenceProducers(ctx, "capped"))
	p := openTransaction(t, node.Addr(), "busy")
	for _, filter := range []client.TransactionFilter{{States: []string{"Ongoing"}}, {IDPattern: "b.*"}} {
		if got, err := admin.ListTransactions(ctx, filter); err != nil || len(got) != 1 || got[0].TransactionalID != "busy" {
			t.Errorf("%+v: %v, %v", filter, got, err)
		}
	}
	_, err := admin.ListTransactions(ctx, client.TransactionFilter{States: []string{"Open"}})
	failsWith(t, err, kerr.InvalidRequest)
	_, err = quietAdmin(t, with(node), kgo.MaxVersions(kversion.V3_0_0())).ListTransactions(ctx, client.TransactionFilter{LongerThan: new(time.Hour)})
	failsWith(t, err, client.ErrUnsupportedVersion)

	noFailure(t, admin.FenceProducers(ctx, "busy"))
	described, err := admin.DescribeTransactions(ctx, "idle", "capped", "busy")
	if err != nil || described["idle"].Timeout != 12345*time.Millisecond || described["capped"].Timeout != 15*time.Second || described["busy"].State != "Empty" {
		t.Errorf("%+v, %v", described, err)
	}
	errorIs(t, p.CommitTransaction(ctx), client.IsFatal, "a fenced producer")
}

func TestGroupAndTransactionCallsSurviveACrash(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1))
	servers := strings.Join(cluster.Addrs(), ",")
	admin := quietAdmin(t, client.Properties{"bootstrap.servers": servers})
	ctx := testwait.Context(t)
	noFailure(t, admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a0: client.At(3)}))
	openTransaction(t, servers, "tx")
	for _, topic := range []string{kafka.ConsumerOffsetsTopic, "__transaction_state", "a"} {
		ctx := testwait.Context(t)
		node := cluster.Node(cluster.Leader(topic, 0))
		noFailure(t, node.Crash())
		groups, err1 := admin.ListGroups(ctx, client.GroupFilter{})
		offsets, err2 := admin.ListConsumerGroupOffsets(ctx, "g")
		transactions, err3 := admin.ListTransactions(ctx, client.TransactionFilter{})
		producers, err4 := admin.DescribeProducers(ctx, a0)
		noFailure(t, err1, err2, err3, err4, admin.FenceProducers(ctx, "tx"), node.Restart())
		if len(groups) != 1 || offsets[a0].Offset != 3 || len(transactions) != 1 || len(producers) != 1 {
			t.Fatalf("without the leader of %s: %v %v %v %v", topic, groups, offsets, transactions, producers)
		}
		testwait.Until(t, "all replicas to be in sync", func() bool {
			topics, err := admin.DescribeTopics(ctx, kafka.ConsumerOffsetsTopic, "__transaction_state", "a")
			noFailure(t, err)
			synced := true
			for _, d := range topics {
				synced = synced && len(d.Partitions[0].InSync) == 3
			}
			return synced
		})
	}
}

func TestAnUnavailableCoordinatorFailsOnlyItsGroups(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1),
		kafkatest.Config("offsets.topic.num.partitions", "3"), kafkatest.Config("offsets.topic.replication.factor", "1"))
	servers := strings.Join(cluster.Addrs(), ",")
	ctx := testwait.Context(t)
	groups := []string{"a", "b", "c"} // one for each partition
	for _, group := range groups {
		noFailure(t, quietAdmin(t, client.Properties{"bootstrap.servers": servers}).AlterConsumerGroupOffsets(ctx, group, client.Offsets{a0: client.At(1)}))
	}
	noFailure(t, cluster.Node(cluster.Leader(kafka.ConsumerOffsetsTopic, int(kafka.CoordinatorPartition("b", 3)))).Stop())
	offsets, err := quietAdmin(t, client.Properties{"bootstrap.servers": servers, "default.api.timeout.ms": "2500"}).ListOffsetsOfGroups(ctx, groups...)
	failsWith(t, err, client.ErrTimeout)
	if len(offsets) != 2 || !strings.HasPrefix(err.Error(), "group b: ") || !strings.Contains(err.Error(), "COORDINATOR_NOT_AVAILABLE") {
		t.Errorf("%v, %v", offsets, err)
	}
}
