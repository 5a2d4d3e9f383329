package recordline

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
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
	for _, c := range []struct{ stored, shown, want, warning string }{
		{stored: `{"id": 1, "a": "\u00fc"}`, shown: `{"a":"ü","id":1}`, want: `{"id": 1, "a": "\u00fc"}`},
		{stored: `{"id": 1}`, shown: `{"id":2}`, want: `{"id":2}`},
		{stored: `{"id": 1}`, shown: `null`},
		{stored: `{"a":1,"a":{"b":2.0}}`, shown: `{"a":{"b":2}}`, want: `{"a":1,"a":{"b":2.0}}`, warning: "2.0 to 2"},
		{stored: `[1e999,-0.0]`, shown: `[1.7976931348623157e+308,-0]`, want: `[1e999,-0.0]`, warning: "as jq changes"},
		{stored: `[` + big + `]`, shown: `[` + rounded + `]`, want: `[` + big + `]`, warning: "as jq changes"},
		{stored: `[` + big + `]`, shown: `[1.2345678901234567e19]`, want: `[` + big + `]`, warning: "as jq changes"},
		{stored: `[` + big + `]`, shown: `[12345678901234567892]`, want: `[12345678901234567892]`},
		{stored: `{"id":` + big + `,"p":1.50,"s":"a"}`, shown: `{"id":` + rounded + `,"p":1.5,"s":"b"}`, want: `{"id":` + big + `,"p":1.50,"s":"b"}`, warning: "as jq changes"},
		{stored: `{"id":` + big + `}`, shown: `{"moved":[` + rounded + `]}`, want: `{"moved":[` + big + `]}`, warning: "as jq changes"},
		{stored: `{"a":[` + big + `,12345678901234567892],"s":1}`, shown: `{"a":[` + rounded + `,` + rounded + `],"s":2}`, want: `{"a":[` + big + `,12345678901234567892],"s":2}`, warning: "as jq changes"},
		{stored: `[[` + big + `,"b"],[12345678901234567892,"a"]]`, shown: `[[` + rounded + `,"a"],[` + rounded + `,"b"]]`, want: "error"},
		{stored: `{"id":` + big + `,"child":{"id":12345678901234567892}}`, shown: `{"id":` + rounded + `}`, want: "error"},
		{stored: `{"p":10,"q":1.50}`, shown: `{"p":10.0,"q":1.50}`, want: `{"p":10.0,"q":1.50}`},
		{stored: `{"p":10.0,"q":1.50}`, shown: `{"p": 10, "q": 1.5}`, want: `{"p": 10, "q": 1.50}`},
		{stored: `{"n":9007199254740993}`, shown: `{"n": 9007199254740992}`, want: `{"n": 9007199254740992}`},
		{stored: `[` + big + `,12345678901234567892]`, shown: `[` + rounded + `]`, want: "error"},
		{stored: `[` + big + `,12345678901234567892]`, shown: `[` + big + `]`, want: `[` + big + `]`},
		{stored: `{"a":` + big + `,"b":` + big + `}`, shown: `{"c":` + rounded + `}`, want: `{"c":` + big + `}`, warning: "as jq changes"},
		{stored: `[{"a":` + big + `},{"a":` + next + `}]`, shown: `[{"a":` + rounded + `},{"a":` + rounded + `}]`, want: `[{"a":` + big + `},{"a":` + next + `}]`, warning: "as jq changes"},
		{stored: `[{"a":` + big + `,"b":1},{"a":` + next + `,"b":2}]`, shown: `[{"a":` + rounded + `,"b":2},{"a":` + rounded + `,"b":1}]`, want: "error"},
		{stored: `[` + big + `]`, shown: `[12345678901234567168]`, want: `[` + big + `]`, warning: "as jq changes"},
		{stored: `[1.2345678901234567891e19]`, shown: `[` + big + `]`, want: `[1.2345678901234567891e19]`, warning: "as jq changes"},
		{stored: `{"a":-0}`, shown: `{"a": 0}`, want: `{"a":-0}`},
		{stored: `{"a":1.00}`, shown: `{"a":1.0}`, want: `{"a":1.00}`},
		{stored: `{"a": 1}`, shown: `{"a":1,"b":0}`, want: `{"a":1,"b":0}`},
		{stored: `{"a":1.0,"b":2}`, shown: `{"a":2,"b":1}`, want: `{"a":2,"b":1}`},
	} {
		var warnings string
		r := newReader()
		r.Warn = func(format string, args ...any) { warnings += fmt.Sprintf(format, args...) }
		line := fmt.Sprintf(`{"value":%s,"valueFormat":"json","valueRaw":%q}`, c.shown, base64.StdEncoding.EncodeToString([]byte(c.stored)))
		got, err := r.Record(t.Context(), []byte(line))
		if err != nil {
			got.Value = []byte("error")
		}
		if string(got.Value) != c.want || (got.Value == nil) != (c.want == "") || !strings.Contains(warnings, c.warning) || (c.warning == "" && warnings != "") {
			t.Errorf("%+v: got %s, %v, and the warnings %q", c, got.Value, err, warnings)
		}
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
		if got, err := newReader().Record(t.Context(), respelled); err != nil || !bytes.Equal(got.Key, data) {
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
