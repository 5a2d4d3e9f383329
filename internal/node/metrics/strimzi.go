package metrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Strimzi configures the JMX exporter with rules of its own, so its dashboards ask for other names.
// They also expect each topic's throughput under the name of the node's total, which would double
// the sums that others take of that name. Both are on a second page, /metrics?names=strimzi.

// ForStrimzi reports whether the scrape makes the page for Strimzi's dashboards.
func (s *Scrape) ForStrimzi() bool { return s.strimzi }

// strimziDescriptions returns the descriptions under Strimzi's names.
func strimziDescriptions() [len(table)]*prometheus.Desc {
	totals := map[ID]ID{TopicMessagesIn: MessagesIn, TopicBytesIn: BytesIn, TopicBytesOut: BytesOut}
	names := map[ID]string{
		TopicProduces:       "kafka_server_brokertopicmetrics_totalproducerequests_total",
		TopicFailedProduces: "kafka_server_brokertopicmetrics_failedproducerequests_total",
		TopicFetches:        "kafka_server_brokertopicmetrics_totalfetchrequests_total",
		TopicFailedFetches:  "kafka_server_brokertopicmetrics_failedfetchrequests_total",
	}
	var out [len(table)]*prometheus.Desc
	for i, m := range table {
		id := ID(i)
		if total, ok := totals[id]; ok {
			m.Name = table[total].Name
			m.Help = table[total].Help
		}
		if name, ok := names[id]; ok {
			m.Name = name
		}
		if id == QuorumState {
			m.Labels = "current_state"
		}
		m.Name = strings.Replace(m.Name, "kafka_server_raft_metrics_", "kafka_server_raftmetrics_", 1)
		out[id] = prometheus.NewDesc(m.Name, m.Help, m.labels(), nil)
	}
	return out
}

// unchecked hides the descriptions of a collector, which lets one name have series with and without a label.
type unchecked struct{ prometheus.Collector }

// Describe implements prometheus.Collector.
func (unchecked) Describe(chan<- *prometheus.Desc) {}
