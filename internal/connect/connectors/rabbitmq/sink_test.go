package rabbitmq

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert/textvalue"
)

func newSinkConnector(t *testing.T, settings ...string) *sinkConnector {
	return connectortest.New[*sinkConnector](t, Plugins(), "RabbitMQSinkConnector", with([]string{"rabbitmq.exchange=x", "rabbitmq.routing.key=k"}, settings...))
}

type sinkRig struct {
	connectortest.Sink
	*fakeBroker
	sink connect.Sink
}

// openSink opens a task with errors.tolerance=all.
func openSink(t *testing.T, onPublish func(*peer, published), settings ...string) *sinkRig {
	r := &sinkRig{fakeBroker: (&fakeBroker{onPublish: onPublish}).start(t)}
	r.Tolerate = true
	var err error
	r.sink, err = r.Open(t.Context(), newSinkConnector(t, append(settings, "rabbitmq.host="+r.address)...))
	must(t, err)
	t.Cleanup(func() { must(t, r.sink.Close()) })
	return r
}

func recordsOf(bodies string) (records []connect.Record) {
	for i, body := range strings.Fields(bodies) {
		records = append(records, connectortest.Record("t", 0, int64(i), connect.Value{}, connect.BytesValue([]byte(body))))
	}
	return records
}

func (r *sinkRig) put(t *testing.T, bodies string) error {
	return r.sink.Put(t.Context(), recordsOf(bodies))
}

func isRetry(t *testing.T, err error, text string) {
	t.Helper()
	contains(t, err, text)
	equal(t, "Retry", connect.IsRetry(err), true)
}

func TestPutPublishesEachRecordOnceInOrder(t *testing.T) {
	r := openSink(t, (*peer).confirm, "rabbitmq.publish.max.batch.size=2")
	must(t, r.put(t, "a b c d e"))
	must(t, r.put(t, ""))
	must(t, r.put(t, "f"))
	equal(t, "published", r.received(), "a b c d e f")
}

func TestTaskThatLostItsPartitionsPublishesNoFurtherBatch(t *testing.T) {
	var lost atomic.Pointer[atomic.Bool]
	r := openSink(t, func(p *peer, m published) {
		lost.Load().Store(m.tag == 1)
		p.confirm(m)
	}, "rabbitmq.publish.max.batch.size=1")
	lost.Store(&r.Lost)
	isRetry(t, r.put(t, "a b"), "lost its partitions")
	equal(t, "published", r.received(), "a")
	r.Lost.Store(false)
	must(t, r.put(t, "a b"))
	equal(t, "published after a confirmation", r.received(), "a b")
}

func TestPutFailsWithoutAConfirmation(t *testing.T) {
	r := openSink(t, func(*peer, published) {}, "rabbitmq.publish.ack.timeout=1")
	err := r.put(t, "a")
	contains(t, err, "no confirmation within")
	equal(t, "Retry or Fatal", connect.IsRetry(err) || connect.IsFatal(err), false)
}

func TestRefusedMessageIsPublishedAgain(t *testing.T) {
	r := openSink(t, func(p *peer, m published) {
		switch m.tag {
		case 1: // The confirmation of the third covers it.
		case 2:
			p.method(basicNack, m.tag, false)
		default:
			p.method(basicAck, m.tag, true)
		}
	}, "rabbitmq.publish.max.batch.size=3")
	isRetry(t, r.put(t, "a b c d"), "refused a message")
	must(t, r.put(t, "a b c d"))
	equal(t, "published", r.received(), "a b c b d")
	equal(t, "rejected", len(r.Rejected), 0)
}

func TestReturnedMessageIsNotConfirmed(t *testing.T) {
	r := openSink(t, func(p *peer, m published) {
		if m.mandatory && (m.tag == 3 || m.tag == 5) {
			p.sendBack(m)
		}
		p.confirm(m)
	})
	// Either "same" may be the returned one. Alone, only the second is published a third time.
	isRetry(t, r.put(t, "a same same"), `no queue is bound to the exchange "x" for the routing key "k"`)
	isRetry(t, r.put(t, "a same same"), "NO_ROUTE")
	must(t, r.put(t, "a same same"))
	equal(t, "published", r.received(), "a same same same same same")
	equal(t, "rejected", len(r.Rejected), 0)
}

func TestFaultsOfTheBrokerRejectNoRecord(t *testing.T) {
	for text, code := range map[string]uint16{"NOT_FOUND - no exchange 'x'": 404, "ACCESS_REFUSED - access to exchange 'x'": 403, "PRECONDITION_FAILED - other": 406} {
		r := openSink(t, func(p *peer, _ published) {
			p.closing = true
			p.closeChannel(code, text)
		})
		err := r.put(t, "a")
		contains(t, err, text)
		equal(t, "Fatal", connect.IsFatal(err), code == 403)
		equal(t, "Retry", connect.IsRetry(err), false)
		equal(t, "rejected", len(r.Rejected), 0)
	}
}

func TestStructuredValueIsAMistakeOfTheConfiguration(t *testing.T) {
	r := openSink(t, (*peer).confirm)
	err := r.sink.Put(t.Context(), []connect.Record{connectortest.Record("t", 0, 0, connect.Value{}, connect.MapValue(nil, nil))})
	contains(t, err, "ByteArrayConverter")
	equal(t, "rejected", len(r.Rejected), 0)
}

func TestOnlyMessagesAboveTheBrokersLimitAreRejected(t *testing.T) {
	r := openSink(t, func(p *peer, m published) {
		if len(m.body) <= 4 {
			p.confirm(m)
			return
		}
		p.closing = true
		p.closeChannel(406, fmt.Sprintf("PRECONDITION_FAILED - message size %d is larger than configured max size 4", len(m.body)))
	})
	must(t, r.put(t, "a large four larger"))
	equal(t, "published", r.received(), "a large four")
	equal(t, "rejected", len(r.Rejected), 2)
	equal(t, "rejected values", r.Rejected[0].Record.Value.Text()+" "+r.Rejected[1].Record.Value.Text(), "large larger")
	r.Tolerate = false
	contains(t, r.put(t, "large"), "max_message_size is 4")
}

func TestBlockedConnectionIsKeptAndNothingIsRepeated(t *testing.T) {
	var blocked atomic.Bool
	r := openSink(t, func(p *peer, m published) {
		if !blocked.Load() {
			p.confirm(m)
		}
	}, "rabbitmq.publish.ack.timeout=1")
	p := <-r.peers
	s := r.sink.(*sink)
	blocked.Store(true)
	p.method(connectionBlocked, "low on memory")
	testwait.Until(t, "the alarm", func() bool { return s.publisher.alarm.Load() != nil })
	isRetry(t, r.put(t, "a"), "low on memory")
	isRetry(t, r.put(t, "a"), "low on memory")
	testwait.Until(t, "the message", func() bool { return r.received() != "" })
	p.method(connectionUnblocked)
	p.confirm(published{tag: 1})
	testwait.Until(t, "the confirmation", func() bool { return len(s.flight) > 0 })
	must(t, r.put(t, "a"))
	equal(t, "published", r.received(), "a")
	equal(t, "further connections", len(r.peers), 0)
}

func TestMessageCarriesKeyMetadataAndHeaders(t *testing.T) {
	r := connectortest.Record("t", 3, 7, connect.Int32Value(12), connect.Value{})
	for key, value := range map[string]connect.Value{"null": {}, "bool": connect.BoolValue(true), "i8": connect.Int8Value(1), "i16": connect.Int16Value(2),
		"i32": connect.Int32Value(3), "i64": connect.Int64Value(4), "f32": connect.Float32Value(1.5), "f64": connect.Float64Value(2.5),
		"nan": connect.Float64Value(math.NaN()), "text": connect.StringValue("ü"), "bytes": connect.BytesValue([]byte{255}),
		"time": timestampValue(), "list": connect.ArrayValue(nil, []connect.Value{connect.Int8Value(1)}), "KAFKA_TOPIC": connect.StringValue("other")} {
		r.Headers = append(r.Headers, connect.Header{Key: key, Value: value})
	}
	m, err := newSinkConnector(t).newMessage(&r, 0)
	must(t, err)
	equal(t, "plain message", reflect.DeepEqual(m, message{exchange: "x", routingKey: "k", publishing: amqp.Publishing{DeliveryMode: 2}}), true)
	m, err = newSinkConnector(t, "rabbitmq.forward.kafka.key=true", "rabbitmq.forward.kafka.metadata=true", "rabbitmq.forward.kafka.headers=true",
		"rabbitmq.delivery.mode=transient", `rabbitmq.topic.queue.map={"t":"q"}`).newMessage(&r, 0)
	must(t, err)
	want := message{routingKey: "q", publishing: amqp.Publishing{DeliveryMode: 1, CorrelationId: "12", Headers: amqp.Table{
		"null": nil, "bool": true, "i8": int8(1), "i16": int16(2), "i32": int32(3), "i64": int64(4), "f32": float32(1.5), "f64": 2.5, "nan": "NaN", "text": "ü",
		"bytes": []byte{255}, "time": "2023-11-14T22:13:20.123Z", "list": "[1]", "KAFKA_TOPIC": "t", "KAFKA_PARTITION": int32(3), "KAFKA_OFFSET": int64(7)}}}
	if !reflect.DeepEqual(m, want) {
		t.Fatalf("got %+v, want %+v", m, want)
	}
}

func timestampValue() connect.Value {
	return connect.Int64Value(1_700_000_000_123).As(connect.MustSchema(connect.LogicalSpec(connect.Timestamp)))
}

func TestRecordsThatAMQPCannotCarryAreRejected(t *testing.T) {
	r := openSink(t, (*peer).confirm, "rabbitmq.forward.kafka.key=true", "rabbitmq.forward.kafka.headers=true")
	long := strings.Repeat("x", 256)
	records := recordsOf("key name routing size good")
	records[0].Key = connect.StringValue(long)
	records[1].Headers = []connect.Header{{Key: long}}
	records[2].Headers = []connect.Header{{Key: "CC", Value: connect.StringValue("other")}}
	records[3].Headers = []connect.Header{{Key: "h", Value: connect.BytesValue(make([]byte, testFrameSize))}}
	must(t, r.sink.Put(t.Context(), records))
	equal(t, "published", r.received(), "good")
	equal(t, "rejected", len(r.Rejected), 4)
}

func TestBytesThatAConverterHasReplacedAreRestored(t *testing.T) {
	r := connectortest.Record("t", 0, 0, connect.StringValue("\uFFFD\x01"), connect.StringValue("a\uFFFD"))
	r.Origin.Key = []byte("\xff\x01")
	r.Origin.Value = []byte("a\xfe")
	r.Origin.Headers = []client.Header{{Key: "bin", Value: []byte("\xff\xfe\x01")}, {Key: "list", Value: []byte("[\"\xff\"]")},
		{Key: "masked", Value: []byte("\xff")}, {Key: "real", Value: []byte("\uFFFD")}}
	for key, text := range map[string]string{"bin": "\uFFFD\uFFFD\x01", "list": "[\"\uFFFD\"]", "masked": "x", "real": "\uFFFD"} {
		r.Headers = append(r.Headers, connect.Header{Key: key, Value: textvalue.Parse(text)})
	}
	m, err := newSinkConnector(t, "rabbitmq.forward.kafka.key=true", "rabbitmq.forward.kafka.headers=true").newMessage(&r, 0)
	must(t, err)
	want := amqp.Publishing{DeliveryMode: 2, CorrelationId: "\xff\x01", Body: []byte("a\xfe"),
		Headers: amqp.Table{"bin": []byte("\xff\xfe\x01"), "list": []byte("[\"\xff\"]"), "masked": "x", "real": "\uFFFD"}}
	if !reflect.DeepEqual(m.publishing, want) {
		t.Fatalf("got %+v, want %+v", m.publishing, want)
	}
}

func TestDefaultHeaderConverterIsNoticed(t *testing.T) {
	for class, want := range map[string]bool{"": true, "org.apache.kafka.connect.storage.SimpleHeaderConverter": true, "StringConverter": false} {
		var c sinkConnector
		must(t, connect.Configure(&c, with(nil, "rabbitmq.exchange=x", "header.converter="+class)).Err())
		equal(t, class, c.mayInferHeaders, want)
	}
}
