package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/apicurio"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/registryclient"
	"barnabas/serde"
)

// maxApicurioBytes bounds the text of the schemas in each cache of a converter.
const maxApicurioBytes = 8 << 20

// apicurioFormat is what differs between Apicurio's AvroConverter and ExtJsonConverter.
type apicurioFormat interface {
	define(k *connect.Keys, api int)
	// describe returns the schema to register, and the full name of its record if it has one.
	describe(s *connect.Schema) (schema apicurio.Schema, recordName string, err error)
	// fetch returns the text of a registered schema in the form that describe gives.
	fetch(ctx context.Context, registry *apicurio.Client, id apicurio.ID) (string, error)
	// writer returns the encoder of keys or values with a registered schema.
	writer(s *connect.Schema, to destination, version apicurio.Version, text string) (*apicurioWriter, error)
	// split returns the id of the schema of b, and the bytes to decode.
	split(place registryclient.Place, b []byte) (apicurio.ID, []byte, error)
	reader(text string) (decodeFunc, error)
}

// apicurioConverter converts as the converters of Apicurio Registry do. Only Append changes the registry.
type apicurioConverter struct {
	format    apicurioFormat
	limits    *confine.Limits
	registry  *apicurio.Client
	selection apicurioSelection
	locals    connect.SchemaCache[*apicurioLocal]
	choices   bounded.Map[apicurioQuery, apicurioChoice]
	readers   bounded.Map[apicurio.ID, decodeFunc]
	added     []client.Header // of the last Append
	// replacedNulls is nil unless the format replaces nulls and does not report it.
	replacedNulls *codec.Changes
}

// Confine implements confine.Plugin.
func (c *apicurioConverter) Confine(limits *confine.Limits) { c.limits = limits }

// apicurioSelection says which version a record is written with.
type apicurioSelection struct {
	register, latest bool
	strategy         string // the class without its package
	explicit         apicurio.Artifact
	version          string
	period           time.Duration
}

type apicurioQuery struct {
	artifact apicurio.Artifact
	schema   apicurio.Schema
}

// apicurioChoice is the version to write with, and its text.
type apicurioChoice struct {
	version apicurio.Version
	text    string
	at      time.Time
}

type apicurioLocal struct {
	schema     apicurio.Schema
	recordName string
	writers    bounded.Map[destination, *apicurioWriter]
}

type apicurioWriter struct {
	append   appendFunc
	headers  []client.Header
	selected time.Time
}

func apicurioPlugin(name string, create func() apicurioFormat) connect.Plugin {
	return connect.Plugin{Name: "io.apicurio.registry.utils.converter." + name,
		New: func() connect.Configurable { return &apicurioConverter{format: create()} }}
}

func (c *apicurioConverter) Close() error {
	if c.registry != nil {
		c.registry.Close()
	}
	return nil
}

// AddedHeaders is called by the worker after Append. It returns the headers that the record needs
// for those bytes to be read. They are never modified.
func (c *apicurioConverter) AddedHeaders() []client.Header { return c.added }

func (c *apicurioConverter) Append(at *serde.Site, dst []byte, v connect.Value) ([]byte, error) {
	c.added = nil
	if v.IsNull() {
		return nil, nil
	}
	own, err := c.locals.Get(v.Schema(), c.describe)
	if err != nil {
		return nil, err
	}
	ctx, place := placeOf(at)
	to := destination{topic: place.Topic, key: place.Key}
	w, found := bounded.Get(&own.writers, to)
	if !found || time.Since(w.selected) > c.selection.period {
		to.topic = strings.Clone(to.topic) // a source may reuse its memory
		w, err = c.selectWriter(ctx, to, own, v.Schema())
		if err != nil {
			return nil, err
		}
		w.selected = time.Now()
		bounded.Put(&own.writers, to, w, maxPlaces)
	}
	c.added = w.headers
	c.replacedNulls.NoteReplacedNulls(v)
	return w.append(dst, v)
}

func (c *apicurioConverter) describe(s *connect.Schema) (own *apicurioLocal, err error) {
	own = new(apicurioLocal)
	own.schema, own.recordName, err = c.format.describe(s)
	return own, err
}

func (c *apicurioConverter) selectWriter(ctx context.Context, to destination, own *apicurioLocal, s *connect.Schema) (*apicurioWriter, error) {
	artifact, err := c.selection.artifact(to, own.recordName)
	if err != nil {
		return nil, err
	}
	choice, err := c.choose(ctx, apicurioQuery{artifact: artifact, schema: own.schema})
	if errors.Is(err, apicurio.ErrNotFound) && !c.selection.register {
		err = fmt.Errorf("%w; register it, or set %sauto-register=true", err, apicurioKey)
	}
	if err != nil {
		return nil, registryFailure(fmt.Errorf("artifact %s gave no id for the record's schema: %w", artifact, err))
	}
	return c.format.writer(s, to, choice.version, choice.text)
}

// choose caches selectVersion by text, because a source may build an equal schema for each record.
// An expired choice is used for another period if the registry is unavailable.
func (c *apicurioConverter) choose(ctx context.Context, q apicurioQuery) (apicurioChoice, error) {
	choice, found := bounded.Get(&c.choices, q)
	if found && time.Since(choice.at) < c.selection.period {
		return choice, nil
	}
	version, text, err := c.selectVersion(ctx, q.artifact, q.schema)
	if err == nil {
		choice = apicurioChoice{version: version, text: text}
	} else if !found || !errors.Is(err, registryclient.ErrUnavailable) {
		return choice, err
	}
	choice.at = time.Now()
	bounded.PutSized(&c.choices, q, choice, len(q.schema.Text)+len(choice.text), bounded.Limit{Entries: maxPlaces, Bytes: maxApicurioBytes})
	return choice, nil
}

// selectVersion returns the version to write with, and its text. It compares the latest version
// itself, because Apicurio 3 registers nested records as references, and the registry does not
// find such a version by its whole text. A new id would change the bytes, and so the partition, of a key.
func (c *apicurioConverter) selectVersion(ctx context.Context, a apicurio.Artifact, own apicurio.Schema) (apicurio.Version, string, error) {
	s := &c.selection
	text := ""
	version, err := c.registry.Version(ctx, a, s.version)
	if err == nil {
		text, err = c.format.fetch(ctx, c.registry, version.ID(apicurio.GlobalID))
	}
	given := !s.register && (s.latest || s.version != "")
	if given || text == own.Text || isApicurioFault(err) {
		return version, text, err
	}
	if s.register {
		version, err = c.registry.Register(ctx, a, own)
		return version, own.Text, err
	}
	version, err = c.registry.Find(ctx, a, own)
	if err == nil {
		// The search is by a canonical form, whose fields may be in another order.
		text, err = c.format.fetch(ctx, c.registry, version.ID(apicurio.GlobalID))
	}
	return version, text, err
}

func (s *apicurioSelection) artifact(to destination, recordName string) (a apicurio.Artifact, err error) {
	switch s.strategy {
	case "TopicIdStrategy":
		a.Name = to.topic + "-" + partOf(&serde.Site{Key: to.key})
	case "SimpleTopicIdStrategy":
		a.Name = to.topic
	default:
		if recordName == "" {
			return a, fmt.Errorf("%s needs an Avro record", s.strategy)
		}
		dot := strings.LastIndexByte(recordName, '.')
		a.Group = recordName[:max(dot, 0)]
		a.Name = recordName[dot+1:]
		if s.strategy == "TopicRecordIdStrategy" {
			a.Name = to.topic + "-" + a.Name
		}
	}
	return apicurio.Artifact{Group: cmp.Or(s.explicit.Group, a.Group), Name: cmp.Or(s.explicit.Name, a.Name)}, nil
}

// isApicurioFault reports whether an error says nothing about the schema that was asked for.
func isApicurioFault(err error) bool {
	return errors.Is(err, registryclient.ErrUnavailable) || errors.Is(err, apicurio.ErrRefused)
}

func (c *apicurioConverter) Decode(at *serde.Site, b []byte) (v connect.Value, err error) {
	if b == nil {
		return v, nil
	}
	ctx, place := placeOf(at)
	id, payload, err := c.format.split(place, b)
	if err != nil {
		return v, fmt.Errorf("reading the %s: %w", partOf(at), err)
	}
	decode, err := c.reader(ctx, id)
	if isApicurioFault(err) || errors.Is(err, errReferences) {
		return v, registryFailure(fmt.Errorf("reading the schema with %s: %w", id, err))
	}
	if err == nil {
		v, err = decode(payload)
	}
	if err != nil {
		return v, fmt.Errorf("reading the %s with %s: %w", partOf(at), id, err)
	}
	return v, nil
}

func (c *apicurioConverter) reader(ctx context.Context, id apicurio.ID) (decodeFunc, error) {
	if decode, found := bounded.Get(&c.readers, id); found {
		return decode, nil
	}
	text, err := c.format.fetch(ctx, c.registry, id)
	if err != nil {
		return nil, err
	}
	decode, err := c.format.reader(text)
	if err != nil {
		decode = func([]byte) (connect.Value, error) { return connect.Value{}, err }
	}
	bounded.PutSized(&c.readers, id, decode, len(text), bounded.Limit{Entries: maxPlaces, Bytes: maxApicurioBytes})
	return decode, nil
}
