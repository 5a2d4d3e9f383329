package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// The ranges that the well-known types allow, in seconds.
const (
	minTimestamp = -62135596800 // the year 1
	maxTimestamp = 253402300799 // the year 9999
	maxDuration  = 315576000000
)

// anyPolicy says what happens to an Any whose type is not in the schema or its imports.
type anyPolicy int

const (
	// refuseUnknownAny is the rule of Protobuf's JSON.
	refuseUnknownAny anyPolicy = iota
	// keepUnknownAny has its content in the member "@bytes", so that the message around it can be read.
	keepUnknownAny
)

// packedType returns the message that the type URL of an Any names. The URL is
// only a name: it is looked up in the schema and its imports.
func (s *Schema) packedType(url string) (*message, error) {
	if m := s.messages[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]; m != nil {
		return m, nil
	}
	return nil, fmt.Errorf("the type %s of an Any is not in the schema or its imports", limits.Quote(url))
}

func (e *encoder) wellKnown(m *message, v jsontree.Value) error {
	switch m.wellKnown {
	case wrapper:
		return e.field(m.fields[0], v)
	case valueType:
		index := [...]int{jsontree.Null: 0, jsontree.Number: 1, jsontree.String: 2, jsontree.Bool: 3, jsontree.Object: 4, jsontree.Array: 5}
		return e.field(m.fields[index[v.Kind()]], v)
	case anyType:
		return e.any(m, v)
	}
	if v.Kind() != jsontree.String {
		return mismatch("a string for "+m.name, v)
	}
	if m.wellKnown == fieldMaskType {
		return e.fieldMask(m, v.Text())
	}
	parse := parseDuration
	example := "1.5s"
	if m.wellKnown == timestampType {
		parse = parseTimestamp
		example = "2006-01-02T15:04:05Z"
	}
	seconds, nanos, ok := parse(v.Text())
	if !ok {
		return fmt.Errorf("%s is not a %s such as %q", limits.Quote(v.Text()), m.name, example)
	}
	for i, n := range [...]int64{seconds, nanos} {
		if n != 0 {
			e.tag(m.fields[i], protowire.VarintType)
			e.out = protowire.AppendVarint(e.out, uint64(n))
		}
	}
	return nil
}

func parseTimestamp(text string) (seconds, nanos int64, ok bool) {
	t, err := time.Parse(time.RFC3339Nano, text)
	return t.Unix(), int64(t.Nanosecond()), err == nil && t.Unix() >= minTimestamp && t.Unix() <= maxTimestamp
}

func parseDuration(text string) (seconds, nanos int64, ok bool) {
	text, ok = strings.CutSuffix(text, "s")
	text, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(text, ".")
	if !ok || len(fraction) > 9 {
		return 0, 0, false
	}
	s, wholeErr := strconv.ParseUint(whole, 10, 64)
	n, fractionErr := strconv.ParseUint(fraction+"000000000"[len(fraction):], 10, 32)
	seconds = int64(s)
	nanos = int64(n)
	if negative {
		seconds = -seconds
		nanos = -nanos
	}
	return seconds, nanos, wholeErr == nil && fractionErr == nil && s <= maxDuration
}

func snakeCase(name string) string {
	out := make([]byte, 0, len(name))
	for _, c := range []byte(name) {
		if c >= 'A' && c <= 'Z' {
			out = append(out, '_')
			c = c + ('a' - 'A')
		}
		out = append(out, c)
	}
	return string(out)
}

func (e *encoder) fieldMask(m *message, text string) error {
	if text == "" {
		return nil
	}
	for path := range strings.SplitSeq(text, ",") {
		name := snakeCase(path)
		if strings.Contains(path, "_") || !protoreflect.FullName(name).IsValid() {
			return fmt.Errorf("%s is not a path in lowerCamelCase", limits.Quote(path))
		}
		e.string(m.fields[0], name)
	}
	return nil
}

func (e *encoder) any(m *message, v jsontree.Value) error {
	if v.Kind() == jsontree.Object && v.Len() == 0 {
		return nil
	}
	url := v.Get("@type")
	if url.Kind() != jsontree.String {
		return errors.New(`an Any is an object with a string "@type"`)
	}
	if content := v.Get("@bytes"); content != nil && v.Len() == 2 && e.anys == keepUnknownAny {
		if err := e.field(m.fields[0], url); err != nil {
			return err
		}
		return e.field(m.fields[1], content)
	}
	packed, err := e.schema.packedType(url.Text())
	if err != nil {
		return err
	}
	e.string(m.fields[0], url.Text())
	before := len(e.out)
	start := e.open(m.fields[1])
	if packed.wellKnown == ordinary {
		err = e.object(packed, v, url)
	} else if value := v.Get("value"); value == nil || v.Len() != 2 {
		err = fmt.Errorf(`an Any that holds a %s has the members "@type" and "value"`, packed.name)
	} else {
		err = e.message(packed, value)
	}
	e.close(start)
	if len(e.out) == start {
		e.out = e.out[:before]
	}
	return err
}

// lastTwo returns the last values of a message's first and second field.
func lastTwo(values []value) (two [2]value) {
	for _, v := range values {
		two[v.field] = v
	}
	return two
}

func (d *decoder) wellKnown(m *message, values []value, depth int) error {
	switch m.wellKnown {
	case wrapper:
		return d.field(m.fields[0], values, depth)
	case valueType:
		if len(values) == 0 {
			return errors.New("a google.protobuf.Value has no content")
		}
		last := values[len(values)-1]
		f := m.fields[last.field]
		if x := math.Float64frombits(last.bits); f.kind == protoreflect.DoubleKind && (math.IsNaN(x) || math.IsInf(x, 0)) {
			return errors.New("the number in a google.protobuf.Value is not finite")
		}
		return d.field(f, values, depth)
	case anyType:
		return d.any(lastTwo(values), depth+1)
	case fieldMaskType:
		paths := make([]string, len(values))
		for i, v := range values {
			path := string(v.data)
			paths[i] = camelCase(path)
			if snakeCase(paths[i]) != path || !protoreflect.FullName(path).IsValid() {
				return fmt.Errorf("the path %s has no JSON form", limits.Quote(path))
			}
		}
		d.out = jsonstring.Append(d.out, strings.Join(paths, ","))
		return nil
	}
	two := lastTwo(values)
	return d.time(m, int64(two[0].bits), int64(int32(two[1].bits)))
}

func (d *decoder) time(m *message, seconds, nanos int64) error {
	d.openTyped()
	suffix := `s"`
	switch {
	case m.wellKnown == timestampType && seconds >= minTimestamp && seconds <= maxTimestamp && nanos >= 0 && nanos < 1e9:
		d.out = time.Unix(seconds, 0).UTC().AppendFormat(d.out, time.RFC3339)
		d.out = d.out[:len(d.out)-1]
		suffix = `Z"`
	case m.wellKnown == durationType && seconds >= 0 && seconds <= maxDuration && nanos >= 0 && nanos < 1e9:
		d.out = strconv.AppendInt(d.out, seconds, 10)
	case m.wellKnown == durationType && seconds <= 0 && seconds >= -maxDuration && nanos <= 0 && nanos > -1e9:
		d.out = strconv.AppendInt(append(d.out, '-'), -seconds, 10)
		nanos = -nanos
	default:
		return fmt.Errorf("%d seconds and %d nanoseconds are not a valid %s", seconds, nanos, m.name)
	}
	if nanos > 0 { // 3, 6 or 9 digits; the leading 1 keeps the zeros and becomes the point
		start := len(d.out)
		for nanos += 1e9; nanos%1000 == 0; {
			nanos /= 1000
		}
		d.out = strconv.AppendInt(d.out, nanos, 10)
		d.out[start] = '.'
	}
	d.out = append(d.out, suffix...)
	return nil
}

func (d *decoder) any(two [2]value, depth int) error {
	url := two[0].data
	data := two[1].data
	if len(url) == 0 && len(data) == 0 {
		d.out = append(d.out, "{}"...)
		return nil
	}
	packed, err := d.schema.packedType(string(url))
	if err != nil && d.anys == keepUnknownAny {
		d.out = jsonstring.AppendBytes(append(d.out, `{"@type":`...), url)
		d.out = base64.StdEncoding.AppendEncode(append(d.out, `,"@bytes":"`...), data)
		d.out = append(d.out, `"}`...)
		return nil
	}
	if err != nil {
		return err
	}
	d.out = jsonstring.AppendBytes(append(d.out, `{"@type":`...), url)
	if packed.wellKnown != ordinary {
		d.out = append(d.out, `,"value":`...)
		err = d.message(packed, data, depth)
		d.out = append(d.out, '}')
		return err
	}
	values, err := d.split(packed, data)
	if err != nil {
		return err
	}
	return d.members(packed, values, depth)
}
