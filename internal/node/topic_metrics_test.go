package node

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/replica"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"

	dto "github.com/prometheus/client_model/go"
)

const strimziPage = "/metrics?names=strimzi"

func TestMetricsByTopic(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir())
	tiny := "1"
	n.create("read", 2, nil)
	n.create("unread", 1, nil)
	n.create("refusing", 1, map[string]*string{"max.message.bytes": &tiny})
	n.produce("read", 0, 30)
	n.produce("unread", 0, 7)
	n.consume("read", 30)
	if code := n.produceOnce("refusing", 0); code != kafka.ErrMessageTooLarge {
		t.Fatalf("a batch above the limit: %v", code)
	}

	n.awaitValue(metrics.TopicMessagesIn, 30, "topic", "read")
	n.awaitValue(metrics.TopicMessagesIn, 7, "topic", "unread")
	n.awaitValue(metrics.TopicProduces, 1, "topic", "refusing")
	n.awaitValue(metrics.TopicFailedProduces, 1)
	// A sum over the node's total must not count a record twice.
	n.awaitValue(metrics.MessagesIn, 37)
	var page map[string]*dto.MetricFamily
	var written float64
	testwait.NoError(t, "the bytes and fetches to be counted", func() error {
		page = n.scrape()
		written = sum(page["barnabas_topic_bytes_in_total"], "topic", "read")
		read := sum(page["barnabas_topic_bytes_out_total"], "topic", "read")
		fetches := sum(page["barnabas_topic_fetch_requests_total"], "topic", "read")
		if written == 0 || read < written || fetches == 0 {
			return fmt.Errorf("%v bytes were written, and %v read in %v fetches", written, read, fetches)
		}
		return nil
	})
	wantValue(t, page, metrics.TopicBytesOut, 0, "topic", "unread")
	wantValue(t, page, metrics.TopicFailedFetches, 0)
	wantValue(t, page, metrics.TopicSize, written, "topic", "read")

	page = n.scrapeAt(strimziPage)
	wantValue(t, page, metrics.MessagesIn, 30, "topic", "read")
	wantValue(t, page, metrics.MessagesIn, 2*37)
	wantValue(t, page, metrics.PartitionSize, written, "topic", "read")
	wantValue(t, page, metrics.PartitionReplicas, 2, "topic", "read")
	wantValue(t, page, metrics.PartitionAtMinISR, 4)
	wantValue(t, page, metrics.PartitionUnderMinISR, 0)
	if failed := sum(page["kafka_server_brokertopicmetrics_failedproducerequests_total"], "topic", "refusing"); failed != 1 {
		t.Errorf("%v failed requests", failed)
	}
	if status, _ := n.get("/metrics?names=other"); status != http.StatusBadRequest {
		t.Errorf("unknown names: status %d", status)
	}
}

// The dashboards add up the series of all nodes.
func TestReplicatedTopicIsCountedOnce(t *testing.T) {
	t.Parallel()
	nodes := newPlan(t, 1, combined, "broker").start(1, 2)
	if _, err := nodes[1].adminClient().CreateTopic(testwait.Context(t), 2, 2, map[string]*string{"min.insync.replicas": new("2")}, "t"); err != nil {
		t.Fatal(err)
	}
	nodes[1].produce("t", 0, 10)
	testwait.NoError(t, "the totals", func() error {
		totals := map[string]float64{}
		for _, n := range nodes {
			for name, family := range n.scrapeAt(strimziPage) {
				totals[name] += sum(family, "topic", "t")
			}
		}
		for name, want := range map[string]float64{
			"kafka_server_brokertopicmetrics_messagesin_total": 10,
			"kafka_server_brokertopicmetrics_bytesin_total":    totals["kafka_log_log_size"] / 2,
			"kafka_server_brokertopicmetrics_bytesout_total":   0,
			"kafka_cluster_partition_replicascount":            4,
			"kafka_cluster_partition_atminisr":                 2,
		} {
			if totals[name] != want {
				return fmt.Errorf("%s is %v in all, want %v", name, totals[name], want)
			}
		}
		return nil
	})
}

func TestStrimziPageShowsTheWorkOfTheQuorum(t *testing.T) {
	t.Parallel()
	nodes := newPlan(t, 1, "controller", "broker").start(1, 2)
	nodes[2].create("a", 1, nil)
	var leader, observer map[string]*dto.MetricFamily
	testwait.NoError(t, "the work to be counted", func() error {
		leader = nodes[1].scrapeAt(strimziPage)
		observer = nodes[2].scrapeAt(strimziPage)
		for _, name := range []string{"append_records_rate", "commit_latency_avg", "current_leader", "high_watermark", "log_end_offset"} {
			if value := sum(leader["kafka_server_raftmetrics_"+name]); !(value > 0) {
				return fmt.Errorf("%s of the leader is %v", name, value)
			}
		}
		for _, name := range []string{"raftmetrics_fetch_records_rate", "raftchannelmetrics_incoming_byte_total",
			"raftchannelmetrics_outgoing_byte_total", "raftchannelmetrics_request_total", "raftchannelmetrics_response_total"} {
			if value := sum(observer["kafka_server_"+name]); !(value > 0) {
				return fmt.Errorf("%s of the observer is %v", name, value)
			}
		}
		return nil
	})
	wantValue(t, leader, metrics.QuorumFetchRate, 0)
	wantValue(t, observer, metrics.QuorumAppendRate, 0)
	if sum(observer["kafka_server_raftmetrics_current_state"], "current_state", "observer") != 1 {
		t.Errorf("the state is %v", observer["kafka_server_raftmetrics_current_state"])
	}
}

func TestLimitsKeepTheSeriesThatMatter(t *testing.T) {
	topics := []replica.TopicStats{
		{Name: "idle", Partitions: []replica.PartitionStats{{Index: 0, Bytes: 5}, {Index: 1, BelowMinISR: true}}},
		{Name: "read", BytesOut: 9, Partitions: []replica.PartitionStats{{Index: 0, Bytes: 7}}},
		{Name: "written", BytesIn: 10, Partitions: []replica.PartitionStats{{Index: 0, Bytes: 1}}},
	}
	rows, dropped := foremostPartitions(topics, 2)
	want := []partitionRow{{"idle", replica.PartitionStats{Index: 1, BelowMinISR: true}}, {"read", replica.PartitionStats{Bytes: 7}}}
	if dropped != 2 || !slices.Equal(rows, want) {
		t.Errorf("kept %+v, dropped %d", rows, dropped)
	}
	if kept := busiestTopics(topics, 2); len(kept) != 2 || kept[0].Name != "written" || kept[1].Name != "read" {
		t.Errorf("kept %+v", kept)
	}
}
