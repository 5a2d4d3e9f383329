package oracle

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// coordinatorPair is a cluster of one Apache Kafka node, which is also the controller, and
// one Barnabas broker. Each internal topic has one partition, whose leader the test picks.
type coordinatorPair struct {
	*kit.Cluster
	t            *testing.T
	apache, ours *kit.Node
	binary       *kit.Barnabas
}

func startCoordinatorPair(t *testing.T) *coordinatorPair {
	c := &coordinatorPair{t: t, binary: buildBarnabas(t)}
	apache, err := kit.InstallApache()
	c.check(err)
	c.Cluster, err = kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{
		Combined: 1, Brokers: 1, Servers: map[int32]kit.Server{2: c.binary},
		Properties: []string{
			"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
			"group.share.session.timeout.ms=600000", "group.share.max.session.timeout.ms=600000",
			"group.streams.session.timeout.ms=600000", "group.streams.max.session.timeout.ms=600000",
		},
	})
	c.check(err)
	c.EndWith(t)
	c.check(c.Start())
	c.apache = c.Node(1)
	c.ours = c.Node(2)
	c.check(c.CreateTopic("t", 2, 2))
	_, err = c.GroupCoordinator("g")
	c.check(err)
	_, err = c.TransactionCoordinator("x")
	c.check(err)
	c.lead("t", 0, c.apache)
	c.lead("t", 1, c.ours)
	return c
}

func (c *coordinatorPair) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *coordinatorPair) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addresses()...), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50*time.Millisecond))...)
	c.check(err)
	c.t.Cleanup(cl.Close)
	return cl
}

// lead makes a node the leader of a partition and waits until both brokers know it.
func (c *coordinatorPair) lead(topic string, partition int32, leader *kit.Node) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	var order kadm.AlterPartitionAssignmentsReq
	order.Assign(topic, partition, []int32{leader.ID, 3 - leader.ID})
	c.check(c.Await(fmt.Sprintf("node %d to lead %s-%d", leader.ID, topic, partition), func() error {
		_, reorderErr := admin.AlterPartitionAssignments(testwait.Context(c.t), order)
		_, electErr := admin.ElectLeaders(testwait.Context(c.t), kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {partition: {}}})
		for _, n := range c.Nodes {
			known, err := n.Partitions()
			if !slices.ContainsFunc(known, func(p kit.Partition) bool { return p.Topic == topic && p.Index == partition && p.Leader == leader.ID }) {
				return errors.Join(fmt.Errorf("node %d knows another leader", n.ID), err, reorderErr, electErr)
			}
		}
		return nil
	}))
}

// awaitCode sends a request to a node until the response has the wanted error code.
func awaitCode[R kmsg.Response](c *coordinatorPair, n *kit.Node, req kmsg.Request, want *kerr.Error, code func(R) int16) (resp R) {
	c.t.Helper()
	c.check(c.Await(fmt.Sprintf("%s at node %d", kmsg.NameForKey(req.Key()), n.ID), func() (err error) {
		resp, err = kit.Request[R](n.Address(), req)
		if err == nil && kerr.TypedErrorForCode(code(resp)) != want {
			err = fmt.Errorf("error code %d in %+v", code(resp), resp)
		}
		return err
	}))
	return resp
}

func TestCoordinatorsWorkAcrossApacheAndOurs(t *testing.T) {
	c := startCoordinatorPair(t)
	for _, version := range []int{1, 2} {
		c.transact(version)
	}
	c.keepOtherGroups()
	c.explainTopic()
	_, err := c.WaitEqualReplicas()
	c.check(err)
}

// transactionalClient returns a producer of a transaction version.
func (c *coordinatorPair) transactionalClient(id string, version int) *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), int16(3+version))
	if version == 1 {
		versions.SetMaxKeyVersion(int16(kmsg.Produce), 11)
		versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
		versions.SetMaxKeyVersion(int16(kmsg.ApiVersions), 2) // hides transaction.version
	}
	return c.client(kgo.TransactionalID(id), kgo.TransactionTimeout(5*time.Minute), kgo.MaxVersions(versions))
}

// commitOffset commits an offset of t-0 in the open transaction, for the group named id.
func (c *coordinatorPair) commitOffset(cl *kgo.Client, id string, version int, offset int64) {
	producer, epoch, err := cl.ProducerID(testwait.Context(c.t))
	c.check(err)
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id}
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID = id
	commit.Group = id
	commit.ProducerID = producer
	commit.ProducerEpoch = epoch
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	try := func() error {
		resp, err := commit.RequestWith(testwait.Context(c.t), cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if version == 1 {
		c.check(c.Await("verification to refuse a group that was not added", func() error {
			if err := try(); !errors.Is(err, kerr.TransactionAbortable) {
				return fmt.Errorf("TxnOffsetCommit: %v", err)
			}
			return nil
		}))
		resp, err := add.RequestWith(testwait.Context(c.t), cl)
		c.check(err)
		c.check(kerr.ErrorForCode(resp.ErrorCode))
	}
	c.check(c.Await("TxnOffsetCommit", try))
}

// transact runs transactions with the transaction coordinator on each kind of broker and
// the group coordinator on the other. One transaction stays open across each hand-over.
func (c *coordinatorPair) transact(version int) {
	id := fmt.Sprint("v", version)
	cl := c.transactionalClient(id, version)
	admin := kadm.NewClient(c.client())
	ends, err := admin.ListEndOffsets(testwait.Context(c.t), "t")
	c.check(err)
	var want []string
	offset := int64(0)
	committed := int64(0)
	begin := func() {
		offset++
		c.check(cl.BeginTransaction())
		value := fmt.Append(nil, offset)
		c.check(cl.ProduceSync(testwait.Context(c.t), &kgo.Record{Partition: 0, Value: value}, &kgo.Record{Partition: 1, Value: value}).FirstErr())
		c.commitOffset(cl, id, version, offset)
	}
	end := func(how kgo.TransactionEndTry) {
		c.check(cl.EndTransaction(testwait.Context(c.t), how))
		if how == kgo.TryCommit {
			want = append(want, fmt.Sprint(offset))
			committed = offset
		}
		c.check(c.Await("the marker of the offsets", func() error {
			offsets, err := admin.FetchOffsets(kadm.RequireStable(testwait.Context(c.t)), id)
			if got, _ := offsets.Lookup("t", 0); err == nil && got.At != committed {
				err = fmt.Errorf("offset %+v, want %d", got, committed)
			}
			return err
		}))
	}
	begin()
	for _, nodes := range [][2]*kit.Node{{c.apache, c.ours}, {c.ours, c.apache}, {c.apache, c.ours}} {
		c.lead("__transaction_state", 0, nodes[0])
		c.lead("__consumer_offsets", 0, nodes[1])
		end(kgo.TryCommit)
		begin()
		end(kgo.TryAbort)
		begin()
	}
	end(kgo.TryCommit)

	for partition, from := range ends["t"] {
		reader := c.client(kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {partition: kgo.NewOffset().At(from.Offset)}}))
		var got []string
		for ctx := testwait.Context(c.t); !slices.Contains(got, want[len(want)-1]); {
			fetches := reader.PollFetches(ctx)
			c.check(fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
		}
		reader.Close()
		if !slices.Equal(got, want) {
			c.t.Errorf("transaction version %d: partition %d has %q, want %q", version, partition, got, want)
		}
	}
}

// keepOtherGroups hands a share group and a streams group to Barnabas and back.
func (c *coordinatorPair) keepOtherGroups() {
	const member = "AAAAAAAAAAAAAAAAAAAAAg"
	c.lead("__consumer_offsets", 0, c.apache)
	find := &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"share:" + member + ":0"}}
	awaitCode(c, c.ours, find, nil, func(r *kmsg.FindCoordinatorResponse) int16 { return r.Coordinators[0].ErrorCode })
	c.lead("__share_group_state", 0, c.apache)

	share := &kmsg.ShareGroupHeartbeatRequest{GroupID: "share", MemberID: member, SubscribedTopicNames: []string{"t"}}
	shareHeartbeat := func() *kmsg.ShareGroupHeartbeatResponse {
		resp := awaitCode(c, c.apache, share, nil, func(r *kmsg.ShareGroupHeartbeatResponse) int16 { return r.ErrorCode })
		share.MemberEpoch = resp.MemberEpoch
		return resp
	}
	c.check(c.Await("an assignment, which needs records in __share_group_state", func() error {
		if a := shareHeartbeat().Assignment; a == nil || len(a.TopicPartitions) == 0 {
			return errors.New("none yet")
		}
		return nil
	}))
	streams := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "streams", MemberID: member, RebalanceTimeoutMillis: 600_000, ProcessID: new("p"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}},
		},
	}
	streamsCode := func(r *kmsg.StreamsGroupHeartbeatResponse) int16 { return r.ErrorCode }
	streams.MemberEpoch = awaitCode(c, c.apache, streams, nil, streamsCode).MemberEpoch
	streams.Topology = nil

	c.lead("__consumer_offsets", 0, c.ours)
	c.lead("__share_group_state", 0, c.ours)
	for _, group := range []string{"share", "streams"} {
		awaitCode(c, c.ours, &kmsg.JoinGroupRequest{
			Group: group, SessionTimeoutMillis: 10_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}, kerr.InconsistentGroupProtocol, func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode })
		awaitCode(c, c.ours, &kmsg.ConsumerGroupHeartbeatRequest{
			Group: group, MemberID: member, RebalanceTimeoutMillis: 10_000, SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}, kerr.GroupIDNotFound, func(r *kmsg.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode })
		awaitCode(c, c.ours, &kmsg.DeleteGroupsRequest{Groups: []string{group}},
			kerr.NonEmptyGroup, func(r *kmsg.DeleteGroupsResponse) int16 { return r.Groups[0].ErrorCode })
	}

	// Both members go on with the epochs that they had.
	c.lead("__share_group_state", 0, c.apache)
	c.lead("__consumer_offsets", 0, c.apache)
	shareHeartbeat()
	awaitCode(c, c.apache, streams, nil, streamsCode)
}

// explainTopic runs topics why, which can report on one of the two partitions.
func (c *coordinatorPair) explainTopic() {
	out, err := exec.CommandContext(testwait.Context(c.t), c.binary.Binary, "topics", "--bootstrap-server", c.apache.Address(), "why", "t").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "t-1 on node 2: offsets 0 to") || !strings.Contains(string(out), "partitions [0]: node 1: it is Apache Kafka") {
		c.t.Errorf("topics why: %v\n%s", err, out)
	}
}
