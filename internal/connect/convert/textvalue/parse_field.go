package textvalue

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
)

// ParseField reads a field from what AppendLiteral has made of a struct, or from a JSON object. Unlike Parse it knows
// the field's schema, so it keeps each digit, and tells bytes and dates from texts. It returns false for a null, and
// for a literal of another type. It does not read arrays and maps.
func ParseField(literal, name string, schema *connect.Schema) (connect.Value, bool) {
	rest, found := strings.CutPrefix(literal, "{")
	for found {
		var key, value string
		key, rest, _ = cutOutside(rest, ":")
		value, rest, found = cutOutside(rest, ",}")
		if text, ok := unquote(key); ok && found && text == name {
			return parseAs(value, schema)
		}
	}
	return connect.Value{}, false
}

// cutOutside cuts a text at the first of some separators that is in no string and no container.
func cutOutside(text, separators string) (before, after string, found bool) {
	depth := 0
	isQuoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case depth == 0 && strings.IndexByte(separators, c) >= 0:
			return text[:i], text[i+1:], true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
	}
	return text, "", false
}

var unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`)

// unquote reads a string of JSON, or one of AppendLiteral, which leaves control characters as they are.
func unquote(literal string) (string, bool) {
	if len(literal) < 2 || literal[0] != '"' || literal[len(literal)-1] != '"' {
		return "", false
	}
	if text, err := jsontext.AppendUnquote(nil, literal); err == nil {
		return string(text), true
	}
	return unescaper.Replace(literal[1 : len(literal)-1]), true
}

func parseAs(literal string, schema *connect.Schema) (v connect.Value, ok bool) {
	switch t := schema.Type(); {
	case schema.Logical() >= connect.Date:
		v, ok = parseTemporal(literal, schema)
	case t <= connect.Int64:
		if n, err := strconv.ParseInt(literal, 10, 64); err == nil {
			v, err = codec.IntValue(t, n)
			ok = err == nil
		}
	case t <= connect.Float64:
		f, err := strconv.ParseFloat(literal, 64)
		v = codec.FloatValue(t, f)
		ok = err == nil
	case t == connect.Boolean:
		v = connect.BoolValue(literal == "true")
		ok = literal == "true" || literal == "false"
	case t == connect.String:
		var text string
		text, ok = unquote(literal)
		v = connect.StringValue(text)
	case t == connect.Bytes:
		v, ok = parseBytes(literal, schema)
	case t == connect.Struct:
		return parseStruct(literal, schema)
	}
	if !ok {
		return connect.Value{}, false
	}
	return v.As(schema), true
}

// parseTemporal takes any of the three layouts, since AppendLiteral chooses one by the value.
func parseTemporal(literal string, schema *connect.Schema) (connect.Value, bool) {
	v, n := new(Parser).temporal(literal)
	if n == 0 || n != len(literal) {
		return v, false
	}
	number := millis(v)
	if schema.Logical() == connect.Date {
		number /= millisPerDay
	}
	v, err := codec.IntValue(schema.Type(), number)
	return v, err == nil
}

func parseBytes(literal string, schema *connect.Schema) (connect.Value, bool) {
	isDecimal := schema.Logical() == connect.Decimal
	if text, ok := unquote(literal); ok {
		b, err := base64.StdEncoding.DecodeString(text)
		return connect.BytesValue(b), err == nil && (len(b) > 0 || !isDecimal)
	}
	n, ok := codec.ParseNumber(literal)
	if !ok || !isDecimal {
		return connect.Value{}, false
	}
	var builder codec.Builder
	builder.Begin(len(literal))
	b, err := builder.Decimal(n, schema.Scale())
	return connect.BytesValue(b), err == nil
}

func parseStruct(literal string, schema *connect.Schema) (connect.Value, bool) {
	var fields []connect.Value
	for _, f := range schema.Fields() {
		v, ok := ParseField(literal, f.Name, f.Schema)
		if !ok {
			return v, false
		}
		fields = append(fields, v)
	}
	return connect.StructValue(schema, fields), true
}
