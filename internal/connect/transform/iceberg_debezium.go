package transform

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/truncation"
)

// changeField is the field that icebergDebezium adds to a row.
const changeField = "_cdc"

// icebergDebezium is Apache Iceberg's DebeziumTransform. It replaces a change event with its row and a
// description of the change.
type icebergDebezium struct {
	confine.Harmless
	builder
	pattern     string
	truncations truncation.Mode

	// plans is by the schema of the row, and then by that of the key.
	plans connect.SchemaCache[*connect.SchemaCache[projection]]
	// last holds the names of the previous record's table.
	last struct{ db, table, source, target string }
}

func (t *icebergDebezium) Define(k *connect.Keys) {
	k.String(&t.pattern, "cdc.target.pattern", "", "The value of _cdc.target, in which {db} is the event's schema or else its database, and {table} its table. The default is {db}.{table}.")
	t.truncations.Define(k)
}

func textField(v connect.Value, name string) string {
	field, _ := v.Get(name)
	text, _ := keyText(field)
	return text
}

func (t *icebergDebezium) Apply(_ context.Context, r *connect.Record) (bool, error) {
	if r.Value.IsNull() {
		return true, nil
	}
	if err := requireFields(r.Value); err != nil {
		return false, err
	}
	op := "I"
	image := "after"
	switch textField(r.Value, "op") {
	case "":
		return false, errors.New("the value has no field \"op\", so it is not a change event; exclude its topic with the predicate TopicNameMatches")
	case "m": // A logical message changes no table.
		return false, nil
	case "t":
		return false, t.truncations.Check()
	case "u":
		op = "U"
	case "d":
		op = "D"
		image = "before"
	}
	row, _ := r.Value.Get(image)
	if row.IsNull() || row.Type() != r.Value.Type() {
		return false, fmt.Errorf("the change event has no row in %q", image)
	}
	if _, found := row.Get(changeField); found {
		return false, fmt.Errorf("the row already has a field %q", changeField)
	}
	change, err := t.describe(r, op)
	if err != nil {
		return false, err
	}
	if row.Type() == connect.Map {
		r.Value = t.extendMap(row, r.Key, change)
		return true, nil
	}
	value, err := t.extendStruct(row, r.Key, change)
	if err != nil {
		return false, err
	}
	r.Value = value
	return true, nil
}

// changeValues holds the fields op, ts, offset, source and target.
type changeValues [5]connect.Value

func (t *icebergDebezium) describe(r *connect.Record, op string) (changeValues, error) {
	source, _ := r.Value.Get("source")
	db := textField(source, "schema")
	if db == "" {
		db = textField(source, "db")
	}
	table := textField(source, "table")
	ts, _ := r.Value.Get("ts_ms")
	if db == "" || table == "" || ts.IsNull() || ts.Type() != connect.Int64 {
		return changeValues{}, errors.New("the change event needs ts_ms, source.table, and source.schema or source.db")
	}
	if last := &t.last; last.db != db || last.table != table {
		last.db = strings.Clone(db)
		last.table = strings.Clone(table)
		last.source = db + "." + table
		last.target = last.source
		if t.pattern != "" {
			last.target = strings.ReplaceAll(strings.ReplaceAll(t.pattern, "{db}", last.db), "{table}", last.table)
		}
	}
	var offset connect.Value
	if r.Origin != nil {
		offset = connect.Int64Value(r.Origin.Offset)
	}
	return changeValues{connect.StringValue(op), connect.Int64Value(ts.Int()), offset, connect.StringValue(t.last.source), connect.StringValue(t.last.target)}, nil
}

func (t *icebergDebezium) extendMap(row, key connect.Value, change changeValues) connect.Value {
	pairs := t.arena.Values(2 * (len(change) + 1))[:0]
	for i, name := range [...]string{"op", "ts", "offset", "source", "target"} {
		if !change[i].IsNull() {
			pairs = append(pairs, connect.StringValue(name), change[i])
		}
	}
	if !key.IsNull() && key.Type() == connect.Map {
		pairs = append(pairs, connect.StringValue("key"), key)
	}
	return connect.MapValue(nil, put(t.pairs(row, 1), changeField, connect.MapValue(nil, pairs)))
}

func (t *icebergDebezium) extendStruct(row, key connect.Value, change changeValues) (connect.Value, error) {
	byKey, _ := t.plans.Get(row.Schema(), func(*connect.Schema) (*connect.SchemaCache[projection], error) {
		return new(connect.SchemaCache[projection]), nil
	})
	plan, err := byKey.Get(key.Schema(), func(s *connect.Schema) (projection, error) { return projectChange(row.Schema(), s) })
	if err != nil {
		return connect.Value{}, err
	}
	last := len(plan.from)
	schema := plan.schema.Fields()[last].Schema
	values := t.arena.Values(len(schema.Fields()))
	copy(values, change[:])
	if key.Schema() != nil {
		values[len(change)] = key
	}
	fields := t.fields(plan, row)
	fields[last], err = newStruct(schema, values)
	if err != nil {
		return connect.Value{}, err
	}
	return newStruct(plan.schema, fields)
}

// projectChange adds the description of a change to the schema of a row. The key's schema may be nil.
func projectChange(row, key *connect.Schema) (projection, error) {
	text := connect.Primitive(connect.String, false)
	fields := []connect.Field{
		{Name: "op", Schema: text},
		{Name: "ts", Schema: connect.MustSchema(connect.LogicalSpec(connect.Timestamp))},
		{Name: "offset", Schema: connect.Primitive(connect.Int64, true)},
		{Name: "source", Schema: text},
		{Name: "target", Schema: text},
	}
	if key != nil {
		fields = append(fields, connect.Field{Name: "key", Schema: key})
	}
	schema, err := connect.NewSchema(connect.SchemaSpec{Type: connect.Struct, Fields: fields})
	if err != nil {
		return projection{}, err
	}
	return project(row, nil, connect.Field{Name: changeField, Schema: schema})
}
