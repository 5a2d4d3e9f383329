package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/truncation"
)

// isEnvelope reports whether v is one of Debezium's change events.
func isEnvelope(v connect.Value) bool {
	return !v.IsNull() && codec.IsEnvelope(v.Schema())
}

// structField returns a field of a struct that is not null.
func structField(v connect.Value, name string) (connect.Value, error) {
	field, found := v.Get(name)
	if !found {
		return field, missingField(v.Schema(), name)
	}
	return field, nil
}

// typedField is structField for a field that must have a type.
func typedField(v connect.Value, name string, t connect.Type) (connect.Value, error) {
	field, err := structField(v, name)
	if err == nil && field.Type() != t {
		return connect.Value{}, fmt.Errorf("the field %q is %v and must be %v", name, field.Type(), t)
	}
	return field, err
}

// unwrapper is what ExtractNewRecordState and ExtractNewDocumentState share: the handling of
// deletes and truncations, and the fields of the event that they add.
type unwrapper struct {
	builder
	// earlierDefaults is set for a transform's first name, under which it drops deletes by default.
	earlierDefaults bool
	// deletes is "drop", "tombstone", "rewrite" or "delete-to-tombstone".
	deletes string
	// dropsUnasked is set if deletes and their tombstones are dropped although no key says so.
	dropsUnasked              bool
	keepTombstones            bool
	addedFields, addedHeaders []eventReference
	plans                     connect.SchemaCache[*eventPlan]
	truncations               truncation.Mode
	// log is nil outside of a task.
	log *slog.Logger
}

// newRecordState is ExtractNewRecordState, which replaces a change event with its row.
type newRecordState struct {
	confine.Harmless
	unwrapper
	routeBy string
	marker  insertField // adds __deleted

	dropHeader                  string
	dropFromKey, dropIfOptional bool
	dropKey                     []byte
	removers                    textCache[*replaceField]

	topics textCache[string]
}

// eventReference names a field of the envelope, or of its struct parent.
type eventReference struct{ parent, field, as string }

// eventField is an eventReference that a schema has.
type eventField struct {
	connect.Field
	parent, index int // parent is -1 for the envelope itself
}

type eventPlan struct {
	fields, headers []eventField
	rows            connect.SchemaCache[projection]
}

// SetLog receives the log of the task, before the first record.
func (t *unwrapper) SetLog(log *slog.Logger) { t.log = log }

func (t *newRecordState) Define(k *connect.Keys) {
	defineEarlier := t.defineDeletes(k)
	t.truncations.Define(k)
	k.String(&t.routeBy, "route.by.field", "", "Column whose value replaces the topic name.").Importance("LOW")
	t.defineAdded(k)
	k.String(&t.dropHeader, "drop.fields.header.name", "", "Header with an array of the columns to remove.").Importance("LOW")
	k.Bool(&t.dropFromKey, "drop.fields.from.key", false, "Whether those columns are removed from the key too.").Importance("LOW")
	k.Bool(&t.dropIfOptional, "drop.fields.keep.schema.compatible", true, "Whether only optional columns are removed.").Importance("LOW")
	t.marker.nulls.Define(k)
	defineEarlier()
	k.NoEffect("Debezium has removed it; use add.fields", "add.source.fields")
	k.NoEffect("Debezium has removed it; use add.headers=op", "operation.header")
	k.Validate(func() error {
		t.marker.add(attributeStatic, "__deleted")
		return nil
	})
}

// defineDeletes defines the present key. Its result starts the group of the earlier keys and defines them.
func (t *unwrapper) defineDeletes(k *connect.Keys) (defineEarlier func()) {
	var mode, oldMode string
	var dropTombstones bool
	defaultMode := "tombstone"
	dropDeletes := true
	if t.earlierDefaults {
		defaultMode = "drop"
		k.Bool(&dropDeletes, "drop.deletes", true, "False means delete.handling.mode=none, unless that key is set.").Importance("LOW")
	}
	k.String(&mode, "delete.tombstone.handling.mode", defaultMode, "What becomes of a delete event and its tombstone.").
		OneOf("drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone")
	k.Validate(func() error {
		isSet := func(name string) bool { _, set := k.Lookup(name); return set }
		t.deletes, t.keepTombstones = strings.CutSuffix(mode, "-with-tombstone")
		if !dropDeletes && !isSet("delete.handling.mode") {
			oldMode = "none"
		}
		if !isSet("delete.tombstone.handling.mode") && (isSet("delete.handling.mode") || isSet("drop.tombstones") || !dropDeletes) {
			t.deletes = strings.Replace(oldMode, "none", "tombstone", 1)
			t.keepTombstones = !dropTombstones
		}
		t.dropsUnasked = t.deletes == "drop" && !slices.ContainsFunc(deleteKeys(), isSet)
		return nil
	})
	return func() {
		k.Group("Earlier versions of Debezium")
		k.String(&oldMode, "delete.handling.mode", "drop", "What becomes of a delete event. It counts if it or drop.tombstones is set, and delete.tombstone.handling.mode is not.").OneOf("drop", "rewrite", "none").Importance("LOW")
		k.Bool(&dropTombstones, "drop.tombstones", true, "Whether tombstones are dropped. It counts when delete.handling.mode does.").Importance("LOW")
	}
}

func deleteKeys() []string {
	return []string{"delete.tombstone.handling.mode", "delete.handling.mode", "drop.tombstones", "drop.deletes"}
}

// checkDrop is called before a delete is dropped. No sink would learn of it, so that needs the user's decision.
func (t *unwrapper) checkDrop() error {
	if !t.dropsUnasked {
		return nil
	}
	return connect.Fatal(errors.New("the event deletes a row, which this transform would hide; " +
		"set its delete.tombstone.handling.mode to tombstone to pass deletes on, or to drop"))
}

func (t *unwrapper) defineAdded(k *connect.Keys) {
	var fields, headers []string
	var fieldPrefix, headerPrefix string
	k.String(&fieldPrefix, "add.fields.prefix", "__", "Prefix of the added fields.").Importance("LOW")
	k.List(&fields, "add.fields", "", "Fields of the event to add to the row, such as op, table or source.ts_ms:new_name.").Importance("LOW")
	k.String(&headerPrefix, "add.headers.prefix", "__", "Prefix of the added headers.").Importance("LOW")
	k.List(&headers, "add.headers", "", "Fields of the event to add as headers, written as in add.fields.").Importance("LOW")
	k.Validate(func() (err error) {
		t.addedFields, err = parseReferences("add.fields", fieldPrefix, fields)
		if err != nil {
			return err
		}
		t.addedHeaders, err = parseReferences("add.headers", headerPrefix, headers)
		return err
	})
}

func parseReferences(key, prefix string, items []string) (all []eventReference, _ error) {
	for _, item := range items {
		path, as, _ := strings.Cut(item, ":")
		if strings.Contains(as, ":") || strings.Count(path, ".") > 1 {
			return nil, connect.Invalid(key, "%q is not of the form [struct.]field[:new_name]", item)
		}
		if as == "" {
			as = strings.Replace(path, ".", "_", 1)
		}
		ref := eventReference{parent: "source", field: path, as: prefix + as}
		switch path {
		case "op", "ts_ms", "ts_us", "ts_ns":
			ref.parent = ""
		case "id", "total_order", "data_collection_order":
			ref.parent = "transaction"
		}
		if parent, field, qualified := strings.Cut(path, "."); qualified {
			ref.parent = parent
			ref.field = field
		}
		all = append(all, ref)
	}
	return all, nil
}

// resolveReferences omits the references to fields that the envelope lacks.
func resolveReferences(envelope *connect.Schema, references []eventReference) (all []eventField, _ error) {
	for _, ref := range references {
		f := eventField{parent: -1}
		owner := envelope
		if ref.parent != "" {
			i := envelope.FieldIndex(ref.parent)
			if i < 0 {
				return nil, missingField(envelope, ref.parent)
			}
			if s := envelope.Fields()[i].Schema; s.FieldIndex(ref.field) >= 0 {
				f.parent = i
				owner = s
			}
		}
		f.index = owner.FieldIndex(ref.field)
		if f.index < 0 {
			continue
		}
		spec := owner.Fields()[f.index].Schema.Spec()
		spec.Optional = true
		spec.Default = connect.Value{}
		s, err := connect.NewSchema(spec)
		if err != nil {
			return nil, err
		}
		f.Field = connect.Field{Name: ref.as, Schema: s}
		all = append(all, f)
	}
	return all, nil
}

func (f eventField) read(envelope connect.Value) connect.Value {
	if f.parent >= 0 {
		envelope = envelope.Elements()[f.parent]
		if envelope.IsNull() {
			return connect.Null(f.Schema)
		}
	}
	return envelope.Elements()[f.index].As(f.Schema)
}

// addTombstoneHeaders adds the one header that is known without an event.
func (t *unwrapper) addTombstoneHeaders(r *connect.Record) {
	for _, ref := range t.addedHeaders {
		if ref.field == "op" {
			op := connect.StringValue("d").As(connect.Primitive(connect.String, false))
			r.Headers = append(t.copyHeaders(r.Headers, 1), connect.Header{Key: ref.as, Value: op})
		}
	}
}

func (t *unwrapper) plan(envelope *connect.Schema) (*eventPlan, error) {
	return t.plans.Get(envelope, func(s *connect.Schema) (*eventPlan, error) {
		fields, errFields := resolveReferences(s, t.addedFields)
		headers, errHeaders := resolveReferences(s, t.addedHeaders)
		return &eventPlan{fields: fields, headers: headers}, errors.Join(errFields, errHeaders)
	})
}

// addHeaders needs a record whose value is still the event.
func (t *unwrapper) addHeaders(r *connect.Record, plan *eventPlan) {
	if len(plan.headers) > 0 {
		r.Headers = t.copyHeaders(r.Headers, len(plan.headers))
		for _, h := range plan.headers {
			r.Headers = append(r.Headers, connect.Header{Key: h.Name, Value: h.read(r.Value)})
		}
	}
}

func (t *newRecordState) Apply(ctx context.Context, r *connect.Record) (bool, error) {
	if r.Value.IsNull() {
		t.addTombstoneHeaders(r)
		return t.keepTombstones, nil
	}
	if !isEnvelope(r.Value) {
		return true, nil
	}
	plan, err := t.plan(r.Value.Schema())
	if err != nil {
		return false, err
	}
	out := *r
	t.addHeaders(&out, plan)
	keep, err := t.unwrap(&out, plan)
	keep = keep && err == nil
	if keep {
		*r = out
	} else if op, _ := r.Value.Get("op"); err == nil && op.Type() == connect.String && !op.IsNull() && op.Text() == "t" {
		err = t.dropTruncation(ctx, r.Topic)
	}
	return keep, err
}

const droppedTruncation = "dropping the event of a truncation, which has no row; empty the table's copies by hand"

// dropTruncation needs the user's decision, because no sink would learn of the event. One who drops deletes has taken it.
func (t *unwrapper) dropTruncation(ctx context.Context, topic string) error {
	if t.deletes != "drop" || t.dropsUnasked {
		if err := t.truncations.Check(); err != nil {
			return err
		}
	}
	cmp.Or(t.log, slog.Default()).WarnContext(ctx, droppedTruncation, "topic", topic)
	return nil
}

func (t *newRecordState) unwrap(r *connect.Record, plan *eventPlan) (keep bool, err error) {
	event := r.Value
	after, errAfter := typedField(event, "after", connect.Struct)
	before, errBefore := typedField(event, "before", connect.Struct)
	row := after
	deleted := after.IsNull()
	switch {
	case errAfter != nil, deleted && errBefore != nil:
		return false, errors.Join(errAfter, errBefore)
	case textField(event, "op") == "d" && t.deletes == "drop":
		return false, t.checkDrop()
	case deleted && (before.IsNull() || t.deletes == "drop"): // without either row it is a truncation
		return false, nil
	case deleted:
		row = before
	}
	if err := t.route(r, row); err != nil {
		return false, err
	}
	switch {
	case t.deletes == "rewrite":
		t.marker.static = "false"
		if deleted {
			t.marker.static = "true"
		}
		if t.marker.nulls == codec.ReplaceNulls && !deleted {
			t.changes.NoteReplacedNulls(row)
		}
		r.Value, err = t.marker.rewrite(r, row)
		if err != nil {
			return false, err
		}
	case deleted && t.deletes == "delete-to-tombstone":
		r.Value = connect.Value{}
	default:
		r.Value = after
	}
	// Debezium takes the two steps in this order, so only a live row can lose an added field.
	if deleted {
		if err := t.dropFields(r); err != nil {
			return false, err
		}
		return true, t.addFields(r, plan, event)
	}
	if err := t.addFields(r, plan, event); err != nil {
		return false, err
	}
	return true, t.dropFields(r)
}

func (t *newRecordState) route(r *connect.Record, row connect.Value) error {
	if t.routeBy == "" {
		return nil
	}
	topic, err := typedField(row, t.routeBy, connect.String)
	if err == nil && strings.TrimSpace(topic.Text()) != "" {
		r.Topic, err = t.topics.get(topic.Text(), func(owned string) (string, error) { return owned, nil })
	}
	return err
}

func (t *unwrapper) addFields(r *connect.Record, plan *eventPlan, event connect.Value) error {
	if r.Value.IsNull() {
		return nil
	}
	row, err := plan.rows.Get(r.Value.Schema(), func(s *connect.Schema) (projection, error) {
		var added []connect.Field
		for _, f := range plan.fields {
			added = append(added, f.Field)
		}
		return project(s, nil, added...)
	})
	if err != nil {
		return err
	}
	if len(plan.fields) == 0 {
		r.Value = r.Value.As(row.schema)
		return nil
	}
	fields := t.fields(row, r.Value)
	for i, f := range plan.fields {
		fields[len(row.from)+i] = f.read(event)
	}
	r.Value = connect.StructValue(row.schema, fields)
	return nil
}

func (t *newRecordState) dropFields(r *connect.Record) (err error) {
	if t.dropHeader == "" {
		return nil
	}
	i := slices.IndexFunc(r.Headers, func(h connect.Header) bool { return h.Key == t.dropHeader })
	if i < 0 || r.Headers[i].Value.IsNull() {
		return nil
	}
	names := r.Headers[i].Value
	if names.Type() != connect.Array {
		return fmt.Errorf("the header %s is %v and must be an ARRAY of column names", t.dropHeader, names.Type())
	}
	if t.dropFromKey {
		r.Key, err = t.dropFrom(r.Key, names.Elements())
		if err != nil {
			return err
		}
	}
	r.Value, err = t.dropFrom(r.Value, names.Elements())
	return err
}

func (t *newRecordState) dropFrom(v connect.Value, names []connect.Value) (connect.Value, error) {
	if v.IsNull() || v.Type() != connect.Struct {
		return v, nil
	}
	t.dropKey = t.dropKey[:0]
	for _, element := range names {
		name, _ := keyText(element)
		if field, found := v.Get(name); !t.dropIfOptional || (found && field.Schema().Optional()) {
			t.dropKey = append(append(t.dropKey, name...), 0)
		}
	}
	if len(t.dropKey) == 0 {
		return v, nil
	}
	remover, err := t.removers.get(connect.TextValue(t.dropKey).Text(), func(key string) (*replaceField, error) {
		return &replaceField{nulls: t.marker.nulls, exclude: strings.Split(key, "\x00")}, nil
	})
	if err != nil {
		return v, err
	}
	return remover.rewrite(nil, v)
}
