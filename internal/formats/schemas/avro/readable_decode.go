package avro

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// AppendReadable converts a payload to JSON for a person: logical types are written as what they
// mean, and a union's value has a wrapper only where it needs one. AppendFromReadable restores the
// same value. A decimal is a JSON number that a float64 may not hold. On error it returns dst unchanged.
func (s *Schema) AppendReadable(dst, payload []byte) ([]byte, error) {
	if len(payload) > limits.DataBytes {
		return dst, limits.TooLarge()
	}
	if s.root.Kind == Bytes {
		payload = AppendBytes(nil, payload)
	}
	d := decoder{in: Reader{Data: payload}, out: dst, end: len(dst) + limits.DataBytes, forms: s.forms()}
	if err := d.value(s.root, 0); err != nil {
		return dst, err
	}
	return d.finish(dst)
}

// readable writes one value, in the binary encoding if no other form is exact.
func (d *decoder) readable(n *Node, depth int) error {
	start := len(d.out)
	input := d.in.Data
	exact, err := d.tryReadable(n, depth)
	if err != nil {
		return err
	}
	if d.in.Err != nil {
		return d.in.Err
	}
	if !exact || looksEncoded(d.out[start:]) {
		d.out = append(d.out[:start], encodedPrefix...)
		d.out = jsontree.AppendLatin1(d.out, input[:len(input)-len(d.in.Data)])
		d.out = append(d.out, '}')
	}
	return nil
}

const encodedPrefix = `{"` + encodedKey + `":`

func looksEncoded(json []byte) bool { return bytes.HasPrefix(json, []byte(encodedPrefix)) }

// tryReadable consumes one value, and reports whether what it wrote reads back as that value.
func (d *decoder) tryReadable(n *Node, depth int) (exact bool, err error) {
	f := d.forms[n]
	switch {
	case n.Kind == Union:
		return d.bareUnion(n, f, depth)
	case f.notation != asUnderlying:
		return d.logical(n, f)
	case n.Kind == Map:
		return d.readableMap(n, depth+1)
	case n.Kind == String:
		text := d.in.Bytes()
		d.out = jsonstring.AppendBytes(d.out, text)
		return utf8.Valid(text), nil
	case n.Kind == Float:
		x := d.in.Float()
		d.out = jsontree.AppendFloat(d.out, float64(x), 32)
		return !math.IsNaN(float64(x)) || math.Float32bits(x) == floatNaN, nil
	case n.Kind == Double:
		x := d.in.Double()
		d.out = jsontree.AppendFloat(d.out, x, 64)
		return !math.IsNaN(x) || math.Float64bits(x) == doubleNaN, nil
	}
	return true, d.plain(n, depth)
}

// readableMap is exact if the keys are distinct and are UTF-8.
func (d *decoder) readableMap(n *Node, depth int) (exact bool, err error) {
	var keys [][]byte
	if err := d.collection(n, depth, &keys); err != nil {
		return false, err
	}
	sorting.SortFunc(keys, bytes.Compare)
	for i, key := range keys {
		if !utf8.Valid(key) || (i > 0 && bytes.Equal(key, keys[i-1])) {
			return false, nil
		}
	}
	return true, nil
}

func (d *decoder) bareUnion(n *Node, f form, depth int) (exact bool, err error) {
	i, err := d.index(n, len(n.Branches))
	if err != nil {
		return false, err
	}
	start := len(d.out)
	branch := n.Branches[i]
	if err := d.value(branch, depth+1); err != nil {
		return false, err
	}
	if looksEncoded(d.out[start:]) {
		return false, nil
	}
	if int64(f.bare[kindOf(d.out[start])]) == i {
		return true, nil
	}
	d.out = slices.Insert(d.out, start, jsontree.AppendKey([]byte{'{'}, branch.Name)...)
	d.out = append(d.out, '}')
	return !f.hides(n, branch.Name), nil
}

// kindOf returns the kind of the JSON value that begins with first.
func kindOf(first byte) jsontree.Kind {
	switch first {
	case 'n':
		return jsontree.Null
	case 't', 'f':
		return jsontree.Bool
	case '"':
		return jsontree.String
	case '[':
		return jsontree.Array
	case '{':
		return jsontree.Object
	}
	return jsontree.Number
}

func (d *decoder) logical(n *Node, f form) (exact bool, err error) {
	if n.Kind == Int || n.Kind == Long {
		x, err := d.integer(n)
		if text, ok := f.appendTime(d.out, x); ok {
			d.out = text
		} else {
			d.out = strconv.AppendInt(d.out, x, 10)
		}
		return true, err
	}
	var content []byte
	switch n.Kind {
	case Record:
		f.scale, err = d.integer(n.Fields[0].Type)
		content = d.in.Bytes()
	case Fixed:
		content = d.in.Fixed(int64(n.Size))
	default:
		content = d.in.Bytes()
	}
	if err != nil || d.in.Err != nil {
		return false, err
	}
	switch {
	case f.notation == asDuration:
		d.out = appendDuration(d.out, content)
		return true, nil
	case f.notation == asUUID && n.Kind == Fixed:
		d.out = appendUUID(d.out, content)
		return true, nil
	case f.notation == asUUID:
		d.out = jsonstring.AppendBytes(d.out, content)
		_, err := parseUUID(string(content))
		return err == nil, nil
	case f.notation == asBigDecimal:
		inner := Reader{Data: content}
		content = inner.Bytes()
		f.scale = inner.Long()
		if inner.Err != nil || len(inner.Data) > 0 || f.scale != int64(int32(f.scale)) {
			return false, nil
		}
	}
	d.out, exact = f.appendDecimal(d.out, content)
	return exact, nil
}
