package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// contentOf tells a null key, value or header value from an empty one.
func contentOf(key, value []byte, headers []client.Header, at time.Time) string {
	text := fmt.Sprintf("%#v %#v %d", key, value, at.UnixMilli())
	for _, h := range headers {
		text += fmt.Sprintf(" %q=%#v", h.Key, h.Value)
	}
	return text
}

func TestEveryRecordIsReadAsItWasSentWhereItsCallbackSays(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 2), kafkatest.Topic("b", 2, "max.message.bytes=600"))
	ctx := testwait.Context(t)
	random := rand.New(rand.NewPCG(1, 2))
	field := func() []byte {
		return [][]byte{nil, {}, fmt.Append(nil, random.Int())}[random.IntN(3)]
	}
	producer, err := client.NewProducer(with(node), client.Partitioner(func(_ string, key, _ []byte, _ int) int32 {
		if key == nil {
			return 1
		}
		return -1
	}))
	noFailure(t, err)
	const count = 600
	want := map[client.TopicPartition][]string{}
	contents := make([]string, count)
	places := make([]client.RecordMetadata, count)
	for i := range count {
		r := client.ProducerRecord{Topic: []string{"a", "b"}[random.IntN(2)], Key: field(), Value: field(), Timestamp: time.UnixMilli(random.Int64N(1 << 40))}
		for range random.IntN(3) {
			r.Headers = append(r.Headers, client.Header{Key: "repeated", Value: field()})
		}
		tp := client.TopicPartition{Topic: r.Topic, Partition: 1}
		if random.IntN(3) == 0 {
			tp.Partition = random.Int32N(2)
			r.Partition = new(tp.Partition)
		} else if r.Key != nil {
			tp.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: r.Key}, 2))
		}
		contents[i] = contentOf(r.Key, r.Value, r.Headers, r.Timestamp)
		want[tp] = append(want[tp], contents[i])
		producer.Send(ctx, r, func(where client.RecordMetadata, err error) {
			if err != nil {
				t.Error(err)
			}
			places[i] = where
		})
		if random.IntN(100) == 0 {
			noFailure(t, producer.Flush(ctx)) // so that the producer reuses its buffers
		}
	}
	noFailure(t, producer.Close())

	consumer := openConsumer(t, with(node, "max.poll.records", "7", "max.partition.fetch.bytes", "700"))
	noFailure(t, consumer.Assign(a0, a1, b0, b1))
	got := map[client.TopicPartition][]string{}
	for n := 0; n < count; {
		records, err := consumer.Poll(ctx)
		noFailure(t, err)
		n += records.Len()
		for tp, records := range records.Partitions() {
			for _, r := range records {
				got[tp] = append(got[tp], contentOf(r.Key, r.Value, r.Headers, r.Timestamp))
			}
		}
	}
	expectEqual(t, "the partitions", got, want)
	for i, where := range places {
		expectEqual(t, fmt.Sprint(where), got[where.TopicPartition][where.Offset], contents[i])
	}
}

func TestFlushSucceedsOnlyAfterEveryEarlierCallback(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	producer := p.producer()
	expectFlushToWait := func() {
		t.Helper()
		short, cancel := context.WithTimeout(ctx, 30*time.Millisecond)
		defer cancel()
		failsWith(t, producer.Flush(short), context.DeadlineExceeded)
	}
	entered := make(chan struct{})
	blocked, unblock := context.WithCancel(ctx)
	defer unblock()
	release := p.hold(kmsg.Produce)
	producer.Send(ctx, client.ProducerRecord{Topic: "b"}, func(client.RecordMetadata, error) {
		close(entered)
		<-blocked.Done()
	})
	expectFlushToWait()
	expectFlushToWait()
	release()
	<-entered
	expectFlushToWait()
	unblock()
	noFailure(t, producer.Flush(ctx))
}

// rejectProduce responds with an error for every partition of a Produce request.
func rejectProduce(err *kerr.Error) tapHandler {
	return func(request kmsg.Request, _ func() kmsg.Response) kmsg.Response {
		response := kmsg.NewPtrProduceResponse()
		for _, topic := range request.(*kmsg.ProduceRequest).Topics {
			rejected := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, partition := range topic.Partitions {
				one := kmsg.NewProduceResponseTopicPartition()
				one.Partition = partition.Partition
				one.ErrorCode = err.Code
				rejected.Partitions = append(rejected.Partitions, one)
			}
			response.Topics = append(response.Topics, rejected)
		}
		return response
	}
}

func TestARejectedRecordIsReportedAndHasNoOffset(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	p.handle(kmsg.Produce, rejectProduce(kerr.TopicAuthorizationFailed))
	producer := p.producer()
	where, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "b"})
	failsWith(t, err, client.ErrTopicAuthorization)
	expectEqual(t, "the offset", where.Offset, int64(-1))

	producer.Send(ctx, client.ProducerRecord{Topic: "b", Value: make([]byte, 2<<20)}, nil)
	producer.Send(ctx, client.ProducerRecord{Topic: "b"}, nil)
	failsWith(t, producer.Flush(ctx), client.ErrRecordTooLarge)
	producer.Send(ctx, client.ProducerRecord{Topic: "b"}, nil)
	failsWith(t, producer.Close(), client.ErrTopicAuthorization)
}

func TestRecordsStayInOrderWhileBatchesAreRejected(t *testing.T) {
	t.Parallel()
	p := newTap(t, testnode.Start(t, kafkatest.Topic("a", 1)))
	ctx := testwait.Context(t)
	var limit atomic.Int64
	p.handle(kmsg.Produce, func(request kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		for _, topic := range request.(*kmsg.ProduceRequest).Topics {
			if int64(len(topic.Partitions[0].Records)) > limit.Load() {
				return rejectProduce(kerr.MessageTooLarge)(request, forward)
			}
		}
		return forward()
	})
	producer := p.producer()
	random := rand.New(rand.NewPCG(3, 4))
	var want []string
	for _, bytes := range []int64{20_000, 5000, 1500} {
		limit.Store(bytes)
		for range 400 {
			value := fmt.Sprintf("%0*d", 4+random.IntN(200), len(want))
			want = append(want, value)
			producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: []byte(value)}, nil)
		}
	}
	noFailure(t, producer.Close())
	consumer := openConsumer(t, with(p.node))
	noFailure(t, consumer.Assign(a0))
	if !slices.Equal(poll(t, consumer, len(want)), want) {
		t.Error("the records are not those that were sent, in their order")
	}
}

func TestAcksAndIdempotenceFollowTheProperties(t *testing.T) {
	for _, c := range []struct {
		properties []string
		acks       kgo.Acks
		idempotent bool
	}{
		{acks: kgo.AllISRAcks(), idempotent: true},
		{properties: []string{"acks", "all"}, acks: kgo.AllISRAcks(), idempotent: true},
		{properties: []string{"acks", "-1"}, acks: kgo.AllISRAcks(), idempotent: true},
		{properties: []string{"enable.idempotence", "true"}, acks: kgo.AllISRAcks(), idempotent: true},
		{properties: []string{"enable.idempotence", "false"}, acks: kgo.AllISRAcks()},
		{properties: []string{"acks", "1"}, acks: kgo.LeaderAck()},
		{properties: []string{"acks", "0"}, acks: kgo.NoAck()},
	} {
		properties := client.Properties{"bootstrap.servers": "127.0.0.1:1", "max.in.flight.requests.per.connection": "1"}
		engine := newProducer(t, and(properties, c.properties...)).Engine()
		expectEqual(t, fmt.Sprint(c.properties), engine.OptValue(kgo.RequiredAcks), c.acks)
		expectEqual(t, fmt.Sprint(c.properties), engine.OptValue(kgo.DisableIdempotentWrite), !c.idempotent)
		expectEqual(t, fmt.Sprint(c.properties), engine.OptValue(kgo.MaxProduceRequestsInflightPerBroker), 1)
	}
}

func TestAKeyKeepsItsPartitionWhenABrokerReportsFewer(t *testing.T) {
	t.Parallel()
	p := newTap(t, testnode.Start(t, kafkatest.Topic("a", 4)))
	producer := p.producer()
	for range 2 {
		partitions, err := producer.PartitionsFor(testwait.Context(t), "a")
		noFailure(t, err)
		expectEqual(t, "partitions", len(partitions), 4)
		p.handle(kmsg.Metadata, altering(func(r *kmsg.MetadataResponse) {
			for i := range r.Topics {
				r.Topics[i].Partitions = slices.DeleteFunc(r.Topics[i].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition > 0 })
			}
		}))
	}
}
