package importer

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// load imports a record at each offset into a partition of "a", whose end must be 0.
func (c *target) load(partition int32, offsets ...kafka.Offset) {
	c.t.Helper()
	id := kafka.TopicPartition{Topic: "a", Partition: partition}
	i := must(Open(c.ctx, c.Cluster, []kafka.TopicPartition{id}))
	defer i.Close()
	if end := i.Ends()[id]; end != 0 {
		c.t.Fatalf("partition %d ends at %d before its load", partition, end)
	}
	check(c.t, i.Append(c.ctx, id, batchOf(10, offsets...)))
	check(c.t, i.Flush(c.ctx))
}

// deleteRecords raises the log start of partition 0 of "a". A followed topic allows that only to ClientID.
func (c *target) deleteRecords(start int64) {
	admin := must(client.NewAdmin(c.properties(client.Properties{"client.id": ClientID}), discardLogs))
	must(admin.DeleteRecords(c.ctx, map[client.TopicPartition]int64{{Topic: "a"}: start}))
	check(c.t, admin.Close())
}

func (c *target) describe(partition int32) *kmsg.MetadataResponseTopicPartition {
	return topicsOf(must(c.Conn.Metadata(c.ctx, []string{"a"})))["a"].partitions[partition]
}

func TestResetReachesAReplicaThatReturnsAfterTheRelease(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	c := connectTo(t, cluster.Addrs()...)
	if ok, err := Supported(c.ctx, c.Cluster); !ok || err != nil {
		t.Fatalf("follows: %t, %v", ok, err)
	}
	c.hold(2, 3, map[string]string{kafka.RestoreFollowsKey: "source", "min.insync.replicas": "2"}).Close()
	c.load(0, 100, 200)
	c.load(1, 7, 8)
	c.deleteRecords(150)
	absent := c.describe(0).Replicas[0]
	check(t, cluster.Node(int(absent)).Crash())

	for range 2 {
		check(t, Reset(c.ctx, c.Cluster, partitionsOf("a", 1)))
		c.load(0, 1, 3)
	}
	c.release()
	check(t, cluster.Node(int(absent)).Restart())
	testwait.Until(t, "the leadership of the replica that was absent", func() bool {
		request := kmsg.NewPtrElectLeadersRequest()
		must(request.RequestWith(c.ctx, adminconn.Route(c.Conn.Any)))
		return c.describe(0).Leader == absent
	})
	for partition, want := range [][]kafka.Offset{{1, 3}, {7, 8}} {
		if got := c.read(int32(partition), want[1]+1); !slices.Equal(got, want) {
			t.Errorf("partition %d has %v, want %v", partition, got, want)
		}
	}
}

func TestOnlyARestoringAndFollowedTopicIsReset(t *testing.T) {
	t.Parallel()
	c := connectTo(t, testnode.Start(t).Addr())
	c.hold(1, 1, map[string]string{kafka.RestoreLeaderEpochKey: "40"}).Close()
	c.load(0, 5)
	if err := Reset(c.ctx, c.Cluster, partitionsOf("a", 1)); !errors.Is(err, ErrNotFollowed) {
		t.Fatalf("a topic that is only restoring: %v", err)
	}
	check(t, c.Admin.AlterConfigs(c.ctx, client.ConfigChanges{client.TopicConfigs("a"): {client.Set(kafka.RestoreFollowsKey, "source")}}))
	check(t, Reset(c.ctx, c.Cluster, partitionsOf("a", 1)))
	c.load(0, 2)

	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a"}}
	testwait.Equal(t, "the described keys", kafka.RestoreFollowsKey+" "+TopicKey, func() string {
		var own []string
		for _, entry := range must(describe.RequestWith(c.ctx, adminconn.Route(c.Conn.Any))).Resources[0].Configs {
			if strings.HasPrefix(entry.Name, "barnabas.") {
				own = append(own, entry.Name)
			}
		}
		return strings.Join(slices.Sorted(slices.Values(own)), " ")
	})

	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 2}}
	check(t, adminconn.ResponseError(must(grow.RequestWith(c.ctx, adminconn.Route(c.Conn.Any))).Topics[0].ErrorCode, nil))
	c.load(1, 9)
	if epoch := c.describe(1).LeaderEpoch; epoch < 40 {
		t.Errorf("an added partition begins in epoch %d", epoch)
	}

	c.release()
	if err := Reset(c.ctx, c.Cluster, partitionsOf("a", 1)); !errors.Is(err, ErrNotFollowed) {
		t.Fatalf("a released topic: %v", err)
	}
	if got := c.read(0, 3); !slices.Equal(got, []kafka.Offset{2}) {
		t.Errorf("got %v", got)
	}
}

func TestLeadersFromBeforeAResetAreIgnored(t *testing.T) {
	t.Parallel()
	c := connectTo(t, testnode.Start(t).Addr())
	c.hold(1, 1, map[string]string{kafka.RestoreFollowsKey: "source"}).Close()
	check(t, Reset(c.ctx, c.Cluster, partitionsOf("a", 1)))
	conn := must(connect(c.Cluster))
	defer conn.Close()
	describe := func() topic { return topicsOf(must(conn.Metadata(c.ctx, []string{"a"})))["a"] }
	id := kafka.TopicIDPartition{ID: describe().id, Topic: "a"}
	if epoch := c.ResetEpochs.Of(id); epoch != 1 || describe().partitions[0].Leader < 0 {
		t.Fatalf("the reset is remembered with epoch %d, and the leader is %d", epoch, describe().partitions[0].Leader)
	}
	c.ResetEpochs.Set(id, 2) // the broker's metadata is now older than the reset
	if leader := describe().partitions[0].Leader; leader >= 0 {
		t.Errorf("broker %d is taken for the leader", leader)
	}
}

func TestTieredPartitionIsResetAndThenUploaded(t *testing.T) {
	t.Parallel()
	c := connectTo(t, testnode.Start(t, kafkatest.Tiered(t.TempDir()), testnode.Retention()).Addr())
	c.hold(1, 1, map[string]string{kafka.RestoreFollowsKey: "source", "remote.storage.enable": "true", "local.retention.bytes": "0"}).Close()
	id := client.TopicPartition{Topic: "a"}
	c.load(0, 100, 200)
	c.deleteRecords(201)
	testwait.Equal(t, "the size of the log", 0, func() int64 {
		request := kmsg.NewPtrDescribeLogDirsRequest()
		request.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: "a", Partitions: []int32{0}}}
		return must(request.RequestWith(c.ctx, adminconn.Route(c.Conn.Any))).Dirs[0].Topics[0].Partitions[0].Size
	})
	check(t, Reset(c.ctx, c.Cluster, partitionsOf("a", 1)))
	c.load(0, 1, 3)
	c.release()
	testwait.Equal(t, "the local log start", 4, func() int64 {
		return must(c.Admin.ListOffsets(c.ctx, client.TimestampOffset(time.UnixMilli(kafka.TimestampEarliestLocal)), id))[id]
	})
	if got := c.read(0, 4); !slices.Equal(got, []kafka.Offset{1, 3}) {
		t.Errorf("got %v", got)
	}
}
