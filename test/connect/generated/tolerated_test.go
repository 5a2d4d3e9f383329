package generated

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"barnabas/test/connect/generated/script"
)

// tolerated returns the rule that allows a difference from Debezium. TestCopyEqualsTheTable shows that
// the values of Barnabas are the right ones.
func tolerated(d difference) (script.Rule, bool) {
	if d.kind == "postgresql" {
		return toleratedOnPostgres(d)
	}
	isValue := slices.Contains(d.path, "payload")
	last := d.path[len(d.path)-1]
	switch {
	case d.op == "t" && last == "row":
		return script.DebeziumTruncateRow, true
	case isValue && d.isBefore1583():
		return script.DebeziumCalendar, true
	case d.defines(`^YEAR`) && d.ours == json.Number("0"):
		return script.DebeziumYearZero, true
	case isValue && d.op == "r" && d.defines(`^FLOAT`) && math.Abs(number(d.ours)-number(d.theirs)) <= 1e-5*math.Abs(number(d.ours)):
		return script.DebeziumFloat, true
	case d.defines(`^(BOOL|TINYINT\(1\))`) && (last == "type" || d.theirs == (d.ours != json.Number("0"))):
		return script.DebeziumBoolean, true
	case isValue && d.op == "r" && d.defines(`^TIMESTAMP\(`) && withoutZeros(d.ours) == withoutZeros(d.theirs):
		return script.DebeziumTimestampKey, true
	case isValue && d.op != "r" && d.defines(`\b(koi8u|dec8|hp8|armscii8|geostd8|keybcs2)`):
		return script.DebeziumCharset, true
	case isValue && d.op != "r" && strings.ReplaceAll(fmt.Sprint(d.ours), "\u0081", "\ufffd") == d.theirs:
		return script.DebeziumCharset, true
	case isValue && d.op != "r" && d.defines(`\butf(16|32)`) && d.ours == "\ufeff"+fmt.Sprint(d.theirs):
		return script.DebeziumByteOrderMark, true
	case isValue && d.op != "r" && d.defines(`^UUID`) && d.isShiftedUUID():
		return script.DebeziumUUID, true
	case !isValue && d.kind == "mariadb" && d.defines(`^JSON`) && d.ours == nil && (last == "name" || last == "version"):
		return script.DebeziumJSON, true
	case last == "default" && d.defines(`^TIMESTAMP\(`) && withoutZeros(d.ours) == withoutZeros(d.theirs):
		return script.DebeziumPadding, true
	case d.defines(`^(ENUM|SET)\(`) && d.differsInEscapes():
		return script.DebeziumEscapes, true
	case !isValue && last == "default" && d.ours == nil && d.defines(`DEFAULT (1\.0|2\.6|1e2|1e-1|' 12')$`):
		return script.UnknownDefault, true
	case !isValue && last == "default" && d.defines(unusualDefault):
		return script.DebeziumDefault, true
	}
	return toleratedInMySQL(d)
}

// differsInEscapes reports whether Debezium has the same text with the escapes of the statement, which it may have doubled.
func (d difference) differsInEscapes() bool {
	once := unescape.Replace(fmt.Sprint(d.theirs))
	return d.ours == once || d.ours == unescape.Replace(once)
}

var unescape = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `''`, `'`)

// unusualDefault matches the defaults that Debezium does not reduce to their value.
var unusualDefault = strings.Join([]string{
	`^(VAR)?BINARY.* DEFAULT `, `^UUID DEFAULT '`, `^BIT.* DEFAULT (TRUE|0x|0b|\d\d)`,
	`^(TIME|DATE|YEAR).* DEFAULT (\d+|'\d+'|'1:2:3'|'12:30'|.*/.*|.*T04.*|localtimestamp.*)$`,
	`DEFAULT (\(|0x|b')`, `DEFAULT .*(\\|''.|' '| '$)`,
}, "|")

// isShiftedUUID reports whether Debezium has moved the zero bytes at the end of a UUID to its start.
func (d difference) isShiftedUUID() bool {
	digits := func(v any) string { return strings.ReplaceAll(fmt.Sprint(v), "-", "") }
	shifted := digits(d.ours)
	for i := 0; i < 16 && strings.HasSuffix(shifted, "00"); i++ {
		shifted = "00" + strings.TrimSuffix(shifted, "00")
	}
	return shifted == digits(d.theirs)
}

// defines reports whether a definition of the column matches a pattern.
func (d difference) defines(pattern string) bool {
	return regexp.MustCompile("(?im)" + pattern).MatchString(d.definitions)
}

func (d difference) isBefore1583() bool {
	const days = -141349
	perDay, found := map[any]float64{"io.debezium.time.Date": 1, "io.debezium.time.Timestamp": 864e5, "io.debezium.time.MicroTimestamp": 864e8}[at(d.schema, "name")]
	return found && number(d.ours) < days*perDay
}

// number returns NaN for anything else.
func number(v any) float64 {
	text, _ := v.(json.Number)
	n, err := text.Float64()
	if err != nil {
		return math.NaN()
	}
	return n
}

// withoutZeros returns a timestamp without the zeros at the end of its fraction.
func withoutZeros(v any) string {
	whole, fraction, _ := strings.Cut(strings.TrimSuffix(fmt.Sprint(v), "Z"), ".")
	return whole + strings.TrimRight(fraction, "0")
}
