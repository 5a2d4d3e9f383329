package recordline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/registryclient"
)

// maxCodecs bounds the codecs that a Reader keeps.
const maxCodecs = 256

// The values of Choice.Schema, beside an id and the name of a subject.
const (
	// Auto uses what a line names, or else the latest schema of the topic's subject if that exists.
	Auto = "auto"
	// None writes text and JSON as they are.
	None = "none"
	// Latest uses the latest schema of the topic's subject, whatever a line names.
	Latest = "latest"
)

// Choice says how keys, or values, are encoded.
type Choice struct {
	Schema string
	// Message is the Protobuf message for a line that names none. With Definitions, it is one of theirs.
	Message string
}

// SchemaError is a failure to get a schema. It says nothing against the line.
type SchemaError struct{ error }

func (e SchemaError) Unwrap() error { return e.error }

// Reader makes records of lines. It is not safe for concurrent use.
type Reader struct {
	Topic      string
	Key, Value Choice
	// Registry and Definitions may be nil.
	Registry    *registryclient.Client
	Definitions *protofiles.Set
	// Source, if not nil, is the registry that the lines come from. Their schemas are registered in Registry.
	Source *registryclient.Client
	// Warn, if not nil, gets each warning once.
	Warn func(format string, args ...any)

	codecs bounded.Map[codecKey, *recordtext.Codec]
	latest map[string]int32 // by subject; 0 if it does not exist
	finder *lookup.Finder
	hashes fingerprints
	warned map[string]bool

	// subjects says which of the topic's subjects exist. checkedRefs has the schemas that bytes have named, unless
	// those were refused.
	subjects    map[string]bool
	checkedRefs map[lookup.Ref]bool

	// found has the schemas that lines have named. versions has the ids of subjects by their hashes, and searched
	// counts those.
	found    bounded.Map[namedSchema, foundSchema]
	versions map[string]map[string]int32
	searched int

	// first is the encoding of the first value that has one. mixed is set if a later one differs, and plain if a value
	// has none.
	first        encoding
	mixed, plain bool
}

type codecKey struct {
	ref              lookup.Ref
	subject, message string
}

var (
	errNoRegistry    = SchemaError{errors.New("the cluster has no schema registry; name one with --registry")}
	errNoDefinitions = errors.New("the line has Protobuf without a schema id; name its definitions with --proto")
)

func (r *Reader) choice(at registryclient.Place) Choice {
	if at.Key {
		return r.Key
	}
	return r.Value
}

func (d datum) hasRef() bool { return d.schemaID != 0 || d.schemaGUID != "" }

// hasCodec reports whether d is JSON that stands for other bytes.
func (d datum) hasCodec() bool {
	return d.hasRef() || d.format == "avro" || d.format == "protobuf" || d.format == "jsonschema" || d.format == "msgpack"
}

// codec returns nil for data that is written as it is.
func (r *Reader) codec(ctx context.Context, sourceTopic string, at registryclient.Place, d datum) (*recordtext.Codec, error) {
	choice := r.choice(at)
	key := codecKey{subject: r.Topic + "-" + partName(at), message: cmp.Or(choice.Message, d.message)}
	id, notAnID := strconv.ParseInt(choice.Schema, 10, 32)
	required := true
	switch {
	case choice.Schema == None:
		return nil, nil
	case (d.format == "hex" || d.format == "base64") && choice.Schema != Auto:
		return nil, fmt.Errorf("it is binary, so %s cannot encode it; export it with its registry", option(at))
	case notAnID == nil:
		key.ref.ID = int32(id)
		return r.schemaCodec(ctx, key)
	case choice.Schema == Latest:
	case choice.Schema != Auto:
		key.subject = choice.Schema
	case d.hasRef():
		return r.namedCodec(ctx, sourceTopic, at, key, d)
	case d.format == "msgpack":
		return &recordtext.Codec{Format: d.format}, nil
	case (d.format == "protobuf" || d.format == "") && r.Definitions != nil && key.message != "":
		return MessageCodec(r.Definitions, key.message)
	case d.format != "" && !d.hasCodec():
		return nil, r.checkLiteral(ctx, sourceTopic, at, key.subject, d)
	default:
		required = d.format != "" || key.message != ""
	}
	codec, err := r.subjectCodec(ctx, key, required)
	if err != nil && d.format == "protobuf" && !d.hasRef() && choice.Schema == Auto {
		err = fmt.Errorf("%w; %w", err, errNoDefinitions)
	}
	return codec, err
}

// namedCodec returns the codec of the schema that a line names.
func (r *Reader) namedCodec(ctx context.Context, sourceTopic string, at registryclient.Place, key codecKey, d datum) (_ *recordtext.Codec, err error) {
	key.ref, err = r.localRef(ctx, sourceTopic, at, d)
	if err != nil {
		return nil, err
	}
	message := key.message
	key.message = "" // another schema may have none
	codec, err := r.schemaCodec(ctx, key)
	if err != nil {
		return nil, err
	}
	if d.format != "" && d.format != codec.Format {
		return nil, SchemaError{fmt.Errorf("its schema id has another schema in this registry; register the schema as %s, and add %s latest", key.subject, option(at))}
	}
	key.message = message
	return r.schemaCodec(ctx, key)
}

// checkLiteral refuses bytes that name a schema which the registry lacks, if the topic's subject shows that consumers
// will ask for it. A copy keeps such records: one from another topic, or one that names its source's registry.
func (r *Reader) checkLiteral(ctx context.Context, sourceTopic string, at registryclient.Place, subject string, d datum) error {
	if r.Registry == nil {
		return nil
	}
	data, err := d.literal()
	if err != nil {
		return err
	}
	claim, found := lookup.Peek(at, data)
	if !found || claim.Doubtful {
		r.warnIfSubjectExists(ctx, at, subject)
		return nil
	}
	if r.Source != nil || r.checkedRefs[claim.Ref] || !r.hasSubject(ctx, subject) {
		return nil
	}
	at.Topic = r.Topic
	if _, _, err := r.Registry.Split(ctx, at, data); err != nil && !registryclient.IsLookupFailure(err) {
		if sourceTopic == r.Topic {
			return SchemaError{fmt.Errorf("it names a schema that this registry lacks, so nobody could decode it; first run barnabas schema copy: %w", err)}
		}
		r.warnOnce("Some records name a schema that this registry lacks. They are copied as they are, and cannot be decoded.")
	}
	if r.checkedRefs == nil || len(r.checkedRefs) >= maxCodecs {
		r.checkedRefs = map[lookup.Ref]bool{}
	}
	r.checkedRefs[claim.Ref] = true
	return nil
}

// hasSubject asks once for each subject. A failure counts as false, because bytes can be written without a registry.
func (r *Reader) hasSubject(ctx context.Context, subject string) bool {
	exists, known := r.subjects[subject]
	if !known {
		_, err := r.Registry.Versions(ctx, subject)
		exists = err == nil
		if r.subjects == nil {
			r.subjects = map[string]bool{}
		}
		r.subjects[subject] = exists
	}
	return exists
}

// warnIfSubjectExists is for the first line whose format rules out a schema. A copy must keep such records, but
// they may come from a topic without schemas.
func (r *Reader) warnIfSubjectExists(ctx context.Context, at registryclient.Place, subject string) {
	if at.Key || r.Warn == nil || !r.isFirst("subject") {
		return
	}
	if r.hasSubject(ctx, subject) {
		r.warn("The subject %s exists, but values of the lines have no schema, and are written without one. --schema latest encodes them.", subject)
	}
}

// option returns the name of the option that chooses the schema.
func option(at registryclient.Place) string {
	if at.Key {
		return "--key-schema"
	}
	return "--schema"
}

// subjectCodec returns the codec of a subject's latest schema, which is the same for all lines.
func (r *Reader) subjectCodec(ctx context.Context, key codecKey, required bool) (*recordtext.Codec, error) {
	id, known := r.latest[key.subject]
	if !known && r.Registry != nil {
		latest, err := r.Registry.Describe(ctx, key.subject, registryclient.Latest)
		if err != nil && !registryclient.IsSubjectNotFound(err) {
			return nil, SchemaError{fmt.Errorf("cannot read the subject %s: %w", key.subject, err)}
		}
		if r.latest == nil {
			r.latest = map[string]int32{}
		}
		id = latest.ID
		r.latest[key.subject] = id
	}
	switch {
	case id != 0:
		key.ref.ID = id
		return r.schemaCodec(ctx, key)
	case !required:
		return nil, nil
	case r.Registry == nil:
		return nil, errNoRegistry
	}
	return nil, SchemaError{fmt.Errorf("the subject %s does not exist", key.subject)}
}

func (r *Reader) schemaCodec(ctx context.Context, key codecKey) (*recordtext.Codec, error) {
	if codec, found := bounded.Get(&r.codecs, key); found {
		return codec, nil
	}
	if r.Registry == nil {
		return nil, errNoRegistry
	}
	schema, err := key.ref.Fetch(ctx, r.Registry, key.subject)
	if err != nil {
		return nil, SchemaError{fmt.Errorf("cannot read the schema: %w", err)}
	}
	codec, err := recordtext.SchemaCodec(schema, key.ref, key.message)
	if err == nil {
		bounded.Put(&r.codecs, key, codec, maxCodecs)
	}
	return codec, err
}

// NewFinder returns a finder of schemas. registry is nil if the cluster has none.
func NewFinder(registry *registryclient.Client) *lookup.Finder {
	return lookup.New(registry, registry.Get, time.Now)
}
