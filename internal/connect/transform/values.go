package transform

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
)

// rewriter is a transform that has a form for keys and one for values.
type rewriter interface {
	connect.Configurable
	// rewrite returns what replaces v, the key or value of r.
	rewrite(r *connect.Record, v connect.Value) (connect.Value, error)
}

type (
	onKey struct {
		confine.Harmless
		rewriter
	}
	onValue struct {
		confine.Harmless
		rewriter
	}
)

func (t onKey) Apply(_ context.Context, r *connect.Record) (bool, error) {
	return apply(t.rewriter, r, &r.Key)
}

func (t onValue) Apply(_ context.Context, r *connect.Record) (bool, error) {
	return apply(t.rewriter, r, &r.Value)
}

func (t onKey) ReportChanges(to *codec.Changes)   { reportChanges(t.rewriter, to) }
func (t onValue) ReportChanges(to *codec.Changes) { reportChanges(t.rewriter, to) }

func reportChanges(t rewriter, to *codec.Changes) {
	if reporter, ok := t.(interface{ ReportChanges(*codec.Changes) }); ok {
		reporter.ReportChanges(to)
	}
}

func apply(t rewriter, r *connect.Record, part *connect.Value) (bool, error) {
	v, err := t.rewrite(r, *part)
	if err != nil {
		return false, err
	}
	*part = v
	return true, nil
}

// requireMaybeEmpty defines a text that must be set and may be empty.
func requireMaybeEmpty(k *connect.Keys, v *string, name, doc string) *connect.Key {
	key := k.String(v, name, "", doc)
	if text, set := k.Lookup(name); !set || strings.TrimSpace(text) != "" {
		key.Required()
	}
	return key
}

// requireList defines a list of at least one item.
func requireList(k *connect.Keys, v *[]string, name, doc string) {
	k.List(v, name, "", doc).Required()
	k.Validate(func() error {
		if len(*v) == 0 {
			return connect.Invalid(name, "the list is empty")
		}
		return nil
	})
}

// requireFields checks that v is a struct, or a map without a schema.
func requireFields(v connect.Value) error {
	const hint = "; check the converter, or wrap it with HoistField"
	switch {
	case v.IsNull():
		return errors.New("the transform needs a struct or a map and found null; skip tombstones with the predicate RecordIsTombstone")
	case v.Schema() != nil && v.Type() != connect.Struct:
		return fmt.Errorf("the transform needs a STRUCT and found %v with a schema"+hint, v.Type())
	case v.Schema() == nil && v.Type() != connect.Map:
		return fmt.Errorf("the transform needs a MAP and found %v without a schema"+hint, v.Type())
	}
	return nil
}

// builder makes a transform's results.
type builder struct {
	arena   connect.Arena
	nulls   codec.Nulls
	headers []connect.Header // the unused part of a slab
	changes *codec.Changes   // may be nil
}

// ReportChanges is called by the worker before the first record.
func (b *builder) ReportChanges(to *codec.Changes) { b.changes = to }

// read returns a field under replace.null.with.default.
func (b *builder) read(field connect.Value) connect.Value { return b.nulls.Resolve(field) }

// projection makes a struct from the fields of another.
type projection struct {
	schema *connect.Schema
	// from holds the source's index for each of the first fields. The others start as null.
	from []int
}

// project derives a projection from a struct's schema. Change is called for each field, and
// may alter it or return false to omit it. As in Java, the result is required and has no default.
func project(s *connect.Schema, change func(*connect.Field) bool, added ...connect.Field) (p projection, err error) {
	spec := basics(s, connect.Struct)
	for i, f := range s.Fields() {
		if change == nil || change(&f) {
			spec.Fields = append(spec.Fields, f)
			p.from = append(p.from, i)
		}
	}
	spec.Fields = append(spec.Fields, added...)
	p.schema, err = connect.NewSchema(spec)
	return p, err
}

// basics describes a type with the name, version, description and parameters of s.
func basics(s *connect.Schema, t connect.Type) connect.SchemaSpec {
	return connect.SchemaSpec{Type: t, Name: s.Name(), Version: s.Version(), Doc: s.Doc(), Parameters: s.Parameters()}
}

// fields returns the projected fields of v, for the caller to complete and pass to newStruct.
func (b *builder) fields(p projection, v connect.Value) []connect.Value {
	in := v.Elements()
	out := b.arena.Values(len(p.schema.Fields()))
	for i, from := range p.from {
		out[i] = b.read(in[from])
	}
	return out
}

func newStruct(s *connect.Schema, fields []connect.Value) (connect.Value, error) {
	for i, f := range s.Fields() {
		if fields[i].IsNull() && !f.Schema.Optional() {
			return connect.Value{}, fmt.Errorf("the required field %q is null", f.Name)
		}
	}
	return connect.StructValue(s, fields), nil
}

// pairs returns a copy of a map's keys and values, with capacity for more entries.
func (b *builder) pairs(v connect.Value, more int) []connect.Value {
	in := v.Elements()
	return append(b.arena.Values(len(in) + 2*more)[:0], in...)
}

// put sets an entry among the keys and values of a map.
func put(pairs []connect.Value, name string, v connect.Value) []connect.Value {
	for i := 0; i < len(pairs); i += 2 {
		if key, ok := keyText(pairs[i]); ok && key == name {
			pairs[i+1] = v
			return pairs
		}
	}
	return append(pairs, connect.StringValue(name), v)
}

func keyText(key connect.Value) (string, bool) {
	if key.Type() != connect.String || key.IsNull() {
		return "", false
	}
	return key.Text(), true
}

// copyHeaders returns a copy of headers with capacity for more.
func (b *builder) copyHeaders(headers []connect.Header, more int) []connect.Header {
	n := len(headers) + more
	if n > len(b.headers) {
		b.headers = make([]connect.Header, max(n, 256))
	}
	out := b.headers[:0:n]
	b.headers = b.headers[n:]
	return append(out, headers...)
}

func missingField(s *connect.Schema, name string) error {
	var names []string
	for _, f := range s.Fields()[:min(len(s.Fields()), 20)] {
		names = append(names, f.Name)
	}
	return fmt.Errorf("there is no field %q; the fields include %q", name, names)
}

func inField(name string, err error) error { return fmt.Errorf("field %q: %w", name, err) }

// maxCached bounds a textCache.
const maxCached = 1000

// textCache holds what was derived from texts such as topic names.
type textCache[T any] struct{ entries bounded.Map[string, T] }

// get passes build a copy of the key, which the result may keep.
func (c *textCache[T]) get(key string, build func(key string) (T, error)) (T, error) {
	value, found := bounded.Get(&c.entries, key)
	if found {
		return value, nil
	}
	owned := strings.Clone(key)
	value, err := build(owned)
	if err == nil {
		bounded.Put(&c.entries, owned, value, maxCached)
	}
	return value, err
}
