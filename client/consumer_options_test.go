package client_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestEngineOptionsThatNameAGroupOrTopics(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
	writeTo(t, with(node), a0, "0")
	writeTo(t, with(node), b0, "other")
	var log testwait.Log
	var seen traffic
	c := openConsumer(t, with(node, "group.id", "property"), client.Logger(slog.New(slog.NewTextHandler(&log, nil))), seen.option(),
		client.EngineOption(kgo.ConsumerGroup("option"), kgo.ConsumeTopics("b"), kgo.DisableAutoCommit(),
			kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {})))
	if !strings.Contains(log.String(), `options="[ConsumeTopics any partition and commit callbacks]"`) {
		t.Errorf("log: %s", &log)
	}
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	same(t, poll(t, c, 1), "0")
	noFailure(t, c.CommitSync(testwait.Context(t), client.Offsets{a0: client.At(0)}), c.Close())
	if offset, ok := committed(t, node, "option")["a-0"]; !ok || offset != 0 || seen.fetched.Load() != 1 {
		t.Errorf("committed %v, %d records fetched", committed(t, node, "option"), seen.fetched.Load())
	}

	c = openConsumer(t, with(node), client.EngineOption(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"b": {0: kgo.NewOffset().AtStart()}})))
	noFailure(t, c.Assign(a0))
	same(t, poll(t, c, 1), "0")
}

func TestPatternsInTheSyntaxOfPackageRegexp(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	writeTo(t, with(node), a0, "0")
	for _, pattern := range []string{`[[:alpha:]]+`, `[^[:digit:]]`, `(?P<name>a)`, `\pL`, `(?U)a+`, `[a[]`, `[a&&]`} {
		t.Run(pattern, func(t *testing.T) {
			c := openConsumer(t, with(node, "group.id", "g", "enable.auto.commit", "false"))
			noFailure(t, c.SubscribePattern(pattern, client.RebalanceListener{}))
			same(t, poll(t, c, 1), "0")
		})
	}
}

func TestCommitAsyncInRevokedPrecedesTheRebalance(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))...)
		c := openConsumer(t, and(member(node.Addr()), "enable.auto.commit", "false"))
		const commits = 50
		var results []error
		listener := client.RebalanceListener{Revoked: func(_ context.Context, gone []client.TopicPartition) error {
			for i := range int64(commits) {
				c.CommitAsync(client.Offsets{gone[0]: client.At(i)}, func(_ client.Offsets, err error) { results = append(results, err) })
			}
			return nil
		}}
		noFailure(t, c.Subscribe([]string{"a"}, listener))
		pollUntil(t, "the member has joined", owns(c, 1), c)
		noFailure(t, c.Subscribe([]string{"b"}, listener))
		pollUntil(t, "the commits have ended", func() bool { return len(results) == commits }, c)
		noFailure(t, results[commits-1])
	})
}

// decompressed counts the bytes of fetched batches.
type decompressed struct{ atomic.Int64 }

func (d *decompressed) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	d.Add(int64(m.UncompressedBytes))
}

// A response of a few kilobytes holds an aborted and a committed transaction of 24 MB each.
func TestAResponseIsDecompressedInParts(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	producer := newProducer(t, with(node, "compression.type", "zstd", "transactional.id", "t", "transaction.timeout.ms", longTimeoutMs))
	noFailure(t, producer.InitTransactions(testwait.Context(t)))
	const records, size = 24, 1_000_000
	for _, end := range []func(context.Context) error{producer.AbortTransaction, producer.CommitTransaction} {
		ctx := testwait.Context(t)
		noFailure(t, producer.BeginTransaction())
		for range records {
			producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, size)}, nil)
		}
		noFailure(t, producer.Flush(ctx), end(ctx))
	}
	var read decompressed
	c := openConsumer(t, with(node, "fetch.max.bytes", "1000000", "isolation.level", "read_committed"),
		client.ReportProgress(), client.EngineOption(kgo.WithHooks(&read)))
	noFailure(t, c.Assign(a0))
	for next := int64(records + 1); next <= 2*records; {
		polled, err := c.Poll(testwait.Context(t))
		noFailure(t, err)
		if polled.Len() > 17 {
			t.Fatalf("one response yielded %d records of %d bytes", polled.Len(), size)
		}
		for r := range polled.All() {
			next++
			if r.Offset != next-1 {
				t.Fatalf("offset %d, want %d", r.Offset, next-1)
			}
		}
	}
	if read.Load() > (2*records+1)*size {
		t.Errorf("%d bytes were decompressed", read.Load())
	}
}
