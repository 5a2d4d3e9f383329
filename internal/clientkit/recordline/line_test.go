package recordline

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"barnabas/client"
	"barnabas/internal/base/race"
	"barnabas/internal/base/textfile"
	"barnabas/internal/clientkit/recordtext"
)

func newDecoder(t testing.TB, format string) *recordtext.Decoder {
	d, err := recordtext.NewDecoder(NewFinder(nil), recordtext.Part{Format: format}, recordtext.Part{Format: format})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func newReader() *Reader {
	return &Reader{Topic: "t", Key: Choice{Schema: Auto}, Value: Choice{Schema: Auto}}
}

func lineOf(t testing.TB, format string, r *client.Record) string {
	return string(new(Writer).Append(nil, new(newDecoder(t, format).Candidate(t.Context(), r))))
}

func samples() []string {
	return []string{
		"", "plain", "null", `"quoted"`, "12", "Müller 😀", "a\tb\r\nc\\", "\x1b[2J", "\x7f", "\u009b2J", "\u202eabc", "\u2028", "\xff\xfe", "\uFEFF{}", "\uFFFD",
		`{"n":18446744073709551617,"f":1.10}`, `{"a": 1, "a": [true, null]}`, " {}\n", "{\n\t\"a\": \"\u009b\"\n}", `{"a":"\ud800"}`, `{"a":"\x"}`, `{"a":01}`, `[1,]`, `{} {}`,
		"{\"a\":\"\x7f\"}", "{\"a\":\"\xff\"}", strings.Repeat("[", 300) + strings.Repeat("]", 300), strings.Repeat("a", 31) + "\x7f", strings.Repeat("a", 20) + "\u0085" + strings.Repeat("a", 20),
		"\x81\xa1a\x01", "\x81\xa1a\xc4\x01\x00", "\x81\xa1a\xa1\x1b", "\xc0", "\x00\x00\x00\x07", "\x7f\xff\xff\xff\xff\xff\xff\xff", "\x00\x00\x00\x00\x01a",
	}
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, textfile.IsUnprintable)
}

func FuzzALineIsPrintableAndKeepsItsRecord(f *testing.F) {
	for _, data := range samples() {
		for format := range recordtext.Formats() {
			f.Add([]byte(data), uint8(format))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, choice uint8) {
		data = append([]byte{}, data...)
		format := recordtext.Formats()[int(choice)%len(recordtext.Formats())]
		r := &client.Record{Topic: "t", Timestamp: time.UnixMilli(7), Key: data, Value: data, Headers: []client.Header{{Key: string(data), Value: data}, {Key: "null"}}}
		line := lineOf(t, format, r)
		if !isPrintable(line) || !json.Valid([]byte(line)) || !IsWritten([]byte(line)) {
			t.Fatalf("the line is %q", line)
		}
		got, err := newReader().Record(t.Context(), []byte(line))
		want := client.ProducerRecord{Partition: new(int32(0)), Timestamp: r.Timestamp, Key: data, Value: data, Headers: r.Headers}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s gives %+v, %v", line, got, err)
		}
		if text := string(AppendText(nil, newDecoder(t, format).Value(t.Context(), r))); !isPrintable(strings.ReplaceAll(text, "\t", "")) {
			t.Errorf("the text is %q", text)
		}
	})
}

func FuzzContainersAreThoseOfTheStandardLibrary(f *testing.F) {
	for _, data := range samples() {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		start := bytes.TrimLeft(text, " \t\r\n")
		want := json.Valid(text) && utf8.Valid(text) && (start[0] == '{' || start[0] == '[')
		if deep := bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{")) > maxDepth; !deep && isContainer(text) != want {
			t.Errorf("%q: want %t", text, want)
		}
	})
}

func TestALineShowsJSONAsJSON(t *testing.T) {
	r := &client.Record{Topic: "t", Partition: 1, Offset: 2, Timestamp: time.UnixMilli(3), Value: []byte(`{"a": 1}`), Headers: []client.Header{{Key: "h", Value: []byte{255}}}}
	want := `{"topic":"t","partition":1,"offset":2,"timestamp":3,"key":null,"value":{"a": 1},"valueFormat":"json","valueRaw":"eyJhIjogMX0=","headers":[{"key":"h","value":"ff","valueFormat":"hex"}]}`
	if got := lineOf(t, "auto", r); got != want {
		t.Errorf("got %s", got)
	}
}

func TestAnEditOfALineWithRawBytesIsNotDropped(t *testing.T) {
	line := lineOf(t, "auto", &client.Record{Timestamp: time.UnixMilli(0), Value: []byte("{\n\"a\": 1}")})
	if r, err := newReader().Record(t.Context(), []byte(strings.Replace(line, `{"a":1}`, `{ "a" : 1 }`, 1))); err != nil || string(r.Value) != "{\n\"a\": 1}" {
		t.Errorf("other spacing gives %q, %v", r.Value, err)
	}
	if r, err := newReader().Record(t.Context(), []byte(strings.Replace(line, `"a":1`, `"a":2`, 1))); err != nil || string(r.Value) != `{"a":2}` {
		t.Errorf("an edit gives %q, %v", r.Value, err)
	}
}

func TestAWrongLineIsRefusedWithItsCause(t *testing.T) {
	for line, want := range map[string]string{
		`{"id":1}`:                              `no member "id"`,
		`{"key":"k"}`:                           `"value" is missing`,
		`null`:                                  `"value" is missing`,
		`[1]`:                                   "a record is a JSON object",
		`{`:                                     "jq -c",
		`{"value":1},`:                          "no comma",
		`{'value':1}`:                           "invalid JSON",
		`{"value":1,"headers":{"a":"b"}}`:       `"headers" is a list`,
		`{"value":1,"headers":["a"]}`:           `"headers" is a list`,
		`{"value":1,"headers":[{"value":"b"}]}`: "header 1: its name",
		`{"value":1,"timestamp":"today"}`:       "milliseconds",
		`{"value":1,"timestamp":1700000000000000000}`: "milliseconds",
		`{"value":"xy","valueFormat":"hex"}`:          "value: encoding/hex",
		`{"value":1,"valueFormat":"xml"}`:             `"xml" cannot be written`,
		`{"value":1,"valueSchemaId":4}`:               "no schema registry",
	} {
		if _, err := newReader().Record(t.Context(), []byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

// order is a record of the size and the kind that bench/commands reads.
func order() *client.Record {
	value := `{"orderId":100001,"customer":{"id":4711,"name":"Ada Lovelace","city":"London"},"items":[{"sku":"B-424242","quantity":2,"price":19.99}],` +
		`"status":"shipped","paid":true,"note":"leave at the front desk please"}`
	return &client.Record{Topic: "orders", Offset: 1_000_000, Timestamp: time.UnixMilli(1_800_000_000_000), Key: []byte("100001"), Value: []byte(value)}
}

func TestALineOfJSONNeedsNoAllocation(t *testing.T) {
	d := newDecoder(t, "auto")
	c := d.Candidate(t.Context(), order())
	var w Writer
	var line []byte
	if n := testing.AllocsPerRun(100, func() { line = w.Append(line[:0], &c) }); n > 0 && !race.Enabled {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkAppend(b *testing.B) {
	c := newDecoder(b, "auto").Candidate(b.Context(), order())
	var w Writer
	var line []byte
	for b.Loop() {
		line = w.Append(line[:0], &c)
	}
}
