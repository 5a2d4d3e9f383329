package generated

import (
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/test/connect/debezium"
	"barnabas/test/connect/generated/script"
)

// postgresForDebezium is PostgreSQL's dialect without the inputs that Debezium cannot read.
type postgresForDebezium struct {
	script.Dialect
	// config has the settings that change how values are represented.
	config map[string]string
}

var unreadArray = regexp.MustCompile(`^(lseg|line|path|polygon|circle|tsvector|price|code)\[`)

func (d postgresForDebezium) Type(r *script.Random, use script.Use) script.Type {
	for {
		t := d.Dialect.Type(r, use)
		switch {
		case unreadArray.MatchString(t.SQL):
			r.Avoid(script.DebeziumArray)
		case use == script.Key && t.SQL == "name":
			r.Avoid(script.DebeziumNameKey)
		default:
			return d.withReadableValues(t)
		}
	}
}

func (d postgresForDebezium) Retype(r *script.Random, from script.Type) (script.Type, bool) {
	to, found := d.Dialect.Retype(r, from)
	return d.withReadableValues(to), found
}

func (d postgresForDebezium) withReadableValues(t script.Type) script.Type {
	switch {
	case strings.HasPrefix(t.SQL, "interval"):
		t.Value = withFewerHours(t.Value)
		t.Default = withFewerHours(t.Default)
	case d.failsForUnchanged(t.SQL):
		t.Value = withoutLarge(t.Value)
	}
	return t
}

// failsForUnchanged reports whether Debezium's placeholder does not fit the schema of a type that has large values.
func (d postgresForDebezium) failsForUnchanged(sql string) bool {
	switch sql {
	case "double precision[]", "numeric[]", "timestamptz[]", "inet[]":
		return true
	case "numeric":
		return true // its placeholder fits a string, but the server first moves the row's small arrays and polygons out of line
	case "bytea":
		return d.config["binary.handling.mode"] == "base64"
	case "bytea[]":
		return d.config["binary.handling.mode"] != "bytes"
	}
	return false
}

// withFewerHours replaces the most hours that PostgreSQL accepts by the most that Debezium does.
func withFewerHours(value func(*script.Random) string) func(*script.Random) string {
	return func(r *script.Random) string {
		rest, found := strings.CutPrefix(value(r), "'2562047788:")
		if !found {
			return rest
		}
		r.Avoid(script.DebeziumInterval)
		return "'2147483647:" + rest
	}
}

// withoutLarge draws again while a value is one that the server stores out of line.
func withoutLarge(value func(*script.Random) string) func(*script.Random) string {
	return func(r *script.Random) string {
		text := value(r)
		for strings.HasPrefix(text, "(SELECT ") {
			r.Avoid(script.DebeziumUnchanged)
			text = value(r)
		}
		return text
	}
}

// placeholder is the default of unavailable.value.placeholder.
const placeholder = "__debezium_unavailable_value"

// toleratedOnPostgres is tolerated for PostgreSQL.
func toleratedOnPostgres(d difference) (script.Rule, bool) {
	isValue := slices.Contains(d.path, "payload")
	isAfter := isValue && d.op != "r" && slices.Contains(d.path, "after")
	unitsPerDay := 864e8
	if at(d.schema, "name") == "io.debezium.time.Time" {
		unitsPerDay = 864e5
	}
	switch {
	case isValue && d.op != "r" && (d.theirs == nil || d.theirs == "") && d.defines(`^name\b`):
		return script.DebeziumName, true
	case d.defines(`^interval`) && differsInNanoseconds(d.ours, d.theirs):
		return script.DebeziumNanoseconds, true
	case d.defines(`^numeric\(\d+,-2\)`) && d.differsInScale(d.ours, d.theirs):
		return script.DebeziumScale, true
	case isAfter && d.changesKey() && isPlaceholder(d.theirs) && d.isValueOfRow():
		return script.KeyChangeValue, true
	case d.defines(`^mood DEFAULT 'it''s "bad"'$`) && d.isDefault() && d.ours == `it's "bad"` && d.theirs == `it''s "bad"`:
		return script.DebeziumEnumDefault, true
	case d.defines(`^time(\(\d\))? DEFAULT '24:00:00'$`) && d.isDefault() && number(d.ours) == unitsPerDay && number(d.theirs) == unitsPerDay-1:
		return script.DebeziumMidnight, true
	case d.isDefault() && d.isRoundedDefault():
		return script.DebeziumCutDefault, true
	}
	return script.Rule{}, false
}

// differsInNanoseconds reports whether Debezium's interval is that of Barnabas once it is rounded to the server's microseconds.
func differsInNanoseconds(ours, theirs any) bool {
	text := fmt.Sprint(theirs)
	start := strings.LastIndex(text, "M") + 1
	seconds, err := strconv.ParseFloat(strings.TrimSuffix(text[start:], "S"), 64)
	return err == nil && ours == text[:start]+strconv.FormatFloat(math.Round(seconds*1e6)/1e6, 'f', -1, 64)+"S"
}

func TestIntervalMayDifferOnlyBelowAMicrosecond(t *testing.T) {
	const theirs = "P0Y9M-47DT-1H-35M-8.610365999S" // from Debezium 3.7.1
	for ours, want := range map[string]bool{"P0Y9M-47DT-1H-35M-8.610366S": true, "P0Y9M-47DT-1H-35M-8.610365S": false, "P0Y9M-47DT-1H-36M-8.610366S": false} {
		if got := differsInNanoseconds(ours, theirs); got != want {
			t.Errorf("%s: got %v, want %v", ours, got, want)
		}
	}
}

// differsInScale reports whether Debezium has the scale 2046 for -2, or the same number with that scale.
func (d difference) differsInScale(ours, theirs any) bool {
	if elements, isArray := ours.([]any); isArray {
		others, isArray := theirs.([]any)
		return isArray && slices.EqualFunc(elements, others, func(a, b any) bool { return a == b || d.differsInScale(a, b) })
	}
	if d.path[len(d.path)-1] == "scale" {
		return ours == "-2" && theirs == "2046"
	}
	if d.config["decimal.handling.mode"] == "string" {
		return theirs == fmt.Sprint(ours, ".", strings.Repeat("0", 2046))
	}
	a := unscaled(ours)
	b := unscaled(theirs)
	return a != nil && b != nil && a.String()+strings.Repeat("0", 2048) == b.String()
}

// unscaled decodes the bytes of a Decimal. It returns nil for anything else.
func unscaled(v any) *big.Int {
	text, _ := v.(string)
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) == 0 {
		return nil
	}
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n
}

// isPlaceholder knows the placeholder as text and as bytes, and its forms for arrays.
func isPlaceholder(v any) bool {
	const asBytes = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
	const asUUID = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
	text := fmt.Sprint(v)
	return slices.Contains([]string{placeholder, asBytes, "[" + placeholder + "]", "[" + asBytes + "]", "[" + asUUID + "]", fmt.Sprintf("%d", []byte(placeholder))}, text)
}

// oldKey returns the key that the row of an event had before, if the event is the second half of a key change.
func oldKey(e debezium.Event) *debezium.Typed {
	for _, h := range e.Headers {
		if h.Name == "__debezium.oldkey" {
			return h.Value
		}
	}
	return nil
}

func (d difference) changesKey() bool { return oldKey(d.comparison.theirs[d.index]) != nil }

// isValueOfRow reports whether Barnabas has a value that the table had: by Debezium's own events, that of the row before
// its key changed, or one that a row with the new key got later. Columns are not told apart, as they may have been renamed.
// Debezium has no event for the values that a migration converts to text, so those are read from the table.
func (d difference) isValueOfRow() bool {
	if text, isText := d.ours.(string); isText && slices.Contains(d.retyped, text) {
		return true
	}
	events := d.comparison.theirs
	has := func(e debezium.Event) bool {
		row, _ := at(payload(e.Value), "after").(map[string]any)
		for _, value := range row {
			if value != nil && reflect.DeepEqual(value, d.ours) {
				return true
			}
		}
		return false
	}
	for i := d.index; i < len(events); i++ {
		if d.tableOf(events[i]) == d.tableOf(events[d.index]) && keyValues(events[i].Key) == keyValues(events[d.index].Key) && d.rowHad(events[:i+1], has) {
			return true
		}
	}
	return false
}

// rowHad follows the row of the last event back to its first, and reports whether one of its events matches.
func (c *comparison) rowHad(events []debezium.Event, matches func(debezium.Event) bool) bool {
	last := events[len(events)-1]
	key := keyValues(last.Key)
	for _, e := range slices.Backward(events) {
		switch {
		case c.tableOf(e) != c.tableOf(last) || keyValues(e.Key) != key:
		case matches(e):
			return true
		case oldKey(e) != nil:
			key = keyValues(oldKey(e))
		case at(payload(e.Value), "op") == "c":
			return false
		}
	}
	return false
}

// tableOf returns the first name that the table of an event had.
func (c *comparison) tableOf(e debezium.Event) string {
	name, _ := at(payload(e.Value), "source", "table").(string)
	name = postgresDialect{}.Quote(name)
	for _, statement := range slices.Backward(c.ddl) {
		rest, found := strings.CutSuffix(statement, `" RENAME TO `+name)
		if found {
			name = strings.TrimPrefix(rest, "ALTER TABLE ") + `"`
		}
	}
	return name
}

// keyValues returns the values of a key in the order of its columns, without their names.
func keyValues(key *debezium.Typed) (text string) {
	if key == nil {
		return ""
	}
	names, _ := at(byName(key.Schema), "order").([]any)
	for _, name := range names {
		text += fmt.Sprintf("%v\x00", at(key.Payload, name.(string)))
	}
	return text
}

// isDefault reports whether a part is a schema's default, or in the old row of a delete, where the default stands for what the log omits.
func (d difference) isDefault() bool {
	return d.path[len(d.path)-1] == "default" || (d.op == "d" && slices.Contains(d.path, "before"))
}

// isRoundedDefault reports whether Barnabas has the value that the server stores for the default of a
// timestamptz(N), and Debezium the first N digits, or all if N is 0.
func (d difference) isRoundedDefault() bool {
	for _, m := range regexp.MustCompile(`(?m)^(timestamptz\((\d)\)) DEFAULT ('\d.*')$`).FindAllStringSubmatch(d.definitions, -1) {
		layout := "2006-01-02T15:04:05.999999Z"
		if digits := m[2][0] - '0'; digits > 0 {
			layout = "2006-01-02T15:04:05." + "000000"[:digits] + "Z"
		}
		matches := func(v any, sqlType string) bool {
			micros, err := strconv.ParseInt(d.selectValue("(extract(epoch FROM "+m[3]+"::"+sqlType+") * 1000000)::bigint"), 10, 64)
			return err == nil && strings.TrimPrefix(fmt.Sprint(v), "+") == time.UnixMicro(micros).UTC().Format(layout)
		}
		if matches(d.ours, m[1]) && matches(d.theirs, "timestamptz") {
			return true
		}
	}
	return false
}

var retypesToText = regexp.MustCompile(`^ALTER TABLE (".*") ALTER ".*" TYPE text USING (".*")::text$`)

// noteRetyped reads the values of a column that a statement has just converted to text.
func (p *pair) noteRetyped(statement string) {
	m := retypesToText.FindStringSubmatch(statement)
	if m == nil || p.session.postgres == nil {
		return
	}
	rows, err := p.session.query(p.t.Context(), "SELECT "+m[2]+" FROM "+m[1]+" WHERE "+m[2]+" IS NOT NULL")
	p.check(err)
	for _, row := range rows {
		p.retyped = append(p.retyped, string(row[0]))
	}
}
