package convert

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/serde"
)

type (
	appendFunc func(dst []byte, v connect.Value) ([]byte, error)
	decodeFunc func(payload []byte) (connect.Value, error)
)

// schemaFormat is what differs between Avro, Protobuf and JSON Schema.
type schemaFormat interface {
	define(*connect.Keys)
	// describe returns the text of a schema, or "" if there is none to register, and the name of
	// its record if that is not the name of the whole text.
	describe(s *connect.Schema) (text, recordName string, err error)
	// writer returns the encoder of a payload with a registered schema.
	writer(s *connect.Schema, registered *registryclient.Schema, recordName string) (appendFunc, error)
	// connectSchema returns the schema of the values that a registered schema holds, or nil.
	connectSchema(registered *registryclient.Schema) (*connect.Schema, error)
	// reader returns the decoder of payloads that were written with one schema, as another.
	reader(written, read *registryclient.Schema, version int) (decodeFunc, error)
}

// maxPlaces bounds the encoders of a schema, one for each topic, and the decoders of a converter.
const maxPlaces = 1000

// selectionTTL is how long a schema id is used before the registry client is asked again, which
// has its own cache.
const selectionTTL = time.Second

// registryConverter converts to and from the registry's wire format.
type registryConverter struct {
	format     schemaFormat
	schemaType schemas.Type
	limits     *confine.Limits
	inherited  registryclient.Inheritance
	client     *registryclient.Client
	selection  registryclient.Selection
	locals     connect.SchemaCache[*localSchema]
	readers    map[readerKey]decodeFunc
	// replacedNulls is nil unless the format replaces nulls and does not report it.
	replacedNulls *codec.Changes
}

type localSchema struct {
	registryclient.Local
	writers map[destination]*schemaWriter
}

type readerKey struct {
	written *registryclient.Schema
	readID  int32
}

type destination struct {
	topic string
	key   bool
}

type schemaWriter struct {
	choice
	append   appendFunc
	selected time.Time
}

func classOf(t schemas.Type) string {
	switch t {
	case schemas.Avro:
		return avroClass
	case schemas.Protobuf:
		return protobufClass
	}
	return jsonSchemaClass
}

func registered(t schemas.Type, create func() schemaFormat) connect.Plugin {
	return connect.Plugin{Name: classOf(t), New: func() connect.Configurable { return &registryConverter{format: create(), schemaType: t} }}
}

// Confine implements confine.Plugin.
func (c *registryConverter) Confine(limits *confine.Limits) { c.limits = limits }

// InheritRegistry gives the converter the worker's connection, before Define.
func (c *registryConverter) InheritRegistry(inherited registryclient.Inheritance) {
	c.inherited = inherited
}

func (c *registryConverter) Close() error {
	if c.client != nil {
		c.client.Close()
	}
	return nil
}

// unavailableError marks an error as serde.ErrUnavailable and keeps its text.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() []error { return []error{e.error, serde.ErrUnavailable} }

// registryFailure marks an error that is not the fault of a record. It is fatal unless another
// attempt may succeed.
func registryFailure(err error) error {
	if errors.Is(err, registryclient.ErrUnavailable) {
		return unavailableError{err}
	}
	if registryclient.IsAccessRefused(err) {
		err = fmt.Errorf("%w; check that user's rights, and the converter's basic.auth.user.info or bearer.auth.token if it has one", err)
	}
	return connect.Fatal(unavailableError{err})
}

func placeOf(at *serde.Site) (context.Context, registryclient.Place) {
	if at == nil {
		return context.Background(), registryclient.Place{}
	}
	place := registryclient.Place{Topic: at.Topic, Key: at.Key, Headers: at.Headers}
	if at.Context == nil {
		return context.Background(), place
	}
	return at.Context, place
}

func (c *registryConverter) describe(s *connect.Schema) (*localSchema, error) {
	text, name, err := c.format.describe(s)
	own := &localSchema{writers: map[destination]*schemaWriter{}}
	own.Type = c.schemaType
	own.Text = text
	own.RecordName = name
	if err != nil || text == "" {
		return own, err
	}
	own.Parsed, err = schemas.Parse(c.schemaType, text, nil)
	if err != nil {
		return nil, fmt.Errorf("the record's schema has no valid %s form: %w", c.schemaType, err)
	}
	own.Text = own.Parsed.Text()
	if name == "" {
		own.RecordName = own.Parsed.Name()
	}
	return own, nil
}

func (c *registryConverter) Append(at *serde.Site, dst []byte, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	own, err := c.locals.Get(v.Schema(), c.describe)
	if err != nil {
		return nil, err
	}
	ctx, place := placeOf(at)
	w := own.writers[destination{topic: place.Topic, key: place.Key}]
	if w == nil || time.Since(w.selected) > selectionTTL {
		w, err = c.selectWriter(ctx, place, own, v.Schema())
		if err != nil {
			return nil, err
		}
	}
	c.replacedNulls.NoteReplacedNulls(v)
	if w.widened != nil {
		if err := checkWidened(v, w.widened); err != nil {
			return nil, err
		}
	}
	return w.append(registryclient.AppendHeader(dst, w.registered.ID), v)
}

func (c *registryConverter) selectWriter(ctx context.Context, place registryclient.Place, own *localSchema, s *connect.Schema) (*schemaWriter, error) {
	if own.Parsed == nil && !c.selection.Latest && c.selection.ID == 0 {
		return nil, errors.New("a value without a schema needs use.latest.version=true or use.schema.id")
	}
	place.Topic = strings.Clone(place.Topic) // caches keep it, and a source may reuse its memory
	key := destination{topic: place.Topic, key: place.Key}
	w := own.writers[key]
	var last choice
	if w != nil {
		last = w.choice
	}
	chosen, err := c.choose(ctx, place, own.Local, s, last)
	if err != nil {
		return nil, registryFailure(fmt.Errorf("the schema registry gave no id for the record's schema: %w", err))
	}
	if w == nil || w.registered.ID != chosen.registered.ID {
		w = &schemaWriter{choice: chosen}
		w.append, err = c.format.writer(s, chosen.registered, own.RecordName)
		if err != nil {
			return nil, fmt.Errorf("the record does not fit schema %d: %w", chosen.registered.ID, err)
		}
		if len(own.writers) >= maxPlaces {
			clear(own.writers)
		}
		own.writers[key] = w
	}
	w.selected = time.Now()
	return w, nil
}

func (c *registryConverter) Decode(at *serde.Site, b []byte) (v connect.Value, err error) {
	if b == nil {
		return v, nil
	}
	ctx, place := placeOf(at)
	current := setting{class: classOf(c.schemaType)}
	written, payload, err := c.client.Split(ctx, place, b)
	switch {
	case err != nil && registryclient.IsLookupFailure(err):
		return v, registryFailure(err)
	case err != nil:
		return v, diagnose(err, partOf(at), current, b)
	case written.Type() != c.schemaType:
		return v, fmt.Errorf("the %s has schema id %d, whose type is %s and not %s: %s", partOf(at), written.ID, written.Type(), c.schemaType,
			setting{class: classOf(written.Type())}.advice(partOf(at), current))
	}
	decode, err := c.reader(ctx, place, written)
	if err == nil {
		v, err = decode(payload)
	}
	if err != nil {
		return v, fmt.Errorf("reading the %s with schema id %d: %w", partOf(at), written.ID, err)
	}
	return v, nil
}

func (c *registryConverter) reader(ctx context.Context, place registryclient.Place, written *registryclient.Schema) (decodeFunc, error) {
	read := written
	if c.selection.Latest {
		var err error
		own := registryclient.Local{Type: c.schemaType, RecordName: written.Name()}
		read, err = c.client.Select(ctx, c.selection, place, own)
		if err != nil {
			return nil, registryFailure(err)
		}
	}
	// The client's cache gives the latest version a new address each time it expires.
	key := readerKey{written: written, readID: read.ID}
	if decode := c.readers[key]; decode != nil {
		return decode, nil
	}
	version, err := c.versionOf(ctx, place, read)
	if err != nil {
		return nil, err
	}
	decode, err := c.format.reader(written, read, version)
	if err != nil {
		decode = func([]byte) (connect.Value, error) { return connect.Value{}, err }
	}
	if c.readers == nil || len(c.readers) >= maxPlaces {
		c.readers = map[readerKey]decodeFunc{}
	}
	c.readers[key] = decode
	return decode, nil
}

// versionOf returns the version that a schema has in the subject of a place, or zero. Sinks use
// it to tell a newer schema from an older one.
func (c *registryConverter) versionOf(ctx context.Context, place registryclient.Place, s *registryclient.Schema) (int, error) {
	strategy := c.selection.Value
	if place.Key {
		strategy = c.selection.Key
	}
	subject, unnamed := strategy.Subject(place, s.Name())
	if s.Version != 0 || s.ID == 0 || unnamed != nil {
		return int(s.Version), nil
	}
	version, err := c.client.VersionOf(ctx, s.ID, subject)
	if errors.Is(err, registryclient.ErrUnavailable) {
		return 0, registryFailure(err)
	}
	return int(version), nil // a registry may allow reading schemas but not listing their subjects
}
