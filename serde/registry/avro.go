package registry

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/serde"
)

// Avro returns a serde for Go values with an Avro schema. Values map to Avro as in
// github.com/twmb/avro: T is a struct with `avro` tags, a map, a primitive, or any.
//
// Records are read with their writer's schema, resolved to this one. If schema is empty they are
// read as they were written, and writing needs use.latest.version or use.schema.id; [GenericAvro]
// needs neither. ctx bounds the fetching of references; without any, Avro does not contact the registry.
func Avro[T any](ctx context.Context, c *Client, schema string, references ...Reference) (serde.Serde[T], error) {
	own, err := c.parse(ctx, schemas.Avro, schema, references)
	if err != nil {
		return nil, err
	}
	s := &avroSerde[T]{client: c, own: own}
	if own.Parsed != nil {
		s.reader, err = compileAvro(own.Parsed)
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

type avroSerde[T any] struct {
	client    *Client
	own       registryclient.Local
	reader    *avroCodec // nil without a schema
	writers   cache[destination, *avroCodec]
	readers   cache[*registryclient.Schema, *avroCodec]
	validator validator
}

type avroCodec struct {
	schema *avro.Schema
	id     int32
	// raw is set for the schema "bytes", whose payload has no length prefix.
	raw bool
	// expands is set if some values take no bytes. The size of a payload then does not bound
	// that of its value, so the payload is measured before it is decoded.
	expands bool
}

func compileAvro(s schemas.Schema) (*avroCodec, error) {
	text, err := s.Formatted("resolved")
	if err != nil {
		return nil, err
	}
	// Names were checked already, and old registries hold some that the specification forbids.
	compiled, err := avro.Parse(text, avro.WithLaxNames(func(string) error { return nil }))
	if err != nil {
		return nil, fmt.Errorf("invalid schema: %w", err)
	}
	emptyTypes := []string{`"type":"null"`, `"items":"null"`, `"fields":[]`, `"size":0`}
	return &avroCodec{schema: compiled, raw: compiled.Root().Type == "bytes",
		expands: slices.ContainsFunc(emptyTypes, func(t string) bool { return strings.Contains(text, t) })}, nil
}

// append appends the payload for the value that v points to.
func (c *avroCodec) append(dst []byte, v any) ([]byte, error) {
	out, err := c.schema.AppendEncode(dst, v)
	if err != nil || !c.raw {
		return out, err
	}
	_, n := binary.Varint(out[len(dst):])
	return slices.Delete(out, len(dst), len(dst)+n), nil
}

// decode decodes a whole payload to where target points.
func (c *avroCodec) decode(payload []byte, target any) error {
	if c.raw {
		payload = append(binary.AppendVarint(make([]byte, 0, binary.MaxVarintLen64+len(payload)), int64(len(payload))), payload...)
	}
	rest, err := c.schema.Decode(payload, target)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the end of the record", len(rest))
	}
	return err
}

func (s *avroSerde[T]) Append(at *serde.Site, dst []byte, v T) ([]byte, error) {
	w, err := writerFor(s.client, &s.writers, at, s.loadWriter)
	if err != nil {
		return dst, err
	}
	out, err := w.append(registryclient.AppendHeader(dst, w.id), &v)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func (s *avroSerde[T]) loadWriter(ctx context.Context, at registryclient.Place) (*avroCodec, error) {
	selected, err := s.client.registry.Select(ctx, s.client.selection, at, s.own)
	if err != nil {
		return nil, err
	}
	w, err := compileAvro(selected.Schema)
	if err == nil {
		w.id = selected.ID
	}
	return w, err
}

func (s *avroSerde[T]) Decode(at *serde.Site, b []byte) (zero T, err error) {
	writer, payload, err := s.client.split(at, schemas.Avro, b)
	if err != nil {
		return zero, err
	}
	r, err := s.readers.get(writer, func() (*avroCodec, error) { return s.loadReader(writer) })
	if err == nil && r.expands {
		err = s.validator.check(writer.Schema, schemas.Schema.AppendJSON, payload)
	}
	if err != nil {
		return zero, err
	}
	var v T
	if err := r.decode(payload, &v); err != nil {
		return zero, err
	}
	return v, nil
}

func (s *avroSerde[T]) loadReader(writer *registryclient.Schema) (*avroCodec, error) {
	r, err := compileAvro(writer.Schema)
	if err != nil || s.reader == nil {
		return r, err
	}
	r.schema, err = avro.Resolve(r.schema, s.reader.schema)
	if err != nil {
		return nil, fmt.Errorf("the reader's schema cannot read the record's: %w", err)
	}
	return r, nil
}
