package backups

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/testnode"
)

// plannedMargins returns the margins of a plan in JSON, by topic.
func (s *site) plannedMargins(from *site, line string, exit int) map[string]int64 {
	s.t.Helper()
	var plan restore.Plan
	check(s.t, json.Unmarshal([]byte(s.restore(from, strings.TrimSpace(line+" -o json"), exit)), &plan))
	margins := map[string]int64{}
	for _, topic := range plan.Topics {
		margins[topic.Name] = topic.Margin
	}
	return margins
}

// addBusyPoint adds a point 20 seconds after the newest one, up to which partition 1 of orders has issued
// 1,000 offsets a second.
func (s *site) addBusyPoint(began time.Time) {
	s.amendPoint(func(point *state.Point) {
		topic, _, _ := point.TopicNamed("orders")
		id := state.PartitionID{Topic: topic, Partition: 1}
		partition := point.Partitions[id]
		partition.Issued += 20_000
		point.Partitions[id] = partition
		point.Began = began
		point.Ended = point.Ended.Add(20 * time.Second)
	})
}

func TestAReaderWithItsOwnOffsetSkipsNoNewRecord(t *testing.T) {
	t.Parallel()
	s := startGroupSite(t)
	s.create("orders", 1)
	s.write("orders", "a", "b")
	s.commit("behind", "orders", 1)
	s.commit("finished", "orders", 2)
	s.setStart("workers", "orders", 2)
	s.copyAll()
	s.write("orders", "lost", "also lost")
	const stored = 4
	s.deleteTopic("orders")
	s.copyAll()

	s.restore(s, "--topic orders --offset-margin 0", 0, "issued again in these topics: orders.")
	s.restore(s, "--topic orders --execute", 0, "offset margin 1000000000", "Up to 1000000000 unused offsets", "have read a new record: behind.", "requires consecutive offsets")
	s.wantRange("orders", 0, 2)
	s.wantOffset("behind", "orders", 1)
	s.wantOffset("finished", "orders", 2)
	s.wantStarts("workers", "orders-0:2")
	s.write("orders", "x", "y", "z")
	var keys []string
	check(t, s.Read(t.Context(), rangeFrom(s, "orders", stored), func(r *client.Record) error {
		keys = append(keys, string(r.Key))
		return nil
	}))
	if !slices.Equal(keys, []string{"x", "y", "z"}) {
		t.Errorf("a reader at offset %d gets %v", stored, keys)
	}
	if out := s.restore(s, "--topic orders --execute", 0, "restored already"); strings.Contains(out, "margin") {
		t.Errorf("a finished restore plans a margin:\n%s", out)
	}
	s.wantRange("orders", 0, 1_000_000_005)
}

func TestTheMarginFollowsTheRateAndTheUnseenTime(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 2)
	old.create("quiet", 1)
	first := old.copyAll()
	began := time.Now().Add(-time.Hour)
	old.addBusyPoint(began)
	s := startPlainSite(t)
	// The newest point counts, also if an older one is restored.
	for _, line := range []string{"", fmt.Sprint("--generation ", first.Number)} {
		got := s.plannedMargins(old, line, 0)
		most := int64(time.Since(began).Seconds()+1) * 10_000
		if got["orders"] < 36_000_000 || got["orders"] > most || got["quiet"] != 1_000_000 {
			t.Errorf("%q: after an hour at 1,000 offsets a second, the margins are %v", line, got)
		}
	}

	old.amendPoint(func(point *state.Point) {
		id, _, _ := point.TopicNamed("orders")
		delete(point.Topics, id)
		delete(point.Partitions, state.PartitionID{Topic: id})
		delete(point.Partitions, state.PartitionID{Topic: id, Partition: 1})
		point.Deleted[id] = state.Deleted{Name: "orders", LastPoint: point.Number, Noticed: began.Add(120 * time.Second)}
	})
	for line, want := range map[string]int64{"": 1_200_000, " --offset-margin auto": 1_200_000, " --offset-margin 7": 7, " --offset-margin 0": 0, " --new-offsets": 0} {
		if got := s.plannedMargins(old, "--topic orders"+line, 2); got["orders"] != want {
			t.Errorf("%q: for a deletion after 120 seconds, the margins are %v, want %d", line, got, want)
		}
	}
	s.restore(old, "--offset-margin -1", 1, "--offset-margin must be auto, or a number")
}

func TestAContinuedRestoreTakesTheMarginOfItsLastRun(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	old.commit("finished", "orders", 1)
	old.copyAll()
	s := startPlainSite(t)
	s.create("other", 1)
	s.write("other", "x")
	member := s.join("finished", "other")
	s.restore(old, "--execute --offset-margin auto", 1, "it has members")
	check(t, member.Close())
	s.restore(old, "--execute --offset-margin 50000", 0, "continues an earlier run")
	s.wantRange("orders", 0, 1)
	s.wantOffset("finished", "orders", 1)
	s.write("orders", "b")
	s.wantRange("orders", 0, 50_002)
}

func TestSomeTopicsGetNoMargin(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	for _, name := range []string{"orders", "audit-changelog", "app-counts-changelog", "app-counts-repartition", "_schemas"} {
		old.create(name, 1)
	}
	old.commit("app", "orders", 0)
	old.copyAll()
	old.amendPoint(func(point *state.Point) {
		id, topic, _ := point.TopicNamed("_schemas")
		topic.Role = state.Schemas
		point.Topics[id] = topic
	})
	s := startPlainSite(t)
	const want = "map[_schemas:0 app-counts-changelog:0 app-counts-repartition:0 audit-changelog:1000000 orders:1000000]"
	if got := fmt.Sprint(s.plannedMargins(old, "", 0)); got != want {
		t.Errorf("the margins are %s", got)
	}
	for line, want := range map[string]int64{"": 0, " --offset-margin 5": 5} {
		if got := s.plannedMargins(old, "--topic orders --as copy"+line, 0); got["copy"] != want {
			t.Errorf("%q: the margins are %v", line, got)
		}
	}

	periodic := startSite(t)
	periodic.create("clicks", 1)
	periodic.write("clicks", "a")
	periodic.commit("behind", "clicks", 0)
	periodic.addTieredPoint()
	s.restore(periodic, "", 2, "offset margin 1000000000")
	s.restore(periodic, "--execute --offset-margin 500", 2)
	s.wantRange("clicks", 1, 1)
	s.wantOffset("behind", "clicks", 1)
	s.write("clicks", "b")
	s.wantRange("clicks", 1, 502)
}

func TestAnOldConsumerGetsPastAMarginInRemoteStorage(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.createTiered("orders", 1)
	old.write("orders", "a")
	old.copyAll()
	s := startSite(t, testnode.Retention())
	// The margin fills the first segment's range of offsets, so that new records begin another.
	s.restore(old, fmt.Sprint("--execute --config local.retention.bytes=1 --offset-margin ", 1<<31-1), 0)
	s.write("orders", "pad0", "pad1", "pad2")
	s.awaitUpload("orders", 1<<31+2)
	cl := must(kgo.NewClient(kgo.SeedBrokers(s.node.Addr()), kgo.MaxVersions(kversion.V2_1_0())))
	defer cl.Close()
	testwait.Until(t, "the deletion of the local segments", func() bool { return s.localStart("orders") > 1<<31 })
	request := kmsg.NewPtrFetchRequest()
	request.MinBytes = 1
	request.MaxWaitMillis = int32(testwait.Limit.Milliseconds())
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset = 500
	partition.PartitionMaxBytes = 1 << 20
	request.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response := must(request.RequestWith(t.Context(), cl.SeedBrokers()[0]))
	if first, err := record.ParseHeader(response.Topics[0].Partitions[0].RecordBatches); err != nil || first.BaseOffset != 1<<31 {
		t.Errorf("the response begins with %+v: %v", first, err)
	}
}

// localStart returns the first offset of partition 0 that is on the broker's disk.
func (s *site) localStart(topic string) int64 {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = kafka.TimestampEarliestLocal
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	return must(request.RequestWith(s.t.Context(), s.Conn.Engine)).Topics[0].Partitions[0].Offset
}

// rangeFrom returns the offsets of partition 0 of a topic, from one on.
func rangeFrom(s *site, topic string, start int64) map[client.TopicPartition]inspect.Range {
	ranges := must(s.Ranges(s.t.Context(), must(s.Topic(s.t.Context(), topic))))
	first := ranges[client.TopicPartition{Topic: topic}]
	first.Start = start
	return map[client.TopicPartition]inspect.Range{{Topic: topic}: first}
}
