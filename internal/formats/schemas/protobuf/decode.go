package protobuf

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// decoder converts the binary encoding to JSON. Fields may come in any order
// and more than once, so each message is first split into its values.
type decoder struct {
	schema *Schema
	anys   anyPolicy
	out    []byte
	end    int // the length that out must not exceed
	steps  int
	values []value // a stack: the values of the open messages

	unknown bool   // a field was left out
	typed   *[]int // see DecodeTyped; may be nil
}

// value is one occurrence of a field.
type value struct {
	data   []byte // of a string, bytes, message, group or packed list
	bits   uint64 // of a number
	field  int32  // the index in message.fields
	packed bool
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// AppendJSON converts message indexes and the message that they select to JSON.
// Fields without presence appear even when they are zero; unknown fields do not.
func (s *Schema) AppendJSON(dst, payload []byte) ([]byte, error) {
	if len(payload) > limits.DataBytes {
		return dst, limits.TooLarge()
	}
	m, rivals, data, err := s.indexed(payload)
	if err != nil {
		return dst, err
	}
	for i, rival := range rivals {
		if i == maxPossible || !s.readAlike(m, rival, data) {
			return dst, undecidedError(m, rival)
		}
	}
	dst, _, err = s.decode(dst, m, data, refuseUnknownAny)
	return dst, err
}

// decode appends the JSON of a message, and reports whether it has unknown fields.
func (s *Schema) decode(dst []byte, m *message, data []byte, anys anyPolicy) (out []byte, unknown bool, err error) {
	return s.decodeTyped(dst, m, data, anys, nil)
}

func (s *Schema) decodeTyped(dst []byte, m *message, data []byte, anys anyPolicy, typed *[]int) (out []byte, unknown bool, err error) {
	if len(data) > limits.DataBytes {
		return dst, false, limits.TooLarge()
	}
	d := decoders.Get().(*decoder)
	defer func() {
		d.pop(0)
		d.schema = nil
		d.out = nil
		d.typed = nil
		if cap(d.values) <= maxPooled {
			decoders.Put(d)
		}
	}()
	d.schema = s
	d.anys = anys
	d.out = dst
	d.end = len(dst) + limits.DataBytes
	d.steps = 0
	d.unknown = false
	d.typed = typed
	if err := d.message(m, data, 0); err != nil {
		return dst, false, err
	}
	if len(d.out) > d.end {
		return dst, false, limits.TooLarge()
	}
	return d.out, d.unknown, nil
}

// charge accounts for n values, or for other work of that cost.
func (d *decoder) charge(n int) error {
	d.steps += n
	if d.steps > limits.Values {
		return limits.TooManyValues()
	}
	if len(d.out) > d.end {
		return limits.TooLarge()
	}
	return nil
}

func (d *decoder) pop(base int) {
	clear(d.values[base:])
	d.values = d.values[:base]
}

func malformed() error { return errors.New("the data is truncated or is not Protobuf") }

func consumeNumber(t protowire.Type, data []byte) (uint64, int) {
	switch t {
	case protowire.Fixed32Type:
		x, n := protowire.ConsumeFixed32(data)
		return uint64(x), n
	case protowire.Fixed64Type:
		return protowire.ConsumeFixed64(data)
	}
	return protowire.ConsumeVarint(data)
}

// split pushes the values of the known fields in data, and returns them in the
// order of fields. A value of the wrong wire type is unknown.
func (d *decoder) split(m *message, data []byte) ([]value, error) {
	base := len(d.values)
	for len(data) > 0 {
		number, t, n := protowire.ConsumeTag(data)
		if n < 0 || number > protowire.MaxValidNumber {
			return nil, malformed()
		}
		data = data[n:]
		var v value
		cost := 1
		switch t {
		case protowire.BytesType:
			v.data, n = protowire.ConsumeBytes(data)
		case protowire.StartGroupType:
			v.data, n = protowire.ConsumeGroup(number, data)
			cost += n / 64 // each enclosing group scans these bytes again
		case protowire.VarintType, protowire.Fixed32Type, protowire.Fixed64Type:
			v.bits, n = consumeNumber(t, data)
		default:
			n = -1
		}
		if n < 0 {
			return nil, malformed()
		}
		if err := d.charge(cost); err != nil {
			return nil, err
		}
		data = data[n:]
		if f := m.byNumber(number); f != nil && (t == f.wireType || (t == protowire.BytesType && f.list && f.numeric())) {
			v.field = f.index
			v.packed = t != f.wireType
			d.values = append(d.values, v)
		} else {
			d.unknown = true
		}
	}
	values := d.values[base:]
	if m.oneofs > 0 && len(values) > 1 {
		values = dropReplaced(m, values)
	}
	slices.SortStableFunc(values, func(a, b value) int { return cmp.Compare(a.field, b.field) })
	return values, d.charge(len(m.fields) / 64)
}

// dropReplaced removes the values that a later member of their oneof replaces.
func dropReplaced(m *message, values []value) []value {
	const closed = -1
	last := map[int]int32{} // by oneof: its last member, until another one is met
	kept := len(values)
	for _, v := range slices.Backward(values) {
		if oneof := m.fields[v.field].oneof; oneof > 0 {
			if field, ok := last[oneof]; ok && field != v.field {
				last[oneof] = closed
				continue
			}
			last[oneof] = v.field
		}
		kept--
		values[kept] = v
	}
	return values[kept:]
}

// cut splits the leading values of f from the rest.
func cut(values []value, f *field) (own, rest []value) {
	n := 0
	for n < len(values) && values[n].field == f.index {
		n++
	}
	return values[:n], values[n:]
}

func (d *decoder) message(m *message, data []byte, depth int) error {
	if depth >= limits.Depth {
		return limits.TooDeep()
	}
	defer d.pop(len(d.values))
	values, err := d.split(m, data)
	if err != nil {
		return err
	}
	if m.wellKnown != ordinary {
		return d.wellKnown(m, values, depth)
	}
	d.out = append(d.out, '{')
	return d.members(m, values, depth+1)
}

// members writes the fields of m into an open object, and closes it.
func (d *decoder) members(m *message, values []value, depth int) error {
	for _, f := range m.fields {
		var own []value
		own, values = cut(values, f)
		if len(own) == 0 {
			if f.required {
				return missingRequired(f)
			}
			if f.presence || f.name[0] == '[' {
				continue
			}
		}
		d.separate()
		d.out = append(d.out, f.key...)
		if err := d.field(f, own, depth); err != nil {
			return limits.At(f.name, err)
		}
	}
	d.out = append(d.out, '}')
	return nil
}

func (d *decoder) separate() {
	if c := d.out[len(d.out)-1]; c != '{' && c != '[' {
		d.out = append(d.out, ',')
	}
}

func (d *decoder) field(f *field, values []value, depth int) error {
	switch {
	case f.isMap:
		return d.entries(f, values, depth+1)
	case f.list:
		return d.list(f, values, depth+1)
	}
	v, err := d.merge(f, values)
	if err != nil {
		return err
	}
	return d.single(f, v, depth)
}

// merge returns the value of a singular field: zero if it is absent, the last
// scalar, or all occurrences of a message as one.
func (d *decoder) merge(f *field, values []value) (v value, err error) {
	if len(values) == 0 {
		return v, nil
	}
	if len(values) == 1 || f.message == nil {
		return values[len(values)-1], nil
	}
	for _, part := range values {
		if err := d.charge(len(part.data) / 32); err != nil {
			return v, err
		}
		v.data = append(v.data, part.data...)
	}
	return v, nil
}

func (d *decoder) list(f *field, values []value, depth int) error {
	d.out = append(d.out, '[')
	for i, v := range values {
		if !v.packed {
			d.separate()
			if err := d.single(f, v, depth); err != nil {
				return limits.At(strconv.Itoa(i), err)
			}
			continue
		}
		for data := v.data; len(data) > 0; {
			bits, n := consumeNumber(f.wireType, data)
			if n < 0 {
				return malformed()
			}
			if err := d.charge(1); err != nil {
				return err
			}
			d.separate()
			d.number(f, bits)
			data = data[n:]
		}
	}
	d.out = append(d.out, ']')
	return nil
}

// entries writes a map in the order of its keys. The last entry of a key counts.
func (d *decoder) entries(f *field, values []value, depth int) error {
	keyField := f.message.fields[0]
	valueField := f.message.fields[1]
	var few [8][2]value
	entries := few[:0]
	for _, v := range values {
		base := len(d.values)
		parts, err := d.split(f.message, v.data)
		if err != nil {
			return err
		}
		keys, rest := cut(parts, keyField)
		var entry [2]value
		if len(keys) > 0 {
			entry[0] = keys[len(keys)-1]
			entry[0].bits = truncate(keyField.kind, entry[0].bits)
		}
		entry[1], err = d.merge(valueField, rest)
		if err != nil {
			return err
		}
		entries = append(entries, entry)
		d.pop(base)
	}
	byKey := func(a, b [2]value) int {
		return cmp.Or(cmp.Compare(int64(a[0].bits), int64(b[0].bits)), bytes.Compare(a[0].data, b[0].data))
	}
	slices.SortStableFunc(entries, byKey)
	d.out = append(d.out, '{')
	for i, entry := range entries {
		if i+1 < len(entries) && byKey(entry, entries[i+1]) == 0 {
			continue
		}
		d.separate()
		start := len(d.out)
		if err := d.single(keyField, entry[0], depth); err != nil {
			return err
		}
		if d.out[start] != '"' {
			d.out = append(slices.Insert(d.out, start, '"'), '"')
		}
		d.out = append(d.out, ':')
		if err := d.single(valueField, entry[1], depth); err != nil {
			return err
		}
	}
	d.out = append(d.out, '}')
	return nil
}

// truncate drops the bits of a varint that its type does not have.
func truncate(k protoreflect.Kind, bits uint64) uint64 {
	switch k {
	case protoreflect.BoolKind:
		return min(bits, 1)
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return uint64(int32(bits))
	case protoreflect.Uint32Kind, protoreflect.Sint32Kind:
		return uint64(uint32(bits))
	}
	return bits
}

func (d *decoder) single(f *field, v value, depth int) error {
	switch {
	case f.message != nil:
		return d.message(f.message, v.data, depth)
	case f.kind == protoreflect.StringKind:
		if f.checkUTF8 && !utf8.Valid(v.data) {
			return errors.New("the string is not UTF-8")
		}
		d.out = jsonstring.AppendBytes(d.out, v.data)
	case f.kind == protoreflect.BytesKind:
		d.out = append(base64.StdEncoding.AppendEncode(append(d.out, '"'), v.data), '"')
	default:
		d.number(f, v.bits)
	}
	return d.charge(0)
}

// openTyped begins a string that stands for a 64-bit integer, a timestamp or a duration.
func (d *decoder) openTyped() {
	if d.typed != nil {
		*d.typed = append(*d.typed, len(d.out))
	}
	d.out = append(d.out, '"')
}

func (d *decoder) number(f *field, bits uint64) {
	bits = truncate(f.kind, bits)
	switch f.kind {
	case protoreflect.BoolKind:
		d.out = strconv.AppendBool(d.out, bits != 0)
	case protoreflect.FloatKind:
		d.out = jsontree.AppendFloat(d.out, float64(math.Float32frombits(uint32(bits))), 32)
	case protoreflect.DoubleKind:
		d.out = jsontree.AppendFloat(d.out, math.Float64frombits(bits), 64)
	case protoreflect.Sint32Kind:
		d.out = strconv.AppendInt(d.out, protowire.DecodeZigZag(bits), 10)
	case protoreflect.Sint64Kind:
		d.openTyped()
		d.out = append(strconv.AppendInt(d.out, protowire.DecodeZigZag(bits), 10), '"')
	case protoreflect.Int64Kind, protoreflect.Sfixed64Kind:
		d.openTyped()
		d.out = append(strconv.AppendInt(d.out, int64(bits), 10), '"')
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		d.openTyped()
		d.out = append(strconv.AppendUint(d.out, bits, 10), '"')
	case protoreflect.EnumKind:
		if name, ok := f.enum.names[int32(bits)]; f.enum.null {
			d.out = append(d.out, "null"...)
		} else if ok {
			d.out = jsonstring.Append(d.out, name)
		} else {
			d.out = strconv.AppendInt(d.out, int64(bits), 10)
		}
	default:
		d.out = strconv.AppendInt(d.out, int64(bits), 10)
	}
}
