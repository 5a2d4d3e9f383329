package release

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	batches         = 10 // of each partition
	recordsPerBatch = 4
)

// future is the time of the first record. A producer's state expires some time after
// its last record, so it must lie ahead of any run of this test.
var future = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// runWorkload writes one of everything that a data directory can hold.
func runWorkload(t *testing.T, node *kit.Node) {
	cl := newClient(t, node.Address())
	admin := kadm.NewClient(cl)
	for topic, codec := range map[string]kgo.CompressionCodec{
		"plain": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	} {
		createTopic(t, admin, topic, 1, "segment.ms=2500")
		writeBatches(t, node, topic, codec)
	}
	writeCompacted(t, node, admin)
	deleteSome(t, node, admin)
	alterConfigs(t, cl)
	joinGroups(t, cl)
	createTopic(t, admin, "transactions", 2)
	writeTransaction(t, node, "committed", 10, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryCommit) })
	writeTransaction(t, node, "aborted", 20, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryAbort) })
	writeTransaction(t, node, "open", 30, nil)
}

func createTopic(t *testing.T, admin *kadm.Client, topic string, partitions int32, settings ...string) {
	configs := map[string]*string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		configs[key] = &value
	}
	_, err := admin.CreateTopic(t.Context(), partitions, 1, configs, topic)
	check(t, err)
}

// writeBatches writes batches a second apart by their timestamps, so segment.ms
// decides the number of segments. Keys repeat, and some values are null.
func writeBatches(t *testing.T, node *kit.Node, topic string, codec kgo.CompressionCodec) {
	cl := newClient(t, node.Address(), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range batches * recordsPerBatch {
		r := &kgo.Record{
			Topic: topic, Key: fmt.Append(nil, "key-", i%13), Value: []byte(strings.Repeat(fmt.Sprint(topic, i), 20)),
			Timestamp: future.Add(time.Duration(i) * time.Second / recordsPerBatch),
		}
		if i%7 == 0 {
			r.Value = nil
			r.Headers = []kgo.RecordHeader{{Key: "reason", Value: []byte("deleted")}}
		}
		cl.Produce(t.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
		if (i+1)%recordsPerBatch == 0 {
			check(t, cl.Flush(t.Context()))
		}
	}
}

// writeCompacted leaves a topic whose first segments are compacted.
func writeCompacted(t *testing.T, node *kit.Node, admin *kadm.Client) {
	createTopic(t, admin, "compacted", 1, "segment.ms=2500", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01")
	writeBatches(t, node, "compacted", kgo.Lz4Compression())
	cl := newClient(t, node.Address())
	topics, err := admin.ListTopics(t.Context(), "compacted")
	check(t, err)
	testwait.NoError(t, "compaction", func() error {
		records, err := fetchAll(t.Context(), cl, topics["compacted"], 0, span{start: 0, end: batches * recordsPerBatch}, kgo.ReadUncommitted())
		if err == nil && len(records) > 13+recordsPerBatch {
			err = fmt.Errorf("%d records are left", len(records))
		}
		return err
	})
}

// deleteSome deletes records and a topic, and adds partitions.
func deleteSome(t *testing.T, node *kit.Node, admin *kadm.Client) {
	createTopic(t, admin, "trimmed", 1, "segment.ms=2500")
	writeBatches(t, node, "trimmed", kgo.NoCompression())
	trim(t, admin, "trimmed", 17)
	added, err := admin.CreatePartitions(t.Context(), 1, "trimmed")
	check(t, err)
	check(t, added.Error())
	createTopic(t, admin, "deleted", 1)
	writeBatches(t, node, "deleted", kgo.NoCompression())
	_, err = admin.DeleteTopic(t.Context(), "deleted")
	check(t, err)
}

// trim deletes the records of partition 0 below an offset.
func trim(t *testing.T, admin *kadm.Client, topic string, offset int64) {
	var below kadm.Offsets
	below.AddOffset(topic, 0, offset, -1)
	deleted, err := admin.DeleteRecords(t.Context(), below)
	check(t, err)
	check(t, deleted.Error())
}

// configured are the resources beside topics that have a dynamic configuration.
var configured = []struct {
	kind             kmsg.ConfigResourceType
	name, key, value string
}{
	{kmsg.ConfigResourceTypeBroker, "", "message.max.bytes", "2000000"},
	{kmsg.ConfigResourceTypeBroker, "1", "max.connections.per.ip", "5000"},
	{kmsg.ConfigResourceTypeGroupConfig, "modern", "consumer.heartbeat.interval.ms", "6000"},
	{kmsg.ConfigResourceTypeClientMetrics, "all", "interval.ms", "60000"},
}

func alterConfigs(t *testing.T, cl *kgo.Client) {
	altered, err := kadm.NewClient(cl).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("500000")}}, "gzip")
	check(t, err)
	check(t, altered[0].Err)
	for _, c := range configured {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: c.kind, ResourceName: c.name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.key, Value: &c.value}},
		}}
		resp, err := req.RequestWith(t.Context(), cl)
		check(t, err)
		check(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	}
}

// joinGroups leaves a group without members, and one of each protocol with a member
// that owns partitions. All three have offsets.
func joinGroups(t *testing.T, cl *kgo.Client) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "gzip", At: 7, LeaderEpoch: 0, Metadata: "seven"})
	offsets.Add(kadm.Offset{Topic: "zstd", At: 40, LeaderEpoch: -1})
	for _, group := range []string{"empty", "classic", "modern"} {
		testwait.NoError(t, "the commit of the offsets", func() error { return kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets) })
	}

	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"gzip"}}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group = "classic"
	join.InstanceID = new("instance")
	join.ProtocolType = "consumer"
	join.SessionTimeoutMillis = 1_800_000
	join.RebalanceTimeoutMillis = 60_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	joined, err := join.RequestWith(t.Context(), cl)
	check(t, err)
	check(t, kerr.ErrorForCode(joined.ErrorCode))
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "gzip", Partitions: []int32{0}}}}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group = "classic"
	sync.Generation = joined.Generation
	sync.MemberID = joined.MemberID
	sync.InstanceID = join.InstanceID
	sync.ProtocolType = joined.ProtocolType
	sync.Protocol = joined.Protocol
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}
	synced, err := sync.RequestWith(t.Context(), cl)
	check(t, err)
	check(t, kerr.ErrorForCode(synced.ErrorCode))

	beat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	beat.Group = "modern"
	beat.MemberID = "member"
	beat.RebalanceTimeoutMillis = 60_000
	beat.SubscribedTopicNames = []string{"gzip", "trimmed"}
	beat.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	testwait.NoError(t, "the member's assignment", func() error {
		resp, err := beat.RequestWith(t.Context(), cl)
		if err != nil {
			return err
		}
		beat.MemberEpoch = resp.MemberEpoch
		if resp.Assignment == nil || len(resp.Assignment.Topics) != 2 {
			return fmt.Errorf("the member has no assignment: %+v", resp)
		}
		return nil
	})
}

// writeTransaction writes three records to each of two partitions and an offset of
// the group "pipeline". Without end the transaction stays open.
func writeTransaction(t *testing.T, node *kit.Node, id string, offset int64, end func(*kgo.Client) error) {
	cl := newClient(t, node.Address(), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(t, cl.BeginTransaction())
	for i := range int32(6) {
		r := &kgo.Record{Topic: "transactions", Partition: i % 2, Value: fmt.Append(nil, id, i), Timestamp: future}
		check(t, cl.ProduceSync(t.Context(), r).FirstErr())
	}
	admin := kadm.NewClient(cl)
	topics, err := admin.ListTopics(t.Context(), "plain")
	check(t, err)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID = id
	req.Group = "pipeline"
	req.ProducerID, req.ProducerEpoch, err = cl.ProducerID(t.Context())
	check(t, err)
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "plain", TopicID: topics["plain"].ID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1, Metadata: &id}}}}
	resp, err := req.RequestWith(t.Context(), cl)
	check(t, err)
	check(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	if end == nil {
		return
	}
	check(t, end(cl))
	testwait.NoError(t, "the end of the transaction", func() error {
		described, err := admin.DescribeTransactions(t.Context(), id)
		if err == nil && !strings.HasPrefix(described[id].State, "Complete") {
			err = fmt.Errorf("transaction %s is %s", id, described[id].State)
		}
		return err
	})
}
