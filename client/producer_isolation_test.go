package client_test

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// storedBatches counts the batches that brokers have accepted.
type storedBatches struct{ atomic.Int64 }

func (b *storedBatches) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	b.Add(1)
}

// With a round trip for each record, those of a large batch would outlast delivery.timeout.ms on a slow network.
func TestAnInvalidRecordIsIsolatedInFewBatches(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "cleanup.policy=compact"))
	ctx := testwait.Context(t)
	var batches storedBatches
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": node.Addr(), "linger.ms": "60000", "batch.size": "1000000"},
		client.EngineOption(kgo.WithHooks(&batches)), client.Option(func(s *clientopt.Settings) { s.IsolateInvalid = true }))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }() // the callbacks have every outcome
	invalid := []int{0, 1500, 1501, 2999}
	var failed []int
	for i := range 3000 {
		record := client.ProducerRecord{Topic: "a", Key: []byte("k"), Value: []byte("v")}
		if slices.Contains(invalid, i) {
			record.Key = nil
		}
		producer.Send(ctx, record, func(at client.RecordMetadata, err error) {
			if err != nil {
				failed = append(failed, i)
			} else if at.Offset != int64(i-len(failed)) {
				t.Errorf("record %d is at offset %d", i, at.Offset)
			}
		})
	}
	if err := producer.Flush(ctx); err != nil || !slices.Equal(failed, invalid) || batches.Load() > 300 {
		t.Fatalf("records %v failed, and the others took %d batches: %v", failed, batches.Load(), err)
	}
}
