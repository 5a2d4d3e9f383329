package avrovalue

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/jsonstring"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/avro"
	"barnabas/internal/formats/schemas/jsontree"
)

// SchemaText returns the Avro schema of s, which may be nil, as Avro's Java library prints it.
func SchemaText(s *connect.Schema, o Options) (string, error) {
	if s == nil {
		return anythingText, nil
	}
	p := printer{Options: o, declared: map[string]*connect.Schema{}}
	p.schema(s)
	parsed, err := schemas.Parse(schemas.Avro, string(p.out), nil)
	if err != nil {
		err = fmt.Errorf("the schema has no Avro form: %w", err)
		if !o.Scrub && p.invalidName {
			err = fmt.Errorf("%w; scrub.invalid.names=true replaces the characters that Avro does not allow", err)
		}
		return "", err
	}
	return parsed.Text(), nil
}

// printer writes an Avro schema. Its properties are in Confluent's order, because a registry
// looks schemas up by their text.
type printer struct {
	Options
	out         []byte
	declared    map[string]*connect.Schema // by Avro name
	invalidName bool
}

func (p *printer) raw(text string) { p.out = append(p.out, text...) }
func (p *printer) key(name string) { p.out = jsontree.AppendKey(p.out, name) }

func (p *printer) member(name, text string) {
	if text != "" {
		p.key(name)
		p.out = jsonstring.Append(p.out, text)
	}
}

// number writes a parameter that should be a number; the parser reports one that is not.
func (p *printer) number(name, text string) {
	if n, err := strconv.Atoi(text); err != nil {
		p.member(name, text)
	} else {
		p.key(name)
		p.raw(strconv.Itoa(n))
	}
}

func (p *printer) comma() {
	if p.out[len(p.out)-1] != '[' {
		p.raw(",")
	}
}

func parameter(s *connect.Schema, key string) string {
	value, _ := s.Parameter(key)
	return value
}

func (o Options) fieldName(name string) string {
	if o.Scrub {
		return codec.Scrub(name)
	}
	return name
}

func (p *printer) identifier(name string) string {
	p.invalidName = p.invalidName || codec.Scrub(name) != name
	return p.fieldName(name)
}

func (o Options) isAvroMap(s *connect.Schema) bool {
	return s.Keys().Type() == connect.String && (!s.Keys().Optional() || o.OptionalMapKeys)
}

func (p *printer) schema(s *connect.Schema) {
	switch {
	case isUnion(s):
		p.raw("[")
		if s.Optional() {
			p.raw(`"null"`)
		}
		for _, f := range s.Fields() {
			p.comma()
			p.required(f.Schema)
		}
		p.raw("]")
	case !s.Optional():
		p.required(s)
	case s.Default().IsNull():
		p.raw(`["null",`)
		p.required(s)
		p.raw("]")
	default: // the type of the default is first
		p.raw("[")
		p.required(s)
		p.raw(`,"null"]`)
	}
}

// identity returns s without what belongs to the field that has it.
func identity(s *connect.Schema) *connect.Schema {
	spec := s.Spec()
	spec.Optional = false
	if codec.Has(s, fieldDefaultFlag) {
		spec.Default = connect.Value{}
		spec.Parameters = slices.DeleteFunc(spec.Parameters, func(p connect.Parameter) bool { return p.Key == fieldDefaultFlag })
	}
	return connect.MustSchema(spec)
}

// declare opens a named type. If s was declared before, it writes the name and returns false.
// Different schemas of one name get the suffixes 2, 3 and so on.
func (p *printer) declare(k avro.Kind, name string, s *connect.Schema) (full string, opened bool) {
	parts := strings.Split(name, ".")
	for i := range parts {
		parts[i] = p.identifier(parts[i])
	}
	name = strings.Join(parts, ".")
	s = identity(s)
	full = name
	for n := 2; p.declared[full] != nil; n++ {
		if p.declared[full].Equal(s) {
			if len(parts) == 1 {
				full = "." + full
			}
			p.out = jsonstring.Append(p.out, full)
			return full, false
		}
		full = name + strconv.Itoa(n)
	}
	p.declared[full] = s
	p.raw(`{"namespace":""`)
	p.member("type", k.String())
	p.member("name", full)
	return full, true
}

// enumKey returns the parameter that makes an Avro enum of s, or "".
func (o Options) enumKey(s *connect.Schema) string {
	switch {
	case s.Type() != connect.String:
	case o.Generalized && codec.Has(s, codec.EnumParameter):
		return codec.EnumParameter
	case (o.Generalized || o.Enhanced) && codec.Has(s, enumParameter):
		return enumParameter
	}
	return ""
}

// naturalKind returns the kind that SchemaText gives to s, which is not a union.
func (o Options) naturalKind(s *connect.Schema) avro.Kind {
	switch t := s.Type(); {
	case o.enumKey(s) != "":
		return avro.Enum
	case t == connect.Bytes && s.Name() != "" && codec.Has(s, fixedSize):
		return avro.Fixed
	case t == connect.Map && !o.isAvroMap(s):
		return avro.Array
	}
	return [...]avro.Kind{avro.Null, avro.Int, avro.Int, avro.Int, avro.Long, avro.Float, avro.Double, avro.Boolean,
		avro.String, avro.Bytes, avro.Array, avro.Map, avro.Record}[s.Type()]
}

func (p *printer) required(s *connect.Schema) {
	k := p.naturalKind(s)
	if k < avro.Record || k > avro.Fixed {
		p.raw("{")
		p.member("type", k.String())
	} else if _, opened := p.declare(k, cmp.Or(parameter(s, p.enumKey(s)), s.Name(), defaultName), s); !opened {
		return
	}
	switch k {
	case avro.Record:
		p.member("doc", parameter(s, recordDoc))
		p.fields(s, s.Fields())
	case avro.Enum:
		p.member("doc", parameter(s, enumDocPrefix+avro.ShortName(s.Name())))
		p.member("default", parameter(s, enumDefaultPrefix+avro.ShortName(s.Name())))
		p.raw(`,"symbols":[`)
		for _, symbol := range codec.Symbols(s, p.enumKey(s)) {
			p.comma()
			p.out = jsonstring.Append(p.out, symbol.Key)
		}
		p.raw("]")
	case avro.Fixed:
		p.number("size", parameter(s, fixedSize))
	case avro.Map:
		p.key("values")
		p.schema(s.Values())
	case avro.Array:
		p.key("items")
		if s.Type() == connect.Map {
			p.entry(s)
		} else {
			p.schema(s.Values())
		}
	}
	p.properties(s)
	p.raw("}")
}

func (p *printer) entry(s *connect.Schema) {
	if name, opened := p.declare(avro.Record, cmp.Or(s.Name(), entryName), s); opened {
		p.fields(s, []connect.Field{{Name: "key", Schema: s.Keys()}, {Name: "value", Schema: s.Values()}})
		if name != entryName {
			p.member("connect.internal.type", "MapEntry")
		}
		p.raw("}")
	}
}

func (p *printer) fields(s *connect.Schema, fields []connect.Field) {
	p.raw(`,"fields":[`)
	for _, f := range fields {
		p.comma()
		p.raw("{")
		p.member("name", p.identifier(f.Name))
		p.key("type")
		p.schema(f.Schema)
		p.member("doc", parameter(s, fieldDocPrefix+f.Name))
		if v := f.Schema.Default(); !v.IsNull() || f.Schema.Optional() {
			p.key("default")
			p.value(f.Schema, v)
		}
		p.raw("}")
	}
	p.raw("]")
}

func (p *printer) properties(s *connect.Schema) {
	if s.Logical() == connect.Decimal && !p.PrecisionLast {
		p.number("scale", strconv.Itoa(s.Scale()))
		p.number("precision", cmp.Or(parameter(s, codec.PrecisionParameter), defaultPrecision))
	}
	if !p.NoMetadata {
		p.member("connect.doc", s.Doc())
		if s.Version() != 0 {
			p.number("connect.version", strconv.Itoa(s.Version()))
		}
		if parameters := identity(s).Parameters(); len(parameters) > 0 {
			p.raw(`,"connect.parameters":{`)
			for _, parameter := range parameters {
				p.key(parameter.Key)
				p.out = jsonstring.Append(p.out, parameter.Value)
			}
			p.raw("}")
		}
		if !s.Default().IsNull() && !codec.Has(s, fieldDefaultFlag) {
			p.key("connect.default")
			p.value(s, s.Default())
		}
		p.member("connect.name", s.Name())
		if s.Type() <= connect.Int16 {
			p.member("connect.type", strings.ToLower(s.Type().String()))
		}
	}
	p.member("logicalType", logicalNames[s.Logical()])
	if s.Logical() == connect.Decimal && p.PrecisionLast {
		p.number("precision", cmp.Or(parameter(s, codec.PrecisionParameter), defaultPrecision))
		p.number("scale", strconv.Itoa(s.Scale()))
	}
	for _, parameter := range s.Parameters() {
		if strings.HasPrefix(parameter.Key, "avro") {
			p.member(parameter.Key, parameter.Value)
		}
	}
}

// logicalNames is indexed by connect.Logical.
var logicalNames = [...]string{"", "decimal", "date", "time-millis", "timestamp-millis"}

// value writes a default. The parser reports one that does not fit its schema.
func (p *printer) value(s *connect.Schema, v connect.Value) {
	switch t := v.Type(); {
	case v.IsNull() || codec.Check(s, v) != nil || (isUnion(s) && codec.Branch(v) < 0):
		p.raw("null")
	case isUnion(s):
		p.value(s.Fields()[codec.Branch(v)].Schema, v.Elements()[codec.Branch(v)])
	case t <= connect.Int64:
		p.out = strconv.AppendInt(p.out, v.Int(), 10)
	case t == connect.Float32:
		p.out = jsontree.AppendFloat(p.out, v.Float(), 32)
	case t == connect.Float64:
		p.out = jsontree.AppendFloat(p.out, v.Float(), 64)
	case t == connect.Boolean:
		p.out = strconv.AppendBool(p.out, v.Bool())
	case t == connect.String:
		p.out = jsonstring.Append(p.out, v.Text())
	case t == connect.Bytes:
		b := v.Bytes()
		if size, err := strconv.ParseUint(parameter(s, fixedSize), 10, 16); err == nil && s.Logical() == connect.Decimal {
			b = codec.SignExtend(nil, b, int(size))
		}
		p.out = jsontree.AppendLatin1(p.out, b)
	case t == connect.Struct:
		p.raw("{")
		for i, f := range s.Fields() {
			p.key(p.fieldName(f.Name))
			p.value(f.Schema, v.Elements()[i].OrDefault())
		}
		p.raw("}")
	default:
		p.collection(s, v.Elements())
	}
}

func (p *printer) collection(s *connect.Schema, elements []connect.Value) {
	if s.Type() == connect.Map && p.isAvroMap(s) {
		for p.raw("{"); len(elements) > 0; elements = elements[2:] {
			p.key(elements[0].Text())
			p.value(s.Values(), elements[1])
		}
		p.raw("}")
		return
	}
	for p.raw("["); len(elements) > 0; elements = elements[1:] {
		p.comma()
		if s.Type() == connect.Array {
			p.value(s.Values(), elements[0])
			continue
		}
		p.raw(`{"key":`)
		p.value(s.Keys(), elements[0])
		elements = elements[1:]
		p.key("value")
		p.value(s.Values(), elements[0])
		p.raw("}")
	}
	p.raw("]")
}
