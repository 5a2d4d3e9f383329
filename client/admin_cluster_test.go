package client_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func openAdmin(t *testing.T, properties client.Properties) *client.Admin {
	t.Helper()
	admin, err := client.NewAdmin(properties)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wantAdminError(t, admin.Close(), nil) })
	return admin
}

// wantAdminError ends the test unless err is or wraps want.
func wantAdminError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// awaitPartition waits until every listed broker reports the wanted leader and replicas.
func awaitPartition(t *testing.T, admin *client.Admin, tp client.TopicPartition, leader int32, replicas ...int32) {
	t.Helper()
	testwait.NoError(t, fmt.Sprintf("leader %d and replicas %v of %s", leader, replicas, tp), func() error {
		for range 8 { // requests rotate over the brokers
			topics, err := admin.DescribeTopics(testwait.Context(t), tp.Topic)
			partitions := topics[tp.Topic].Partitions
			if len(partitions) <= int(tp.Partition) || partitions[tp.Partition].Leader != leader || !slices.Equal(partitions[tp.Partition].Replicas, replicas) {
				return fmt.Errorf("got %+v, %v", partitions, err)
			}
		}
		return nil
	})
}

func TestAdminSeesChangesOfOtherClientsAtOnce(t *testing.T) {
	node := testnode.Start(t, testnode.AutoCreateTopics(), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
	admin := newAdmin(t, node)
	other := newAdmin(t, node)
	ctx := testwait.Context(t)
	_, err1 := admin.ListTopics(ctx)
	_, err2 := admin.DescribeTopics(ctx, "a", "b")
	_, err3 := admin.ListOffsets(ctx, client.LatestOffset, a0)
	wantAdminError(t, errors.Join(err1, err2, err3, other.DeleteTopics(ctx, "b"), other.CreatePartitions(ctx, client.NewPartitions{Topic: "a", Total: 2})), nil)
	a1 := client.TopicPartition{Topic: "a", Partition: 1}
	awaitPartition(t, other, a1, 1, 1)

	if names, err := admin.ListTopics(ctx); err != nil || !slices.Equal(names, []string{"a"}) {
		t.Errorf("ListTopics: %v, %v", names, err)
	}
	if topics, err := admin.DescribeTopics(ctx, "a", "b"); !errors.Is(err, client.ErrUnknownTopic) || len(topics) != 1 || len(topics["a"].Partitions) != 2 {
		t.Errorf("DescribeTopics: %v, %v", topics, err)
	}
	if offsets, err := admin.ListOffsets(ctx, client.LatestOffset, a1); err != nil || len(offsets) != 1 {
		t.Errorf("ListOffsets: %v, %v", offsets, err)
	}
}

func TestValidateOnlyChangesNothing(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	admin, ctx := newAdmin(t, node), testwait.Context(t)
	check := admin.ValidateOnly()
	segment := func(ms string) client.ConfigChanges {
		return client.ConfigChanges{client.TopicConfigs("a"): {client.Set("segment.ms", ms)}}
	}
	state := func() string {
		names, err1 := admin.ListTopics(ctx)
		topics, err2 := admin.DescribeTopics(ctx, "a")
		described, err3 := admin.DescribeConfigs(ctx, client.TopicConfigs("a"))
		configs := map[string]string{}
		for _, e := range described[client.TopicConfigs("a")] {
			configs[e.Name] = e.Value
		}
		features, err4 := admin.DescribeFeatures(ctx)
		wantAdminError(t, errors.Join(err1, err2, err3, err4), nil)
		return fmt.Sprint(names, topics, configs, features)
	}
	before := state()
	wantAdminError(t, check.CreateTopics(ctx, client.NewTopic{Name: "new"}), nil)
	wantAdminError(t, check.CreateTopics(ctx, client.NewTopic{Name: "a"}), client.ErrTopicExists)
	wantAdminError(t, check.CreatePartitions(ctx, client.NewPartitions{Topic: "a", Total: 3}), nil)
	wantAdminError(t, check.CreatePartitions(ctx, client.NewPartitions{Topic: "a", Total: 1}), kerr.InvalidPartitions)
	wantAdminError(t, check.AlterConfigs(ctx, segment("7000")), nil)
	wantAdminError(t, check.AlterConfigs(ctx, segment("x")), kerr.InvalidConfig)
	wantAdminError(t, check.UpdateFeatures(ctx, client.SafeDowngrade, map[string]int16{"group.version": 0}), nil)
	wantAdminError(t, check.UpdateFeatures(ctx, client.Upgrade, map[string]int16{"group.version": 99}), kerr.InvalidUpdateVersion)
	if after := state(); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
}

func TestConfigsInBulkSucceedOrFailAlone(t *testing.T) {
	node := testnode.Start(t, testnode.AutoCreateTopics(), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
	admin, ctx := newAdmin(t, node), testwait.Context(t)
	a := client.TopicConfigs("a")
	b := client.TopicConfigs("b")
	gone := client.TopicConfigs("gone")
	broker := client.BrokerConfigs("1")
	err := admin.AlterConfigs(ctx, client.ConfigChanges{
		a: {client.Set("segment.ms", "7000")}, b: {client.Set("segment.ms", "x")}, broker: {client.Set("log.roll.ms", "9000")}})
	if failed, _ := errors.AsType[*client.ResourceError](err); !errors.Is(err, kerr.InvalidConfig) || failed.Resource != b.String() {
		t.Fatal(err)
	}
	described, err := admin.DescribeConfigs(ctx, a, b, gone, broker, client.BrokerConfigs("one"))
	if !errors.Is(err, client.ErrUnknownTopic) || !errors.Is(err, kerr.InvalidRequest) || len(described) != 3 {
		t.Fatalf("%d resources, %v", len(described), err)
	}
	for resource, want := range map[client.ConfigResource]string{a: "7000 segment.ms", b: "9000 log.roll.ms"} {
		c := described[resource][slices.IndexFunc(described[resource], func(c client.ConfigEntry) bool { return c.Name == "segment.ms" })]
		if got := c.Value + " " + c.Synonyms[0].Name; got != want {
			t.Errorf("%s: %s, want %s", resource, got, want)
		}
	}
}

func TestListOffsetsStopsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0")
	admin := newAdmin(t, node)
	producer := newTransactional(t, node)
	ctx := testwait.Context(t)
	wantAdminError(t, producer.BeginTransaction(), nil)
	_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Timestamp: time.Now().Add(time.Minute)})
	wantAdminError(t, err, nil)
	for spec, want := range map[client.OffsetSpec]int64{{}: 0, client.LatestOffset: 2, client.LatestOffset.ReadCommitted(): 1, client.MaxTimestampOffset: 1} {
		if offsets, err := admin.ListOffsets(ctx, spec, a0); err != nil || !maps.Equal(offsets, map[client.TopicPartition]int64{a0: want}) {
			t.Errorf("%+v: %v, %v; want %d", spec, offsets, err, want)
		}
	}
	wantAdminError(t, producer.AbortTransaction(ctx), nil)
}

// TestAdminWhileABrokerIsDown has a-0 on broker 1 only, a-1 on broker 3 only, and b-0 on both.
func TestAdminWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, testnode.AutoCreateTopics(), kafkatest.Config("auto.leader.rebalance.enable", "false"), kafkatest.Config("min.insync.replicas", "1"))
	admin := newAdmin(t, cluster.Node(1))
	ctx := testwait.Context(t)
	a1 := client.TopicPartition{Topic: "a", Partition: 1}
	b0 := client.TopicPartition{Topic: "b"}
	gone := client.TopicPartition{Topic: "gone"}
	wantAdminError(t, admin.CreateTopics(ctx, client.NewTopic{Name: "a", Assignments: [][]int32{{1}}}, client.NewTopic{Name: "b", Assignments: [][]int32{{3, 1}}}), nil)
	wantAdminError(t, admin.CreatePartitions(ctx, client.NewPartitions{Topic: "a", Total: 2, Assignments: [][]int32{{3}}}), nil)
	awaitPartition(t, admin, a1, 3, 3)
	wantAdminError(t, cluster.Node(3).Stop(), nil)
	awaitPartition(t, admin, a1, -1, 3)

	testPartialResults(t, openAdmin(t, with(cluster.Node(1), "default.api.timeout.ms", "3000")), a0, a1, gone)

	elected, err := admin.ElectLeaders(ctx, client.PreferredElection, a0, b0, gone)
	if !maps.Equal(elected, map[client.TopicPartition]bool{a0: false}) || !errors.Is(err, kerr.PreferredLeaderNotAvailable) || !errors.Is(err, client.ErrUnknownTopic) {
		t.Errorf("ElectLeaders: %v, %v", elected, err)
	}
	_, err = admin.ElectAllLeaders(ctx, client.UncleanElection)
	wantAdminError(t, err, kerr.EligibleLeadersNotAvailable)
	testReassignmentToStoppedBroker(t, admin)

	listed := make(chan error, 1)
	go func() {
		_, err := admin.ListOffsets(ctx, client.LatestOffset, a1)
		listed <- err
	}()
	wantAdminError(t, errors.Join(cluster.Node(3).Restart(), <-listed), nil)
	testwait.Until(t, "broker 3 to be in the ISR again and elected", func() bool {
		elected, _ := admin.ElectAllLeaders(testwait.Context(t), client.PreferredElection)
		return elected[b0]
	})
	awaitPartition(t, admin, b0, 3, 3, 1)
}

// testPartialResults runs its calls concurrently, because each waits for the whole timeout.
func testPartialResults(t *testing.T, admin *client.Admin, healthy, leaderless, missing client.TopicPartition) {
	ctx := testwait.Context(t)
	check := func(offsets map[client.TopicPartition]int64, err error) {
		text := fmt.Sprint(err)
		if _, ok := offsets[healthy]; !ok || len(offsets) != 1 || !strings.Contains(text, leaderless.String()+": REQUEST_TIMED_OUT") ||
			!strings.Contains(text, "LEADER_NOT_AVAILABLE") || !strings.Contains(text, missing.String()+": UNKNOWN_TOPIC_OR_PARTITION") {
			t.Errorf("%v, %v", offsets, err)
		}
	}
	var running sync.WaitGroup
	running.Go(func() { check(admin.ListOffsets(ctx, client.LatestOffset, healthy, leaderless, missing)) })
	running.Go(func() {
		check(admin.DeleteRecords(ctx, map[client.TopicPartition]int64{healthy: 0, leaderless: 0, missing: 0}))
	})
	if dirs, err := admin.DescribeLogDirs(ctx, 3, 1); len(dirs) != 1 || dirs[0].Broker != 1 || !errors.Is(err, client.ErrTimeout) {
		t.Errorf("%v, %v", dirs, err)
	}
	running.Wait()
}

// testReassignmentToStoppedBroker moves a-0 from broker 1 to broker 3, which cannot finish.
func testReassignmentToStoppedBroker(t *testing.T, admin *client.Admin) {
	ctx := testwait.Context(t)
	move := func(options client.ReassignmentOptions, replicas ...int32) error {
		return admin.AlterPartitionReassignments(ctx, map[client.TopicPartition][]int32{a0: replicas}, options)
	}
	wantAdminError(t, move(client.ReassignmentOptions{KeepReplicationFactor: true}, 1, 3), kerr.InvalidReplicationFactor)
	wantAdminError(t, move(client.ReassignmentOptions{KeepReplicationFactor: true}, 3), nil)
	wantAdminError(t, move(client.ReassignmentOptions{}), kerr.InvalidReplicaAssignment) // and does not cancel
	if running, err := admin.ListPartitionReassignments(ctx); err != nil || fmt.Sprint(running) != "map[a-0:{[3 1] [3] [1]}]" {
		t.Errorf("%v, %v", running, err)
	}
	wantAdminError(t, admin.CancelPartitionReassignments(ctx, a0), nil)
	wantAdminError(t, admin.CancelPartitionReassignments(ctx, a0), kerr.NoReassignmentInProgress)
}

func TestAdminOnControllersFollowsTheActiveOne(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1))
	ctx := testwait.Context(t)
	request := kmsg.NewPtrDescribeQuorumRequest()
	request.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.ClusterMetadataTopic, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	raw, _, err := client.New(client.ForAdmin, with(cluster.Node(1)))
	wantAdminError(t, err, nil)
	quorum, err := request.RequestWith(ctx, raw)
	raw.Close()
	wantAdminError(t, err, nil)
	var addresses []string
	for _, n := range quorum.Nodes {
		addresses = append(addresses, fmt.Sprintf("CONTROLLER://%s:%d", n.Listeners[0].Host, n.Listeners[0].Port))
	}
	properties := client.Properties{"bootstrap.controllers": strings.Join(addresses, ",")}
	admin := openAdmin(t, properties)

	described, err := admin.DescribeCluster(ctx)
	if err != nil || len(described.Nodes) == 0 || described.ID == "" {
		t.Fatalf("%+v, %v", described, err)
	}
	_, err = admin.ListTopics(ctx)
	wantAdminError(t, err, kerr.UnsupportedEndpointType)
	wantAdminError(t, admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs("a"): {client.Set("segment.ms", "7000")}}), nil)
	wantAdminError(t, cluster.Node(cluster.Controller()).Stop(), nil)
	wantAdminError(t, admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs("a"): {client.Set("segment.ms", "8000")}}), nil)
	resource := client.TopicConfigs("a")
	configs, err := admin.DescribeConfigs(ctx, resource)
	if !slices.ContainsFunc(configs[resource], func(e client.ConfigEntry) bool { return e.Name == "segment.ms" && e.Value == "8000" }) {
		t.Errorf("%v, %v", configs[resource], err)
	}
	wantAdminError(t, admin.Close(), nil)
	_, err = admin.ListPartitionReassignments(ctx)
	wantAdminError(t, err, client.ErrClosed)

	properties["bootstrap.servers"] = cluster.Node(1).Addr()
	if _, err := client.NewAdmin(properties); err == nil {
		t.Error("both kinds of bootstrap addresses are accepted")
	}
}
