package rabbitmq

import (
	"maps"
	"math"
	"math/big"
	"slices"
	"time"
	"unicode/utf8"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
)

// maxTimestampLead is the default of Kafka's message.timestamp.after.max.ms. Publishers often put
// milliseconds where AMQP has seconds, and Kafka would refuse such a record.
const maxTimestampLead = time.Hour

// recordBuilder turns messages into records. The zero recordBuilder is ready for use.
type recordBuilder struct {
	record    connect.Record
	timestamp *connect.Schema
	decimals  map[uint8]*connect.Schema // by scale
}

// build returns a record that is valid until the next call.
func (b *recordBuilder) build(topic string, d *amqp.Delivery, now time.Time) *connect.Record {
	b.record = connect.Record{Topic: topic, Key: optionalText(d.MessageId), Value: required(connect.BytesValue(d.Body)), Headers: b.record.Headers[:0]}
	if seconds := d.Timestamp.Unix(); seconds >= 0 && seconds <= now.Add(maxTimestampLead).Unix() {
		b.record.Timestamp = d.Timestamp
	}
	b.add("rabbitmq.consumer.tag", required(connect.StringValue(d.ConsumerTag)))
	b.add("rabbitmq.content.type", optionalText(d.ContentType))
	b.add("rabbitmq.content.encoding", optionalText(d.ContentEncoding))
	if len(d.Headers) > 0 {
		for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
			b.add("rabbitmq.headers."+name, b.field(d.Headers[name]))
		}
	}
	b.add("rabbitmq.delivery.mode", optionalOctet(d.DeliveryMode))
	b.add("rabbitmq.priority", optionalOctet(d.Priority))
	b.add("rabbitmq.correlation.id", optionalText(d.CorrelationId))
	b.add("rabbitmq.reply.to", optionalText(d.ReplyTo))
	b.add("rabbitmq.expiration", optionalText(d.Expiration))
	b.add("rabbitmq.message.id", optionalText(d.MessageId))
	b.add("rabbitmq.timestamp", b.instant(d.Timestamp))
	b.add("rabbitmq.type", optionalText(d.Type))
	b.add("rabbitmq.user.id", optionalText(d.UserId))
	b.add("rabbitmq.app.id", optionalText(d.AppId))
	b.add("rabbitmq.delivery.tag", required(connect.Int64Value(int64(d.DeliveryTag))))
	b.add("rabbitmq.redeliver", required(connect.BoolValue(d.Redelivered)))
	b.add("rabbitmq.exchange", required(connect.StringValue(d.Exchange)))
	b.add("rabbitmq.routing.key", required(textOrBytes(d.RoutingKey)))
	return &b.record
}

func (b *recordBuilder) add(key string, v connect.Value) {
	b.record.Headers = append(b.record.Headers, connect.Header{Key: key, Value: v})
}

func required(v connect.Value) connect.Value { return v.As(connect.Primitive(v.Type(), false)) }

// textOrBytes returns bytes for a string of AMQP that is not UTF-8, which a converter would change.
func textOrBytes(text string) connect.Value {
	if utf8.ValidString(text) {
		return connect.StringValue(text)
	}
	return connect.BytesValue([]byte(text))
}

// optionalText returns null for "", because the library does not tell it from a missing property.
func optionalText(text string) connect.Value {
	if text == "" {
		return connect.Null(connect.Primitive(connect.String, true))
	}
	v := textOrBytes(text)
	return v.As(connect.Primitive(v.Type(), true))
}

// optionalOctet returns null for 0, for the same reason.
func optionalOctet(n uint8) connect.Value {
	schema := connect.Primitive(connect.Int32, true)
	if n == 0 {
		return connect.Null(schema)
	}
	return connect.Int32Value(int32(n)).As(schema)
}

// instant returns a Timestamp, or the plain number of seconds if it does not fit one.
func (b *recordBuilder) instant(t time.Time) connect.Value {
	if b.timestamp == nil {
		spec := connect.LogicalSpec(connect.Timestamp)
		spec.Optional = true
		b.timestamp = connect.MustSchema(spec)
	}
	switch seconds := t.Unix(); {
	case t.IsZero():
		return connect.Null(b.timestamp)
	case seconds > math.MaxInt64/1000 || seconds < math.MinInt64/1000:
		return required(connect.Int64Value(seconds))
	default:
		return connect.Int64Value(seconds * 1000).As(b.timestamp)
	}
}

func (b *recordBuilder) decimal(d amqp.Decimal) connect.Value {
	if b.decimals == nil {
		b.decimals = map[uint8]*connect.Schema{}
	}
	if b.decimals[d.Scale] == nil {
		b.decimals[d.Scale] = connect.MustSchema(connect.DecimalSpec(int(d.Scale)))
	}
	return connect.BytesValue(connect.AppendUnscaled(nil, big.NewInt(int64(d.Value)))).As(b.decimals[d.Scale])
}

// field converts a value of a field table. Arrays and tables have no schema, because their
// elements may differ in type. The library limits their depth.
func (b *recordBuilder) field(value any) connect.Value {
	switch v := value.(type) {
	case bool:
		return required(connect.BoolValue(v))
	case int8:
		return required(connect.Int8Value(v))
	case uint8:
		return required(connect.Int16Value(int16(v)))
	case int16:
		return required(connect.Int16Value(v))
	case uint16:
		return required(connect.Int32Value(int32(v)))
	case int32:
		return required(connect.Int32Value(v))
	case uint32:
		return required(connect.Int64Value(int64(v)))
	case int64:
		return required(connect.Int64Value(v))
	case float32:
		return required(connect.Float32Value(v))
	case float64:
		return required(connect.Float64Value(v))
	case string:
		return required(textOrBytes(v))
	case []byte:
		return required(connect.BytesValue(v))
	case amqp.Decimal:
		return b.decimal(v)
	case time.Time:
		return b.instant(v)
	case []any:
		elements := make([]connect.Value, len(v))
		for i, element := range v {
			elements[i] = b.field(element)
		}
		return connect.ArrayValue(nil, elements)
	case amqp.Table:
		pairs := make([]connect.Value, 0, 2*len(v))
		for _, name := range slices.Sorted(maps.Keys(v)) {
			pairs = append(pairs, textOrBytes(name), b.field(v[name]))
		}
		return connect.MapValue(nil, pairs)
	case nil:
		return connect.Value{}
	}
	panic("BUG: the AMQP library returned a field of an unknown type")
}
