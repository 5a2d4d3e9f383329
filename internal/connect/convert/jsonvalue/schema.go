package jsonvalue

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// typeNames is indexed by connect.Type.
var typeNames = [...]string{"", "int8", "int16", "int32", "int64", "float", "double", "boolean", "string", "bytes", "array", "map", "struct"}

// schema appends the schema of a plan without its closing brace.
func (e *Encoder) schema(dst []byte, p *plan) (_ []byte, err error) {
	s := p.schema
	dst = AppendString(append(dst, `{"type":`...), typeNames[s.Type()])
	if s.Type() == connect.Struct {
		dst = append(dst, `,"fields":[`...)
	}
	for i, child := range p.children {
		switch {
		case s.Type() == connect.Array:
			dst = append(dst, `,"items":`...)
		case s.Type() == connect.Map:
			dst = append(dst, [...]string{`,"keys":`, `,"values":`}[i]...)
		case i > 0:
			dst = append(dst, ',')
		}
		dst, err = e.schema(dst, child)
		if err != nil {
			return nil, err
		}
		if s.Type() == connect.Struct {
			dst = AppendString(append(dst, `,"field":`...), s.Fields()[i].Name)
		}
		dst = append(dst, '}')
	}
	if s.Type() == connect.Struct {
		dst = append(dst, ']')
	}
	dst = strconv.AppendBool(append(dst, `,"optional":`...), s.Optional())
	if s.Name() != "" {
		dst = AppendString(append(dst, `,"name":`...), s.Name())
	}
	if s.Version() != 0 {
		dst = strconv.AppendInt(append(dst, `,"version":`...), int64(s.Version()), 10)
	}
	if s.Doc() != "" {
		dst = AppendString(append(dst, `,"doc":`...), s.Doc())
	}
	if len(s.Parameters()) > 0 {
		dst = append(dst, `,"parameters":{`...)
		for _, parameter := range s.Parameters() {
			dst = append(AppendString(append(AppendString(dst, parameter.Key), ':'), parameter.Value), ',')
		}
		dst[len(dst)-1] = '}'
	}
	if v := s.Default(); !v.IsNull() {
		return e.value(append(dst, `,"default":`...), p, v, 0)
	}
	return dst, nil
}

// maxCachedBytes bounds the text of a Decoder's schemas.
const maxCachedBytes = 8 << 20

// schemaCache finds the schema of an envelope by its text.
type schemaCache struct {
	last    cachedSchema
	entries bounded.Map[string, cachedSchema]
}

type cachedSchema struct {
	text   string
	schema *connect.Schema
}

func (d *Decoder) envelopeSchema() (*connect.Schema, error) {
	c := &d.schemas
	if d.in.Literal("null") {
		return nil, nil
	}
	start := d.in.Pos
	if c.last.text != "" && strings.HasPrefix(d.in.Text[start:], c.last.text) {
		d.in.Pos += len(c.last.text)
		return c.last.schema, nil
	}
	if err := d.skip(0); err != nil {
		return nil, err
	}
	entry, found := bounded.Get(&c.entries, d.in.Text[start:d.in.Pos])
	if !found {
		var err error
		entry.text = strings.Clone(d.in.Text[start:d.in.Pos])
		entry.schema, err = ParseSchema(entry.text)
		if err != nil {
			return nil, fmt.Errorf("the envelope's schema is invalid: %w", err)
		}
		limit := bounded.Limit{Entries: cmp.Or(d.CacheSize, 1000), Bytes: maxCachedBytes}
		bounded.PutSized(&c.entries, entry.text, entry, len(entry.text), limit)
	}
	c.last = entry
	return entry.schema, nil
}

// ParseSchema parses a schema as an envelope or schema.content has it.
func ParseSchema(text string) (*connect.Schema, error) {
	if len(text) > limits.SchemaBytes {
		return nil, fmt.Errorf("it has more than %d bytes", limits.SchemaBytes)
	}
	tree, err := jsontree.ParseSchema(text)
	if err != nil {
		return nil, errors.New("it is not JSON, or it is too large") // err quotes the text
	}
	return new(Decoder).parseSchema(tree)
}

func (d *Decoder) parseSchema(tree jsontree.Value) (s *connect.Schema, err error) {
	t := slices.Index(typeNames[:], jsontree.StringOf(tree.Get("type")))
	if t <= 0 {
		return nil, errors.New(`a "type" is missing or is none of ` + strings.Join(typeNames[1:], ", "))
	}
	version, _ := tree.Get("version").Int64()
	spec := connect.SchemaSpec{Type: connect.Type(t), Optional: tree.Get("optional").True(), Name: jsontree.StringOf(tree.Get("name")),
		Version: int(int32(version)), Doc: jsontree.StringOf(tree.Get("doc"))}
	switch spec.Type {
	case connect.Array:
		spec.Values, err = d.parseSchema(tree.Get("items"))
	case connect.Map:
		spec.Keys, err = d.parseSchema(tree.Get("keys"))
		if err == nil {
			spec.Values, err = d.parseSchema(tree.Get("values"))
		}
	case connect.Struct:
		spec.Fields, err = d.parseFields(tree.Get("fields"))
	}
	if err != nil {
		return nil, err
	}
	for key, value := range tree.Get("parameters").Members() {
		if value.Kind() != jsontree.String {
			return nil, fmt.Errorf("the parameter %s is not a string", limits.Quote(key))
		}
		spec.Parameters = append(spec.Parameters, connect.Parameter{Key: key, Value: value.Text()})
	}
	s, err = connect.NewSchema(spec)
	if err != nil || tree.Get("default") == nil {
		return s, err
	}
	d.Schema = s
	spec.Default, err = d.Decode(jsontree.Append(nil, tree.Get("default"), 0))
	if err != nil {
		return nil, fmt.Errorf("invalid default: %w", err)
	}
	spec.Default = spec.Default.Clone() // a schema must not keep an arena's slab
	return connect.NewSchema(spec)
}

func (d *Decoder) parseFields(list jsontree.Value) (fields []connect.Field, err error) {
	if list.Kind() != jsontree.Array {
		return nil, errors.New(`a struct needs the array "fields"`)
	}
	for _, tree := range list.Items() {
		name := tree.Get("field")
		if name.Kind() != jsontree.String {
			return nil, errors.New(`a field needs its name as "field"`)
		}
		s, err := d.parseSchema(tree)
		if err != nil {
			return nil, limits.At(name.Text(), err)
		}
		fields = append(fields, connect.Field{Name: name.Text(), Schema: s})
	}
	return fields, nil
}
