package iceberg

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/unavailable"
)

// change is what a record does to a table.
type change struct {
	record *connect.Record
	// after is the new row, or null for a delete. before is the old row, if the record has it.
	key, before, after connect.Value
	// event is the record's value if that is a change event, and otherwise null.
	event connect.Value
	// err is why no table can apply the record, or nil.
	err error
}

func (c *change) empty() bool { return c.key.IsNull() && c.before.IsNull() && c.after.IsNull() }

// isUpdate reports whether the record says that the row existed before.
func (c *change) isUpdate() bool {
	op, _ := c.event.Get("op")
	return textOf(op) == "u" || transformedOp(c.after) == "U"
}

// transformedOp returns the operation that DebeziumTransform has added to a row, if any.
func transformedOp(row connect.Value) string { return textOf(lookup(row, []string{"_cdc", "op"})) }

func textOf(v connect.Value) string {
	if v.Type() != connect.String {
		return ""
	}
	return v.Text()
}

func hasFields(v connect.Value) bool {
	return !v.IsNull() && (v.Type() == connect.Struct || v.Type() == connect.Map)
}

// fieldCount and fieldAt read a struct or a map. Any other value has no fields.
func fieldCount(v connect.Value) int {
	switch {
	case !hasFields(v):
		return 0
	case v.Type() == connect.Map:
		return len(v.Elements()) / 2
	}
	return len(v.Elements())
}

func fieldAt(v connect.Value, i int) (name string, value connect.Value) {
	if v.Type() == connect.Map {
		return textOf(v.Elements()[2*i]), v.Elements()[2*i+1]
	}
	return v.Schema().Fields()[i].Name, v.Elements()[i]
}

// isEnvelope reports whether v is a change event, and not a row whose columns have the same names.
func isEnvelope(v connect.Value) bool {
	op, _ := v.Get("op")
	if len(textOf(op)) != 1 {
		return false
	}
	source, hasSource := v.Get("source")
	before, hasBefore := v.Get("before")
	after, hasAfter := v.Get("after")
	switch {
	case !hasSource, !hasBefore && !hasAfter && op.Text() != "t" && op.Text() != "m":
		return false
	case codec.IsCapturedRow(v.Schema()):
		return false
	case hasFields(source), hasFields(before), hasFields(after):
		return true
	}
	for i := range fieldCount(v) {
		name, _ := fieldAt(v, i)
		if !slices.Contains([]string{"op", "source", "before", "after", "transaction", "message", "ts_ms", "ts_us", "ts_ns"}, name) {
			return false
		}
	}
	return true
}

func (s *sink) changeOf(r *connect.Record) change {
	v := r.Value
	if !s.upsert {
		return change{after: v}
	}
	if isEnvelope(v) {
		op, _ := v.Get("op")
		c := change{key: r.Key, event: v}
		c.before, _ = v.Get("before")
		c.after, _ = v.Get("after")
		switch op := op.Text(); {
		case op == "m": // a logical message
			return change{}
		case op == "t":
			// It has no order relative to the records of other partitions.
			if err := s.truncations.Check(); err != nil {
				return change{err: badRecord{err}}
			}
			return change{}
		case op == "d" && c.after.IsNull() && !c.empty(), strings.Contains("cru", op) && !c.after.IsNull():
			return c
		}
		return change{err: badRecord{fmt.Errorf("the change event with op=%q is unknown or lacks its row", op.Text())}}
	}
	flag, _ := v.Get("__deleted")
	op, _ := v.Get("__op")
	if s.cdcField != "" {
		op = lookup(v, s.cdcPath)
	}
	if text := textOf(op); (text != "" && (text[0] == 'd' || text[0] == 'D')) || textOf(flag) == "true" || (flag.Type() == connect.Boolean && flag.Bool()) {
		return change{key: r.Key, before: v}
	}
	if s.cdcField != "" && op.IsNull() && transformedOp(v) == "D" {
		return change{err: badRecord{fmt.Errorf("a delete from DebeziumTransform has no field %q and would be written as a row; set iceberg.tables.cdc-field=_cdc.op", s.cdcField)}}
	}
	return change{key: r.Key, after: v}
}

// checkAvailable rejects an upsert that would write Debezium's placeholder to a column.
func (t *table) checkAvailable(row connect.Value) error {
	s := t.sink
	if !s.upsert || s.unavailable == "" {
		return nil
	}
	for i := range fieldCount(row) {
		name, v := fieldAt(row, i)
		if s.holdsPlaceholder(v) && (t.layout == nil || s.evolve || s.find(t.layout.schema.fields, name) >= 0) {
			return badRecord{fmt.Errorf("the column %q holds the placeholder %s, which would overwrite its value; in PostgreSQL, set REPLICA IDENTITY FULL on the table",
				name, s.unavailable)}
		}
	}
	return nil
}

func (s *sink) holdsPlaceholder(v connect.Value) bool {
	if unavailable.Is(v, s.unavailable) {
		return true
	}
	return !v.IsNull() && v.Type() >= connect.Array && slices.ContainsFunc(v.Elements(), s.holdsPlaceholder)
}

// mayBeFiller reports whether v is what Debezium puts into an old row for a column that the database
// has not logged: null, the column's default, or the zero of its type.
func mayBeFiller(v connect.Value) bool {
	if v.IsNull() || (v.Schema() != nil && v.Equal(v.Schema().Default())) {
		return true
	}
	switch t := v.Type(); {
	case t <= connect.Int64:
		return v.Int() == 0
	case t <= connect.Float64:
		return v.Float() == 0
	case t == connect.Boolean:
		return !v.Bool()
	case t == connect.Bytes:
		return strings.Trim(v.Text(), "\x00") == ""
	case t == connect.String: // also a number, UUID or time as text, and a decimal in base64
		return strings.Trim(strings.TrimPrefix(v.Text(), "1970-01-01"), "0-+.:TZ") == "" || v.Text() == "AA==" || v.Text() == "{}"
	case t == connect.Array:
		return v.Len() == 0
	}
	for i := range fieldCount(v) {
		if _, field := fieldAt(v, i); !mayBeFiller(field) {
			return false
		}
	}
	return true
}
