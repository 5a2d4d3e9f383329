package console_test

import (
	"fmt"
	"hash/crc32"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/services/console/transactions"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// rig is a console in front of one node, with clients that bypass it.
type rig struct {
	*consoletest.Console
	t     testing.TB
	addr  string
	admin *client.Admin
}

func startRig(t testing.TB, options ...kafkatest.Option) rig {
	node := testnode.Start(t, append(options, kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"))...)
	return rigFor(t, node.Addr(), map[string]string{})
}

func rigFor(t testing.TB, addr string, properties map[string]string) rig {
	properties["bootstrap.servers"] = addr
	r := rig{Console: consoletest.Start(t, properties), t: t, addr: addr}
	var err error
	r.admin, err = client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	r.check(err)
	t.Cleanup(func() { r.check(r.admin.Close()) })
	return r
}

func (r rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// refuses expects a status, and a part of the message.
func (r rig) refuses(status int, part, method, path string, body any) {
	r.t.Helper()
	if got := r.Do(method, path, body, nil); got != status || !strings.Contains(string(r.Body), part) {
		r.t.Errorf("%s %s %v: got %d %s, want %d with %q", method, path, body, got, r.Body, status, part)
	}
}

func (r rig) engine(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(r.addr, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	r.check(err)
	r.t.Cleanup(c.Close)
	return c
}

// write adds n records to partition 0. Record i has the time of i+1 seconds after 2026 began.
func (r rig) write(c *kgo.Client, topic string, n int, value []byte) {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: topic, Value: value, Timestamp: time.Date(2026, 1, 1, 0, 0, i+1, 0, time.UTC)})
	}
	r.check(c.ProduceSync(r.t.Context(), records...).FirstErr())
}

func TestGroupsOfBothProtocolsShowMembersLagAndRebalances(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2))
	r.write(r.engine(), "t", 10, nil)
	for _, protocol := range []string{"classic", "consumer"} {
		id := "<b>/../" + protocol
		query := "?group=" + url.QueryEscape(id)
		r.check(r.admin.AlterConsumerGroupOffsets(t.Context(), id, client.Offsets{{Topic: "t"}: client.At(4)}))
		consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": r.addr, "group.id": id, "group.protocol": protocol, "client.id": "reader", "enable.auto.commit": "false"})
		r.check(err)
		r.check(consumer.Subscribe([]string{"t"}, client.RebalanceListener{}))
		var g groups.Group
		r.Until("the assignment", func() bool {
			_, err := consumer.TryPoll()
			r.check(err)
			r.Must("GET", "/api/groups/describe"+query, nil, &g)
			return g.State == "Stable" && len(g.Partitions) == 2 && g.Lag != nil
		})
		if !strings.EqualFold(g.Type, protocol) || *g.Lag != 6 || g.Members[0].ClientID != "reader" || g.Members[0].Lag != 6 || g.Partitions[1].Committed != nil || len(g.History.Lag) == 0 {
			t.Errorf("%s", r.Body)
		}
		var list groups.List
		r.Until("the group in the list", func() bool {
			r.Must("GET", "/api/groups?state=Stable&topic=t&q="+protocol, nil, &list)
			return list.Total == 1 && list.Rows[0].Lag != nil
		})
		if row := list.Rows[0]; row.ID != id || *row.Members != 1 || *row.Lag != 6 || row.Stuck || list.StuckGap != "" {
			t.Errorf("%s", r.Body)
		}
		var why groups.Why
		r.Until("the rebalance", func() bool { r.Must("GET", "/api/groups/why"+query, nil, &why); return len(why.Rebalances) > 0 })
		if first := why.Rebalances[len(why.Rebalances)-1]; first.Cause != "member-joined" || first.Client != "reader" {
			t.Errorf("%s", r.Body)
		}
		r.refuses(409, "Stop its consumers", "DELETE", "/api/groups"+query, nil)
		r.refuses(409, "Stop its consumers", "PUT", "/api/groups/offsets"+query, []groups.Change{{Topic: "t", Offset: new(int64(0))}})
		r.refuses(409, "subscribes", "DELETE", "/api/groups/offsets"+query+"&topic=t", nil)
		r.check(consumer.Close())
		r.Must("DELETE", "/api/groups"+query, nil, nil)
		r.refuses(404, "There is no group", "GET", "/api/groups/describe"+query, nil)
	}
}

func TestAResetAppliesItsPreviewAndThePreviewChangesNothing(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2), testnode.AutoCreateTopics()) // the console must not create a missing topic
	r.write(r.engine(), "t", 10, nil)
	first := client.TopicPartition{Topic: "t"}
	_, err := r.admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{first: 2})
	r.check(err)
	committed := func() int64 {
		offsets, err := r.admin.ListConsumerGroupOffsets(t.Context(), "g")
		r.check(err)
		return offsets[first].Offset
	}
	const preview = "/api/groups/reset-preview?group=g"
	sixth := time.Date(2026, 1, 1, 0, 0, 7, 0, time.UTC).UnixMilli()
	for _, c := range []struct {
		to       string
		value    int64
		want     int64
		adjusted string
	}{
		{"earliest", 0, 2, ""}, {"latest", 0, 10, ""}, {"offset", 7, 7, ""}, {"offset", 99, 10, "above-log-end"},
		{"shift", -1, 4, ""}, {"shift", -9, 2, "below-log-start"}, {"time", sixth, 6, ""}, {"time", 2 * sixth, 10, "no-later-record"},
	} {
		r.check(r.admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{first: client.At(5)}))
		var shown groups.Preview
		r.Must("POST", preview, groups.Reset{To: c.to, Value: &c.value}, &shown)
		changes := shown.Changes
		if len(changes) != 1 || *changes[0].Offset != c.want || string(changes[0].Adjusted) != c.adjusted || committed() != 5 {
			t.Errorf("%+v: %s", c, r.Body)
		}
		r.Must("PUT", "/api/groups/offsets?group=g", changes, nil)
		if committed() != c.want {
			t.Errorf("%+v: committed %d", c, committed())
		}
	}
	r.refuses(404, "no topic", "POST", preview, groups.Reset{Topic: "absent", To: "latest"})
	r.refuses(404, "no partition 2", "POST", preview, groups.Reset{Topic: "t", Partitions: []int32{2}, To: "latest"})
	r.refuses(400, "t-1 has no committed offset", "POST", preview, groups.Reset{Topic: "t", To: "shift", Value: new(int64(1))})
	r.refuses(400, "negative", "POST", preview, groups.Reset{To: "time", Value: new(int64(-2))})
	r.refuses(400, "needs a value", "POST", preview, groups.Reset{To: "offset"})
	r.refuses(400, "needs an offset", "PUT", "/api/groups/offsets?group=g", []groups.Change{{Topic: "t"}})

	r.Must("DELETE", "/api/groups/offsets?group=g&topic=t", nil, nil)
	r.refuses(400, "has no offsets", "POST", preview, groups.Reset{To: "latest"})
}

func commitManyGroups(r rig, n, partitions int) {
	for i := range n {
		offsets := client.Offsets{}
		for p := range partitions {
			offsets[client.TopicPartition{Topic: "t", Partition: int32(p)}] = client.At(int64(i))
		}
		r.check(r.admin.AlterConsumerGroupOffsets(r.t.Context(), fmt.Sprintf("group-%04d", i), offsets))
	}
}

func TestGroupsAreSortedAndPagedOnTheServer(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	r.write(r.engine(), "t", 20, nil)
	commitManyGroups(r, 12, 1)
	var list groups.List
	r.Until("all lags", func() bool {
		r.Must("GET", "/api/groups?sort=lag&offset=2&limit=3", nil, &list)
		return list.Lag == 174
	})
	if list.Total != 12 || len(list.Rows) != 3 || list.Rows[0].ID != "group-0009" || list.States["Empty"] != 12 {
		t.Errorf("%s", r.Body)
	}
}

func TestOpenAndHangingTransactionsAreFoundAndAborted(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1), kafkatest.Config("transaction.partition.verification.enable", "false"))
	lastStable := func() int64 {
		offsets, err := r.admin.ListOffsets(t.Context(), client.LatestOffset.ReadCommitted(), client.TopicPartition{Topic: "t"})
		r.check(err)
		return offsets[client.TopicPartition{Topic: "t"}]
	}
	r.write(r.engine(), "t", 2, nil)
	producer := r.engine(kgo.TransactionalID("a/b"), kgo.TransactionTimeout(10*time.Minute))
	r.check(producer.BeginTransaction())
	r.write(producer, "t", 3, nil)
	var list backend.Paged[transactions.Transaction]
	var open transactions.Transaction
	r.Must("GET", "/api/transactions", nil, &list)
	r.Must("GET", "/api/transactions/describe?id=a/b", nil, &open)
	if list.Total != 1 || open.State != "Ongoing" || *open.Partitions[0].FirstOffset != 2 || *open.Partitions[0].End != 5 {
		t.Fatalf("%d listed; %s", list.Total, r.Body)
	}
	var found transactions.Search
	r.Must("GET", "/api/transactions/hanging?topic=t&minutes=0", nil, &found)
	if len(found.Rows) != 0 || found.Searched != 1 {
		t.Errorf("a live transaction hangs: %s", r.Body)
	}
	r.refuses(409, "does not hang", "POST", "/api/transactions/hanging/abort", transactions.Hanging{Topic: "t", ProducerID: open.ProducerID, FirstOffset: 2})
	r.refuses(409, "has ended", "POST", "/api/transactions/abort", transactions.Abort{ID: "a/b", StartedMs: open.StartedMs - 1})
	r.Must("POST", "/api/transactions/abort", transactions.Abort{ID: "a/b", StartedMs: open.StartedMs}, nil)
	r.Until("the abort marker", func() bool { return lastStable() == 6 })
	r.refuses(404, "no transactional id", "GET", "/api/transactions/describe?id=absent", nil)

	r.writeHangingRecord("t", 4242)
	r.Must("GET", "/api/transactions/hanging?minutes=0", nil, &found)
	if len(found.Rows) != 1 || found.Rows[0].FirstOffset != 6 || lastStable() != 6 {
		t.Fatalf("%s", r.Body)
	}
	r.Must("POST", "/api/transactions/hanging/abort", found.Rows[0], nil)
	r.Until("the abort marker", func() bool { return lastStable() == 8 })
}

type produceV11 struct{ *kmsg.ProduceRequest }

// MaxVersion is the last version with which a broker does not add the partition to a transaction.
func (produceV11) MaxVersion() int16 { return 11 }

// writeHangingRecord writes a transactional batch that no coordinator knows.
func (r rig) writeHangingRecord(topic string, producerID int64) {
	record := kmsg.Record{Length: 6}
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, Attributes: 0x10, FirstTimestamp: now, MaxTimestamp: now, ProducerID: producerID, NumRecords: 1, Records: record.AppendTo(nil)}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	batch.CRC = int32(crc32.Checksum(batch.AppendTo(nil)[21:], crc32.MakeTable(crc32.Castagnoli)))
	request := kmsg.ProduceRequest{TransactionID: new("lost"), Acks: -1, TimeoutMillis: 60000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}}}}
	response, err := r.engine().SeedBrokers()[0].Request(r.t.Context(), produceV11{&request})
	r.check(err)
	if p := response.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
		r.t.Fatalf("%+v", p)
	}
}

// BenchmarkThousandGroups measures pages that are not cached, with 1,000 groups of 12 partitions,
// each with a member, on three nodes.
func BenchmarkThousandGroups(b *testing.B) {
	cluster := testnode.StartCluster(b, 3, kafkatest.Topic("t", 12), kafkatest.Config("offsets.topic.num.partitions", "50"))
	r := rigFor(b, strings.Join(cluster.Addrs(), ","), map[string]string{})
	commitManyGroups(r, 1000, 12)
	engine := r.engine()
	for i := range 1000 {
		join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		join.Group = fmt.Sprintf("group-%04d", i)
		join.MemberID = "member"
		join.RebalanceTimeoutMillis = 60000
		join.SubscribedTopicNames = []string{"t"}
		join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		response, err := join.RequestWith(b.Context(), engine)
		r.check(err)
		r.check(kerr.ErrorForCode(response.ErrorCode))
	}
	for name, path := range map[string]string{"list": "/api/groups?sort=lag&desc=true", "group": "/api/groups/describe?group=group-0500"} {
		b.Run(name, func(b *testing.B) {
			var slowest time.Duration
			for b.Loop() {
				r.Do("DELETE", "/api/groups", nil, nil) // refused, and drops the cache
				start := time.Now()
				r.Must("GET", path, nil, nil)
				slowest = max(slowest, time.Since(start))
			}
			b.ReportMetric(slowest.Seconds()*1000, "max-ms")
		})
	}
	var list groups.List
	r.Must("GET", "/api/groups", nil, &list)
	if list.Total != 1000 || list.States["Empty"] != 0 || len(list.Unknown) > 0 {
		b.Errorf("%d groups in the states %v; %s", list.Total, list.States, list.Unknown)
	}
}
