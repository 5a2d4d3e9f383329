package messages

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// A preview has at most these bytes of text, and this many headers.
	previewValueBytes, previewKeyBytes, previewHeaderBytes = 4096, 512, 256
	previewHeaders                                         = 8
	// A whole record is limited too, because one can be as large as the brokers allow.
	wholeBytes, wholeHeaders = 16 << 20, 1000

	// Binary data can look as if it began with a schema id, so failed lookups are limited.
	maxFailedLookups = 32
	lookupTimeout    = 5 * time.Second
)

type message struct {
	Partition   int32    `json:"partition"`
	Offset      int64    `json:"offset"`
	TimestampMs int64    `json:"timestampMs"`
	Key         datum    `json:"key"`
	Value       datum    `json:"value"`
	Headers     []header `json:"headers"`
	// Truncated is true if a text or the list of headers is incomplete.
	Truncated bool `json:"truncated"`
}

type header struct {
	Name  string `json:"name"`
	Value datum  `json:"value"`
}

// datum is a key or value as text.
type datum struct {
	// Format is null, text, json, hex, integer, avro, protobuf or jsonschema.
	Format   string `json:"format"`
	Text     string `json:"text"`
	Bytes    int    `json:"bytes"`
	SchemaID int32  `json:"schemaId,omitempty"`
	// Problem says why the format that was asked for, or that the bytes suggest, was not used.
	Problem string `json:"problem,omitempty"`
	// Raw is set in a whole record if Text, unless it is hex, is not the same as the bytes.
	Raw []byte `json:"raw,omitempty"`
}

// formats is a user's choice of how keys and values are decoded.
type formats struct {
	KeyFormat   string `json:"keyFormat"`
	ValueFormat string `json:"valueFormat"`
}

func openDecoder(r *backend.Request, chosen formats) (*decoder, error) {
	registry, _ := r.Schemas() // without one, such records are binary
	return newDecoder(registry, chosen.KeyFormat, chosen.ValueFormat)
}

// decoder belongs to one request.
type decoder struct {
	registry               *registryclient.Client // may be nil
	keyFormat, valueFormat string
	failed                 map[[5]byte]error // by the prefix that names a schema
	unavailable            error
	scratch                []byte
}

func newDecoder(registry *registryclient.Client, keyFormat, valueFormat string) (*decoder, error) {
	d := &decoder{registry: registry, keyFormat: cmp.Or(keyFormat, "auto"), valueFormat: cmp.Or(valueFormat, "auto"), failed: map[[5]byte]error{}}
	for _, format := range []string{d.keyFormat, d.valueFormat} {
		if !slices.Contains([]string{"auto", "text", "hex", "integer"}, format) {
			return nil, httpd.Errorf(400, "The format %q is not one of auto, text, hex and integer.", format)
		}
	}
	return d, nil
}

// decoded is a datum whose text is valid until the decoder's next call.
type decoded struct {
	format   string
	text     []byte
	schemaID int32
	problem  error
}

var errNoInteger = errors.New("an integer has 1, 2, 4 or 8 bytes")

func (d *decoder) key(ctx context.Context, r *client.Record) decoded {
	return d.decode(ctx, d.keyFormat, &registryclient.Place{Topic: r.Topic, Key: true, Headers: r.Headers}, r.Key)
}

func (d *decoder) value(ctx context.Context, r *client.Record) decoded {
	return d.decode(ctx, d.valueFormat, &registryclient.Place{Topic: r.Topic, Headers: r.Headers}, r.Value)
}

func (d *decoder) header(ctx context.Context, h client.Header) decoded {
	return d.decode(ctx, "auto", nil, h.Value)
}

// decode falls back to hex. at is nil for bytes that have no schema.
func (d *decoder) decode(ctx context.Context, format string, at *registryclient.Place, data []byte) decoded {
	var problem error
	switch {
	case data == nil:
		return decoded{format: "null"}
	case format == "text":
		return decoded{format: "text", text: data}
	case format == "integer":
		if n, ok := integer(data); ok {
			d.scratch = strconv.AppendInt(d.scratch[:0], n, 10)
			return decoded{format: "integer", text: d.scratch}
		}
		problem = errNoInteger
	case format == "auto":
		if prefix, ok := schemaPrefix(at, data); ok && d.registry != nil {
			result := d.decodeWithSchema(ctx, prefix, *at, data)
			problem = result.problem
			if problem == nil {
				return result
			}
		}
		if isText(data) {
			return decoded{format: "text", text: data, problem: problem}
		}
	}
	d.scratch = hex.AppendEncode(d.scratch[:0], data)
	return decoded{format: "hex", text: d.scratch, problem: problem}
}

// integer reads a big-endian number, as Kafka's serializers write them.
func integer(b []byte) (n int64, ok bool) {
	switch len(b) {
	case 1:
		return int64(int8(b[0])), true
	case 2:
		return int64(int16(binary.BigEndian.Uint16(b))), true
	case 4:
		return int64(int32(binary.BigEndian.Uint32(b))), true
	case 8:
		return int64(binary.BigEndian.Uint64(b)), true
	}
	return 0, false
}

func isText(data []byte) bool {
	for _, c := range data {
		if c < ' ' && c != '\n' && c != '\r' && c != '\t' {
			return false
		}
	}
	return utf8.Valid(data)
}

// schemaPrefix returns the start of the reference to a schema, if data or a header may have one.
func schemaPrefix(at *registryclient.Place, data []byte) (prefix [5]byte, ok bool) {
	if at == nil {
		return prefix, false
	}
	for _, h := range at.Headers {
		if (at.Key && h.Key == "__key_schema_id") || (!at.Key && h.Key == "__value_schema_id") {
			data = h.Value
		}
	}
	copy(prefix[:], data)
	// No schema has the id 0, which is how small 64-bit integers begin.
	return prefix, (len(data) >= 5 && data[0] == 0 && data[1] < 0x80 && prefix != [5]byte{}) || (len(data) >= 17 && data[0] == 1)
}

func (d *decoder) decodeWithSchema(ctx context.Context, prefix [5]byte, at registryclient.Place, data []byte) decoded {
	if err := cmp.Or(d.failed[prefix], d.unavailable); err != nil {
		return decoded{problem: err}
	}
	// A lookup outlives a search's deadline, so that no record is judged undecoded because of that.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTimeout)
	defer cancel()
	schema, payload, err := d.registry.Split(ctx, at, data)
	if err != nil {
		d.failed[prefix] = err
		if registryclient.IsRegistryFault(err) {
			d.unavailable = err
		} else if len(d.failed) >= maxFailedLookups {
			d.unavailable = errors.New("too many records name schemas that the registry does not have")
		}
		return decoded{problem: err}
	}
	d.scratch, err = schema.AppendJSON(d.scratch[:0], payload)
	format := strings.ToLower(string(schema.Type()))
	if format == "json" {
		format = "jsonschema"
	}
	return decoded{format: format, text: d.scratch, schemaID: schema.ID, problem: err}
}

// clip copies at most limit bytes of text, and does not end inside a character.
func (m *message) clip(text []byte, limit int) string {
	if len(text) > limit {
		for i := 0; i < utf8.UTFMax-1 && limit > 0 && !utf8.RuneStart(text[limit]); i++ {
			limit--
		}
		m.Truncated = true
		text = text[:limit]
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}

func (m *message) datum(d decoded, data []byte, limit int) datum {
	result := datum{Format: d.format, Text: m.clip(d.text, limit), Bytes: len(data), SchemaID: d.schemaID}
	if start := bytes.TrimSpace(d.text); d.format == "text" && len(start) > 0 && (start[0] == '{' || start[0] == '[') && json.Valid(d.text) {
		result.Format = "json"
	}
	if d.problem != nil {
		result.Problem = new(message).clip([]byte(d.problem.Error()), previewHeaderBytes)
	}
	return result
}

type textLimits struct{ key, value, header, headers int }

func (d *decoder) render(ctx context.Context, r *client.Record, limits textLimits) *message {
	m := &message{Partition: r.Partition, Offset: r.Offset, TimestampMs: r.Timestamp.UnixMilli(), Headers: []header{}, Truncated: len(r.Headers) > limits.headers}
	m.Key = m.datum(d.key(ctx, r), r.Key, limits.key)
	m.Value = m.datum(d.value(ctx, r), r.Value, limits.value)
	for _, h := range r.Headers[:min(len(r.Headers), limits.headers)] {
		m.Headers = append(m.Headers, header{Name: m.clip([]byte(h.Key), limits.header), Value: m.datum(d.header(ctx, h), h.Value, limits.header)})
	}
	return m
}

// preview returns a message of bounded size that shares no memory with the record.
func (d *decoder) preview(ctx context.Context, r *client.Record) *message {
	return d.render(ctx, r, textLimits{key: previewKeyBytes, value: previewValueBytes, header: previewHeaderBytes, headers: previewHeaders})
}

func (d *decoder) whole(ctx context.Context, r *client.Record) *message {
	m := d.render(ctx, r, textLimits{key: wholeBytes, value: wholeBytes, header: wholeBytes / 16, headers: wholeHeaders})
	for part, data := range map[*datum][]byte{&m.Key: r.Key, &m.Value: r.Value} {
		if part.Format != "hex" && part.Text != string(data) && len(data) <= wholeBytes {
			part.Raw = data
		}
	}
	return m
}
