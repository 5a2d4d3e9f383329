package recordline

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

func TestStoredBytesAreInALineOnlyIfAToolCouldChangeThem(t *testing.T) {
	for text, want := range map[string]bool{
		`{"id":1,"price":19.99,"at":1798876800123456,"lat":52.520008000000004,"note":"ü\n"}`: false, `[-1,0,0.0001,9007199254740991]`: false,
		`{"id": 1}`: true, `[9007199254740993]`: true, `[1.0]`: true, `[1e2]`: true, `[-0]`: true, `[0.00001]`: true, `[0.10000000000000001]`: true,
		`["\u00fc"]`: true, `["\/"]`: true, `{"a":1,"a":2}`: true,
	} {
		line := lineOf(t, "auto", &client.Record{Key: []byte(text), Value: []byte(text)})
		if strings.Contains(line, "valueRaw") != want || !strings.Contains(line, "keyRaw") {
			t.Errorf("the line is %s", line)
		}
	}
}

func TestALineHasNoLoneSurrogate(t *testing.T) {
	line := lineOf(t, "auto", &client.Record{Value: []byte(`["\ud83d\ude00\\ud800\ud83d\n\ude00\ud83d"]`)})
	if want := `"value":["\ud83d\ude00\\ud800\ufffd\n\ufffd\ufffd"]`; !strings.Contains(line, want) {
		t.Errorf("the line is %s", line)
	}
}

func TestAnEditWinsAndAToolsSpellingDoesNot(t *testing.T) {
	const big, next, rounded = "12345678901234567891", "12345678901234567892", "12345678901234567000"
	const odd, even, undone = "9007199254740993", "9007199254740992", "as jq changes"
	for _, c := range []struct{ stored, shown, want, warning string }{
		// Equal as JSON.
		{stored: `{"id": 1, "a": "\u00fc"}`, shown: `{"a":"ü","id":1}`, want: `{"id": 1, "a": "\u00fc"}`},
		{stored: `{"a":1,"a":{"b":2.0}}`, shown: `{"a":{"b":2}}`, want: `{"a":1,"a":{"b":2.0}}`, warning: "2.0 to 2"},
		{stored: `{"p":10,"q":1.50}`, shown: `{"p":10.0,"q":1.50}`, want: `{"p":10,"q":1.50}`, warning: "10 to 10.0"},
		{stored: `[1.2345678901234567891e19]`, shown: `[` + big + `]`, want: `[1.2345678901234567891e19]`, warning: undone},
		{stored: `[-0,1.00,1e2,0.00001]`, shown: `[0,1.0,1E+2,1e-05]`, want: `[-0,1.00,1e2,0.00001]`},
		{stored: `[` + odd + `, ` + even + `]`, shown: `[` + odd + `,` + even + `]`, want: `[` + odd + `, ` + even + `]`},
		// Rounded from one stored number, as by jq 1.6 and JavaScript, by arithmetic in jq 1.7, and by printf.
		{stored: `[1e999,-0.0]`, shown: `[1.7976931348623157e+308,-0]`, want: `[1e999,-0.0]`, warning: "1e999 to"},
		{stored: `[` + big + `]`, shown: `[` + rounded + `]`, want: `[` + big + `]`, warning: undone},
		{stored: `[` + big + `]`, shown: `[1.2345678901234567e19]`, want: `[` + big + `]`, warning: undone},
		{stored: `[` + big + `]`, shown: `[12345678901234567168]`, want: `[` + big + `]`, warning: undone},
		{stored: `[0.100000000000000005]`, shown: `[0.10000000000000001]`, want: `[0.100000000000000005]`, warning: undone},
		{stored: `{"n":` + odd + `}`, shown: `{"n":` + even + `}`, want: `{"n":` + odd + `}`, warning: undone},
		{stored: `{"id":` + big + `,"p":1.50,"s":"a"}`, shown: `{"id":` + rounded + `,"p":1.5,"s":"b"}`, want: `{"id":` + big + `,"p":1.5,"s":"b"}`, warning: undone},
		{stored: `{"a":` + big + `,"b":` + big + `}`, shown: `{"moved":[` + rounded + `]}`, want: `{"moved":[` + big + `]}`, warning: undone},
		{stored: `[1000000000000000000,1]`, shown: `[1e+18,2]`, want: `[1000000000000000000,2]`},
		// Rounded from one of several.
		{stored: `{"ids":[` + odd + `,` + even + `]}`, shown: `{"ids":[` + even + `,` + even + `]}`, want: "error"},
		{stored: `[` + odd + `,` + even + `]`, shown: `[` + even + `]`, want: "error"},
		{stored: `[` + big + `,` + next + `]`, shown: `[` + rounded + `,` + rounded + `]`, want: "error"},
		{stored: `[` + big + `,` + next + `]`, shown: `[` + big + `,` + rounded + `]`, want: "error"},
		// Edited.
		{stored: `{"id": 1}`, shown: `{"id":2}`, want: `{"id":2}`},
		{stored: `{"id": 1}`, shown: `null`},
		{stored: `[ 1]`, shown: `[-1]`, want: `[-1]`},
		{stored: `[ 1]`, shown: `[10]`, want: `[10]`},
		{stored: `[ 1]`, shown: `["1"]`, want: `["1"]`},
		{stored: `{"a": 1}`, shown: `{"a":1,"b":0}`, want: `{"a":1,"b":0}`},
		{stored: `{"a":1.0,"b":2}`, shown: `{"a":2,"b":1}`, want: `{"a":2,"b":1}`},
		{stored: `[100000,1e18,1]`, shown: `[1e5,1000000000000000000,2]`, want: `[1e5,1000000000000000000,2]`},
		{stored: `[` + big + `]`, shown: `[` + next + `]`, want: `[` + next + `]`},
		{stored: `[1e99999999999999999998]`, shown: `[1e99999999999999999999]`, want: `[1e99999999999999999999]`},
		{stored: `[` + big + `,` + next + `]`, shown: `[` + big + `]`, want: `[` + big + `]`},
		{stored: `[` + odd + `,` + even + `]`, shown: `[` + even + `,` + odd + `]`, want: `[` + even + `,` + odd + `]`},
		{stored: `[` + odd + `]`, shown: `[` + odd + `,` + even + `]`, want: `[` + odd + `,` + even + `]`},
	} {
		for _, shown := range []string{c.shown, spaced(c.shown)} {
			var warnings string
			r := newReader()
			r.Warn = func(format string, args ...any) { warnings += fmt.Sprintf(format, args...) }
			got, err := r.Record(t.Context(), []byte(withRaw(`"valueFormat":"json","value":`+shown, c.stored)))
			if err != nil && strings.Contains(err.Error(), "after rounding") && strings.Contains(err.Error(), "remove valueRaw") {
				got.Value = []byte("error")
			}
			want := c.want
			if shown != c.shown && want != c.stored {
				want = spaced(want)
			}
			if string(got.Value) != want || (got.Value == nil) != (want == "") || !strings.Contains(warnings, c.warning) || (c.warning == "" && warnings != "") {
				t.Errorf("%s for %s: got %s, %v, and the warnings %q", shown, c.stored, got.Value, err, warnings)
			}
		}
	}
}

// spaced returns JSON as Python writes it. Its strings must have no comma or colon.
func spaced(text string) string { return strings.NewReplacer(",", ", ", ":", ": ").Replace(text) }

// throughDoubles returns integers as JavaScript prints them.
func throughDoubles(numbers []int64) (printed []int64) {
	for _, n := range numbers {
		rounded, _ := strconv.ParseInt(strconv.FormatFloat(float64(n), 'f', -1, 64), 10, 64)
		printed = append(printed, rounded)
	}
	return printed
}

// A user selects and reorders the numbers of a list, with a tool that may round them and may add spaces.
func TestALineIsWrittenAsItsUserMeantItOrFails(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	list := func(numbers []int64) string { return strings.ReplaceAll(fmt.Sprint(numbers), " ", ",") }
	failures := 0
	const lines = 3000
	for range lines {
		var stored, meant []int64
		for range 1 + random.IntN(4) {
			stored = append(stored, []int64{0, 1 << 53, -1 << 54, 1 << 60}[random.IntN(4)]+random.Int64N(6))
		}
		for range 1 + random.IntN(4) {
			meant = append(meant, stored[random.IntN(len(stored))])
		}
		shown := [][]int64{meant, throughDoubles(meant)}[random.IntN(2)]
		mayFail := slices.ContainsFunc(stored, func(a int64) bool {
			return !slices.Contains(shown, a) && slices.ContainsFunc(stored, func(b int64) bool { return a != b && float64(a) == float64(b) })
		})
		got, err := newReader().Record(t.Context(), []byte(withRaw(`"value":`+list(shown), list(stored))))
		wide, wideErr := newReader().Record(t.Context(), []byte(withRaw(`"value":`+spaced(list(shown)), list(stored))))
		switch {
		case (err == nil) != (wideErr == nil), string(got.Value) != strings.ReplaceAll(string(wide.Value), " ", ""):
			t.Fatalf("%v for %v gives %s, %v, but with spaces %s, %v", shown, stored, got.Value, err, wide.Value, wideErr)
		case err != nil && mayFail:
			failures++
		case string(got.Value) != list(meant):
			t.Fatalf("%v for %v gives %s, %v, want %v", shown, stored, got.Value, err, meant)
		}
	}
	if failures == 0 || failures > lines/2 {
		t.Errorf("%d of %d lines failed", failures, lines)
	}
}

func TestAnEditOfTheFormatWinsOverTheStoredBytes(t *testing.T) {
	line := lineOf(t, "auto", &client.Record{Timestamp: time.UnixMilli(0), Value: []byte(`{"a": 1}`)})
	if r, err := newReader().Record(t.Context(), []byte(strings.Replace(line, `"json"`, `"msgpack"`, 1))); err != nil || string(r.Value) != "\x81\xa1a\x01" {
		t.Errorf("got %q, %v", r.Value, err)
	}
}

// Go's encoder stands for the tools that sort members, escape more, and hold numbers as doubles.
func FuzzAKeyKeepsItsBytesThroughATool(f *testing.F) {
	for _, data := range append(samples(), `{"b":"<","a":[1.0,9007199254740993,1e-7]}`) {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		data = append([]byte{}, data...)
		var tree any
		if json.Unmarshal([]byte(lineOf(t, "auto", &client.Record{Timestamp: time.UnixMilli(0), Key: data})), &tree) != nil {
			return // a number is too large for that tool
		}
		respelled, err := json.Marshal(tree)
		if err != nil {
			t.Fatal(err)
		}
		got, err := newReader().Record(t.Context(), respelled)
		if _, ambiguous := errors.AsType[ambiguityError](err); !ambiguous && (err != nil || !bytes.Equal(got.Key, data)) {
			t.Errorf("%s gives %q, %v", respelled, got.Key, err)
		}
	})
}

func FuzzAnyLineIsReadOrRefused(f *testing.F) {
	f.Add([]byte(`{"value":{"a":[1.0],"a":[2,3]},"valueFormat":"json","valueRaw":"eyJhIjogMX0="}`))
	f.Add([]byte(`{"offset":1,"payload":"v","headers":["a",null]}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		if _, err := newReader().Record(t.Context(), line); err == nil && !json.Valid(line) {
			t.Errorf("%q is accepted", line)
		}
	})
}

func TestRecordsOfOtherToolsAreReadOrRefusedByName(t *testing.T) {
	const kcat = `{"topic":"t","partition":1,"offset":2,"tstype":"create","ts":3,"broker":1,"headers":["a","b","a",null],"key":"{\"id\": 1}","payload":null}`
	got, err := newReader().Record(t.Context(), []byte(kcat))
	want := client.ProducerRecord{Partition: new(int32(1)), Timestamp: time.UnixMilli(3), Key: []byte(`{"id": 1}`), Headers: []client.Header{{Key: "a", Value: []byte("b")}, {Key: "a"}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	const download = `{"partition":0,"offset":0,"timestamp":3,"key":"k","keyFormat":"text","value":"{\"a\":1}","valueFormat":"json","headers":[]`
	for line, want := range map[string]string{
		download + `,"problem":null}`:                                  `no member "problem"`,
		`{"offset":2,"key":"k","payload":{"a":1},"value_schema_id":1}`: "kcat has decoded",
	} {
		if _, err := newReader().Record(t.Context(), []byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", line, err)
		}
	}
	for line, want := range map[string]string{
		kcat: "kcat",
		`{"topic":"t","value":"v","timestamp":3,"partition":0,"offset":0}`: "rpk",
		`{"topic":"t","key":"k","timestamp":3,"partition":0,"offset":0}`:   "rpk",
		`{"Partition":0,"Offset":0,"Key":"k","Value":"v"}`:                 "similar tool",
		`{"key":"k","value":"v"}`:                                          "whole record",
		`{"Key":"k","Value":"v"}`:                                          "",
		`{"partition":"/dev/sda1","offset":2048,"value":93.5}`:             "",
		`{"partition":1,"offset":"left","value":3}`:                        "",
		`{"sensor":"a","partition":1,"offset":2,"value":3}`:                "",
		`{"topic":"t","partition":1,"offset":2,"timestamp":3}`:             "",
		`{"Offset":1,"Payload":"v"}`:                                       "",
		`{"offset":5,"value":7}`:                                           "",
	} {
		if got := Resemblance([]byte(line)); IsWritten([]byte(line)) || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s resembles %q", line, got)
		}
	}
}

func TestBinaryDataThatAToolHasReplacedGetsAWarning(t *testing.T) {
	for line, want := range map[string]bool{
		`{"offset":2,"payload":"a\ufffd"}`:                    true,
		`{"partition":0,"offset":2,"value":"a\uFFFD"}`:        true,
		`{"offset":2,"value":"a\ufffd","valueFormat":"text"}`: false,
	} {
		warned := false
		r := newReader()
		r.Warn = func(string, ...any) { warned = true }
		if _, err := r.Record(t.Context(), []byte(line)); err != nil || warned != want {
			t.Errorf("%s: %v, warned: %v", line, err, warned)
		}
	}
}
