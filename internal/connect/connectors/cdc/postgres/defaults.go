package postgres

import (
	"math"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// defaultValue returns the default of a column's schema, or null. As in Debezium, only some
// types have one, and a default that a function computes appears as the type's zero.
func defaultValue(t *dataType, modifier int32, v mapping, expression string) connect.Value {
	supported := t.enum || (t.known && slices.Contains([]string{"bit", "varbit", "bool", "bpchar", "varchar", "text", "numeric", "float4", "float8",
		"int2", "int4", "int8", "json", "jsonb", "xml", "uuid", "date", "time", "timestamp", "timestamptz", "interval"}, t.name))
	if !supported || expression == "" || v.spec.Type == connect.Struct || strings.HasPrefix(expression, "NULL::") {
		return connect.Value{}
	}
	text, quoted := firstLiteral(expression)
	switch computed := isComputed(expression); {
	case t.enum && (computed || !slices.Contains(t.labels, text)):
		return connect.Value{}
	case computed && t.name == "uuid":
		text = "00000000-0000-0000-0000-000000000000"
	case computed && strings.HasPrefix(t.name, "json"):
		text = "{}"
	case computed:
		text = v.zero
	case !quoted:
		text = expression
	}
	value, err := v.parse(new(cdc.Scratch), []byte(text))
	if err != nil {
		return connect.Value{}
	}
	if t.name == "timestamptz" && modifier >= 0 {
		micros, _ := parseTimestamp([]byte(text)) // it has just been parsed
		return cdc.ZonedTimestamp(new(cdc.Scratch), roundTimestamp(micros, int(modifier)), int(modifier))
	}
	return value
}

// roundTimestamp rounds to a number of fractional digits as the server does when it stores a
// value: a half goes away from the start of the year 2000. The catalog has a default before that rounding.
func roundTimestamp(micros int64, digits int) int64 {
	if micros == cdc.Infinity || micros == cdc.MinusInfinity {
		return micros
	}
	const year2000 = 946_684_800_000_000
	unit := int64(math.Pow10(max(6-digits, 0)))
	half := unit / 2
	if micros < year2000 {
		half = -half
	}
	return year2000 + (micros-year2000+half)/unit*unit
}

// isComputed reports whether an expression begins with a call or is the current date or time.
func isComputed(expression string) bool {
	if slices.Contains([]string{"current_timestamp", "current_time", "current_date", "localtime", "localtimestamp"}, strings.ToLower(expression)) {
		return true
	}
	name, _, call := strings.Cut(strings.TrimPrefix(expression, "("), "(")
	return call && name != "" && strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789_.") == ""
}

func firstLiteral(expression string) (text string, found bool) {
	_, rest, found := strings.Cut(expression, "'")
	for found {
		var part string
		part, rest, _ = strings.Cut(rest, "'")
		text += part
		if !strings.HasPrefix(rest, "'") {
			break
		}
		text = text + "'"
		rest = rest[1:]
	}
	return text, found
}
