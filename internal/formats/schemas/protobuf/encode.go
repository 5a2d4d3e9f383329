package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// encoder converts JSON to the binary encoding. Like the generated code of
// Java and Go it writes fields by number and omits implicit zeros, so that equal
// keys hash to the same partition.
type encoder struct {
	schema  *Schema
	anys    anyPolicy
	parser  jsontree.Parser
	out     []byte
	members []member // a stack: the members of the open messages
}

type member struct {
	field *field
	value jsontree.Value
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// AppendFromJSON writes the message index of the file's first message, and then
// json as that message.
func (s *Schema) AppendFromJSON(dst, json []byte) ([]byte, error) {
	if s.first == nil {
		return dst, errors.New("the schema has no message")
	}
	return s.encode(dst, []byte{0}, s.first, json, refuseUnknownAny)
}

// encode appends prefix, and json as the message m.
func (s *Schema) encode(dst, prefix []byte, m *message, json []byte, anys anyPolicy) ([]byte, error) {
	e := encoders.Get().(*encoder)
	defer func() {
		e.parser.Reset()
		clear(e.members)
		e.schema = nil
		e.out = nil
		e.members = e.members[:0]
		if cap(e.members) <= maxPooled {
			encoders.Put(e)
		}
	}()
	v, err := e.parser.Parse(json)
	if err != nil {
		return dst, err
	}
	e.schema = s
	e.anys = anys
	e.out = append(dst, prefix...)
	if err := e.message(m, v); err != nil {
		return dst, err
	}
	if len(e.out)-len(dst) > limits.DataBytes {
		return dst, limits.TooLarge()
	}
	return e.out, nil
}

// maxPooled is the largest stack that a pooled converter keeps.
const maxPooled = 1 << 14

func mismatch(want any, v jsontree.Value) error {
	return fmt.Errorf("expected %s, found %s", want, v.Kind())
}

func (e *encoder) tag(f *field, t protowire.Type) { e.out = protowire.AppendTag(e.out, f.number, t) }

// open starts a length-delimited value of f, with room for a length of one byte.
func (e *encoder) open(f *field) int {
	e.tag(f, protowire.BytesType)
	e.out = append(e.out, 0)
	return len(e.out)
}

func (e *encoder) close(start int) {
	size := len(e.out) - start
	if extra := protowire.SizeVarint(uint64(size)) - 1; extra > 0 {
		e.out = append(e.out, make([]byte, extra)...)
		copy(e.out[start+extra:], e.out[start:start+size])
	}
	protowire.AppendVarint(e.out[:start-1], uint64(size))
}

func (e *encoder) message(m *message, v jsontree.Value) error {
	if m.wellKnown != ordinary {
		return e.wellKnown(m, v)
	}
	return e.object(m, v, nil)
}

// acceptsNull reports whether null is a value of f, and not its absence.
func (f *field) acceptsNull() bool {
	return !f.list && ((f.enum != nil && f.enum.null) || (f.message != nil && f.message.wellKnown == valueType))
}

// object writes the members of v, except skip, as the fields of m.
func (e *encoder) object(m *message, v, skip jsontree.Value) error {
	if v.Kind() != jsontree.Object {
		return mismatch("an object for "+m.name, v)
	}
	base := len(e.members)
	for name, value := range v.Members() {
		switch f := m.byName[name]; {
		case skip != nil && skip.ID() == value.ID():
		case f == nil:
			return limits.At(name, fmt.Errorf("message %s has no such field", m.name))
		case value.Kind() != jsontree.Null || f.acceptsNull():
			e.members = append(e.members, member{field: f, value: value})
		}
	}
	members := e.members[base:]
	if err := checkMembers(m, members); err != nil {
		return err
	}
	for _, member := range members {
		if err := e.field(member.field, member.value); err != nil {
			return limits.At(member.field.name, err)
		}
	}
	clear(e.members[base:])
	e.members = e.members[:base]
	return nil
}

// checkMembers sorts the members of one message by number, and checks them as a set.
func checkMembers(m *message, members []member) error {
	if m.oneofs > 0 {
		slices.SortFunc(members, func(a, b member) int { return cmp.Compare(a.field.oneof, b.field.oneof) })
		for i := 1; i < len(members); i++ {
			if a, b := members[i-1].field, members[i].field; a.oneof > 0 && a.oneof == b.oneof && a != b {
				return limits.At(b.name, fmt.Errorf("%s of the same oneof is also set", a.name))
			}
		}
	}
	slices.SortFunc(members, func(a, b member) int { return cmp.Compare(a.field.number, b.field.number) })
	required := 0
	for i, member := range members {
		if i > 0 && members[i-1].field == member.field {
			return limits.At(member.field.name, errors.New("given twice"))
		}
		if member.field.required {
			required++
		}
	}
	for i := 0; required < m.required; i++ {
		if f := m.fields[i]; len(members) > 0 && members[0].field == f {
			members = members[1:]
		} else if f.required {
			return missingRequired(f)
		}
	}
	return nil
}

func missingRequired(f *field) error {
	return limits.At(f.name, errors.New("missing, and the field is required"))
}

func (e *encoder) field(f *field, v jsontree.Value) error {
	switch {
	case f.isMap:
		return e.entries(f, v)
	case f.list:
		return e.list(f, v)
	}
	start := len(e.out)
	if err := e.single(f, v); err != nil || f.presence {
		return err
	}
	// The zero of every scalar type is all zero bytes after its tag.
	if !slices.ContainsFunc(e.out[start+protowire.SizeTag(f.number):], func(c byte) bool { return c != 0 }) {
		e.out = e.out[:start]
	}
	return nil
}

func (e *encoder) list(f *field, v jsontree.Value) error {
	if v.Kind() != jsontree.Array {
		return mismatch(jsontree.Array, v)
	}
	write := e.single
	if f.packed && v.Len() > 0 {
		write = e.number
		defer e.close(e.open(f))
	}
	for i, item := range v.Items() {
		if err := write(f, item); err != nil {
			return limits.At(strconv.Itoa(i), err)
		}
	}
	return nil
}

func (e *encoder) entries(f *field, v jsontree.Value) error {
	if v.Kind() != jsontree.Object {
		return mismatch(jsontree.Object, v)
	}
	keyField := f.message.fields[0]
	valueField := f.message.fields[1]
	for name, value := range v.Members() {
		kind := jsontree.String
		if keyField.kind == protoreflect.BoolKind && (name == "true" || name == "false") {
			kind = jsontree.Bool
		}
		start := e.open(f)
		var err error
		if keyField.kind == protoreflect.StringKind {
			e.string(keyField, name)
		} else {
			err = e.single(keyField, jsontree.Literal(kind, name))
		}
		if err == nil {
			err = e.single(valueField, value)
		}
		if err != nil {
			return limits.At(name, err)
		}
		e.close(start)
	}
	return nil
}

func (e *encoder) string(f *field, s string) {
	e.tag(f, protowire.BytesType)
	e.out = protowire.AppendString(e.out, s)
}

// single writes one value of f with its tag.
func (e *encoder) single(f *field, v jsontree.Value) (err error) {
	switch {
	case f.numeric():
		e.tag(f, f.wireType)
		return e.number(f, v)
	case f.kind == protoreflect.GroupKind:
		e.tag(f, protowire.StartGroupType)
		err = e.message(f.message, v)
		e.tag(f, protowire.EndGroupType)
	case f.kind == protoreflect.MessageKind:
		start := e.open(f)
		err = e.message(f.message, v)
		e.close(start)
	case v.Kind() != jsontree.String:
		return mismatch(f.kind, v)
	case f.kind == protoreflect.StringKind:
		e.string(f, v.Text())
	default:
		encoding := base64.RawStdEncoding
		if strings.ContainsAny(v.Text(), "-_") {
			encoding = base64.RawURLEncoding
		}
		start := e.open(f)
		out, err := encoding.AppendDecode(e.out, []byte(strings.TrimRight(v.Text(), "=")))
		if err != nil {
			return errors.New("bytes are written in base64")
		}
		e.out = out
		e.close(start)
	}
	return err
}

// number writes a numeric, boolean or enum value without a tag.
func (e *encoder) number(f *field, v jsontree.Value) error {
	bits, err := numberBits(f, v)
	switch f.wireType {
	case protowire.Fixed32Type:
		e.out = protowire.AppendFixed32(e.out, uint32(bits))
	case protowire.Fixed64Type:
		e.out = protowire.AppendFixed64(e.out, bits)
	default:
		e.out = protowire.AppendVarint(e.out, bits)
	}
	return err
}

func numberBits(f *field, v jsontree.Value) (uint64, error) {
	text := v.Text()
	switch {
	case f.kind == protoreflect.BoolKind && v.Kind() == jsontree.Bool:
		return protowire.EncodeBool(v.True()), nil
	case f.enum != nil && f.enum.null && v.Kind() == jsontree.Null:
		return 0, nil
	case f.enum != nil && v.Kind() == jsontree.String:
		if n, ok := f.enum.numbers[text]; ok {
			return uint64(n), nil
		}
		return 0, fmt.Errorf("%s is not a value of enum %s", limits.Quote(text), f.enum.name)
	case f.kind == protoreflect.BoolKind || (v.Kind() != jsontree.Number && v.Kind() != jsontree.String):
		return 0, mismatch(f.kind, v)
	}
	bits, err := parseNumber(f.kind, text)
	if v.Kind() == jsontree.String && !jsontree.IsNumber(text) && text != "NaN" && text != "Infinity" && text != "-Infinity" {
		return 0, fmt.Errorf("%s is not a number", limits.Quote(text))
	}
	if err != nil && jsontree.IsNumber(text) { // an integer may be written as 1.0 or 1e3
		bits, err = parseNumber(f.kind, jsontree.ParseDecimal(text).String())
	}
	if err != nil {
		return 0, fmt.Errorf("%s is not a valid %s", phrase.Shorten(text, 40), f.kind)
	}
	return bits, nil
}

func parseNumber(k protoreflect.Kind, text string) (uint64, error) {
	switch k {
	case protoreflect.FloatKind:
		x, err := strconv.ParseFloat(text, 32)
		return uint64(math.Float32bits(float32(x))), err
	case protoreflect.DoubleKind:
		x, err := strconv.ParseFloat(text, 64)
		return math.Float64bits(x), err
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return strconv.ParseUint(text, 10, 32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return strconv.ParseUint(text, 10, 64)
	}
	size := 32
	if k == protoreflect.Int64Kind || k == protoreflect.Sint64Kind || k == protoreflect.Sfixed64Kind {
		size = 64
	}
	x, err := strconv.ParseInt(text, 10, size)
	if k == protoreflect.Sint32Kind || k == protoreflect.Sint64Kind {
		return protowire.EncodeZigZag(x), err
	}
	return uint64(x), err
}
