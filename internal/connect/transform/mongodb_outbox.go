package transform

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
)

// mongoEventRouter is Debezium's MongoEventRouter. It turns a document that was inserted into an
// outbox collection into a row, and routes that as EventRouter does.
type mongoEventRouter struct {
	eventRouter
	converter documentConverter
	// expandDocument is collection.expand.json.payload. A payload of text is never expanded.
	expandDocument bool
	// timed holds the schemas of rows whose timestamp field is marked as a time.
	timed connect.SchemaCache[*connect.Schema]

	// These belong to the present record, and their memory is reused.
	doc      members
	text     []byte
	indented bytes.Buffer
}

func (t *mongoEventRouter) Define(k *connect.Keys) {
	var placements []string
	t.converter.arrays = "array"
	t.converter.adjustment = "none"
	k.Group("Collection")
	k.String(&t.id, "collection.field.event.id", "_id", "Field that becomes the header id.").Importance("LOW")
	k.String(&t.key, "collection.field.event.key", "aggregateid", "Field that becomes the key. Without one, aggregateid does.").Alias("collection.field.event.payload.id").NoDefault().Importance("LOW")
	k.NoEffect("Debezium does not read it either; name the field in collection.fields.additional.placement", "collection.field.event.type")
	k.String(&t.payload, "collection.field.event.payload", "payload", "Field that becomes the value.").Importance("LOW")
	k.String(&t.timestamp, "collection.field.event.timestamp", "", "Field with a date or with milliseconds in a 64-bit integer, which becomes the record's timestamp. Without one, ts_ms of the event does.")
	k.List(&placements, "collection.fields.additional.placement", "", "Further fields, each as field:placement or field:placement:name. The placement is header, envelope or partition.").NoDefault().Importance("HIGH")
	k.String(&t.onMissing, "collection.field.additional.missing", "error", "What happens if a document lacks one of those fields.").OneOf("error", "ignore")
	k.String(&t.version, "collection.field.event.schema.version", "", "32-bit integer field that becomes the version of the envelope's schema.").Importance("LOW")
	k.String(&t.onUpdate, "table.op.invalid.behavior", "warn", "For an update of the collection: warn and error log it and drop it, and fatal makes it a bad record.").
		OneOf("warn", "error", "fatal").Alias("collection.op.invalid.behavior", "debezium.op.invalid.behavior")
	k.Bool(&t.expandDocument, "collection.expand.json.payload", false, "Whether a payload that is a document becomes a struct. Otherwise it becomes Extended JSON text.")
	k.NoEffect("Debezium reads it only in EventRouter; the keys of MongoEventRouter begin with collection", "table.")
	t.defineRouter(k)
	k.Validate(func() error {
		return errors.Join(t.parsePlacements("collection.fields.additional.placement", placements), t.topics.compile("route.topic.regex", "route.topic.replacement"))
	})
}

func (t *mongoEventRouter) Apply(ctx context.Context, r *connect.Record) (bool, error) {
	if !isEnvelope(r.Value) {
		return !r.Value.IsNull(), nil
	}
	if inserted, err := t.isInsert(ctx, r); !inserted {
		return false, err
	}
	row, err := t.row(r.Value)
	if err != nil {
		return false, err
	}
	out := *r
	if err := t.route(ctx, &out, row); err != nil {
		return false, err
	}
	*r = out
	return true, nil
}

func (t *mongoEventRouter) row(event connect.Value) (connect.Value, error) {
	after, err := typedField(event, "after", connect.String)
	if err != nil {
		return connect.Value{}, err
	}
	t.doc, err = parseMembers(t.doc, "after", after)
	if err != nil {
		return connect.Value{}, err
	}
	if payload, _, _ := t.doc.find(t.payload); payload.kind == bson.TypeEmbeddedDocument && !t.expandDocument {
		t.text = appendExtendedJSON(t.text[:0], payload)
		t.indented.Reset()
		if err := json.Indent(&t.indented, t.text, "", "  "); err != nil {
			return connect.Value{}, inField(t.payload, err)
		}
		t.text = bsoncore.AppendString(t.text[:0], connect.TextValue(t.indented.Bytes()).Text())
		t.doc = t.doc.put(t.payload, bson.TypeString, t.text)
	}
	row, err := t.converter.convert(after.Schema().Name(), t.doc)
	if err != nil || t.timestamp == "" {
		return row, err
	}
	s, err := t.timed.Get(row.Schema(), t.markTime)
	if err != nil {
		return connect.Value{}, err
	}
	return connect.StructValue(s, row.Elements()), nil
}

// markTime makes an integer in the timestamp field count as milliseconds.
func (t *mongoEventRouter) markTime(row *connect.Schema) (*connect.Schema, error) {
	i := row.FieldIndex(t.timestamp)
	switch {
	case i < 0:
		return nil, missingField(row, t.timestamp)
	case row.Fields()[i].Schema.Logical() == connect.Timestamp:
		return row, nil
	case row.Fields()[i].Schema.Type() != connect.Int64:
		return nil, fmt.Errorf("the field %q of collection.field.event.timestamp must be a date or a 64-bit integer", t.timestamp)
	}
	spec := row.Spec()
	spec.Fields = slices.Clone(spec.Fields)
	spec.Fields[i].Schema = connect.MustSchema(connect.SchemaSpec{Type: connect.Int64, Name: "io.debezium.time.Timestamp", Version: 1})
	return connect.NewSchema(spec)
}
