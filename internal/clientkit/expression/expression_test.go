package expression

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"math/big"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// sample reuses one buffer for its key and value, as a decoder does.
type sample struct {
	kind       Kind
	key, value string
	buffer     []byte
}

func (s *sample) fill(text string) []byte {
	s.buffer = append(s.buffer[:0], text...)
	return s.buffer
}

func (s *sample) Key() (Kind, []byte)   { return Text, s.fill(s.key) }
func (s *sample) Value() (Kind, []byte) { return s.kind, s.fill(s.value) }
func (*sample) Typed() []int            { return nil }
func (*sample) Partition() int32        { return 3 }
func (*sample) Offset() int64           { return 9007199254740993 }
func (*sample) Timestamp() time.Time    { return time.Date(2026, 5, 4, 12, 30, 0, 0, time.UTC) }

func (*sample) Headers() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		_ = yield("source", []byte("web")) && yield("source", []byte("app")) && yield("retry-count", []byte("12")) &&
			yield("none", nil) && yield("binary", []byte{0, 0xff})
	}
}

const order = ` {"id": 9007199254740993, "unsigned": 18446744073709551615, "quoted": "9223372036854775807", "amount": 159.78,
	"exact": 12345678901234567.01, "tiny": -1E-400, "status": "new", "status": "paid", "n\u0061me": "M\u00fcller \ud83d\ude00", "note": null,
	"first name": "A", "at": "2026-05-04T12:00:00Z", "gift": false, "address": {"city": "Köln", "zip": "01067", "empty": {}},
	"items": [{"sku": "A-1", "count": 2, "price": 0.1}, {"sku": "B-2", "count": 1, "price": 0.2}], "grid": [[1, 2], []]} `

func evaluate(t testing.TB, source string, record *sample) (bool, error) {
	t.Helper()
	p, err := Compile(source)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	return p.Matches(record)
}

var trueOfOrder = []string{
	`value.status == "paid" && value.address.city == "Köln" && !value.gift`,
	`value.name == "Müller 😀" && value["first name"] == "A" && value.note == null && value.status != null`,
	`value.id == 9007199254740993 && value.id != 9007199254740992 && value.id > 9007199254740992.5 && value.id == offset`,
	`value.unsigned == 18446744073709551615u && value.unsigned > 18446744073709551614u && value.unsigned == 18446744073709551615.0`,
	`value.quoted == 9223372036854775807 && value.quoted > 9223372036854775806 && value.quoted + 1 == 9223372036854775808u`,
	`value.amount == 159.78 && value.amount == 159.780 && value.amount == 1.5978e2 && 159.78 >= value.amount && value.amount < 160`,
	`"é" != "" && value.exact == 12345678901234567.01 && value.exact < 12345678901234567.02`,
	`value.tiny < 0 && value.tiny > -0.000001 && - 1.5 < -.5 && 00.50 == 0.5 && -value.amount == -159.78 && -0.0 == 0 && 0e0 == 0`,
	`value.items[0].price + value.items[1].price == 0.3 && value.amount * 100 == 15978 && 1 / 8 == 0.125 && 7 % 4 == 3 && 1 / 3 < 0.34`,
	`int(value.amount) == 159 && string(value.amount) == "159.78" && double(value.quoted) > double("10") && int("7") == 7`,
	`value.items.exists(i, i.sku == "B-2" && i.price == 0.2) && value.items.all(i, i.count > 0) && value.items.exists_one(i, i.count == 2)`,
	`value.items.filter(i, i.count > 1).map(i, i.sku) == ["A-1"] && size(value.items) == 2 && value.grid == [[1.0, 2], []]`,
	`value.items.exists(value, value.sku == "A-1") && value.items[partition - 2].count == 1 && [1] + [2] == [1, 2]`,
	`value.amount in [1, 159.78] && "city" in value.address && !("x" in value.address) && value.address.exists(name, name == "zip")`,
	`has(value.note) && !has(value.missing) && size(value.address) == 3 && value.address.empty == {} && {key.k: 1}["x"] == 1`,
	`value.address == {"zip": "01067", "empty": {}, "city": "Köln"} && value.address.zip != 1067`,
	`value.name.startsWith("Mü") && value.name.contains("ll") && value.status.endsWith("id") && value.name.matches("(?i)^MÜ")`,
	`value.status == "paid" && key.k == "x" && value.gift == false`,
	`{true: 1}[value.amount > 1] == 1 && (value.amount > 1 ? value.address : value).city == "Köln"`,
	`headers.source == "app" && headers["retry-count"] > 3 && headers.none == null && headers.binary == b"\x00\xff" && !has(headers.x)`,
	`partition == 3 && timestamp > timestamp(value.at) && timestamp - timestamp(value.at) == duration("30m") && timestamp.getHours() == 12`,
	`timestampMs == 1777897800000 && type(value.id) == int && type(value.amount) == double && type(value.address) == map`,
	`value.missing == 1 || (value.gift ? 1 : 2) == 2`,
}

func TestConditionsOnFields(t *testing.T) {
	record := &sample{kind: Text, key: `{"k":"x"}`, value: order}
	for _, source := range trueOfOrder {
		for text, want := range map[string]bool{source: true, "!(" + source + ")": false} {
			if got, err := evaluate(t, text, record); got != want || err != nil {
				t.Errorf("%s: %v, %v", text, got, err)
			}
		}
	}
}

func TestValuesThatAreNoObjects(t *testing.T) {
	for source, record := range map[string]*sample{
		`value == null`:                   {kind: Null},
		`value == "12" && value == 12`:    {kind: Text, value: "12"},
		`value.startsWith("[INFO]")`:      {kind: Text, value: "[INFO] started"},
		`value[1] == 2`:                   {kind: Text, value: "\uFEFF[1,2]\r\n"},
		`value == "a\"b"`:                 {kind: JSON, value: `"a\"b"`},
		`value == -5`:                     {kind: JSON, value: "-5"},
		`value.contains(b"\xff") == true`: {kind: Binary, value: "{}\xff"},
	} {
		if got, err := evaluate(t, source, record); !got {
			t.Errorf("%s: false, %v", source, err)
		}
	}
}

func TestAFailureSaysWhy(t *testing.T) {
	for _, test := range []struct{ source, value, want string }{
		{`value.missing == 1`, order, `there is no field "missing"`},
		{`key.id == 1`, order, `there is no field "id" (the key is not JSON)`},
		{`value.a == 1`, `{"a":1,`, `there is no field "a" (the value is not JSON)`},
		{`has(value.a)`, `text`, `there is no field "a" (the value is not JSON)`},
		{`value.status > 5`, order, `a string cannot be compared with a number`},
		{`value.note < 5`, order, `null cannot be compared with a number`},
		{`value.amount.contains("1")`, order, `"contains" cannot be applied to a number and a string`},
		{`value.amount + "x" == 1`, order, `"+" cannot be applied to a number and a string`},
		{`value.amount % 2 == 1`, order, `"%" cannot be applied to a number and a number`},
		{`value.status`, order, `the result is a string, not true or false`},
		{`value.status && true`, order, `a condition is neither true nor false`},
		{`value.status.all(c, true)`, order, `a loop needs a list or a map`},
		{`value.items.sku == "A-1"`, order, `a list has no fields; use exists() or an index`},
		{`1 / (partition - 3) == 1`, order, `division by zero`},
		{`value.a + 1 > 0`, `{"a":1e999999999}`, `a number has too many digits to calculate with`},
	} {
		if got, err := evaluate(t, test.source, &sample{kind: Text, value: test.value}); got || err == nil || err.Error() != test.want {
			t.Errorf("%s: %v, %v; want %s", test.source, got, err, test.want)
		}
	}
}

func TestEveryFunctionTakesEveryTypeWithoutPanicking(t *testing.T) {
	operands := []string{"null", "true", "0", "1.5", `"a"`, `"2"`, "[1]", "value", "headers", "timestamp", `duration("1s")`, "int"}
	forms := []string{"-A", "!A", "A[B]", "A.all(x, B)", "A.map(x, B)", "{A: B}", "A ? B : B", "has(A.x)"}
	for operator := range strings.FieldsSeq("+ - * / % == < in ||") {
		forms = append(forms, "A "+operator+" B")
	}
	for name, arity := range arities {
		forms = append(forms, []string{name + "(A)", "A." + name + "(B)"}[arity-1])
	}
	record := &sample{kind: Text, value: `{"a":1}`}
	for _, form := range forms {
		seen := map[string]bool{}
		for i := range len(operands) * len(operands) {
			source := strings.NewReplacer("A", "("+operands[i/len(operands)]+")", "B", "("+operands[i%len(operands)]+")").Replace(form)
			if seen[source] {
				continue
			}
			seen[source] = true
			if p, err := Compile(source); err == nil {
				if matches, err := p.Matches(record); matches && err != nil {
					t.Errorf("%s is true with the error %v", source, err)
				}
			}
		}
	}
}

func TestExpressionsAreRefused(t *testing.T) {
	for source, want := range map[string]string{
		`value.a = 1`:                         "at column 9",
		`status == "paid"`:                    "Write value.status for a field",
		`env("HOME") == ""`:                   `there is no function "env"`,
		`timestamp.getHours("Asia/Tokyo")`:    "wrong number of arguments",
		`google.protobuf.Int64Value{value:1}`: "cannot be constructed",
		`key.matches(value)`:                  "must be a string in quotes",
		`key.matches("(")`:                    "not a regular expression",
		`key.matches("(a?){900}")`:            "too complex",
		`value[1.5]`:                          "an index is",
		strings.Repeat("1", 5000):             "longer than 4096 bytes",

		strings.Repeat("[", 40) + strings.Repeat("]", 40): "nested more than 32 levels",
	} {
		if _, err := Compile(source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: %v, want %s", source, err, want)
		}
	}
}

func TestAnEvaluationIsBoundedInWorkAndMemory(t *testing.T) {
	large := `{"text":"` + strings.Repeat("a", 1<<20) + `","list":[` + strings.Repeat("1,", 20_000) + `1]}`
	for name, test := range map[string]struct{ source, value string }{
		"nested loops":      {`value.list.all(a, value.list.filter(b, false) == []) || true`, large},
		"loops of literals": {strings.Repeat("[1,2,3,4,5,6,7,8,9].all(x, ", 12) + "true" + strings.Repeat(")", 12), "{}"},
		"doubled text":      {`[value.text]` + strings.Repeat(".map(s, s + s)", 25) + ` == []`, large},
		"doubled lists":     {`[[1]]` + strings.Repeat(".map(l, l + l + l + l)", 25) + ` == []`, "{}"},
		"shared lists":      {`[1]` + strings.Repeat(".map(l, [l, l, l, l])", 20) + `.all(l, l == l)`, "{}"},
		"repeated search":   {`[value.text].all(s, value.list.all(n, !s.contains("b")))`, large},
		"repeated hashing":  {`[value.text].all(s, value.list.all(n, size({s: n}) == 1))`, large},
		"arithmetic":        {`value.list.all(n, 1e300 / 7 * 1e-300 / 3 > 0)`, large},
		"pattern":           {`value.text.matches("(a?){40}b")`, large},
		"many elements":     {`size(value) > 0`, "[" + strings.Repeat("0,", 3<<20) + "0]"},
		"deep lists":        {`size(value) > 0`, strings.Repeat("[", 900) + large + strings.Repeat("]", 900)},
		"large value":       {`has(value.a)`, `{"a":"` + strings.Repeat("a", 17<<20) + `"}`},
	} {
		record := &sample{kind: Text, value: test.value, buffer: make([]byte, len(test.value))}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := evaluate(t, test.source, record)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTooCostly) || allocated > 4*maxCost {
			t.Errorf("%s: %v after allocating %d MiB", name, err, allocated>>20)
		}
	}
	if got, err := evaluate(t, `value.list.all(n, n == 1) && value.text.matches("^a+$")`, &sample{kind: Text, value: large}); !got {
		t.Errorf("an ordinary expression on a large record: %v", err)
	}
}

func TestAConstantEqualsOtherSpellingsOfItsValue(t *testing.T) {
	c, err := NewConstant([]byte(`{"id": 9007199254740993, "name": "ü"}`))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		`{"name":"\u00fc","id":9007199254740993.0}`: true,
		`{"name":"ü","id":9007199254740992}`:        false,
		`{"name":"ü","id":"9007199254740993"}`:      false,
		`{"name":"ü","id":9007199254740993,"x":1}`:  false,
	} {
		if got, err := c.Equals([]byte(text)); got != want || err != nil {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

func FuzzJSONIsReadAsTheStandardLibraryReadsIt(f *testing.F) {
	for _, seed := range []string{order, "", "-", "01", "1.", "1e", "[1,]", `{"a" 1}`, `{"a":1,}`, "nul", `"\ud83d\u0041\x"`, `"\ud83d\n"`, "\"12345678\t\"", "{} x"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) > maxJSONDepth {
			t.Skip("the libraries have different limits of depth")
		}
		c, err := NewConstant(text)
		if (err == nil) != json.Valid(text) {
			t.Fatalf("%q: %v", text, err)
		}
		if err != nil || !utf8.Valid(text) {
			return
		}
		var value any
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		decodeErr := decoder.Decode(&value)
		printed, printErr := json.Marshal(value)
		equal, err := c.Equals(printed)
		if err := errors.Join(decodeErr, printErr, err); err != nil || !equal {
			t.Fatalf("%q differs from %q: %v", text, printed, err)
		}
	})
}

func FuzzNumbersCompareAsRationals(f *testing.F) {
	for _, seed := range [][2]string{{"0", "-0.0e5"}, {"0.010", "1e-2"}, {"-10.5", "-1.05E+1"}, {"100", "99.999"}, {"-2", "-10"}, {"1.01", "1.1"}} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		var exact [2]*big.Rat
		for i, text := range []string{a, b} {
			if _, exponent, _ := strings.Cut(strings.ToLower(text), "e"); text == "" || numberPrefix(text) != text || len(exponent) > 4 {
				t.Skip()
			}
			exact[i], _ = new(big.Rat).SetString(text)
		}
		if got, ok := compareNumbers(numberOf(a), numberOf(b)); !ok || got != exact[0].Cmp(exact[1]) {
			t.Fatalf("%s and %s: %d", a, b, got)
		}
	})
}

func FuzzAFieldComparesAlikeOnEitherSide(f *testing.F) {
	for _, field := range []string{`1`, `-0.5e1`, `"1"`, `"\u0061"`, `"b"`, `null`, `{}`, `1,"b":2`, `}`} {
		for _, literal := range []string{`1`, `-5.0`, `"a"`, `"1"`} {
			f.Add(field, literal)
		}
	}
	f.Fuzz(func(t *testing.T, field, literal string) {
		if !json.Valid([]byte(literal)) {
			t.Skip()
		}
		record := &sample{kind: Text, value: `{"a":{"b":` + field + `}}`}
		for operator, mirrored := range map[string]string{"==": "==", "!=": "!=", "<": ">", "<=": ">=", ">": "<", ">=": "<="} {
			direct, err := Compile("value.a.b " + operator + literal)
			if err != nil {
				t.Skip()
			}
			got, gotErr := direct.Matches(record)
			want, wantErr := evaluate(t, literal+mirrored+" value.a.b", record)
			if got != want || (gotErr == nil) != (wantErr == nil) {
				t.Errorf("%s %s %s: %v, %v; want %v, %v", field, operator, literal, got, gotErr, want, wantErr)
			}
		}
	})
}

func FuzzAnExpressionGivesTheSameResultTwice(f *testing.F) {
	for _, source := range trueOfOrder {
		f.Add(source, order)
	}
	f.Fuzz(func(t *testing.T, source, value string) {
		p, err := Compile(source)
		if err != nil {
			return
		}
		record := &sample{kind: Text, key: `{"k":"x"}`, value: value}
		first, firstErr := p.Matches(record)
		second, secondErr := p.Matches(record)
		if firstErr == nil && secondErr == nil && first != second {
			t.Fatalf("%v, then %v", first, second)
		}
	})
}

func BenchmarkMatches(b *testing.B) {
	p, err := Compile(`value.status == "shipped" && value.amount > 100`)
	if err != nil {
		b.Fatal(err)
	}
	record := &sample{kind: Text, value: `{"id":123456789,"customer":"customer-4242","status":"shipped","amount":159.78,"currency":"EUR",` +
		`"address":{"city":"Berlin","zip":"10115"},"items":[{"sku":"A-1","count":2},{"sku":"B-22","count":1}]}`}
	b.ReportAllocs()
	for b.Loop() {
		if matches, err := p.Matches(record); !matches {
			b.Fatal(err)
		}
	}
}

func TestTimesAreReadAsTheConsoleShowsThem(t *testing.T) {
	record := &sample{kind: JSON, value: `{"at":"1969-12-31T23:59:59.999Z","day":"2026-05-04","local":"2026-05-04T12:30:00.000","word":"soon"}`}
	for _, source := range []string{
		`value.at == timestamp("1969-12-31T23:59:59.999Z") && timestamp("1970-01-01T00:59:59.999+01:00") == value.at`,
		`value.at != timestamp(0) && value.at < timestamp(0) && timestamp > value.day && value.at in [timestamp(value.at)]`,
		`timestamp(value.day) == timestamp("2026-05-04T00:00:00Z") && timestamp(value.local) == timestamp && value.local == timestamp`,
		`value.word != timestamp && timestamp >= "2026-05-04" && timestamp < "2026-05-05"`,
	} {
		if got, err := evaluate(t, source, record); !got {
			t.Errorf("%s: false, %v", source, err)
		}
	}
}

func TestAnEqualityThatCanNeverHoldIsReported(t *testing.T) {
	for source, want := range map[string]string{
		`value.at == -1`:                         "a string is never equal to a number",
		`headers.binary == 255`:                  "a string is never equal to a number",
		`value.gift == "false"`:                  "a bool is never equal to a string",
		`value.status == timestamp`:              "a string is never equal to a timestamp",
		`value.items.exists(i, i == "A-1")`:      "a map is never equal to a string",
		`value.status in [1, 2]`:                 "a string is never equal to a number",
		`value.status in [1, "new"]`:             "",
		`value.status in []`:                     "",
		`value.note == 1 || value.id == null`:    "",
		`value.quoted == 1 || value.grid == [1]`: "",
		`value.at == timestamp`:                  "",
	} {
		got, err := evaluate(t, source, &sample{kind: Text, value: order})
		if got || (err == nil) != (want == "") || (err != nil && err.Error() != want) {
			t.Errorf("%s: %v, %v; want %q", source, got, err, want)
		}
	}
	if got, err := evaluate(t, `value.at == 1 || value.status == "paid"`, &sample{kind: Text, value: order}); !got || err != nil {
		t.Errorf("a record that matches anyway: %v, %v", got, err)
	}
}

func TestALargePatternIsRefusedBeforeItIsExpanded(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := CompileRegexp("(" + strings.Repeat("ab", 1500) + "){1000}")
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 8<<20 {
		t.Errorf("%v after allocating %d MiB", err, allocated>>20)
	}
}

func TestAConditionOnADecodedRecordDoesNotMissSilently(t *testing.T) {
	record := &sample{kind: Text, value: `{"orderId":"42","m":{"9":"a","true":"b"},"raw":"\u00ff"}`}
	if got, err := evaluate(t, `9 in value.m && true in value.m && !(8 in value.m)`, record); !got || err != nil {
		t.Errorf("keys of a map: %v, %v", got, err)
	}
	for _, source := range []string{`has(value.order_id)`, `has(value.order_id) && value.order_id == 42`, `"order_id" in value`} {
		if got, err := evaluate(t, source, record); got || err == nil || !strings.Contains(err.Error(), `"orderId"`) {
			t.Errorf("%s: %v, %v", source, got, err)
		}
	}
	if got, err := evaluate(t, `has(value.other_id)`, record); got || err != nil {
		t.Errorf("a field that has no other spelling: %v, %v", got, err)
	}
	for _, source := range []string{`value.raw == b"\xff"`, `b"\xff" != key.a["b"]`, `value.raw in [b"\xff"]`, `value.raw.contains(b"\xff")`} {
		if _, err := Compile(source); err == nil {
			t.Errorf("%s is accepted", source)
		}
	}
}
