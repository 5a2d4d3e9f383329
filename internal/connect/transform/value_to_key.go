package transform

import (
	"context"
	"slices"

	"barnabas/connect"
	"barnabas/internal/base/java"
	"barnabas/internal/connect/confine"
)

type valueToKey struct {
	confine.Harmless
	builder
	names    []string
	paths    []fieldPath // one for each name
	mapOrder []int       // indexes of the names
	schemas  connect.SchemaCache[*connect.Schema]
}

func (t *valueToKey) Define(k *connect.Keys) {
	var names []string
	var syntax string
	requireList(k, &names, "fields", "Fields of the value that make up the key.")
	t.nulls.Define(k)
	defineSyntax(k, &syntax)
	k.Validate(func() error {
		for _, name := range names {
			path, err := parsePath("fields", name, syntax)
			if err != nil {
				return err
			}
			if !slices.Contains(t.names, name) {
				t.names = append(t.names, name)
				t.paths = append(t.paths, path)
			}
		}
		for _, name := range hashMapOrder(t.names) {
			t.mapOrder = append(t.mapOrder, slices.Index(t.names, name))
		}
		return nil
	})
}

// hashMapOrder returns names as a Java HashMap that was sized for them lists them. The bytes
// of a key choose its partition, so its entries must be in the order that Apache Kafka writes.
func hashMapOrder(names []string) []string {
	ordered := slices.Clone(names)
	java.SortByBucket(ordered, java.StringHash, java.Buckets(1, len(names)))
	return ordered
}

func (t *valueToKey) Apply(_ context.Context, r *connect.Record) (bool, error) {
	return apply(t, r, &r.Key)
}

func (t *valueToKey) rewrite(r *connect.Record, key connect.Value) (_ connect.Value, err error) {
	if err := requireFields(r.Value); err != nil {
		return key, err
	}
	fields := t.arena.Values(len(t.paths))
	for i, path := range t.paths {
		fields[i], err = t.follow(path, r.Value)
		if err != nil {
			return key, err
		}
	}
	if r.Value.Schema() == nil {
		pairs := t.arena.Values(2 * len(fields))[:0]
		for _, i := range t.mapOrder {
			pairs = append(pairs, connect.StringValue(t.names[i]), fields[i])
		}
		return connect.MapValue(nil, pairs), nil
	}
	s, err := t.schemas.Get(r.Value.Schema(), func(*connect.Schema) (*connect.Schema, error) {
		spec := connect.SchemaSpec{Type: connect.Struct}
		for i, name := range t.names {
			spec.Fields = append(spec.Fields, connect.Field{Name: name, Schema: fields[i].Schema()})
		}
		return connect.NewSchema(spec)
	})
	if err != nil {
		return key, err
	}
	return newStruct(s, fields)
}
