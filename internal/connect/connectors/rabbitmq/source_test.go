package rabbitmq

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert/textvalue"
)

func newSourceConnector(t *testing.T, settings ...string) *sourceConnector {
	return connectortest.New[*sourceConnector](t, Plugins(), "RabbitMQSourceConnector", with([]string{"rabbitmq.queue=q", "kafka.topic=t"}, settings...))
}

type sourceRig struct {
	connectortest.Source
	*peer
	source   *source
	consumer string
	close    func()
}

func openSource(t *testing.T, settings ...string) *sourceRig {
	return openSourceAt(t, new(fakeBroker).start(t), settings...)
}

// openBacklog opens a source for a queue that has messages.
func openBacklog(t *testing.T, settings ...string) (*sourceRig, *fakeBroker) {
	broker := new(fakeBroker).start(t)
	broker.backlog.Store(5000)
	return openSourceAt(t, broker, settings...), broker
}

func openSourceAt(t *testing.T, broker *fakeBroker, settings ...string) *sourceRig {
	r := new(sourceRig)
	c := new(sourceConnector)
	must(t, connect.Configure(c, with([]string{"rabbitmq.queue=q", "kafka.topic=t", "rabbitmq.host=" + broker.address}, settings...)).Err())
	c.queueCheck = 0
	opened, err := r.Open(t.Context(), c)
	must(t, err)
	r.source = opened.(*source)
	r.source.settledAt = time.Now().Add(time.Hour)
	r.close = sync.OnceFunc(func() { must(t, opened.Close()) })
	t.Cleanup(r.close)
	r.peer = <-broker.peers
	r.consumer = <-r.consumers
	return r
}

func (r *sourceRig) read(t *testing.T, count int) error {
	return r.PollUntil(t.Context(), r.source, func() bool { return len(r.Records) >= count })
}

func TestMessagesAreAcknowledgedOnlyWhenKafkaHasThem(t *testing.T) {
	r := openSource(t)
	r.deliver(r.consumer, 1, "a")
	r.deliver(r.consumer, 2, "b")
	must(t, r.read(t, 2))
	through, _ := r.source.acknowledger.progress()
	equal(t, "released before Kafka", through, 0)
	r.Commit()
	r.close()
	var last uint64
	for tag := range r.acks {
		last = tag
	}
	equal(t, "the last acknowledgement", last, 2)
}

func TestAcknowledgementStopsAtAMessageThatKafkaLacks(t *testing.T) {
	a := newAcknowledger(nil)
	for _, tag := range []uint64{2, 1, 3, 5, 4} {
		a.expect(tag)
	}
	for _, step := range []struct{ inKafka, through uint64 }{{3, 0}, {1, 1}, {5, 1}, {2, 3}, {4, 5}} {
		a.release(disposition{tag: step.inKafka})
		through, _ := a.progress()
		equal(t, fmt.Sprint("after ", step.inKafka), through, step.through)
	}
	equal(t, "tags kept", len(a.early)+len(a.outstanding), 0)
}

func TestExactlyOnceWorkerCommitsAfterEachPoll(t *testing.T) {
	r := openSource(t)
	r.Transactional = true
	r.deliver(r.consumer, 1, "a")
	must(t, r.read(t, 1))
	through, _ := r.source.acknowledger.progress()
	equal(t, "released", through, 1)
}

func TestClosedChannelEndsTheTask(t *testing.T) {
	r := openSource(t)
	r.deliver(r.consumer, 1, "a")
	must(t, r.read(t, 1))
	r.deliver(r.consumer, 2, "requeued")
	r.closeChannel(406, "PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out")
	testwait.Until(t, "the close", r.source.session.channel.IsClosed)
	err := r.Poll(t.Context(), r.source)
	contains(t, err, "timed out")
	equal(t, "Retry or Fatal", connect.IsRetry(err) || connect.IsFatal(err), false)
	equal(t, "records", len(r.Records), 1)
	r.Commit()
	r.close()
	equal(t, "acknowledgement", <-r.acks, 0)
}

func TestCancelledConsumerEndsTheTaskAfterItsMessages(t *testing.T) {
	r := openSource(t)
	r.deliver(r.consumer, 1, "the only copy")
	r.method(basicCancel, r.consumer, true)
	var err error
	testwait.Until(t, "an error", func() bool {
		err = r.Poll(t.Context(), r.source)
		return err != nil
	})
	contains(t, err, `cancelled the consumer of the queue "q"`)
	equal(t, "Retry or Fatal", connect.IsRetry(err) || connect.IsFatal(err), false)
	equal(t, "records", len(r.Records), 1)
	r.Commit()
}

func TestMissingQueueIsSkippedUntilItIsAvailable(t *testing.T) {
	broker := new(fakeBroker).start(t)
	broker.lacksQueue.Store(true)
	c := newSourceConnector(t, "rabbitmq.host="+broker.address, "rabbitmq.queue=gone,q")
	c.queueCheck = 10 * time.Millisecond
	var worker connectortest.Source
	opened, err := worker.Open(t.Context(), c)
	must(t, err)
	defer func() { must(t, opened.Close()) }()
	equal(t, "consumers", len((<-broker.peers).consumers), 1)
	broker.lacksQueue.Store(false)
	testwait.Until(t, "an error", func() bool {
		err = worker.Poll(t.Context(), opened)
		return err != nil
	})
	contains(t, err, "available again")
}

func TestStreamFailsTheTask(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		r := openSource(t, fmt.Sprint(streamHeaderKey, "=", allowed))
		r.source.inbox.push(arrival{consumer: &consumer{queue: "q"}, delivery: &amqp.Delivery{DeliveryTag: 1, Headers: amqp.Table{"x-stream-offset": int64(0)}}})
		equal(t, "Fatal", connect.IsFatal(r.Poll(t.Context(), r.source)), !allowed)
		equal(t, "added", len(r.Records) > 0, allowed)
		r.Commit()
	}
}

func TestPrefetchIsNeverUnlimited(t *testing.T) {
	r := openSource(t, "rabbitmq.prefetch.count=0")
	equal(t, "prefetch", <-r.prefetch, defaultPrefetch)
	equal(t, "the inbox that pauses the socket", r.source.session.socket.inbox.Load(), r.source.inbox)
}

func TestFullInboxPausesTheSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		s := &socket{stream: near, tcp: near, silence: time.Minute}
		b := newInbox()
		s.inbox.Store(b)
		large := &amqp.Delivery{Body: make([]byte, maxInboxBytes/32)}
		for range 32 {
			b.push(arrival{delivery: large})
		}
		results := make(chan error, 1)
		go func() {
			_, err := s.Read(make([]byte, 1))
			results <- err
		}()
		time.Sleep(time.Hour)
		equal(t, "reads that have ended", len(results), 0)
		b.tryPop()
		contains(t, <-results, "no heartbeat for 1m0s")
		_, err := far.Write([]byte{0})
		contains(t, err, "closed pipe")
	})
}

func describe(r *connect.Record) string {
	var parts []string
	for _, h := range r.Headers {
		parts = append(parts, h.Key+":"+string(textvalue.AppendLiteral(nil, h.Value)))
	}
	return strings.Join(parts, ",")
}

func TestRecordHasConfluentsKeyValueAndHeaders(t *testing.T) {
	var b recordBuilder
	r := b.build("t", &amqp.Delivery{ConsumerTag: "c", ContentType: "text/plain", DeliveryMode: 2, Priority: 3, MessageId: "m7",
		DeliveryTag: 9, RoutingKey: "orders", Body: []byte{0, 255}}, time.Now())
	equal(t, "key", r.Key.Text(), "m7")
	equal(t, "value", r.Value.Text(), "\x00\xff")
	equal(t, "schema", r.Value.Schema(), connect.Primitive(connect.Bytes, false))
	equal(t, "headers", describe(r), "rabbitmq.consumer.tag:c,rabbitmq.content.type:text/plain,rabbitmq.content.encoding:null,rabbitmq.delivery.mode:2,"+
		"rabbitmq.priority:3,rabbitmq.correlation.id:null,rabbitmq.reply.to:null,rabbitmq.expiration:null,rabbitmq.message.id:m7,rabbitmq.timestamp:null,"+
		"rabbitmq.type:null,rabbitmq.user.id:null,rabbitmq.app.id:null,rabbitmq.delivery.tag:9,rabbitmq.redeliver:false,rabbitmq.exchange:,rabbitmq.routing.key:orders")
	r = b.build("t", &amqp.Delivery{}, time.Now())
	equal(t, "null key", r.Key.IsNull(), true)
	equal(t, "tombstone", r.Value.IsNull(), false)
}

func TestEveryFieldTypeBecomesAHeader(t *testing.T) {
	var b recordBuilder
	for want, field := range map[string]any{
		"true": true, "-1": int8(-1), "255": uint8(255), "-2": int16(-2), "65535": uint16(65535), "-3": int32(-3), "4294967295": uint32(1<<32 - 1),
		"-4": int64(-4), "1.5": float32(1.5), "2.5": 2.5, "ü": "ü", "AP8=": []byte{0, 255}, "-1.25": amqp.Decimal{Scale: 2, Value: -125}, "null": nil,
		"2023-11-14T22:13:20.000Z": time.Unix(1_700_000_000, 0), "1700000000000000000": time.Unix(1_700_000_000_000_000_000, 0),
		`[{"count":1,"keys":["a"]},"x"]`: []any{amqp.Table{"keys": []any{"a"}, "count": int64(1)}, "x"},
	} {
		r := b.build("t", &amqp.Delivery{Headers: amqp.Table{"h": field}}, time.Now())
		equal(t, "header", strings.Contains(describe(r), ",rabbitmq.headers.h:"+want+","), true)
	}
}

func TestTimestampThatKafkaWouldRefuseIsNotTheRecords(t *testing.T) {
	var b recordBuilder
	now := time.Unix(1_700_000_000, 0)
	for seconds, used := range map[int64]bool{1_600_000_000: true, -1: false, 1_700_000_000_000: false} {
		r := b.build("t", &amqp.Delivery{Timestamp: time.Unix(seconds, 0)}, now)
		equal(t, fmt.Sprint(seconds), r.Timestamp.Unix() == seconds, used)
		equal(t, "zero", r.Timestamp.IsZero(), !used)
	}
}

func TestQueuesAreDividedAmongTasks(t *testing.T) {
	for _, c := range []struct {
		mode  string
		tasks int
		want  string
	}{{"dedicated", 2, "a,c b "}, {"dedicated", 5, "a b c "}, {"shared", 2, "a,b,c a,b,c "}} {
		connector := newSourceConnector(t, "rabbitmq.queue=c,a,b,a", "rabbitmq.queue.consumer.mode="+c.mode, `rabbitmq.queue.topic.map={"b":"own"}`)
		plan, err := connector.Plan(t.Context(), c.tasks)
		must(t, err)
		var got string
		for _, task := range plan.Tasks {
			got += task[queueKey] + " "
		}
		equal(t, c.mode, got, c.want)
		equal(t, "topics", connector.topicOf("a")+" "+connector.topicOf("b"), "t own")
	}
}

// expectEvents waits for as many methods as it expects.
func (p *peer) expectEvents(t *testing.T, want ...string) {
	t.Helper()
	testwait.Until(t, strings.Join(want, ", "), func() bool { return len(p.events) >= len(want) })
	for _, event := range want {
		equal(t, "method", <-p.events, event)
	}
}

// heldBatch lets a test decide the outcome of each record.
type heldBatch struct {
	connect.Batch
	done, skipped []func(client.RecordMetadata)
}

func (b *heldBatch) AddOrSkip(_ *connect.Record, _ string, done, skipped func(client.RecordMetadata)) error {
	b.done = append(b.done, done)
	b.skipped = append(b.skipped, skipped)
	return nil
}

func inKafka(offset int64) client.RecordMetadata {
	return client.RecordMetadata{Topic: "t", Offset: offset}
}

// receive has the broker deliver the next messages, and the source add them.
func (r *sourceRig) receive(t *testing.T, b *heldBatch, count int) {
	want := len(b.done) + count
	for tag := len(b.done) + 1; tag <= want; tag++ {
		r.deliver(r.consumer, uint64(tag), "a")
	}
	testwait.Until(t, "the messages", func() bool {
		must(t, r.source.Poll(t.Context(), b))
		return len(b.done) == want
	})
}

func TestSkippedMessagesAreRejectedWithoutRequeueing(t *testing.T) {
	r := openSource(t)
	r.expectEvents(t, "qos 1000", "consume q")
	r.source.acknowledger.gapWait = time.Hour
	var b heldBatch
	r.receive(t, &b, 6)
	b.skipped[3](inKafka(-1))
	b.skipped[1](inKafka(-1))
	b.done[2](inKafka(-1)) // as with acks=0
	b.done[0](inKafka(0))
	r.expectEvents(t, "reject 2 requeue=0", "reject 4 requeue=0", "ack 3")
	b.skipped[4](inKafka(-1))
	r.expectEvents(t, "reject 5 requeue=0")
	b.done[5](client.RecordMetadata{Offset: -1}) // filtered out
	r.expectEvents(t, "ack 6")
}

func TestDeferredMessageStaysInItsQueueAndBlocksNoOther(t *testing.T) {
	r := openSource(t)
	r.expectEvents(t, "qos 1000", "consume q")
	var b heldBatch
	r.receive(t, &b, 3)
	b.done[1](inKafka(0))
	r.expectEvents(t, "ack only 2")
	b.done[2](inKafka(1))
	r.expectEvents(t, "ack only 3")
	b.skipped[0](inKafka(-1))
	r.expectEvents(t, "reject 1 requeue=0")
	r.close()
	equal(t, "further methods", len(r.events), 0)
}

func TestPrefetchIsOneUntilKafkaHasAMessage(t *testing.T) {
	r, _ := openBacklog(t)
	r.expectEvents(t, "qos 1", "consume q")
	var b heldBatch
	r.receive(t, &b, 1)
	b.done[0](client.RecordMetadata{Offset: -1})
	r.expectEvents(t, "ack 1")
	probe := &consumer{queue: "q", probing: true}
	r.source.inbox.push(arrival{consumer: probe, delivery: &amqp.Delivery{DeliveryTag: 2, Redelivered: true, Headers: amqp.Table{"x-delivery-count": int64(2)}}})
	must(t, r.source.Poll(t.Context(), &b))
	b.done[1](inKafka(0))
	r.expectEvents(t, "ack 2")
	r.receive(t, &b, 1)
	b.done[2](inKafka(1))
	r.expectEvents(t, "qos 1000", "consume q", "cancel", "ack 3")
	r.consumer = <-r.consumers
	r.receive(t, &b, 1)
	b.done[3](inKafka(2))
	r.expectEvents(t, "ack 4")
}

func TestProbeAdmitsARunOfSkipsAndIsReplacedOnlyWhenFull(t *testing.T) {
	r, _ := openBacklog(t, "errors.tolerance=all", maxSkipsKey+"=2")
	r.expectEvents(t, "qos 2", "consume q")
	var b heldBatch
	r.receive(t, &b, 1)
	b.done[0](inKafka(0))
	r.expectEvents(t, "ack 1")
	r.receive(t, &b, 2)
	b.done[1](inKafka(1))
	r.expectEvents(t, "qos 1000", "consume q", "cancel", "ack 2")
	b.done[2](inKafka(2))
}

func TestSourceKeepsItsPlaceAmongOtherConsumers(t *testing.T) {
	r, broker := openBacklog(t)
	r.expectEvents(t, "qos 1", "consume q")
	broker.attached.Store(2)
	openSourceAt(t, broker).expectEvents(t, "qos 1000", "consume q")
	openSourceAt(t, broker, "rabbitmq.queue.consumer.mode=shared").expectEvents(t, "qos 1", "consume q")
	var b heldBatch
	r.receive(t, &b, 1)
	b.done[0](inKafka(0))
	r.expectEvents(t, "ack 1")
	broker.attached.Store(1)
	r.receive(t, &b, 1)
	b.done[1](inKafka(1))
	r.expectEvents(t, "qos 1000", "consume q", "cancel", "ack 2")
}

func TestLateReplacementYieldsToNoHiddenStandby(t *testing.T) {
	r, broker := openBacklog(t)
	r.expectEvents(t, "qos 1", "consume q")
	r.source.settledAt = time.Time{}
	broker.attached.Store(1) // as a quorum queue counts, whatever waits
	var b heldBatch
	r.receive(t, &b, 1)
	b.done[0](inKafka(0))
	r.expectEvents(t, "qos 1000", "consume q", "cancel", "ack 1")
	r.receive(t, &b, 1) // from the first consumer
	b.done[1](inKafka(1))
	r.expectEvents(t, "ack 2")
}

func TestBacklogThatCannotFillAProbeGetsTheFullPrefetch(t *testing.T) {
	broker := new(fakeBroker).start(t)
	broker.backlog.Store(9)
	openSourceAt(t, broker, "errors.tolerance=all").expectEvents(t, "qos 1000", "consume q")
}

func TestQueueThatMayNotBeDeclaredIsConsumed(t *testing.T) {
	openSource(t, "rabbitmq.queue=hidden,q").expectEvents(t, "qos 1000", "consume hidden", "qos 1000", "consume q")
}

func TestSkippedMessagesCannotFillThePrefetch(t *testing.T) {
	for settings, want := range map[string]int{"": 10, maxSkipsKey + "=0": 0, "rabbitmq.prefetch.count=4": 4,
		"rabbitmq.prefetch.count=4 rabbitmq.prefetch.global=true rabbitmq.queue=a,b": 2} {
		_, got := newSourceConnector(t, strings.Fields(settings)...).RefusalLimit()
		equal(t, settings, got, want)
	}
}

func TestFrameSizeIsOneThatRabbitMQAccepts(t *testing.T) {
	for requested, want := range map[string]int{"0": 0, "4096": 8192, "65536": 65536} {
		equal(t, requested, newSourceConnector(t, "rabbitmq.requested.frame.max="+requested).frameSize, want)
	}
}

func TestNoQueueIsConsumedUntilAllAreChecked(t *testing.T) {
	broker := new(fakeBroker).start(t)
	broker.lacksQueue.Store(true)
	c := newSourceConnector(t, "rabbitmq.host="+broker.address, "rabbitmq.queue=ff2,gone", "rabbitmq.queue.failure.tolerance=fail-fast")
	opened, err := new(connectortest.Source).Open(t.Context(), c)
	if err == nil {
		must(t, opened.Close())
	}
	contains(t, err, "node is down: gone")
	equal(t, "Fatal", connect.IsFatal(err), false)
	equal(t, "consumers", len((<-broker.peers).consumers), 0)
}

func TestExclusiveConsumerIsNotRetriedAtTheCostOfOtherQueues(t *testing.T) {
	broker := new(fakeBroker).start(t)
	for queues, fatal := range map[string]bool{"taken": false, "q,taken": true} {
		_, err := new(connectortest.Source).Open(t.Context(), newSourceConnector(t, "rabbitmq.host="+broker.address, "rabbitmq.queue="+queues))
		contains(t, err, "exclusive use")
		equal(t, queues+" is Fatal", connect.IsFatal(err), fatal)
	}
}

func TestStringsThatAreNotUTF8BecomeBytes(t *testing.T) {
	var b recordBuilder
	r := b.build("t", &amqp.Delivery{MessageId: "\xff", CorrelationId: "\xff", RoutingKey: "\xff", Headers: amqp.Table{"h": []any{"\xff"}}}, time.Now())
	equal(t, "key", r.Key.Type(), connect.Bytes)
	equal(t, "headers in Base64", strings.Count(describe(r), "/w=="), 4)
}
