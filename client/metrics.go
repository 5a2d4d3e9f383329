package client

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// MetricsHooks are functions that a client calls as it works, to feed any metrics library.
// Each may be nil. They run on the client's goroutines, several at once, and must be quick.
// A broker id is -1 for a bootstrap server.
type MetricsHooks struct {
	// Connect is called after each attempt to open a connection.
	Connect func(broker int32, err error)
	// Request is called when a request has its response, or has failed on the network.
	Request func(RequestMetrics)
	// Throttle is called when a broker throttles the client for exceeding a quota.
	Throttle func(broker int32, duration time.Duration)
	// Batch is called for each record batch that a producer has written or a consumer has fetched.
	Batch func(BatchMetrics)
}

// RequestMetrics describes one request.
type RequestMetrics struct {
	Broker                   int32
	API                      string // such as "Produce"
	BytesSent, BytesReceived int
	Latency                  time.Duration // from the first byte sent to the last byte received
	Err                      error         // a network error; error codes in the response are not included
}

// BatchMetrics describes one record batch. The sizes leave out the batch's header.
type BatchMetrics struct {
	TopicPartition
	Records                int
	Bytes, CompressedBytes int
}

// Metrics installs hooks in a Producer, Consumer, ShareConsumer or Admin. A client without
// this option does no work for metrics.
func Metrics(hooks MetricsHooks) Option { return EngineOption(kgo.WithHooks(metricsAdapter{hooks})) }

// metricsAdapter implements franz-go's hook interfaces.
type metricsAdapter struct{ hooks MetricsHooks }

func (m metricsAdapter) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if m.hooks.Connect != nil {
		m.hooks.Connect(max(broker.NodeID, -1), err)
	}
}

func (m metricsAdapter) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if m.hooks.Request != nil {
		m.hooks.Request(RequestMetrics{
			Broker:        max(broker.NodeID, -1),
			API:           kmsg.NameForKey(key),
			BytesSent:     e.BytesWritten,
			BytesReceived: e.BytesRead,
			Latency:       e.DurationE2E(),
			Err:           e.Err(),
		})
	}
}

func (m metricsAdapter) OnBrokerThrottle(broker kgo.BrokerMetadata, duration time.Duration, _ bool) {
	if m.hooks.Throttle != nil {
		m.hooks.Throttle(max(broker.NodeID, -1), duration)
	}
}

func (m metricsAdapter) OnProduceBatchWritten(_ kgo.BrokerMetadata, topic string, partition int32, b kgo.ProduceBatchMetrics) {
	if m.hooks.Batch != nil {
		m.hooks.Batch(BatchMetrics{
			Topic: topic, Partition: partition,
			Records:         b.NumRecords,
			Bytes:           b.UncompressedBytes,
			CompressedBytes: b.CompressedBytes,
		})
	}
}

func (m metricsAdapter) OnFetchBatchRead(broker kgo.BrokerMetadata, topic string, partition int32, b kgo.FetchBatchMetrics) {
	m.OnProduceBatchWritten(broker, topic, partition, kgo.ProduceBatchMetrics(b)) // one hook serves both directions
}
