package traffic

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/bench/load"
)

// Flood is one idempotent producer that sends log lines of 1 KiB as fast as it can, with acks=all
// and the linger and the buffer of Apache Kafka's producer.
type Flood struct {
	Address, Topic string
	BatchBytes     int32 // before compression
	Codec          kgo.CompressionCodec
	Records        int
}

// Run runs the load to its end. Result.Bytes counts values before compression, and Result.Requests batches.
func (l Flood) Run() (load.Result, error) {
	var batches batchCounter
	client, err := kgo.NewClient(kgo.SeedBrokers(l.Address), kgo.DefaultProduceTopic(l.Topic), kgo.WithHooks(&batches),
		kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchMaxBytes(l.BatchBytes), kgo.ProducerBatchCompression(l.Codec),
		kgo.MaxBufferedRecords(bufferBytes/RecordBytes), kgo.RecordDeliveryTimeout(serverTimeout), kgo.DisableClientMetrics())
	if err != nil {
		return load.Result{}, err
	}
	defer client.Close()
	values := logLines()
	began := time.Now()
	first := kgo.AbortingFirstErrPromise(client)
	for i := range l.Records {
		client.Produce(context.Background(), &kgo.Record{Value: values[i%len(values)]}, first.Promise())
	}
	err = first.Err()
	return load.Result{Requests: batches.Load(), Records: int64(l.Records), Bytes: int64(l.Records) * RecordBytes, Wall: time.Since(began)}, err
}

type batchCounter struct{ atomic.Int64 }

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (c *batchCounter) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	c.Add(1)
}
