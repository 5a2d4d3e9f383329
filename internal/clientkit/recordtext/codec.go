package recordtext

import (
	"bytes"
	"cmp"
	"errors"

	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/msgpack"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
)

// Codec converts between JSON and a payload, which has no schema id and no message indexes.
type Codec struct {
	// Format is avro, protobuf, jsonschema, msgpack or internal.
	Format   string
	Schema   schemas.Schema // from the registry, or nil
	Ref      lookup.Ref
	Protobuf *protobuf.Schema // from the registry or from files, or nil
	// Message is the Protobuf message, or the record type in an internal topic.
	Message string

	// These belong to the data that is being decoded.
	RefInHeader bool
	// Guessed is true if the data may as well be an integer that only begins like a schema id.
	Guessed       bool
	payload       []byte
	unknownFields bool
	typed         []int // the positions of the text's strings that stand for other types
}

// readable is an Avro schema, whose readable form has logical types.
type readable interface {
	AppendReadable(dst, payload []byte) ([]byte, error)
	AppendFromReadable(dst, json []byte) ([]byte, error)
}

func registryCodec(s *registryclient.Schema, ref lookup.Ref) Codec {
	c := Codec{Format: "jsonschema", Schema: s.Schema, Ref: ref}
	switch s.Type() {
	case schemas.Avro:
		c.Format = "avro"
	case schemas.Protobuf:
		c.Format = "protobuf"
		c.Protobuf = schemas.AsProtobuf(s.Schema)
	}
	return c
}

// SchemaCodec returns the codec for writing with a registry's schema. An empty message is the first of a
// Protobuf schema, and another is read as by FullMessageName.
func SchemaCodec(s *registryclient.Schema, ref lookup.Ref, message string) (*Codec, error) {
	c := registryCodec(s, ref)
	if c.Protobuf != nil {
		full, err := FullMessageName(c.Protobuf.Messages(), message)
		if err != nil {
			return nil, err
		}
		c.Message = cmp.Or(full, message, s.Name()) // encoding reports a message that the schema lacks
	} else if message != "" {
		return nil, errors.New("only a Protobuf schema has messages")
	}
	return &c, nil
}

// AppendPrefix appends the reference to the registry's schema, if the codec has one, with any message indexes.
func (c *Codec) AppendPrefix(dst []byte) ([]byte, error) {
	switch {
	case c.Schema == nil:
		return dst, nil
	case c.Protobuf != nil:
		return c.Protobuf.AppendIndexes(c.Ref.Append(dst), c.Message)
	}
	return c.Ref.Append(dst), nil
}

// Encode returns the key or value for a JSON text. It puts the reference to a schema into the record's header
// for it, if there is one, because readers prefer that header to a prefix.
func (c *Codec) Encode(at registryclient.Place, text []byte) ([]byte, error) {
	data, err := c.AppendPrefix([]byte{}) // an empty payload is not a tombstone
	if err != nil {
		return nil, err
	}
	if header := lookup.Header(at); header != nil && c.Schema != nil {
		header.Value = data
		data = []byte{}
	}
	return c.Append(data, text)
}

func (c *Codec) appendText(dst []byte) (text []byte, err error) {
	switch c.Format {
	case "msgpack":
		return msgpack.AppendJSON(dst, c.payload)
	case "protobuf":
		text, c.unknownFields, err = c.Protobuf.DecodeTyped(dst, c.Message, c.payload, &c.typed)
		return text, err
	case "avro":
		return c.Schema.(readable).AppendReadable(dst, c.payload)
	}
	return c.Schema.AppendJSON(dst, c.payload)
}

// Append appends the payload of a JSON text.
func (c *Codec) Append(dst, text []byte) ([]byte, error) {
	switch c.Format {
	case "msgpack":
		return msgpack.AppendFromJSON(dst, text)
	case "protobuf":
		return c.Protobuf.EncodeMessage(dst, c.Message, text)
	case "avro":
		return c.Schema.(readable).AppendFromReadable(dst, text)
	}
	return c.Schema.AppendFromJSON(dst, text)
}

// Respell returns a text as it is shown after it has been encoded and decoded.
func (c *Codec) Respell(text []byte) ([]byte, error) {
	payload, err := c.Append([]byte{}, text)
	if err != nil {
		return nil, err
	}
	again := Codec{Format: c.Format, Schema: c.Schema, Protobuf: c.Protobuf, Message: c.Message, payload: payload}
	return again.appendText(nil)
}

// Loss says what encoding the payload's text would change, or returns "".
func (c *Codec) Loss(text []byte) string {
	if c.Format == "internal" || c.Format == "jsonschema" { // never encoded; JSON itself
		return ""
	}
	if c.unknownFields {
		return "It has fields that the schema does not have. An edit drops them."
	}
	if again, err := c.Append([]byte{}, text); err == nil && bytes.Equal(again, c.payload) {
		return ""
	}
	if c.Format == "msgpack" {
		return "It has MessagePack types or sizes that JSON lacks, such as binary data or timestamps. An edit writes them as they are shown."
	}
	return "Its text does not convert back to the same bytes, so an edit also changes how other fields are encoded."
}

// Example returns JSON that encodes, or nil if the schema has no such value of a bounded size.
func (c *Codec) Example() []byte {
	if c.Protobuf != nil {
		text, _ := c.Protobuf.Example(c.Message)
		return text
	}
	return c.Schema.(interface{ Example() []byte }).Example()
}
