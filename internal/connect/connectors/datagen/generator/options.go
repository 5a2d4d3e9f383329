package generator

import (
	"bytes"
	"encoding/binary"
	"encoding/json"

	"barnabas/internal/base/textfile"
	"barnabas/internal/connect/convert/avrovalue"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/schemas/avro"
	"barnabas/internal/formats/schemas/jsontree"
)

// optionList collects the encoded options of one type.
type optionList struct {
	*annotations
	values [][]byte
	// total is the size of all options of the schema.
	total *int64
}

func (l *optionList) add(value []byte) {
	*l.total += int64(len(value)) + valueSize
	if *l.total > maxOptionsSize {
		l.fail("the options of the schema are larger than %d MiB", maxOptionsSize>>20)
	}
	l.values = append(l.values, value)
}

func (l *optionList) failNext() { l.fail("option %d is not a value of the type", len(l.values)+1) }

// options picks one of a list of values.
func (c *compiler) options(n *avro.Node, a *annotations) rule {
	a.exclude("options", "length", "regex", "iteration", "range")
	list := optionList{annotations: a, total: &c.optionsSize}
	switch v := a.get("options"); {
	case v.Kind() == jsontree.Array:
		list.addLiterals(n, v)
	case jsontree.StringOf(v.Get("file")) == "":
		a.fail("options must be an array, or an object with file and encoding")
	case v.Get("encoding").Text() != "json" && v.Get("encoding").Text() != "binary":
		a.fail("options.encoding must be json or binary")
	case c.ReadFile == nil:
		return rule{}
	default:
		data, err := c.ReadFile(v.Get("file").Text())
		if err != nil {
			a.fail("options.file: %w", err)
		} else if v.Get("encoding").Text() == "json" {
			list.addJSON(n, data)
		} else {
			list.addBinary(n, data)
		}
	}
	values := list.values
	if len(values) == 0 {
		a.fail("options must not be empty")
	}
	made := rule{append: func(dst []byte, r *Random) []byte { return append(dst, values[r.below(len(values))]...) }}
	for _, value := range values {
		made.size = max(made.size, int64(len(value)))
	}
	return made
}

func (l *optionList) addLiterals(n *avro.Node, array jsontree.Value) {
	e := literalEncoder{steps: maxLength}
	for _, item := range array.Items() {
		e.out = nil
		if !e.encode(n, item) {
			l.failNext()
		}
		if l.err != nil {
			return
		}
		l.add(e.out)
	}
}

// addJSON adds a series of values in Avro's JSON encoding. The parsers' errors quote their input, so
// they are not passed on.
func (l *optionList) addJSON(n *avro.Node, data []byte) {
	text, err := textfile.Decode(data)
	if err != nil {
		l.fail("options.file is not text in UTF-8, or in UTF-16 with a byte-order mark")
		return
	}
	// An array of the type has one encoding for every type, which a payload of only bytes lacks.
	schema, err := Parse(`{"type":"array","items":` + n.Standalone() + `}`)
	if err != nil {
		l.fail("options.file cannot be used with this type")
		return
	}
	for in := json.NewDecoder(bytes.NewReader(text)); l.err == nil && len(bytes.TrimSpace(text[in.InputOffset():])) > 0; {
		var item json.RawMessage
		var array []byte
		err := in.Decode(&item)
		if err == nil {
			array, err = schema.AppendFromJSON(nil, []byte("["+string(item)+"]"))
		}
		if err != nil {
			l.failNext()
			return
		}
		l.add(array[1 : len(array)-1])
	}
}

// addBinary adds a series of values in Avro's binary encoding.
func (l *optionList) addBinary(n *avro.Node, data []byte) {
	text := n.Standalone()
	reader, err := avrovalue.NewResolvingReader(text, text, 0, avrovalue.Options{})
	if err != nil {
		l.fail("options.file cannot be used with this type")
		return
	}
	var builder codec.Builder
	for len(data) > 0 && l.err == nil {
		_, rest, err := reader.Decode(&builder, data)
		if err != nil || len(rest) == len(data) {
			l.failNext()
			return
		}
		l.add(data[:len(data)-len(rest)])
		data = rest
	}
}

// literalEncoder encodes an option that is written in the schema. That is plain JSON: a union's value
// has no wrapper, and bytes are the UTF-8 of a string.
type literalEncoder struct {
	out []byte
	// steps is the work that is left. Nested unions could otherwise take exponential time.
	steps int
}

// encode appends v, and reports whether it is a value of n.
func (e *literalEncoder) encode(n *avro.Node, v jsontree.Value) bool {
	e.steps--
	if e.steps < 0 || len(e.out) > maxSize {
		return false
	}
	switch n.Kind {
	case avro.Record:
		return v.Kind() == jsontree.Object && e.record(n, v)
	case avro.Union:
		return e.union(n, v)
	case avro.Array:
		return v.Kind() == jsontree.Array && e.items(n, v)
	case avro.Map:
		return v.Kind() == jsontree.Object && e.items(n, v)
	}
	return e.scalar(n, v)
}

func (e *literalEncoder) scalar(n *avro.Node, v jsontree.Value) bool {
	switch n.Kind {
	case avro.Null:
		return v.Kind() == jsontree.Null
	case avro.Boolean:
		e.out = avro.AppendBoolean(e.out, v.True())
		return v.Kind() == jsontree.Bool
	case avro.Int, avro.Long:
		number, ok := integerOf(v, widthOf(n))
		e.out = binary.AppendVarint(e.out, number)
		return ok
	case avro.Float:
		number, ok := floatOf(v, 32)
		e.out = avro.AppendFloat(e.out, float32(number))
		return ok
	case avro.Double:
		number, ok := floatOf(v, 64)
		e.out = avro.AppendDouble(e.out, number)
		return ok
	case avro.Enum:
		i, found := n.Index(v.Text())
		e.out = binary.AppendVarint(e.out, int64(i))
		return found && v.Kind() == jsontree.String
	case avro.Fixed:
		e.out = append(e.out, v.Text()...)
		return len(v.Text()) == n.Size && v.Kind() == jsontree.String
	}
	e.out = avro.AppendBytes(e.out, v.Text())
	return v.Kind() == jsontree.String
}

func (e *literalEncoder) record(n *avro.Node, v jsontree.Value) bool {
	for _, field := range n.Fields {
		if given := v.Get(field.Name); given != nil {
			if !e.encode(field.Type, given) {
				return false
			}
			continue
		}
		fallback, found := field.DefaultBinary()
		if !found || len(e.out) > maxSize {
			return false
		}
		e.out = append(e.out, fallback...)
	}
	return true
}

func (e *literalEncoder) union(n *avro.Node, v jsontree.Value) bool {
	start := len(e.out)
	for i, branch := range n.Branches {
		e.out = binary.AppendVarint(e.out[:start], int64(i))
		if e.encode(branch, v) {
			return true
		}
	}
	return false
}

func (e *literalEncoder) items(n *avro.Node, v jsontree.Value) bool {
	if v.Len() > 0 {
		e.out = binary.AppendVarint(e.out, int64(v.Len()))
	}
	for _, item := range v.Items() {
		if !e.encode(n.Element, item) {
			return false
		}
	}
	for key, item := range v.Members() {
		e.out = avro.AppendBytes(e.out, key)
		if !e.encode(n.Element, item) {
			return false
		}
	}
	e.out = append(e.out, 0)
	return true
}
