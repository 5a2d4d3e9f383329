package transform

import (
	"context"
	"errors"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// keyToValue is the KeyToValue of ClickHouse's connector.
type keyToValue struct {
	confine.Harmless
	builder
	field string
	// plans is keyed by the schema of the key, and then by that of the value.
	plans connect.SchemaCache[*connect.SchemaCache[projection]]
}

func (t *keyToValue) Define(k *connect.Keys) {
	k.String(&t.field, "field", "_key", "Field of the value that gets the key.")
	k.NoEffect("the cache has a fixed size", "shema_cache_max_size")
}

func (t *keyToValue) Apply(_ context.Context, r *connect.Record) (bool, error) {
	return apply(t, r, &r.Value)
}

func (t *keyToValue) rewrite(r *connect.Record, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	if err := requireFields(v); err != nil {
		return v, err
	}
	if v.Schema() == nil {
		return connect.MapValue(nil, put(t.pairs(v, 1), t.field, r.Key)), nil
	}
	keySchema := r.Key.Schema()
	if keySchema == nil {
		if !r.Key.IsNull() && r.Key.Type() != connect.String {
			return v, errors.New("the value has a schema, so the key needs one too, or must be a string; check key.converter")
		}
		keySchema = connect.Primitive(connect.String, true)
	}
	plans, _ := t.plans.Get(keySchema, func(*connect.Schema) (*connect.SchemaCache[projection], error) {
		return new(connect.SchemaCache[projection]), nil
	})
	p, err := plans.Get(v.Schema(), func(s *connect.Schema) (projection, error) {
		return project(s, nil, connect.Field{Name: t.field, Schema: keySchema})
	})
	if err != nil {
		return v, err
	}
	fields := t.fields(p, v)
	fields[len(fields)-1] = r.Key
	return newStruct(p.schema, fields)
}
