package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/extjson"
	"barnabas/internal/connect/convert/textvalue"
)

// newDocumentState is ExtractNewDocumentState, which replaces a change event of MongoDB with its
// document, as a struct.
type newDocumentState struct {
	confine.Harmless
	unwrapper
	converter     documentConverter
	flattens      bool
	flattener     flatten
	rewriteWithID bool
	// Each warning is logged once.
	warnedRemovals, warnedPartial, warnedAbsent bool

	names connect.SchemaCache[string] // of the documents, by the schema of their events

	// These belong to the present record, and their memory is reused.
	id                bson.RawValue
	key, doc, updated members
}

func (t *newDocumentState) Define(k *connect.Keys) {
	var sanitize, operationHeader bool
	var sourceFields []string
	k.String(&t.converter.arrays, "array.encoding", "array", "Whether an array stays an array, whose elements need one type, or becomes a struct with the fields _0, _1 and so on.").OneOf("array", "document")
	k.Bool(&t.flattens, "flatten.struct", false, "Whether the fields of nested documents move to the top level.").Importance("LOW")
	k.String(&t.flattener.delimiter, "flatten.struct.delimiter", "_", "Text between the names of the levels.").Importance("LOW")
	k.String(&t.converter.adjustment, "field.name.adjustment.mode", "none", "How characters that Avro forbids are replaced in the names of fields and schemas.").OneOf("none", "avro", "avro_unicode")
	defineEarlier := t.defineDeletes(k)
	t.truncations.Define(k)
	k.Bool(&t.rewriteWithID, "delete.tombstone.handling.mode.rewrite-with-id", false, "Whether a rewritten delete gets the field _id from its key.").Importance("LOW")
	t.defineAdded(k)
	k.NoEffect("Debezium reads it only in ExtractNewRecordState", "route.by.field", "drop.fields.", "replace.null.with.default")
	defineEarlier()
	k.Bool(&sanitize, "sanitize.field.names", false, "True means field.name.adjustment.mode=avro, unless that key is set.").Importance("LOW")
	k.List(&sourceFields, "add.source.fields", "", "Fields of the event's source to add to the document, with the prefix __.").Importance("LOW")
	k.Bool(&operationHeader, "operation.header", false, "Whether the operation is added as the header __debezium-operation.").Importance("LOW")
	k.Validate(func() error {
		if _, set := k.Lookup("field.name.adjustment.mode"); sanitize && !set {
			t.converter.adjustment = "avro"
		}
		if strings.Contains(t.flattener.delimiter, "\x00") {
			return connect.Invalid("flatten.struct.delimiter", "the delimiter contains a zero byte")
		}
		for _, name := range sourceFields {
			t.addSourceField(name)
		}
		if operationHeader {
			t.addedHeaders = append(t.addedHeaders, eventReference{field: "op", as: "__debezium-operation"})
		}
		return nil
	})
}

// addSourceField applies add.source.fields, unless add.fields gives a field of the same name.
func (t *newDocumentState) addSourceField(name string) {
	for _, ref := range t.addedFields {
		if ref.as == "__"+name {
			return
		}
	}
	t.addedFields = append(t.addedFields, eventReference{parent: "source", field: name, as: "__" + name})
}

func (t *newDocumentState) Apply(ctx context.Context, r *connect.Record) (bool, error) {
	if isEnvelope(r.Value) && isTruncation(r.Value) {
		return false, t.dropTruncation(ctx, r.Topic)
	}
	keyed := !r.Key.IsNull() && codec.HasShortName(r.Key.Schema(), "Key")
	if !keyed || (!r.Value.IsNull() && !isEnvelope(r.Value)) {
		return true, nil
	}
	out := *r
	err := t.convertKey(&out)
	keep := t.keepTombstones
	switch {
	case err != nil:
	case r.Value.IsNull():
		t.addTombstoneHeaders(&out)
		out.Value = connect.Value{}
	default:
		keep, err = t.unwrap(ctx, &out)
	}
	if !keep || err != nil {
		return false, err
	}
	*r = out
	return true, nil
}

// convertKey replaces the JSON text in the key's field id with its value.
func (t *newDocumentState) convertKey(r *connect.Record) error {
	text, err := typedField(r.Key, "id", connect.String)
	if err != nil {
		return inField("key", err)
	}
	t.id, err = extjson.ParseValue(t.id.Value[:0], text.Text())
	if err != nil {
		return inField("key.id", err)
	}
	t.key = t.key[:0].add("id", t.id.Type, t.id.Value)
	r.Key, err = t.converter.convert("", t.key)
	return err
}

func (t *newDocumentState) unwrap(ctx context.Context, r *connect.Record) (keep bool, err error) {
	event := r.Value
	plan, err := t.plan(event.Schema())
	if err != nil {
		return false, err
	}
	t.addHeaders(r, plan)
	deleted, err := t.readDocument(ctx, r)
	if err != nil {
		return false, err
	}
	if deleted && t.deletes == "drop" {
		return false, t.checkDrop()
	}
	if t.deletes == "rewrite" {
		t.mark(deleted)
	}
	r.Value = connect.Value{}
	if len(t.doc) == 0 {
		return true, nil
	}
	name, _ := t.names.Get(event.Schema(), t.documentName) // documentName does not fail
	r.Value, err = t.converter.convert(name, t.doc)
	if err == nil && len(plan.fields) > 0 {
		err = t.addFields(r, plan, event)
	}
	if err == nil && t.flattens {
		r.Value, err = t.flattener.rewrite(r, r.Value)
	}
	return true, err
}

func (t *newDocumentState) documentName(envelope *connect.Schema) (string, error) {
	parts := strings.Split(strings.TrimSuffix(envelope.Name(), ".Envelope"), ".")
	for i, part := range parts {
		parts[i] = adjustName(part, t.converter.adjustment, "")
	}
	return strings.Join(parts, "."), nil
}

// readDocument sets t.doc to the document of the event in r. It is empty if there is none.
func (t *newDocumentState) readDocument(ctx context.Context, r *connect.Record) (deleted bool, err error) {
	t.doc = t.doc[:0]
	after, errAfter := typedField(r.Value, "after", connect.String)
	op, errOp := typedField(r.Value, "op", connect.String)
	if err := cmp.Or(errAfter, errOp); err != nil {
		return false, err
	}
	update, _ := r.Value.Get("updateDescription")
	if !after.IsNull() {
		t.warnOfAbsentField(ctx, r.Topic, update)
		t.doc, err = parseMembers(t.doc, "after", after)
		return false, err
	}
	if !update.IsNull() {
		t.warnOfPartialUpdate(ctx, r.Topic)
		t.warnOfRemovals(ctx, r.Topic, update)
		return false, t.readUpdate(update)
	}
	if op.Text() != "d" {
		return false, errors.New("the event is not a delete, and has neither after nor updateDescription")
	}
	if before, _ := r.Value.Get("before"); t.deletes == "rewrite" && !before.IsNull() && before.Type() == connect.String {
		t.doc, err = parseMembers(t.doc, "before", before)
	}
	return true, err
}

// readUpdate sets t.doc to the updated fields and the _id.
func (t *newDocumentState) readUpdate(update connect.Value) error {
	text, err := typedField(update, "updatedFields", connect.String)
	t.updated = t.updated[:0]
	if err == nil && !text.IsNull() {
		t.updated, err = parseMembers(t.updated, "updatedFields", text)
	}
	if err != nil {
		return err
	}
	if !t.updated.has("_id") {
		t.updated = t.updated.add("_id", t.id.Type, t.id.Value)
	}
	for rest := t.updated; len(rest) > 0; {
		m := rest.next()
		name := connect.TextValue(m.name).Text()
		if t.flattens {
			name = strings.ReplaceAll(name, ".", t.flattener.delimiter)
		}
		t.doc = t.doc.add(name, m.kind, m.data)
	}
	return nil
}

// warnOfPartialUpdate logs the first update whose result looks like a whole document and is not.
func (t *newDocumentState) warnOfPartialUpdate(ctx context.Context, topic string) {
	if t.warnedPartial {
		return
	}
	t.warnedPartial = true
	cmp.Or(t.log, slog.Default()).WarnContext(ctx, "an update lacks the full document, so its record has only the changed fields, and a sink that replaces documents erases the others; "+
		"unless the document has been deleted since, the source needs capture.mode=change_streams_update_full and, with post_image, changeStreamPreAndPostImages on the collection", "topic", topic)
}

// warnOfAbsentField logs the first full document from which an update has removed a field.
func (t *newDocumentState) warnOfAbsentField(ctx context.Context, topic string, update connect.Value) {
	if t.warnedAbsent || update.IsNull() {
		return
	}
	if list, _ := update.Get("removedFields"); !list.IsNull() && list.Type() == connect.Array && list.Len() > 0 {
		t.warnedAbsent = true
		cmp.Or(t.log, slog.Default()).WarnContext(ctx, "an update removed a field, which its record omits; a sink that writes only the record's fields, such as a JDBC sink, keeps the old value",
			"topic", topic, "field", fmt.Sprintf("%.200s", textvalue.Append(nil, list.Elements()[0])))
	}
}

// warnOfRemovals logs the first update that removes something, because its result does not show that.
func (t *newDocumentState) warnOfRemovals(ctx context.Context, topic string, update connect.Value) {
	for _, name := range [...]string{"removedFields", "truncatedArrays"} {
		if list, _ := update.Get(name); !t.warnedRemovals && !list.IsNull() && list.Type() == connect.Array && list.Len() > 0 {
			t.warnedRemovals = true
			cmp.Or(t.log, slog.Default()).WarnContext(ctx, "an update without the full document removed fields or array elements, which the unwrapped record does not show; "+
				"capture full documents, or add updateDescription."+name+" to add.fields", "topic", topic)
		}
	}
}

// mark adds the fields of the mode rewrite to t.doc.
func (t *newDocumentState) mark(deleted bool) {
	flag := [1]byte{0}
	if deleted {
		flag[0] = 1
	}
	t.doc = t.doc.put("__deleted", bson.TypeBoolean, flag[:])
	if t.rewriteWithID && !t.doc.has("_id") {
		t.doc = t.doc.add("_id", t.id.Type, t.id.Value)
	}
}
