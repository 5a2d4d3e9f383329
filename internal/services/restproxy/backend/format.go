package backend

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/jsontree"
)

// Format is how a key or value appears in JSON.
type Format string

// The embedded formats, as version 3 names them.
const (
	Binary     Format = "BINARY" // a base64 string
	String     Format = "STRING"
	JSON       Format = "JSON"
	Avro       Format = "AVRO"
	Protobuf   Format = "PROTOBUF"
	JSONSchema Format = "JSONSCHEMA"
)

// Formats lists the embedded formats.
func Formats() []Format { return []Format{Binary, String, JSON, Avro, Protobuf, JSONSchema} }

// ParseFormat returns the format of a name in any case.
func ParseFormat(name string) (Format, error) {
	for _, f := range Formats() {
		if strings.EqualFold(name, string(f)) {
			return f, nil
		}
	}
	return "", fmt.Errorf("the format %q is not one of %v", name, Formats())
}

// SchemaType returns the type of the format's schemas, or "" if it has none.
func (f Format) SchemaType() schemas.Type {
	switch f {
	case Avro:
		return schemas.Avro
	case Protobuf:
		return schemas.Protobuf
	case JSONSchema:
		return schemas.JSON
	}
	return ""
}

// FormatOf is the inverse of SchemaType.
func FormatOf(t schemas.Type) Format {
	if t == schemas.JSON {
		return JSONSchema
	}
	return Format(t)
}

// Encoder turns JSON into the keys and values of records. Its results share large blocks.
type Encoder struct {
	block, scratch []byte
}

// blockBytes is the usual size of an Encoder's blocks.
const blockBytes = 16 << 10

// Reset lets the Encoder overwrite its results.
func (e *Encoder) Reset() {
	e.block = e.block[:0]
	if cap(e.scratch) > blockBytes {
		e.scratch = nil
	}
}

// Encode returns the bytes of a key or value; nil if it is absent or null. schema is needed for the
// formats that have one.
func (e *Encoder) Encode(f Format, schema *registryclient.Schema, v jsontree.Value) (_ []byte, err error) {
	if IsNull(v) {
		return nil, nil
	}
	if cap(e.block)-len(e.block) < blockBytes/16 {
		e.block = make([]byte, 0, blockBytes)
	}
	free := e.block[len(e.block):]
	var b []byte
	switch {
	case f == JSON:
		b = jsontree.Append(free, v, 0)
	case f.SchemaType() != "":
		e.scratch = jsontree.Append(e.scratch[:0], v, 0)
		b, err = schema.AppendFromJSON(registryclient.AppendHeader(free, schema.ID), e.scratch)
	case v.Kind() != jsontree.String:
		err = fmt.Errorf("the format %s needs a string, not %s", f, v.Kind())
	case f == String:
		b = append(free, v.Text()...)
	default:
		e.scratch = append(e.scratch[:0], strings.TrimRight(v.Text(), "=")...)
		b, err = base64.RawStdEncoding.AppendDecode(free, e.scratch)
		if err != nil {
			err = errors.New("the string is not valid base64")
		}
	}
	if err != nil {
		return nil, err
	}
	if len(b) <= cap(free) {
		e.block = e.block[:len(e.block)+len(b)]
	}
	return b[:len(b):len(b)], nil
}

// AppendJSON appends the JSON of a key or value. Each schema format reads the records of all three,
// since a record names its own schema.
func (b *Backend) AppendJSON(ctx context.Context, dst []byte, f Format, at registryclient.Place, data []byte) ([]byte, error) {
	switch {
	case data == nil, f == JSON && len(data) == 0:
		return append(dst, "null"...), nil
	case f == Binary:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"'), nil
	case f == String:
		return jsonstring.Append(dst, strings.ToValidUTF8(string(data), "\uFFFD")), nil
	case f == JSON:
		parser := parsers.Get().(*jsontree.Parser)
		defer parsers.Put(parser)
		defer parser.Reset()
		tree, err := parser.ParseOuter(data, 0)
		if err != nil {
			return dst, fmt.Errorf("it is not JSON: %w", err)
		}
		return jsontree.Append(dst, tree, 0), nil
	}
	registry, err := b.Registry()
	if err != nil {
		return dst, err
	}
	schema, payload, err := registry.Split(ctx, at, data)
	if err != nil {
		return dst, err
	}
	return schema.AppendJSON(dst, payload)
}
