package recordtext

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/msgpack"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/registryclient"
)

// Formats are the ways in which keys or values can be decoded.
func Formats() []string { return []string{"auto", "text", "hex", "integer", "msgpack", "registry"} }

// Decoder decodes the records of one topic. It is not safe for concurrent use.
type Decoder struct {
	finder       *lookup.Finder
	keys, values Part
	scratch      []byte
	used         Codec // of the last result
}

// Part says how keys, or values, are decoded.
type Part struct {
	// Format is one of Formats. The empty one is auto.
	Format string
	// Uploaded, if not nil, is the Protobuf message as which auto reads data without a schema id.
	Uploaded *Codec
	key      bool
}

// NewDecoder fails only for an unknown format.
func NewDecoder(finder *lookup.Finder, keys, values Part) (*Decoder, error) {
	keys.key = true
	for _, p := range []*Part{&keys, &values} {
		p.Format = cmp.Or(p.Format, "auto")
		if !slices.Contains(Formats(), p.Format) {
			return nil, fmt.Errorf("the format %q is not one of auto, text, hex, integer, msgpack and registry", p.Format)
		}
	}
	return &Decoder{finder: finder, keys: keys, values: values}, nil
}

// Sibling returns a Decoder for another goroutine that reads the same topic.
func (d *Decoder) Sibling() *Decoder {
	return &Decoder{finder: d.finder, keys: d.keys, values: d.values}
}

// Decoded is a key, a value or a header's value as text. It is valid until the Decoder's next call.
type Decoded struct {
	// Format is null, text or hex, or else Text is JSON: integer, or the format of Codec.
	Format string
	Text   []byte
	Codec  *Codec // that made the text, or nil
	// Problem is set if the data does not have the chosen format, or probably has a schema and was not decoded.
	Problem error
}

var (
	errNoInteger = errors.New("an integer has 1, 2, 4 or 8 bytes")
	errAmbiguous = errors.New("the data may be an integer, or have a schema from another topic's subject. Choose the format Integer or Schema registry")
)

// Key decodes the key of a record.
func (d *Decoder) Key(ctx context.Context, r *client.Record) Decoded {
	return d.decode(ctx, &d.keys, r, r.Key)
}

// Value decodes the value of a record.
func (d *Decoder) Value(ctx context.Context, r *client.Record) Decoded {
	return d.decode(ctx, &d.values, r, r.Value)
}

// Header shows the value of a header as text or hex.
func (d *Decoder) Header(h client.Header) Decoded {
	if h.Value == nil {
		return Decoded{Format: "null"}
	}
	return d.plain(h.Value, nil)
}

func (d *Decoder) decode(ctx context.Context, p *Part, r *client.Record, data []byte) Decoded {
	switch {
	case data == nil:
		return Decoded{Format: "null"}
	case p.Format == "auto":
		return d.detect(ctx, p, r, data)
	case p.Format == "text":
		return Decoded{Format: "text", Text: data}
	case p.Format == "msgpack":
		return d.convert(Codec{Format: "msgpack", payload: data}, data)
	case p.Format == "registry":
		result, _ := d.withSchema(ctx, p, r, data)
		return result
	case p.Format == "hex":
		return d.hex(data, nil)
	}
	n, ok := integer(data)
	if !ok {
		return d.hex(data, errNoInteger)
	}
	d.scratch = strconv.AppendInt(d.scratch[:0], n, 10)
	return Decoded{Format: "integer", Text: d.scratch}
}

// detect tries the formats in the order of docs/console/formats.md.
func (d *Decoder) detect(ctx context.Context, p *Part, r *client.Record, data []byte) Decoded {
	if topic := internalTopicOf(r.Topic); topic != nil {
		return d.internal(topic, p, r, data)
	}
	// Neither a Protobuf message nor text begins with the first byte of a reference, 0 or 1.
	if len(r.Headers) > 0 || (len(data) > 0 && data[0] <= 1) {
		if result, ok := d.withSchema(ctx, p, r, data); ok {
			return result
		}
	}
	if p.Uploaded != nil {
		return d.withUploaded(*p.Uploaded, data)
	}
	if isText(data) || isTextWithCodes(data) {
		return Decoded{Format: "text", Text: data}
	}
	if msgpack.BeginsWithField(data) {
		if result := d.convert(Codec{Format: "msgpack", payload: data}, data); result.Problem == nil {
			return result
		}
	}
	return d.hex(data, nil)
}

// withUploaded decodes data as a message that the user has chosen, and that it may not be.
func (d *Decoder) withUploaded(c Codec, data []byte) Decoded {
	c.payload = data
	result := d.convert(c, data)
	if result.Problem != nil || !result.Codec.unknownFields {
		return result
	}
	message, err := c.Protobuf.Descriptor(c.Message)
	if err == nil {
		err = protofiles.CheckFit(message, data)
	}
	if err != nil {
		return d.plain(data, err)
	}
	return result
}

// withSchema returns false for data that has no schema in a registry.
func (d *Decoder) withSchema(ctx context.Context, p *Part, r *client.Record, data []byte) (Decoded, bool) {
	find := d.finder.Find
	if p.Format == "registry" {
		find = d.finder.Require
	}
	match, err := find(ctx, registryclient.Place{Topic: r.Topic, Key: p.key, Headers: r.Headers}, data)
	if err != nil {
		return d.plain(data, err), true
	}
	if match.Schema == nil {
		return Decoded{}, false
	}
	c := registryCodec(match.Schema, match.Ref)
	c.payload = match.Payload
	c.RefInHeader = match.InHeader
	c.Guessed = match.Doubtful
	if c.Protobuf != nil {
		c.Message, c.payload, err = c.Protobuf.SplitPayload(match.Payload)
		if err != nil {
			return d.plain(data, err), !match.Doubtful
		}
	}
	result := d.convert(c, data)
	if match.Foreign && result.Problem == nil {
		return d.hex(data, errAmbiguous), true
	}
	return result, result.Problem == nil || !match.Doubtful
}

// convert decodes the codec's payload, or else shows all of data.
func (d *Decoder) convert(c Codec, data []byte) Decoded {
	c.typed = d.used.typed[:0]
	d.used = c
	text, err := d.used.appendText(d.scratch[:0])
	if err != nil {
		return d.plain(data, err)
	}
	d.scratch = text
	return Decoded{Format: c.Format, Text: text, Codec: &d.used}
}

// plain shows data as text if it is text, and otherwise as hex. Data with a problem was expected to be binary,
// so a control code is enough to show it as hex.
func (d *Decoder) plain(data []byte, problem error) Decoded {
	if isText(data) || (problem == nil && isTextWithCodes(data)) {
		return Decoded{Format: "text", Text: data, Problem: problem}
	}
	return d.hex(data, problem)
}

func (d *Decoder) hex(data []byte, problem error) Decoded {
	d.scratch = hex.AppendEncode(d.scratch[:0], data)
	return Decoded{Format: "hex", Text: d.scratch, Problem: problem}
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
