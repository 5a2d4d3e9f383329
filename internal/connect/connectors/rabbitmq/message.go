package rabbitmq

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
	"barnabas/internal/base/java"
	"barnabas/internal/connect/convert/textvalue"
)

const (
	// headerFrameOverhead is the size of a content header frame without its fields and correlation id.
	headerFrameOverhead = 8 + 14 + 4 + 1 + 1
	// fieldOverhead is the most that a field needs besides its name and its text or bytes.
	fieldOverhead = 1 + 1 + 8
)

// message is a record on its way to the broker.
type message struct {
	// index is the position of the record in the argument of Put.
	index                int
	exchange, routingKey string
	publishing           amqp.Publishing
	// alone is set after the broker has refused or returned the message. It is then a batch of its
	// own, so that a further return cannot be taken for that of another message.
	alone bool
}

// newMessage returns a Fatal error for a mistake in the configuration. Any other error is a fault of
// the record. A frameSize of 0 means no limit.
func (c *sinkConnector) newMessage(r *connect.Record, frameSize int) (m message, err error) {
	m = message{exchange: c.exchange, routingKey: c.routingKey, publishing: amqp.Publishing{DeliveryMode: amqp.Persistent}}
	if queue, found := c.queues[r.Topic]; found {
		m.exchange = ""
		m.routingKey = queue
	}
	if m.exchange == "" && m.routingKey == "" {
		return m, connect.Fatal(fmt.Errorf("%s has no queue for the topic %s, and rabbitmq.exchange is not set", topicQueuesKey, r.Topic))
	}
	if c.deliveryMode == "TRANSIENT" {
		m.publishing.DeliveryMode = amqp.Transient
	}
	switch {
	case r.Value.IsNull():
	case isRaw(r.Value):
		m.publishing.Body = restoreBytes(r.Value, r.Origin.Value).Bytes()
	default:
		return m, connect.Fatal(fmt.Errorf("a value of the topic %s has the type %v, and a message holds only bytes or text; use ByteArrayConverter as value.converter", r.Topic, r.Value.Type()))
	}
	if c.forwardKey {
		m.publishing.CorrelationId = keyText(restoreBytes(r.Key, r.Origin.Key))
		if err := checkShortString(m.publishing.CorrelationId); err != nil {
			return m, fmt.Errorf("the key cannot be a correlation id: %w", err)
		}
	}
	m.publishing.Headers = c.headersOf(r)
	return m, checkHeaders(&m.publishing, frameSize)
}

func isRaw(v connect.Value) bool {
	return (v.Type() == connect.Bytes || v.Type() == connect.String) && v.Logical() == connect.NoLogical
}

// restoreBytes returns the original bytes if v is only their text with U+FFFD for what is not UTF-8.
// It keeps any other value, so that it never undoes a transform.
func restoreBytes(v connect.Value, original []byte) connect.Value {
	if v.IsNull() || v.Type() != connect.String || utf8.Valid(original) || !bytes.Equal(v.Bytes(), java.AppendUTF8(nil, original)) {
		return v
	}
	return connect.BytesValue(original)
}

// headerValue also restores a header that the default converter has parsed as an array or a map.
func headerValue(r *connect.Record, h connect.Header) connect.Value {
	for _, original := range slices.Backward(r.Origin.Headers) {
		if original.Key != h.Key {
			continue
		}
		if utf8.Valid(original.Value) || h.Value.IsNull() {
			break
		}
		literal := string(textvalue.AppendLiteral(nil, h.Value))
		parsed := textvalue.Parse(string(java.AppendUTF8(nil, original.Value)))
		if strings.ContainsRune(literal, utf8.RuneError) && literal == string(textvalue.AppendLiteral(nil, parsed)) {
			return connect.BytesValue(original.Value)
		}
		return restoreBytes(h.Value, original.Value)
	}
	return h.Value
}

func keyText(key connect.Value) string {
	switch {
	case key.IsNull():
		return ""
	case isRaw(key):
		return key.Text()
	}
	return string(textvalue.Append(nil, key))
}

func (c *sinkConnector) headersOf(r *connect.Record) amqp.Table {
	if !c.forwardHeaders && !c.forwardMetadata {
		return nil
	}
	table := amqp.Table{}
	if c.forwardHeaders {
		for _, h := range r.Headers {
			table[h.Key] = fieldOf(headerValue(r, h))
		}
	}
	if c.forwardMetadata {
		table["KAFKA_TOPIC"] = r.Origin.Topic
		table["KAFKA_PARTITION"] = r.Origin.Partition
		table["KAFKA_OFFSET"] = r.Origin.Offset
	}
	return table
}

// fieldOf keeps the primitive types. Other values become their literals, because AMQP's timestamps
// and decimals have less precision.
func fieldOf(v connect.Value) any {
	if v.IsNull() {
		return nil
	}
	if v.Logical() == connect.NoLogical {
		switch v.Type() {
		case connect.Boolean:
			return v.Bool()
		case connect.Int8:
			return int8(v.Int())
		case connect.Int16:
			return int16(v.Int())
		case connect.Int32:
			return int32(v.Int())
		case connect.Int64:
			return v.Int()
		case connect.String:
			return v.Text()
		case connect.Bytes:
			return v.Bytes()
		case connect.Float32:
			if isFinite(v.Float()) {
				return float32(v.Float())
			}
		case connect.Float64:
			if isFinite(v.Float()) {
				return v.Float()
			}
		}
	}
	return string(textvalue.AppendLiteral(nil, v))
}

// isFinite reports whether the broker can decode a number. Erlang has no NaN or infinity.
func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// checkHeaders finds what would close the connection at every attempt, or change the routing.
func checkHeaders(p *amqp.Publishing, frameSize int) error {
	size := headerFrameOverhead + len(p.CorrelationId)
	for name, value := range p.Headers {
		if name == "CC" || name == "BCC" {
			return fmt.Errorf("RabbitMQ reserves the header %s for further routing keys", name)
		}
		if err := checkShortString(name); err != nil {
			return fmt.Errorf("the name of a header is too long: %w", err)
		}
		size += fieldOverhead + len(name)
		switch v := value.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	if frameSize > 0 && size > frameSize {
		return fmt.Errorf("the headers need about %d bytes, and a frame (frame_max) holds %d", size, frameSize)
	}
	return nil
}
