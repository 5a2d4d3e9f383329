package transform

import (
	"context"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// copyValue is Apache Iceberg's CopyValue, which adds a copy of a field under another name.
type copyValue struct {
	confine.Harmless
	builder
	source, target string
	plans          connect.SchemaCache[projection]
}

func (t *copyValue) Define(k *connect.Keys) {
	k.String(&t.source, "source.field", "", "The field to copy.").Required()
	k.String(&t.target, "target.field", "", "The name of the copy.").Required()
}

func (t *copyValue) Apply(_ context.Context, r *connect.Record) (bool, error) {
	if r.Value.IsNull() {
		return true, nil
	}
	return apply(t, r, &r.Value)
}

func (t *copyValue) rewrite(_ *connect.Record, v connect.Value) (connect.Value, error) {
	if err := requireFields(v); err != nil {
		return connect.Value{}, err
	}
	copied, found := v.Get(t.source)
	if v.Schema() == nil {
		return connect.MapValue(nil, put(t.pairs(v, 1), t.target, copied)), nil
	}
	if !found {
		return connect.Value{}, missingField(v.Schema(), t.source)
	}
	plan, err := t.plans.Get(v.Schema(), func(s *connect.Schema) (projection, error) {
		return project(s, nil, connect.Field{Name: t.target, Schema: s.Fields()[s.FieldIndex(t.source)].Schema})
	})
	if err != nil {
		return connect.Value{}, err
	}
	fields := t.fields(plan, v)
	fields[len(plan.from)] = copied
	return newStruct(plan.schema, fields)
}
