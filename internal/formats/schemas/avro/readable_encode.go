package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// AppendFromReadable converts the form of AppendReadable to a payload. A missing field takes its
// default. It refuses a value that would be rounded or has several meanings, and names the field. On
// error it returns dst unchanged.
func (s *Schema) AppendFromReadable(dst, json []byte) ([]byte, error) {
	return s.encode(dst, json, s.forms())
}

func (e *encoder) readable(n *Node, v jsontree.Value, depth int) error {
	if name, member := onlyMember(v); name == encodedKey {
		return e.encoded(n, member, depth)
	}
	f := e.forms[n]
	switch {
	case n.Kind == Union:
		return e.bareUnion(n, f, v, depth)
	case f.unit != 0 && v.Kind() == jsontree.Number:
	case f.notation != asUnderlying:
		return e.logical(n, f, v)
	case n.Kind == Map:
		if err := distinctKeys(v); err != nil {
			return err
		}
	case (n.Kind == Float || n.Kind == Double) && v.Kind() == jsontree.Number:
		if err := exactFloat(n, v); err != nil {
			return err
		}
	}
	return e.plain(n, v, depth)
}

// onlyMember returns the member of an object that has just one, and a nil value for anything else.
func onlyMember(v jsontree.Value) (string, jsontree.Value) {
	if v.Len() == 1 {
		for name, member := range v.Members() {
			return name, member
		}
	}
	return "", nil
}

// encoded copies a value that is given in the binary encoding, if it is exactly one value of n.
func (e *encoder) encoded(n *Node, v jsontree.Value, depth int) error {
	if v.Kind() != jsontree.String {
		return fmt.Errorf("%q must be a string, found %s", encodedKey, v.Kind())
	}
	start := len(e.out)
	if err := e.codePoints(v.Text()); err != nil {
		return err
	}
	d := decoder{in: Reader{Data: e.out[start:]}, end: limits.DataBytes, values: e.steps / 2}
	err := d.value(n, depth)
	if err == nil {
		_, err = d.finish(nil)
	}
	if err != nil {
		return fmt.Errorf("%q is not a value of %s: %w", encodedKey, n.describe(), err)
	}
	e.steps = 2*d.values + len(d.out)/16
	return nil
}

func distinctKeys(v jsontree.Value) error {
	seen := map[string]bool{}
	for key := range v.Members() {
		if seen[key] {
			return limits.At(key, errors.New("given twice"))
		}
		seen[key] = true
	}
	return nil
}

// exactFloat accepts a number if the nearest value of n agrees with it in all the digits that it has.
func exactFloat(n *Node, v jsontree.Value) error {
	const maxExactDigits = 800 // more than any double has
	bits := 64
	if n.Kind == Float {
		bits = 32
	}
	x, err := strconv.ParseFloat(v.Text(), bits)
	if err != nil {
		return fmt.Errorf("%s is out of range for a %s", phrase.Shorten(v.Text(), 40), n.Name)
	}
	given := v.Decimal()
	for _, fraction := range []int{-1, min(given.Digits()-1, maxExactDigits)} {
		if jsontree.ParseDecimal(strconv.FormatFloat(x, 'e', fraction, bits)) == given {
			return nil
		}
	}
	return fmt.Errorf("%s would be rounded to %s in a %s", phrase.Shorten(v.Text(), 40), jsontree.AppendFloat(nil, x, bits), n.Name)
}

func (e *encoder) bareUnion(n *Node, f form, v jsontree.Value, depth int) error {
	i := int(f.bare[v.Kind()])
	if name, member := onlyMember(v); member != nil && !f.hides(n, name) {
		if wrapped, ok := n.index[name]; ok {
			i = wrapped
			v = member
		}
	}
	switch i {
	case noBranch:
		return fmt.Errorf("%s matches none of the union's types %s", v.Kind(), n.branchNames())
	case severalBranches:
		return fmt.Errorf(`%s is ambiguous in this union; write {"TYPE": value} with one of the types %s`, v.Kind(), n.branchNames())
	}
	e.long(int64(i))
	return e.value(n.Branches[i], v, depth+1)
}

func (e *encoder) logical(n *Node, f form, v jsontree.Value) error {
	switch f.notation {
	case asDecimal, asBigDecimal, asVariableDecimal:
		return e.decimal(n, f, v)
	}
	if v.Kind() != jsontree.String {
		return fmt.Errorf("expected a string, found %s", v.Kind())
	}
	switch f.notation {
	case asDuration:
		content, err := parseDuration(v.Text())
		e.out = append(e.out, content...)
		return err
	case asUUID:
		content, err := parseUUID(v.Text())
		if n.Kind == String {
			e.out = AppendBytes(e.out, v.Text())
		} else {
			e.out = append(e.out, content...)
		}
		return err
	}
	x, err := f.parseTime(v.Text())
	e.long(x)
	return err
}

func (e *encoder) decimal(n *Node, f form, v jsontree.Value) error {
	text := v.Text()
	if (v.Kind() != jsontree.Number && v.Kind() != jsontree.String) || !jsontree.IsNumber(text) {
		return fmt.Errorf("expected a decimal number such as 12.5, found %s", v.Kind())
	}
	if f.notation != asDecimal {
		f.scale = writtenScale(text)
		if f.scale < math.MinInt32 || f.scale > math.MaxInt32 {
			return fmt.Errorf("the exponent of %s is out of range", phrase.Shorten(text, 40))
		}
	}
	content, err := f.parseDecimal(text)
	switch {
	case err != nil:
		return err
	case f.notation == asBigDecimal:
		e.out = AppendBytes(e.out, binary.AppendVarint(AppendBytes(nil, content), f.scale))
	case f.notation == asVariableDecimal:
		e.long(f.scale)
		e.out = AppendBytes(e.out, content)
	case n.Kind == Bytes:
		e.out = AppendBytes(e.out, content)
	case len(content) > n.Size:
		return fmt.Errorf("%s does not fit the %d bytes of %s", phrase.Shorten(text, 40), n.Size, n.describe())
	case n.Size > e.end-len(e.out):
		return limits.TooLarge()
	default:
		sign := byte(int8(content[0]) >> 7)
		for range n.Size - len(content) {
			e.out = append(e.out, sign)
		}
		e.out = append(e.out, content...)
	}
	return nil
}
