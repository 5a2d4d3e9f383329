package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// sendNumbered sends records to partition 0 and checks that they get consecutive offsets
// from first on, which shows that none was lost, repeated or reordered.
func sendNumbered(t *testing.T, producer *client.Producer, topic string, first int64, records, size int) {
	t.Helper()
	ctx := testwait.Context(t)
	next := 0
	var problem error
	for i := range records {
		producer.Send(ctx, client.ProducerRecord{Topic: topic, Partition: new(int32(0)), Value: make([]byte, size)}, func(at client.RecordMetadata, err error) {
			if problem == nil && (err != nil || i != next || at.Offset != first+int64(i)) {
				problem = fmt.Errorf("record %d: callback %d, offset %d, error %v", i, next, at.Offset, err)
			}
			next++
		})
	}
	if err := producer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if problem != nil || next != records {
		t.Fatalf("%d of %d callbacks: %v", next, records, problem)
	}
}

func TestSmallRecordsNeverFailAsTooLarge(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit      string
		size       int
		properties []string
	}{
		"small topic limit":   {"100000", 200, nil},
		"below batch.size":    {"3000", 200, nil},
		"large requests":      {"1048588", 1000, []string{"max.request.size", "5000000", "linger.ms", "50"}},
		"long linger":         {"100000", 200, []string{"linger.ms", "60000"}},
		"without idempotence": {"100000", 200, []string{"acks", "1"}},
		"compressed":          {"100000", 200, []string{"compression.type", "lz4"}},
		"transaction":         {"100000", 200, []string{"transactional.id", "x"}},
	} {
		t.Run(name, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes="+c.limit, "compression.type=uncompressed"))
			producer := newProducer(t, with(node, c.properties...))
			if name == "transaction" {
				if err := errors.Join(producer.InitTransactions(testwait.Context(t)), producer.BeginTransaction()); err != nil {
					t.Fatal(err)
				}
			}
			begun := time.Now()
			sendNumbered(t, producer, "a", 0, 3000, c.size)
			if took := time.Since(begun); name == "long linger" && took >= maxLinger {
				t.Errorf("a batch has lingered: the records took %v", took)
			}
		})
	}
}

func TestRequestsKeepToMaxRequestSize(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 8), kafkatest.Config("socket.request.max.bytes", "300000"))
	producer := newProducer(t, with(node, "max.request.size", "200000", "linger.ms", "100"))
	ctx := testwait.Context(t)
	for range 2000 {
		producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 1000)}, nil)
	}
	if err := producer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
}

func TestLimitLoweredWhileProducing(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	producer := newProducer(t, with(node, "linger.ms", "0"))
	sendNumbered(t, producer, "a", 0, 10, 100)
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "max.message.bytes", Value: new("5000")}}}}
	if _, err := alter.RequestWith(testwait.Context(t), producer.Engine()); err != nil {
		t.Fatal(err)
	}
	first := int64(10)
	probe := newProducer(t, with(node))
	for ctx := testwait.Context(t); ; first++ {
		_, err := probe.SendSync(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 6000)})
		noFailure(t, ctx.Err())
		if err != nil {
			break
		}
	}
	sendNumbered(t, producer, "a", first, 30_000, 20)
}

func TestALargeRecordAffectsNoOther(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes=100000"))
	producer := newProducer(t, with(node, "compression.type", "gzip"))
	noise := make([]byte, 200_000)
	if _, err := rand.NewChaCha8([32]byte{}).Read(noise); err != nil {
		t.Fatal(err)
	}
	values := [][]byte{{1}, noise[:50_000], {2}, noise, {3}, make([]byte, 900_000), make([]byte, 1<<20), {4}}
	want := []int64{0, 1, 2, -1, 3, 4, -1, 5}
	for i, value := range values {
		producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "a", Value: value}, func(at client.RecordMetadata, err error) {
			if at.Offset != want[i] || errors.Is(err, client.ErrRecordTooLarge) != (want[i] < 0) {
				t.Errorf("record %d: offset %d, want %d: %v", i, at.Offset, want[i], err)
			}
		})
	}
	if err := producer.Flush(testwait.Context(t)); err != nil {
		t.Fatal(err)
	}
}

func TestProducerFollowsARecreatedTopic(t *testing.T) {
	t.Parallel()
	for _, transactional := range []bool{false, true} {
		node := testnode.Start(t, kafkatest.Topic("a", 4))
		properties := with(node)
		ctx := testwait.Context(t)
		admin := newAdmin(t, node)
		if transactional {
			properties["transactional.id"] = "x"
		}
		producer := newProducer(t, properties)
		var offsets []int64
		send := func() error {
			offsets = nil
			for i := range 20 {
				producer.Send(ctx, client.ProducerRecord{Topic: "a", Key: []byte(strconv.Itoa(i))}, func(at client.RecordMetadata, _ error) { offsets = append(offsets, at.Offset) })
			}
			return producer.Flush(ctx)
		}
		write := send
		if transactional {
			if err := producer.InitTransactions(ctx); err != nil {
				t.Fatal(err)
			}
			write = func() error { return producer.InTransaction(ctx, send) }
		}
		if err := errors.Join(write(), admin.DeleteTopics(ctx, "a"), admin.CreateTopics(ctx, client.NewTopic{Name: "a", Partitions: 1})); err != nil {
			t.Fatal(err)
		}
		err := write()
		if transactional && client.IsAbortable(err) {
			err = write()
		}
		if err != nil || len(offsets) != 20 || offsets[0] < 0 || offsets[19] != offsets[0]+19 {
			t.Fatalf("transactional %v: offsets %v: %v", transactional, offsets, err)
		}
	}
}

// The record that is sent during Flush goes to a partition without a leader.
func TestFlushAndHealthyPartitionsDoNotWaitForALeaderlessOne(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	ctx := testwait.Context(t)
	if err := newAdmin(t, cluster.Node(1)).CreateTopics(ctx, client.NewTopic{Name: "a", Partitions: 3, ReplicationFactor: 1}); err != nil {
		t.Fatal(err)
	}
	producer := newProducer(t, with(cluster.Node(1)))
	defer func() {
		over, cancel := context.WithCancel(ctx)
		cancel()
		_ = producer.CloseContext(over) // reports the records without a leader
	}()
	partitions, err := producer.PartitionsFor(ctx, "a")
	if err != nil {
		t.Fatal(err)
	}
	var down int32
	for partitions[down].Leader == 1 {
		down++
	}
	if err := cluster.Node(int(partitions[down].Leader)).Stop(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the partition has no leader", func() bool {
		partitions, err := producer.PartitionsFor(ctx, "a")
		noFailure(t, err)
		return partitions[down].Leader < 0
	})
	flushing := make(chan struct{})
	var once sync.Once
	for range 300 {
		producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 4000)}, func(at client.RecordMetadata, err error) {
			<-flushing
			once.Do(func() { producer.Send(ctx, client.ProducerRecord{Topic: "a", Partition: &down}, nil) })
			if err != nil || at.Partition == down {
				t.Errorf("partition %d: %v", at.Partition, err)
			}
		})
	}
	if err := producer.Flush(&signalling{Context: ctx, waiting: flushing}); err != nil {
		t.Fatal(err)
	}
	if _, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Partition: new((down + 1) % 3)}); err != nil {
		t.Fatal(err)
	}
}

// signalling closes waiting when somebody begins to wait for the context.
type signalling struct {
	context.Context
	waiting chan struct{}
	once    sync.Once
}

func (s *signalling) Done() <-chan struct{} {
	s.once.Do(func() { close(s.waiting) })
	return s.Context.Done()
}

func TestMaxBlockZero(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	ctx := testwait.Context(t)
	producer := newProducer(t, with(node, "max.block.ms", "0"))
	testwait.Until(t, "a record is delivered", func() bool {
		_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a"})
		if err != nil && !errors.Is(err, client.ErrTimeout) {
			t.Fatal(err)
		}
		return err == nil
	})
	if partitions, err := producer.PartitionsFor(ctx, "a"); err != nil || len(partitions) != 1 {
		t.Fatal(partitions, err)
	}
	if err := newProducer(t, with(node, "max.block.ms", "0", "transactional.id", "x")).InitTransactions(ctx); err != nil {
		t.Fatal(err)
	}
}

func TestAFullBatchDoesNotLinger(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	ctx := beforeMaxLinger(t)
	producer := newProducer(t, with(node, "linger.ms", "60000", "batch.size", "1000"))
	if _, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a"}); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 1000)}, func(_ client.RecordMetadata, err error) { done <- err })
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-ctx.Done():
		t.Fatal("the batch was not sent")
	}
}

func TestPartitionerHook(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 100))
	ctx := testwait.Context(t)
	producer, err := client.NewProducer(with(node), client.Partitioner(func(_ string, _, value []byte, partitions int) int32 {
		return int32(partitions - len(value))
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }()
	for size, want := range map[int]int32{1: 99, 100: 0, 101: 479470107 % 100} { // 101 leaves it to the key
		if at, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Key: []byte("abc"), Value: make([]byte, size)}); err != nil || at.Partition != want {
			t.Errorf("size %d: partition %d, want %d: %v", size, at.Partition, want, err)
		}
	}
	if _, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a"}); !errors.Is(err, client.ErrIllegalState) {
		t.Errorf("partition 100 of 100: %v", err)
	}
}

// A compacted topic rejects a batch that has a record without a key.
func TestAnInvalidRecordFailsAtMostBatchSizeBytes(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "cleanup.policy=compact"))
	ctx := testwait.Context(t)
	producer := newProducer(t, with(node, "batch.size", "2000"))
	const invalid = 1500
	var failed []int
	var next int64
	for i := range 3000 {
		record := client.ProducerRecord{Topic: "a", Key: []byte("k"), Value: make([]byte, 100)}
		if i == invalid {
			record.Key = nil
		}
		producer.Send(ctx, record, func(at client.RecordMetadata, err error) {
			if _, name := client.Code(err); name == "INVALID_RECORD" {
				failed = append(failed, i)
			} else {
				next++
				if at.Offset != next-1 || int(next)+len(failed) != i+1 {
					t.Errorf("record %d at offset %d: %v", i, at.Offset, err)
				}
			}
		})
	}
	if err := producer.Flush(ctx); err != nil || len(failed) > 20 || !slices.Contains(failed, invalid) {
		t.Fatalf("%d records failed: %v", len(failed), err)
	}
}

// logWatch signals each log line that contains a text.
type logWatch struct {
	text string
	seen chan struct{}
}

func (w logWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		select {
		case w.seen <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}

// A blocked callback delays the news of a rejection, and another record is sent meanwhile.
func TestNoRecordOvertakesARejectedBatch(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1, "cleanup.policy=compact"))
	ctx := testwait.Context(t)
	rejected := logWatch{text: "INVALID_RECORD", seen: make(chan struct{}, 1)}
	producer, err := client.NewProducer(with(node, "batch.size", "0", "linger.ms", "60000"),
		client.Logger(slog.New(slog.NewTextHandler(rejected, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	if err != nil {
		t.Fatal(err)
	}
	blocked := make(chan struct{})
	release := make(chan struct{})
	producer.Send(ctx, client.ProducerRecord{Topic: "a", Key: []byte{}}, func(client.RecordMetadata, error) { close(blocked); <-release })
	<-blocked
	var offsets []int64
	send := func(key []byte) {
		producer.Send(ctx, client.ProducerRecord{Topic: "a", Key: key}, func(at client.RecordMetadata, _ error) { offsets = append(offsets, at.Offset) })
	}
	send(nil)
	send([]byte{})
	select {
	case <-rejected.seen:
	case <-ctx.Done():
	}
	send([]byte{})
	close(release)
	if err := producer.Close(); err != nil || !slices.Equal(offsets, []int64{-1, 1, 2}) {
		t.Errorf("offsets %v: %v", offsets, err)
	}
}
