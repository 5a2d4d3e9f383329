package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/avro"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	model "barnabas/internal/formats/schemas/avro"
	"barnabas/serde"
)

// Avro returns a serde for Go values with an Avro schema. Values map to Avro as in
// github.com/twmb/avro: T is a struct with `avro` tags, a map, a primitive, or any.
//
// A value of a union is written as the branch that fits it best. If an interface holds a value that
// fits several exactly, the serde takes the first and warns once through slog.
// map[string]any{"BRANCH": value} names a branch.
//
// Records are read with their writer's schema, resolved to this one. A time is converted to this
// schema's unit, and it is an error if that is not exact. If schema is empty, records are read as
// they were written, and writing needs use.latest.version or use.schema.id; [GenericAvro]
// needs neither. ctx bounds the fetching of references; without any, Avro does not contact the registry.
//
// It is an error if bytes follow the end of a record, unless avro.allow.trailing.bytes is true.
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
	warned    sync.Once // of an ambiguous union
}

type avroCodec struct {
	schema *avro.Schema
	root   *model.Node
	warned sync.Once // of bytes after a record
	unions *unionSchema
	id     int32
	// raw is set for the schema "bytes", whose payload has no length prefix.
	raw bool
	// expands is set if some values take no bytes. The size of a payload then does not bound
	// that of its value, so the payload is measured before it is decoded.
	expands bool
	// converts is set for a writer's schema whose logical types differ from the reader's.
	converts bool
}

func compileAvro(s schemas.Schema) (*avroCodec, error) {
	parsed, ok := s.(interface{ Root() *model.Node })
	if !ok {
		return nil, fmt.Errorf("the schema's type is %s, not %s", s.Type(), schemas.Avro)
	}
	compiled, err := compileAvroType(parsed.Root())
	if err != nil {
		return nil, err
	}
	text := parsed.Root().Standalone()
	emptyTypes := []string{`"type":"null"`, `"items":"null"`, `"fields":[]`, `"size":0`}
	return &avroCodec{schema: compiled, root: parsed.Root(), unions: newUnionSchema(parsed.Root()), raw: compiled.Root().Type == "bytes",
		expands: slices.ContainsFunc(emptyTypes, func(t string) bool { return strings.Contains(text, t) })}, nil
}

func compileAvroType(n *model.Node) (*avro.Schema, error) {
	// Names were checked already, and old registries hold some that the specification forbids.
	laxNames := avro.WithLaxNames(func(string) error { return nil })
	compiled, err := avro.Parse(n.Standalone(), laxNames)
	if err != nil {
		// Registries also hold defaults, aliases and decimals that this library refuses.
		compiled, err = avro.Parse(n.ForStrictParsers(), laxNames)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid schema: %w", err)
	}
	return compiled, nil
}

// append appends the payload for the value that v points to.
func (c *avroCodec) append(dst []byte, v any) ([]byte, error) {
	if !c.unions.canDelegate(c.root, reflect.ValueOf(v).Elem()) {
		return c.unions.append(dst, v) // The schema "bytes" does not get here.
	}
	out, err := c.schema.AppendEncode(dst, v)
	if err != nil {
		return out, err
	}
	return c.toPayload(out, len(dst)), nil
}

// toPayload turns the Avro encoding that begins at start into a payload.
func (c *avroCodec) toPayload(out []byte, start int) []byte {
	if !c.raw {
		return out
	}
	_, n := binary.Varint(out[start:])
	return slices.Delete(out, start, start+n)
}

// fromPayload returns the Avro encoding of a payload.
func (c *avroCodec) fromPayload(payload []byte) []byte {
	if !c.raw {
		return payload
	}
	return model.AppendBytes(make([]byte, 0, binary.MaxVarintLen64+len(payload)), payload)
}

// decode decodes a payload to where target points. Like Java, it ignores bytes after the record.
func (c *avroCodec) decode(payload []byte, target any, options ...avro.Opt) error {
	rest, err := c.schema.Decode(c.fromPayload(payload), target, options...)
	if err == nil {
		c.warnOfTrailing(rest)
	}
	return err
}

// measureAvro fails for a payload whose value is malformed or too large. It leaves the bytes after
// the value to the decoding that follows.
func measureAvro(s schemas.Schema, dst, payload []byte) ([]byte, error) {
	out, err := s.AppendJSON(dst, payload)
	if errors.Is(err, model.ErrTrailingBytes) {
		return out, nil
	}
	return out, err
}

// warnOfTrailing logs the first record of the schema that is followed by other bytes.
func (c *avroCodec) warnOfTrailing(rest []byte) {
	if len(rest) > 0 {
		c.warned.Do(func() {
			slog.Warn("bytes after the end of an Avro record are ignored; its schema id may be wrong", "bytes", len(rest))
		})
	}
}

func (s *avroSerde[T]) Append(at *serde.Site, dst []byte, v T) ([]byte, error) {
	w, err := writerFor(s.client, &s.writers, at, s.loadWriter)
	if err != nil {
		return dst, err
	}
	out, err := w.append(registryclient.AppendHeader(dst, w.id), &v)
	if ambiguity, ok := errors.AsType[ambiguousError](err); ok {
		// A producer that means this branch must keep working.
		s.warned.Do(func() {
			slog.Warn("an Avro value is written as the first of two branches, and may have been read as the other", "reason", ambiguity)
		})
		return out, nil
	}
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
		err = s.validator.check(writer.Schema, measureAvro, payload)
	}
	if err != nil {
		return zero, err
	}
	if r.converts {
		converted, rest, err := model.AppendResolved(nil, s.reader.root, r.root, r.fromPayload(payload))
		if err != nil {
			return zero, fmt.Errorf("the reader's schema cannot read the record: %w", err)
		}
		if err := s.checkTrailing(r, rest); err != nil {
			return zero, err
		}
		r = s.reader
		payload = r.toPayload(converted, 0)
	}
	var v T
	rest, err := r.schema.Decode(r.fromPayload(payload), &v)
	if err == nil {
		err = s.checkTrailing(r, rest)
	}
	if err != nil {
		return zero, err
	}
	return v, nil
}

// checkTrailing refuses the bytes that were left when r had read a record, unless the client allows them.
// They may be harmless padding. But Avro's encoding has no field names, so a record that has gained a
// field under its old schema id looks the same, and each field after the new one has then been misread.
func (s *avroSerde[T]) checkTrailing(r *avroCodec, rest []byte) error {
	if len(rest) > 0 && !s.client.allowsTrailingAvro {
		return fmt.Errorf("%d %w, so it may have been written with another schema than its id names; "+
			"set avro.allow.trailing.bytes=true to ignore such bytes", len(rest), model.ErrTrailingBytes)
	}
	r.warnOfTrailing(rest)
	return nil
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
	r.converts = model.NeedsConversion(s.reader.root, r.root)
	return r, nil
}
