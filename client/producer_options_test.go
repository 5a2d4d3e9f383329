package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// producerWith opens a producer with franz-go options. A failed test does not close it,
// because it may be stuck.
func producerWith(t *testing.T, p client.Properties, options ...kgo.Opt) *client.Producer {
	t.Helper()
	producer, err := client.NewProducer(p, client.EngineOption(options...))
	noFailure(t, err)
	t.Cleanup(func() {
		if !t.Failed() {
			noFailure(t, producer.Close())
		}
	})
	return producer
}

func TestEngineOptionsKeepTheOrderOfQueuedRecords(t *testing.T) {
	t.Parallel()
	for name, option := range map[string]kgo.Opt{
		"MaxBufferedRecords": kgo.MaxBufferedRecords(30),
		"MaxBufferedBytes":   kgo.MaxBufferedBytes(3000),
		"ManualFlushing":     kgo.ManualFlushing(),
	} {
		t.Run(name, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes=10000"))
			sendNumbered(t, producerWith(t, with(node), option), "a", 0, 1000, 100)
		})
	}
}

func TestMaxBufferedRecordsLimitsTheBuffer(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	ctx := testwait.Context(t)
	producer := producerWith(t, with(node, "max.block.ms", "0"), kgo.MaxBufferedRecords(3))
	record := client.ProducerRecord{Topic: "a"}
	for _, err := producer.SendSync(ctx, record); err != nil && ctx.Err() == nil; _, err = producer.SendSync(ctx, record) {
	}
	noFailure(t, producer.Flush(ctx))
	release := make(chan struct{})
	for range 3 {
		producer.Send(ctx, record, func(_ client.RecordMetadata, err error) {
			if err == nil {
				<-release
			}
		})
	}
	_, err := producer.SendSync(ctx, record)
	close(release)
	failsWith(t, err, client.ErrTimeout)
}

func TestProducerBatchMaxBytesRaisesTheLimit(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes=4000000"))
	ctx := testwait.Context(t)
	fixed := kgo.ProducerBatchMaxBytes(3 << 20)
	byTopic := kgo.ProducerBatchMaxBytesFn(func(topic string) int32 { return map[string]int32{"a": 2 << 20}[topic] + 1<<20 })
	for _, option := range []kgo.Opt{fixed, byTopic} {
		producer := producerWith(t, with(node), option)
		_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 2<<20)})
		noFailure(t, err)
		_, err = producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 3<<20)})
		failsWith(t, err, client.ErrRecordTooLarge)
	}
	engine, _, err := client.New(client.ForProducer, with(node), fixed)
	noFailure(t, err)
	engine.Close()
}

func TestARecordPartitionerKeepsOrder(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 4, "max.message.bytes=2000"))
	ctx := testwait.Context(t)
	last := kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(_ *kgo.Record, n int) int { return n - 1 }
	})
	producer := producerWith(t, with(node, "batch.size", "300"), kgo.RecordPartitioner(last))
	var problem error
	for i := range int64(1000) {
		producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 100)}, func(at client.RecordMetadata, err error) {
			if problem == nil && (at.Partition != 3 || at.Offset != i) {
				problem = errors.Join(errors.New("a record is out of place"), err)
			}
		})
	}
	noFailure(t, producer.Flush(ctx))
	noFailure(t, problem)
}

// tracing replaces the context of each record, as the hooks of tracing libraries do.
type tracing struct{}

func (tracing) OnProduceRecordBuffered(r *kgo.Record) {
	r.Context = context.WithValue(r.Context, tracing{}, "span")
}

func TestAHookThatWrapsTheContextKeepsThePartition(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 8))
	producer := producerWith(t, with(node), kgo.WithHooks(tracing{}))
	for partition := range int32(8) {
		at, err := producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a", Partition: &partition})
		if err != nil || at.Partition != partition {
			t.Fatalf("partition %d, want %d: %v", at.Partition, partition, err)
		}
	}
}

func TestFlushWaitsForRecordsProducedThroughEngine(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	ctx := beforeMaxLinger(t)
	producer := newProducer(t, with(node, "linger.ms", "60000"))
	done := make(chan error, 1)
	producer.Engine().Produce(ctx, &kgo.Record{Topic: "a"}, func(_ *kgo.Record, err error) { done <- err })
	noFailure(t, producer.Flush(ctx))
	if len(done) == 0 {
		t.Fatal("Flush returned before the record was delivered")
	}
	noFailure(t, <-done)
}

func TestRecordsFailWhileMaxBufferedRecordsIsReached(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "cleanup.policy=compact"))
	ctx := testwait.Context(t)
	producer := producerWith(t, with(node), kgo.MaxBufferedRecords(2))
	for range 10 {
		producer.Send(ctx, client.ProducerRecord{Topic: "a"}, nil)
	}
	failsWith(t, producer.Flush(ctx), kerr.InvalidRecord)
}
