package source

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/base/race"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/convert/extjson"
	"barnabas/serde"
)

func decoderOf(text []byte) *json.Decoder {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder
}

// test/connect/mongosource writes the recording from a real server and the Java connector.
func TestRecordsEqualTheRecordingOfJava(t *testing.T) {
	type typed struct{ Schema, Payload any }
	type record struct {
		Topic      string
		Key, Value *typed
	}
	converter := connectortest.New[connect.Converter](t, convert.Plugins(), "JsonConverter", map[string]string{"replace.null.with.default": "false"})
	encode := func(v connect.Value) (out *typed) {
		text, err := converter.Append(&serde.Site{}, []byte{}, v)
		check(t, err)
		if text != nil {
			check(t, decoderOf(text).Decode(&out))
		}
		return out
	}
	text, err := os.ReadFile("testdata/java.jsonl")
	check(t, err)
	cases := 0
	for lines := decoderOf(text); lines.More(); cases++ {
		var c struct {
			Name    string
			Config  map[string]string
			Events  []bson.Raw
			Records int
		}
		check(t, lines.Decode(&c))
		r := newRig(t)
		r.config = c.Config
		check(t, r.open("connection.uri=mongodb://127.0.0.1:1", "database=d", "startup.mode=latest"))
		r.oplog = c.Events
		check(t, r.drain())
		if len(r.task.Records) != c.Records {
			t.Fatalf("%s: %d records, and Java has %d", c.Name, len(r.task.Records), c.Records)
		}
		for i, ours := range r.task.Records {
			var want record
			check(t, lines.Decode(&want))
			if got := (record{Topic: ours.Topic, Key: encode(ours.Key), Value: encode(ours.Value)}); !reflect.DeepEqual(got, want) {
				t.Errorf("%s, record %d:\n got %s %v %v\nJava %s %v %v", c.Name, i, got.Topic, got.Key, got.Value, want.Topic, want.Key, want.Value)
			}
		}
	}
	if cases == 0 {
		t.Error("the recording is empty")
	}
}

func TestNumbersAreNotAlteredToFitASchema(t *testing.T) {
	for input, want := range map[string]string{
		`int 2.0`: "2", `int NumberDecimal("2.00")`: "2", `long NumberDecimal("1E+18")`: "1000000000000000000", `double NumberDecimal("0.1")`: "0.1", `float 3`: "3",
		`int 2.5`: "fraction", `int 2147483648`: "too large", `int new Date(1700000000000)`: "too large", `long 9.3e18`: "too large", `long NaN`: "fraction",
		`long NumberDecimal("0.5")`: "fraction", `long NumberDecimal("NaN")`: "fraction", `float 1e300`: "too large", `double NumberDecimal("1E+400")`: "too large",
		`int "2"`: "BSON type string", `int null`: "BSON type null",
	} {
		kind, value, _ := strings.Cut(input, " ")
		schema, err := parseSchema(`{"type":"record","name":"R","fields":[{"name":"n","type":"` + kind + `"}]}`)
		check(t, err)
		result, err := newEncoder(extjson.Format{}).encode(format{name: formatSchema, schema: schema}, parse(`{n: %s}`, value))
		switch n, _ := result.Get("n"); {
		case err != nil:
			if !strings.Contains(err.Error(), want) || want[0] <= '9' {
				t.Errorf("%s: got %v, want %s", input, err, want)
			}
		case kind == "int" || kind == "long":
			if fmt.Sprint(n.Int()) != want {
				t.Errorf("%s: got %d, want %s", input, n.Int(), want)
			}
		case fmt.Sprint(n.Float()) != want:
			t.Errorf("%s: got %v, want %s", input, n.Float(), want)
		}
	}
}

func TestMissingFieldsTakeTheirDefaults(t *testing.T) {
	schema, err := parseSchema(`{"type":"record","name":"R","fields":[{"name":"list","type":{"type":"array","items":["null","int"]},"default":[null]},
		{"name":"map","type":{"type":"map","values":"double"},"default":{"k":1.5}},
		{"name":"inner","type":{"type":"record","name":"I","fields":[{"name":"b","type":"boolean"}]},"default":{"b":true}}]}`)
	check(t, err)
	f := format{name: formatSchema, schema: schema}
	got, err := newEncoder(extjson.Format{}).encode(f, parse(`{}`))
	check(t, err)
	want, err := newEncoder(extjson.Format{}).encode(f, parse(`{list: [null], map: {k: 1.5}, inner: {b: true}}`))
	check(t, err)
	if !got.Equal(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestInferredSchemasAreSharedAndBounded(t *testing.T) {
	var f inferrer
	infer := func(text string, args ...any) *connect.Schema {
		schema, err := f.schema(parse(text, args...))
		check(t, err)
		return schema
	}
	first := infer(`{a: [1], b: NumberDecimal("1.0")}`)
	if infer(`{a: [2, 3], b: NumberDecimal("2.5")}`) != first || infer(`{a: [1, "x"], b: NumberDecimal("1.0")}`) == first || infer(`{a: [1], b: NumberDecimal("1")}`) == first {
		t.Error("documents must share a schema exactly if they have the same types")
	}
	for i := range 2 * maxInferred {
		infer(`{f%d: 1}`, i)
	}
	if len(f.schemas) > maxInferred {
		t.Errorf("%d schemas are kept", len(f.schemas))
	}
}

func TestEncodingAllocatesNothing(t *testing.T) {
	if race.Enabled {
		t.Skip("allocations are counted without the race detector")
	}
	event := parse(`{_id: {_data: "1"}, ns: {db: "d", coll: "c"}, fullDocument: {_id: ObjectId("65f000000000000000000001"), list: [1, 2], at: new Date(1)}}`)
	for _, f := range []format{{name: formatJSON}, {name: formatBSON}, {name: formatSchema}, {name: formatSchema, schema: defaultValueSchema()}} {
		e := newEncoder(extjson.Format{})
		if n := testing.AllocsPerRun(100, func() {
			e.reset()
			_, err := e.encode(f, event)
			check(t, err)
		}); n > 0 {
			t.Errorf("%+v: %v allocations", f, n)
		}
	}
}

// A document that is valid and has no infinite decimal fits its own inferred schema.
func FuzzEncode(f *testing.F) {
	f.Add([]byte(parse(`{a: [{b: null}, {b: "x"}, {b: 1}], c: [[], [NumberDecimal("1.5")]], d: BinData(2, "AA=="), e: Timestamp(1, 1)}`)))
	f.Add([]byte("\x08\x00\x00\x00\x03a\x00\x00"))
	f.Fuzz(func(t *testing.T, document []byte) {
		e := newEncoder(extjson.Format{})
		_, invalid := e.encode(format{name: formatJSON}, document)
		_, _ = e.encode(format{name: formatSchema, schema: defaultValueSchema()}, document) // it must not panic
		_, err := e.encode(format{name: formatSchema}, document)
		if invalid == nil && err != nil && !strings.Contains(err.Error(), "decimal") && !bytes.Contains(document, []byte(".")) {
			t.Error(err)
		}
		appendWithNamespaceLast(nil, document)
	})
}
