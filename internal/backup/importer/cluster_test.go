package importer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// target is a real cluster with the restoring topic "a".
type target struct {
	*inspect.Cluster
	t         testing.TB
	ctx       context.Context
	bootstrap string
}

var discardLogs = client.Logger(slog.New(slog.DiscardHandler))

func connectTo(t testing.TB, addresses ...string) *target {
	ctx := testwait.Context(t)
	c := &target{Cluster: &inspect.Cluster{}, t: t, ctx: ctx, bootstrap: strings.Join(addresses, ",")}
	keepConn := client.Option(func(s *clientopt.Settings) {
		s.OnAdminConn = func(conn *adminconn.Conn) { c.Conn = conn }
	})
	c.Admin = must(client.NewAdmin(c.properties(nil), discardLogs, keepConn))
	t.Cleanup(func() { check(t, c.Admin.Close()) })
	c.NewConsumer = func(own client.Properties, more ...client.Option) (*client.Consumer, error) {
		return client.NewConsumer(c.properties(own), append(more, discardLogs)...)
	}
	return c
}

func (c *target) properties(own client.Properties) client.Properties {
	all := client.Properties{"bootstrap.servers": c.bootstrap}
	maps.Copy(all, own)
	return all
}

// hold creates the topic and opens an importer for it.
func (c *target) hold(partitions int, replicas int16, configs map[string]string) *Importer {
	c.t.Helper()
	all := map[string]string{TopicKey: "true", "retention.ms": "-1"}
	maps.Copy(all, configs)
	check(c.t, c.Admin.CreateTopics(c.ctx, client.NewTopic{Name: "a", Partitions: int32(partitions), ReplicationFactor: replicas, Configs: all}))
	i, err := Open(c.ctx, c.Cluster, partitionsOf("a", partitions))
	check(c.t, err)
	c.t.Cleanup(i.Close)
	return i
}

func (c *target) release() {
	c.t.Helper()
	check(c.t, c.Admin.AlterConfigs(c.ctx, client.ConfigChanges{client.TopicConfigs("a"): {client.Unset(TopicKey)}}))
}

// read returns the offsets of the records of a partition, whose keys and timestamps must fit them.
func (c *target) read(partition int32, end kafka.Offset) (offsets []kafka.Offset) {
	c.t.Helper()
	id := client.TopicPartition{Topic: "a", Partition: partition}
	consumer := must(c.NewConsumer(client.Properties{"auto.offset.reset": "earliest", "isolation.level": "read_committed"}, client.ReportProgress()))
	defer func() { check(c.t, consumer.Close()) }()
	check(c.t, consumer.Assign(id))
	for must(consumer.Position(c.ctx, id)) < int64(end) {
		for r := range must(consumer.Poll(c.ctx)).All() {
			offset := kafka.Offset(r.Offset)
			if string(r.Key) != fmt.Sprint(offset) || r.Timestamp.UnixMilli() != timestampOf(offset) {
				c.t.Fatalf("offset %d has the record %s from %d", offset, r.Key, r.Timestamp.UnixMilli())
			}
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

func TestImportSurvivesTheLossOfLeaders(t *testing.T) {
	t.Parallel()
	const partitions, rounds = 3, 60
	cluster := testnode.StartCluster(t, 3)
	c := connectTo(t, cluster.Addrs()...)
	if ok, err := Supported(c.ctx, c.Cluster); !ok || err != nil {
		t.Fatalf("supported: %t, %v", ok, err)
	}
	i := c.hold(partitions, 3, map[string]string{"min.insync.replicas": "2"})
	var want []kafka.Offset
	for round := range kafka.Offset(rounds) {
		offsets := []kafka.Offset{100 + 10*round, 102 + 10*round}
		want = append(want, offsets...)
		for _, id := range partitionsOf("a", partitions) {
			check(t, i.Append(c.ctx, id, batchOf(10_000, offsets...)))
		}
		if round == rounds/2 {
			leader := cluster.Node(cluster.Leader("a", 0))
			check(t, leader.Crash())
			check(t, i.Flush(c.ctx))
			check(t, leader.Restart())
		}
	}
	check(t, i.Flush(c.ctx))
	c.release()
	for n := range int32(partitions) {
		if got := c.read(n, want[len(want)-1]+1); !slices.Equal(got, want) {
			t.Errorf("partition %d has %v", n, got)
		}
	}
	if _, err := Open(c.ctx, c.Cluster, partitionsOf("a", 1)); !errors.Is(err, ErrNotRestoring) {
		t.Errorf("opening a released topic gives %v", err)
	}
}

// The offsets of a log whose gaps need segments of their own. It ends with a filler.
var (
	sparseOffsets = []kafka.Offset{3 << 30, 3<<30 + 2, 3<<30 + 4, 9 << 30}
	sparseEnd     = kafka.Offset(12 << 30)
)

func (c *target) importSparse(i *Importer) {
	c.t.Helper()
	for _, offset := range sparseOffsets {
		check(c.t, i.Append(c.ctx, first, batchOf(10, offset)))
	}
	check(c.t, i.RaiseEnd(c.ctx, first, sparseEnd))
	check(c.t, i.Flush(c.ctx))
}

func TestGroupsAreSetWhileTheTopicIsRestoringAndPassTheGaps(t *testing.T) {
	t.Parallel()
	c := connectTo(t, testnode.Start(t).Addr())
	c.importSparse(c.hold(1, 1, nil))
	id := client.TopicPartition{Topic: "a"}
	check(t, c.Admin.AlterConsumerGroupOffsets(c.ctx, "plain", client.Offsets{id: client.At(int64(sparseOffsets[1]))}))
	modes := []string{"batch_optimized", "record_limit"}
	for _, group := range modes {
		check(t, groupadmin.AlterShareOffsets(c.ctx, c.Conn, group, map[client.TopicPartition]int64{id: 7}))
	}
	must(c.Admin.DeleteRecords(c.ctx, map[client.TopicPartition]int64{id: 5}))
	c.release()
	for _, mode := range modes {
		consumer := must(client.NewShareConsumer(c.properties(client.Properties{"group.id": mode, "share.acquire.mode": mode}), discardLogs))
		check(t, consumer.Subscribe([]string{"a"}))
		var got []kafka.Offset
		for len(got) < len(sparseOffsets) {
			records := must(consumer.Poll(c.ctx))
			for _, r := range records {
				got = append(got, kafka.Offset(r.Record.Offset))
				check(t, r.Accept())
			}
			check(t, consumer.Commit(c.ctx))
		}
		check(t, consumer.Close())
		if !slices.Equal(got, sparseOffsets) {
			t.Errorf("%s: got %v", mode, got)
		}
	}
}

func TestGapsAreUploadedAndReadFromTheStore(t *testing.T) {
	t.Parallel()
	c := connectTo(t, testnode.Start(t, kafkatest.Tiered(t.TempDir()), testnode.Retention()).Addr())
	c.importSparse(c.hold(1, 1, map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "0"}))
	c.release()
	id := client.TopicPartition{Topic: "a"}
	offsetAt := func(timestamp int64) kafka.Offset {
		return kafka.Offset(must(c.Admin.ListOffsets(c.ctx, client.TimestampOffset(time.UnixMilli(timestamp)), id))[id])
	}
	testwait.Until(t, "the deletion of the local segments", func() bool { return offsetAt(kafka.TimestampEarliestLocal) >= sparseEnd })
	if got := c.read(0, sparseEnd); !slices.Equal(got, sparseOffsets) {
		t.Errorf("got %v", got)
	}
	for timestamp, want := range map[int64]kafka.Offset{0: sparseOffsets[0], timestampOf(sparseOffsets[2]) + 1: sparseOffsets[3], kafka.TimestampMax: sparseOffsets[3]} {
		if got := offsetAt(timestamp); got != want {
			t.Errorf("timestamp %d gives %d, want %d", timestamp, got, want)
		}
	}
}
