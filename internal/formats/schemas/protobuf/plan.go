package protobuf

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/jsonstring"
)

// message holds what conversion and comparison need of a message type, in plain
// fields: protoreflect computes many of these on each call.
type message struct {
	descriptor protoreflect.MessageDescriptor
	name       protoreflect.FullName
	wellKnown  wellKnown
	fields     []*field // by number, extensions included
	byName     map[string]*field
	required   int
	oneofs     int
}

type field struct {
	descriptor protoreflect.FieldDescriptor
	name       string // as declared
	key        string // the JSON name in quotes, with its colon
	index      int32  // in message.fields
	number     protowire.Number
	kind       protoreflect.Kind
	wireType   protowire.Type // of one value
	oneof      int            // counts from 1; 0 outside a oneof
	message    *message
	enum       *enum

	list, isMap, packed, presence, required, checkUTF8 bool
}

type enum struct {
	name    protoreflect.FullName
	names   map[int32]string
	numbers map[string]int32
	closed  bool
	null    bool // google.protobuf.NullValue
}

// byNumber returns the field with that number, or nil.
func (m *message) byNumber(number protowire.Number) *field {
	if i := int(number) - 1; i >= 0 && i < len(m.fields) && m.fields[i].number == number {
		return m.fields[i]
	}
	i, ok := slices.BinarySearchFunc(m.fields, number, func(f *field, n protowire.Number) int { return cmp.Compare(f.number, n) })
	if !ok {
		return nil
	}
	return m.fields[i]
}

type planner struct {
	messages map[protoreflect.FullName]*message
	enums    map[protoreflect.FullName]*enum
}

// plan describes all messages of files, which include everything that they import.
func plan(files []protoreflect.FileDescriptor) map[protoreflect.FullName]*message {
	p := planner{messages: map[protoreflect.FullName]*message{}, enums: map[protoreflect.FullName]*enum{}}
	var fields []protoreflect.FieldDescriptor
	for _, file := range files {
		standard := standardFile(file.Path()) != nil
		eachScope(file, func(s scope) {
			fields = append(fields, items(s.Extensions())...)
			d, ok := s.(protoreflect.MessageDescriptor)
			if !ok {
				return
			}
			m := &message{descriptor: d, name: d.FullName(), byName: map[string]*field{}}
			if standard {
				m.wellKnown = wellKnownType(d)
			}
			fields = append(fields, items(d.Fields())...)
			p.messages[m.name] = m
		})
	}
	slices.SortStableFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	for _, d := range fields {
		p.add(p.messages[d.ContainingMessage().FullName()], d)
	}
	return p.messages
}

func (p *planner) add(m *message, d protoreflect.FieldDescriptor) {
	f := &field{
		descriptor: d, name: string(d.Name()), index: int32(len(m.fields)), number: d.Number(),
		kind: d.Kind(), wireType: WireType(d.Kind()),
		list: d.IsList(), isMap: d.IsMap(), packed: d.IsPacked(), presence: d.HasPresence(),
		required: d.Cardinality() == protoreflect.Required, checkUTF8: d.Syntax() == protoreflect.Proto3,
	}
	jsonName := d.JSONName()
	if d.IsExtension() {
		f.name = "[" + string(d.FullName()) + "]"
		jsonName = f.name
	}
	f.key = string(jsonstring.Append(nil, jsonName)) + ":"
	if o := RealOneof(d); o != nil {
		f.oneof = o.Index() + 1
		m.oneofs = max(m.oneofs, f.oneof)
	}
	if f.required {
		m.required++
	}
	if d.Message() != nil {
		f.message = p.messages[d.Message().FullName()]
	}
	if d.Enum() != nil {
		f.enum = p.enum(d.Enum())
	}
	m.fields = append(m.fields, f)
	m.byName[jsonName] = f
	if m.byName[f.name] == nil {
		m.byName[f.name] = f
	}
}

func (p *planner) enum(d protoreflect.EnumDescriptor) *enum {
	if e := p.enums[d.FullName()]; e != nil {
		return e
	}
	e := &enum{name: d.FullName(), names: map[int32]string{}, numbers: map[string]int32{},
		closed: d.IsClosed(), null: d.FullName() == "google.protobuf.NullValue"}
	for _, v := range slices.Backward(items(d.Values())) { // the first of several aliases is the name
		if isSynthetic(v.Name()) {
			continue
		}
		e.names[int32(v.Number())] = string(v.Name())
		e.numbers[string(v.Name())] = int32(v.Number())
	}
	p.enums[e.name] = e
	return e
}

// WireType returns the wire type of a field that is not packed.
func WireType(k protoreflect.Kind) protowire.Type {
	switch k {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

// numeric reports whether a list of f can be packed.
func (f *field) numeric() bool {
	return f.wireType != protowire.BytesType && f.wireType != protowire.StartGroupType
}

// wellKnown identifies the types that have a JSON form of their own.
type wellKnown uint8

const (
	ordinary wellKnown = iota
	wrapper            // stands for its one field: the wrappers, Struct and ListValue
	valueType
	timestampType
	durationType
	fieldMaskType
	anyType
)

func wellKnownType(d protoreflect.MessageDescriptor) wellKnown {
	switch strings.TrimPrefix(string(d.FullName()), "google.protobuf.") {
	case "Struct", "ListValue", "DoubleValue", "FloatValue", "Int64Value", "UInt64Value", "Int32Value", "UInt32Value",
		"BoolValue", "StringValue", "BytesValue":
		return wrapper
	case "Value":
		return valueType
	case "Timestamp":
		return timestampType
	case "Duration":
		return durationType
	case "FieldMask":
		return fieldMaskType
	case "Any":
		return anyType
	}
	return ordinary
}
