package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/jsonstring"
)

// An example has optional fields only up to these limits. Required fields go
// further, up to the hard limits.
const (
	exampleDepth     = 4
	exampleBytes     = 8 << 10
	maxExampleDepth  = 60
	maxExampleBytes  = 256 << 10
	maxExampleFields = 50_000 // visited, including those that are dropped again
)

// Example returns compact JSON that encodes as a message of the file or its
// imports. It has zero values, one item in each list and map, and the first
// member of each oneof. Optional fields are left out where a type recurs and
// where the example grows large. It is an error if the required fields alone
// exceed the limits, as in a message that requires itself.
func (s *Schema) Example(name string) ([]byte, error) {
	m, err := s.named(name)
	if err != nil {
		return nil, err
	}
	w := exampleWriter{open: map[*message]int{}}
	if !w.message(m, 0) {
		return nil, fmt.Errorf("the required fields of %s are recursive or too many for an example", m.name)
	}
	return w.out, nil
}

// exampleWriter builds an example. Its methods return false at a hard limit.
type exampleWriter struct {
	out     []byte
	open    map[*message]int
	visited int
}

func (w *exampleWriter) text(s string) bool {
	w.out = append(w.out, s...)
	return true
}

func (w *exampleWriter) message(m *message, depth int) bool {
	switch m.wellKnown {
	case wrapper:
		if f := m.fields[0]; f.isMap {
			return w.text("{}")
		} else if f.list {
			return w.text("[]")
		}
		return w.single(m.fields[0], depth)
	case valueType, fieldMaskType:
		return w.text(`""`)
	case timestampType:
		return w.text(`"1970-01-01T00:00:00Z"`)
	case durationType:
		return w.text(`"0s"`)
	case anyType:
		return w.text("{}")
	}
	if depth > maxExampleDepth {
		return false
	}
	w.open[m]++
	defer func() { w.open[m]-- }()
	w.text("{")
	chosen := map[int]bool{} // by oneof
	for _, f := range m.fields {
		w.visited++
		if !f.required && (chosen[f.oneof] || !w.wants(f, depth)) {
			continue
		}
		start := len(w.out)
		if w.member(m, f, depth) {
			chosen[f.oneof] = f.oneof > 0
			continue
		}
		if f.required {
			return false
		}
		w.out = w.out[:start]
	}
	return w.text("}")
}

// wants reports whether the example has room for an optional field.
func (w *exampleWriter) wants(f *field, depth int) bool {
	if f.descriptor.IsExtension() || len(w.out) > exampleBytes || w.visited > maxExampleFields/2 {
		return false
	}
	if f.isMap {
		f = f.message.fields[1]
	}
	return f.message == nil || (depth < exampleDepth && w.open[f.message] == 0)
}

func (w *exampleWriter) member(m *message, f *field, depth int) bool {
	name := f.descriptor.JSONName()
	if m.byName[name] != f { // proto2 lets two fields share a JSON name
		name = f.name
	}
	if m.byName[name] != f || len(w.out) > maxExampleBytes || w.visited > maxExampleFields {
		return false
	}
	if w.out[len(w.out)-1] != '{' {
		w.text(",")
	}
	w.out = append(jsonstring.Append(w.out, name), ':')
	switch {
	case f.isMap:
		key := "0"
		switch f.message.fields[0].kind {
		case protoreflect.StringKind:
			key = "key"
		case protoreflect.BoolKind:
			key = "false"
		}
		return w.text(`{"`+key+`":`) && w.single(f.message.fields[1], depth) && w.text("}")
	case f.list:
		return w.text("[") && w.single(f, depth) && w.text("]")
	}
	return w.single(f, depth)
}

func (w *exampleWriter) single(f *field, depth int) bool {
	switch {
	case f.message != nil:
		return w.message(f.message, depth+1)
	case !f.numeric():
		return w.text(`""`)
	}
	var bits uint64
	if f.enum != nil {
		bits = uint64(f.descriptor.Enum().Values().Get(0).Number())
	}
	d := decoder{out: w.out}
	d.number(f, bits)
	w.out = d.out
	return true
}
