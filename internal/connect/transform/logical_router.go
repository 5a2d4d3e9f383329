package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// logicalRouter is Debezium's ByLogicalTableRouter, which sends the events of several tables
// to one topic and adds the source topic to their keys.
type logicalRouter struct {
	confine.Harmless
	builder
	topics, sources      renamer
	keyField, adjustment string
	unique               bool
	routes               textCache[*logicalRoute]
}

// logicalRoute holds the plans for one new topic.
type logicalRoute struct {
	keys, events connect.SchemaCache[projection]
}

func (t *logicalRouter) Define(k *connect.Keys) {
	k.String(&t.topics.regex, "topic.regex", "", "Java regular expression that must match the whole topic name.").Required()
	k.String(&t.topics.replacement, "topic.replacement", "", "New name, in which $1 or ${name} stands for a group.").Required()
	k.Bool(&t.unique, "key.enforce.uniqueness", true, "Whether the key gets a field that identifies the source table.")
	k.String(&t.keyField, "key.field.name", t.keyField, "Name of that field.")
	k.String(&t.sources.regex, "key.field.regex", "", "Java regular expression for the original topic, from which the field is made. Without one the field is that topic.")
	k.String(&t.sources.replacement, "key.field.replacement", "", "Value of the field, in which $1 or ${name} stands for a group.")
	k.String(&t.adjustment, "schema.name.adjustment.mode", "none", "How characters that Avro forbids are replaced in schema names.").OneOf("none", "avro", "avro_unicode")
	k.NoEffect("the caches hold 1000 entries", "logical.destination.cache.size", "logical.table.cache.size")
	k.Validate(func() error {
		switch {
		case t.sources.regex == "":
			t.sources.regex = ".*"
			t.sources.replacement = "$0"
		case t.sources.replacement == "":
			return connect.Invalid("key.field.replacement", "key.field.regex needs it")
		}
		return errors.Join(t.topics.compile("topic.regex", "topic.replacement"), t.sources.compile("key.field.regex", "key.field.replacement"))
	})
}

func (t *logicalRouter) Apply(_ context.Context, r *connect.Record) (bool, error) {
	topic, err := t.topics.rename(r.Topic)
	if err != nil || !topic.matched || topic.name == "" {
		return err == nil, err
	}
	route, _ := t.routes.get(topic.name, func(string) (*logicalRoute, error) { return new(logicalRoute), nil })
	key, errKey := t.rewriteKey(r, route, topic.name)
	value, errValue := t.rewriteEvent(r.Value, route, topic.name)
	if err := cmp.Or(errKey, errValue); err != nil {
		return false, err
	}
	r.Topic = topic.name
	r.Key = key
	r.Value = value
	return true, nil
}

func (t *logicalRouter) rewriteKey(r *connect.Record, route *logicalRoute, topic string) (connect.Value, error) {
	if r.Key.IsNull() {
		return connect.Value{}, nil
	}
	if r.Key.Type() != connect.Struct {
		return r.Key, fmt.Errorf("the transform needs a key that is a STRUCT and found %v", r.Key.Type())
	}
	plan, err := route.keys.Get(r.Key.Schema(), func(s *connect.Schema) (projection, error) {
		fields := s.Spec().Fields
		if t.unique {
			fields = append(fields, connect.Field{Name: t.keyField, Schema: connect.Primitive(connect.String, false)})
		}
		return t.renamed(s, topic+".Key", fields)
	})
	if err != nil {
		return r.Key, err
	}
	fields := t.fields(plan, r.Key)
	if t.unique {
		source, err := t.sources.rename(r.Topic)
		if err != nil {
			return r.Key, err
		}
		fields[len(fields)-1] = connect.StringValue(source.name)
	}
	return connect.StructValue(plan.schema, fields), nil
}

func (t *logicalRouter) rewriteEvent(event connect.Value, route *logicalRoute, topic string) (connect.Value, error) {
	if !isEnvelope(event) {
		return event, nil
	}
	plan, err := route.events.Get(event.Schema(), func(s *connect.Schema) (projection, error) {
		fields := s.Spec().Fields
		var row projection
		for i, f := range fields {
			if f.Name != "before" && f.Name != "after" {
				continue
			}
			// Both fields share one schema if they did before, as converters expect.
			next, err := t.renamed(f.Schema, topic+".Value", f.Schema.Fields())
			if err != nil {
				return next, err
			}
			if !next.schema.Equal(row.schema) {
				row = next
			}
			fields[i].Schema = row.schema
		}
		return t.renamed(s, topic+".Envelope", fields)
	})
	if err != nil {
		return event, err
	}
	fields := t.arena.Values(event.Len())
	for i, field := range event.Elements() {
		fields[i] = t.read(field)
	}
	return connect.StructValue(plan.schema, fields), nil
}

// renamed projects all fields of s onto the first of the given ones, under a new name.
func (t *logicalRouter) renamed(s *connect.Schema, name string, fields []connect.Field) (p projection, err error) {
	spec := s.Spec()
	spec.Name = adjustName(name, t.adjustment, ".")
	spec.Fields = fields
	spec.Default = connect.Value{}
	for i := range s.Fields() {
		p.from = append(p.from, i)
	}
	p.schema, err = connect.NewSchema(spec)
	return p, err
}

// adjustName replaces the characters that Avro forbids. Those in allowed stay, except at the start.
func adjustName(name, mode, allowed string) string {
	if mode == "none" {
		return name
	}
	var out strings.Builder
	for i, c := range utf16.Encode([]rune(name)) {
		digit := '0' <= c && c <= '9'
		switch {
		case 'a' <= c|0x20 && c|0x20 <= 'z', i > 0 && (digit || strings.ContainsRune(allowed, rune(c))):
			out.WriteByte(byte(c))
		case mode == "avro_unicode":
			fmt.Fprintf(&out, "_u%04x", c)
		case digit:
			out.WriteString("_" + string(rune(c)))
		default:
			out.WriteByte('_')
		}
	}
	return out.String()
}
