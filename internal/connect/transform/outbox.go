package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
)

// eventRouter is Debezium's EventRouter, which turns rows inserted into an outbox table into events.
type eventRouter struct {
	confine.Harmless
	builder
	topics                                            renamer
	id, key, payload, timestamp, version, routeColumn string
	placements                                        []placement
	onUpdate, onMissing                               string
	tombstones, expand, enveloped                     bool
	expander                                          jsonExpander
	// log is nil outside of a task.
	log *slog.Logger

	// envelopes holds the output schemas by row schema, payload schema, and route and version.
	envelopes   connect.SchemaCache[*connect.SchemaCache[*textCache[*connect.Schema]]]
	envelopeKey []byte
	partitions  []int32 // the unused part of a slab
}

// placement puts a column in the "header", "envelope" or "partition".
type placement struct{ column, in, as string }

// ReportChanges is called by the worker before the first record.
func (t *eventRouter) ReportChanges(to *codec.Changes) { t.expander.decoder.Changes = to }

// KeepUntyped is called by the worker before the first record, if nothing uses the types of an expanded payload.
func (t *eventRouter) KeepUntyped() {
	if !t.expander.nullsChosen {
		t.expander.nulls = "optional_bytes"
	}
	if !t.expander.emptyArraysChosen {
		t.expander.emptyArrays = "optional_string"
	}
}

func (t *eventRouter) Define(k *connect.Keys) {
	var placements []string
	var errorOnMissing bool
	k.Group("Table")
	k.String(&t.id, "table.field.event.id", "id", "Column that becomes the header id.").Importance("LOW")
	k.String(&t.key, "table.field.event.key", "aggregateid", "Column that becomes the key.").Alias("table.field.event.payload.id").Importance("LOW")
	k.NoEffect("Debezium does not read it either; name the column in table.fields.additional.placement", "table.field.event.type")
	k.String(&t.payload, "table.field.event.payload", "payload", "Column that becomes the value.").Importance("LOW")
	k.String(&t.timestamp, "table.field.event.timestamp", "", "Column that becomes the record's timestamp. Without one, ts_ms of the event does.")
	k.List(&placements, "table.fields.additional.placement", "", "Further columns, each as column:placement or column:placement:name. The placement is header, envelope or partition.").NoDefault().Importance("HIGH")
	k.String(&t.onMissing, "table.field.additional.missing", "error", "What happens if a row lacks one of those columns.").OneOf("error", "ignore")
	k.Bool(&errorOnMissing, "table.fields.additional.error.on.missing", true, "Earlier form of table.field.additional.missing; false means ignore.").Importance("LOW")
	k.String(&t.version, "table.field.event.schema.version", "", "INT32 column that becomes the version of the envelope's schema.").Importance("LOW")
	k.String(&t.onUpdate, "table.op.invalid.behavior", "warn", "For an update of the table: warn and error log it and drop it, and fatal makes it a bad record.").OneOf("warn", "error", "fatal").Alias("debezium.op.invalid.behavior")
	k.Bool(&t.expand, "table.expand.json.payload", false, "Whether a payload of JSON text becomes a struct.").Alias("debezium.expand.json.payload")
	k.String(&t.expander.nulls, "table.json.payload.null.behavior", "ignore", "Whether a JSON null is omitted or becomes optional BYTES. If the key is not set, JSON without schemas keeps it, and otherwise its record counts as altered.").OneOf("ignore", "optional_bytes")
	k.String(&t.expander.emptyArrays, "table.json.payload.empty.array.behavior", "ignore", "Whether an empty JSON array is omitted or becomes an array of optional strings. If the key is not set, JSON without schemas keeps it, and otherwise its record counts as altered.").OneOf("ignore", "optional_string")
	k.Refuse("field.name.adjustment.mode", "the names in a JSON payload are not changed; rename fields with ReplaceField", "none")
	t.defineRouter(k)
	k.Validate(func() error {
		_, t.expander.nullsChosen = k.Lookup("table.json.payload.null.behavior")
		_, t.expander.emptyArraysChosen = k.Lookup("table.json.payload.empty.array.behavior")
		if _, set := k.Lookup("table.field.additional.missing"); !set && !errorOnMissing {
			t.onMissing = "ignore"
		}
		return errors.Join(t.parsePlacements("table.fields.additional.placement", placements), t.topics.compile("route.topic.regex", "route.topic.replacement"))
	})
}

func (t *eventRouter) defineRouter(k *connect.Keys) {
	k.Group("Router")
	k.String(&t.routeColumn, "route.by.field", "aggregatetype", "Column from which the topic name is made.").Importance("HIGH")
	k.String(&t.topics.regex, "route.topic.regex", "(?<routedByValue>.*)", "Java regular expression for the value of that column.").Importance("LOW")
	k.String(&t.topics.replacement, "route.topic.replacement", "outbox.event.${routedByValue}", "Topic name, in which $1 or ${name} stands for a group. A source replaces characters that Kafka does not allow with _.").Importance("HIGH")
	k.Bool(&t.tombstones, "route.tombstone.on.empty.payload", false, "Whether a null or blank payload makes a tombstone.").Importance("HIGH")
	k.NoEffect("the worker creates no tracing spans", "tracing.")
}

// SetLog receives the log of the task, before the first record.
func (t *eventRouter) SetLog(log *slog.Logger) { t.log = log }

// AdjustTopic is called by a source's task after its last transform. The column of route.by.field often holds the
// name of a class, such as App\Models\Order.
func (t *eventRouter) AdjustTopic(name string) string { return strings.Map(topicCharacter, name) }

// topicCharacter returns r if a topic's name may have it, and otherwise an underscore.
func topicCharacter(r rune) rune {
	isLetter := 'a' <= r|0x20 && r|0x20 <= 'z'
	if isLetter || ('0' <= r && r <= '9') || r == '.' || r == '-' {
		return r
	}
	return '_'
}

func (t *eventRouter) logger() *slog.Logger { return cmp.Or(t.log, slog.Default()) }

func (t *eventRouter) parsePlacements(key string, items []string) error {
	for _, item := range items {
		parts := append(strings.Split(item, ":"), "", "")
		p := placement{
			column: strings.TrimSpace(parts[0]),
			in:     strings.ToLower(strings.TrimSpace(parts[1])),
			as:     strings.TrimSpace(parts[2]),
		}
		if len(parts) > 5 || !slices.Contains([]string{"header", "envelope", "partition"}, p.in) {
			return connect.Invalid(key, "%q is not column:placement[:name] with the placement header, envelope or partition", item)
		}
		p.as = cmp.Or(p.as, p.column)
		t.placements = append(t.placements, p)
		t.enveloped = t.enveloped || p.in == "envelope"
	}
	return nil
}

// isInsert reports whether r is an event that adds to the outbox.
func (t *eventRouter) isInsert(ctx context.Context, r *connect.Record) (bool, error) {
	op, err := typedField(r.Value, "op", connect.String)
	switch {
	case err != nil, op.Text() == "d", op.Text() == "t":
		return false, err
	case op.Text() == "u" && t.onUpdate == "fatal":
		return false, errors.New("a row of the outbox table was updated, and table.op.invalid.behavior is fatal")
	case op.Text() == "u":
		level := slog.LevelWarn
		if t.onUpdate == "error" {
			level = slog.LevelError
		}
		t.logger().Log(ctx, level, "dropping an update of an outbox table, which expects only inserts and deletes", "topic", r.Topic)
		return false, nil
	}
	return true, nil
}

func (t *eventRouter) Apply(ctx context.Context, r *connect.Record) (bool, error) {
	if !isEnvelope(r.Value) {
		return !r.Value.IsNull(), nil
	}
	if inserted, err := t.isInsert(ctx, r); !inserted {
		return false, err
	}
	row, err := typedField(r.Value, "after", connect.Struct)
	if err == nil && row.IsNull() {
		err = errors.New("the event has no row")
	}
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

func (t *eventRouter) route(ctx context.Context, r *connect.Record, row connect.Value) error {
	id, errID := structField(row, t.id)
	key, errKey := structField(row, t.key)
	payload, errPayload := structField(row, t.payload)
	route, errRoute := typedField(row, t.routeColumn, connect.String)
	timestamp, errTimestamp := t.eventTime(r.Value, row)
	if err := cmp.Or(errID, errKey, errPayload, errRoute, errTimestamp); err != nil {
		return err
	}
	if route.IsNull() {
		return fmt.Errorf("the column %q of route.by.field is null", t.routeColumn)
	}
	topic, err := t.topics.rename(route.Text())
	if err != nil {
		return err
	}
	r.Topic = topic.name
	r.Partition = nil
	r.Key = t.read(key)
	r.Value = t.read(payload)
	r.Timestamp = timestamp
	r.Headers = append(t.copyHeaders(r.Headers, 1+len(t.placements)), connect.Header{Key: "id", Value: t.read(id)})
	empty := r.Value.IsNull() || (r.Value.Type() == connect.String && trimControls(r.Value.Text()) == "")
	if t.expand && !empty && r.Value.Type() == connect.String {
		if expanded, err := t.expander.expand(t.payload, r.Value); err == nil {
			r.Value = expanded
		} else {
			t.logger().WarnContext(ctx, "an outbox payload is sent as a string, because it cannot be expanded", "topic", r.Topic, "error", err)
		}
	}
	if err := t.place(r, row, route.Text()); err != nil {
		return err
	}
	if empty && t.tombstones {
		r.Value = connect.Value{}
	}
	return nil
}

func (t *eventRouter) eventTime(event, row connect.Value) (time.Time, error) {
	if t.timestamp != "" {
		v, err := typedField(row, t.timestamp, connect.Int64)
		if err != nil {
			return time.Time{}, err
		}
		switch name := v.Schema().Name(); {
		case v.IsNull():
		case name == "io.debezium.time.Timestamp", v.Logical() == connect.Timestamp:
			return time.UnixMilli(v.Int()), nil
		case name == "io.debezium.time.MicroTimestamp":
			return time.UnixMilli(v.Int() / 1e3), nil
		case name == "io.debezium.time.NanoTimestamp":
			return time.UnixMilli(v.Int() / 1e6), nil
		default:
			return time.Time{}, fmt.Errorf("the column %q of table.field.event.timestamp is a number and not a timestamp", t.timestamp)
		}
	}
	v, err := typedField(event, "ts_ms", connect.Int64)
	if v.IsNull() {
		return time.Time{}, err
	}
	return time.UnixMilli(v.Int()), nil
}

// place applies table.fields.additional.placement to a record whose value is the payload.
func (t *eventRouter) place(r *connect.Record, row connect.Value, route string) error {
	var fields []connect.Value
	if t.enveloped {
		fields = append(t.arena.Values(1 + len(t.placements))[:0], r.Value)
	}
	for _, p := range t.placements {
		v, found := row.Get(p.column)
		switch {
		case !found && t.onMissing == "ignore":
		case !found:
			return missingField(row.Schema(), p.column)
		case p.in == "header":
			r.Headers = append(r.Headers, connect.Header{Key: p.as, Value: t.read(v)})
		case p.in == "envelope":
			fields = append(fields, t.read(v))
		case v.Type() != connect.Int32:
			return fmt.Errorf("the column %q is %v, and a partition must be INT32", p.column, v.Type())
		case !v.IsNull():
			if len(t.partitions) == 0 {
				t.partitions = make([]int32, 256)
			}
			t.partitions[0] = int32(v.Int())
			r.Partition = &t.partitions[0]
			t.partitions = t.partitions[1:]
		}
	}
	if !t.enveloped {
		return nil
	}
	s, err := t.envelopeSchema(row, r.Value.Schema(), route)
	if err == nil {
		r.Value, err = newStruct(s, fields)
	}
	return err
}

func newEntry[T any](*connect.Schema) (*T, error) { return new(T), nil }

func (t *eventRouter) envelopeSchema(row connect.Value, payload *connect.Schema, route string) (*connect.Schema, error) {
	var version connect.Value
	if t.version != "" {
		var err error
		version, err = typedField(row, t.version, connect.Int32)
		if err != nil {
			return nil, err
		}
	}
	byPayload, _ := t.envelopes.Get(row.Schema(), newEntry) // newEntry does not fail
	byRoute, _ := byPayload.Get(payload, newEntry)
	t.envelopeKey = strconv.AppendInt(append(append(t.envelopeKey[:0], route...), 0), version.Int(), 10)
	return byRoute.get(connect.TextValue(t.envelopeKey).Text(), func(key string) (*connect.Schema, error) {
		// The route goes before the last part of the row's name.
		name := row.Schema().Name()
		last := strings.LastIndexByte(name, '.') + 1
		spec := connect.SchemaSpec{Type: connect.Struct, Version: int(version.Int()), Fields: []connect.Field{{Name: "payload", Schema: payload}}}
		spec.Name = strings.TrimSuffix(name[:last]+strings.Map(topicCharacter, key[:len(route)])+"."+name[last:], ".")
		for _, p := range t.placements {
			if v, found := row.Get(p.column); found && p.in == "envelope" {
				spec.Fields = append(spec.Fields, connect.Field{Name: p.as, Schema: v.Schema()})
			}
		}
		return connect.NewSchema(spec)
	})
}
