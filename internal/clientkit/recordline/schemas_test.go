package recordline

import (
	"encoding/base64"
	"fmt"
	"testing"

	"barnabas/internal/formats/registryclient"
)

func TestWhichSchemaEncodesALine(t *testing.T) {
	target := newRegistry(t, "t-value", orderV1, "t-value", orderV2, "names", textSchema)
	const plain, asAvro = `{"value":{"n":1}}`, `{"value":{"n":1},"valueFormat":"avro"}`
	for name, c := range map[string]struct {
		topic, schema, line string
		want                outcome
	}{
		"the latest of the topic":           {topic: "t", schema: Auto, line: plain, want: outcome{value: framed(2, "\x02")}},
		"the same for Avro":                 {topic: "t", schema: Auto, line: asAvro, want: outcome{value: framed(2, "\x02")}},
		"the line's":                        {topic: "t", schema: Auto, line: `{"value":{"n":1},"valueSchemaId":1}`, want: outcome{value: framed(1, "\x02")}},
		"the latest instead":                {topic: "t", schema: Latest, line: `{"value":{"n":1},"valueSchemaId":1}`, want: outcome{value: framed(2, "\x02")}},
		"an id":                             {topic: "t", schema: "1", line: plain, want: outcome{value: framed(1, "\x02")}},
		"an unknown id":                     {topic: "t", schema: "9", line: plain, want: outcome{err: "cannot read the schema"}},
		"a subject":                         {topic: "t", schema: "names", line: `{"value":"a"}`, want: outcome{value: framed(3, "\x02a")}},
		"a schema for stored JSON":          {topic: "t", schema: Auto, line: withRaw(`"value":{"n":1},"valueSchemaId":1`, `{"n": 1}`), want: outcome{value: framed(1, "\x02")}},
		"a schema for no stored bytes":      {topic: "t", schema: Auto, line: withRaw(`"value":{"n":1},"valueSchemaId":1`, ""), want: outcome{value: framed(1, "\x02")}},
		"another id for stored bytes":       {topic: "t", schema: Auto, line: withRaw(`"value":{"n":1},"valueSchemaId":2`, framed(1, "\x82\x00")), want: outcome{value: framed(2, "\x02")}},
		"none":                              {topic: "t", schema: None, line: asAvro, want: outcome{value: `{"n":1}`}},
		"a value that does not fit":         {topic: "t", schema: Auto, line: `{"value":{"n":"a"}}`, want: outcome{err: "does not fit schema 2"}},
		"none for JSON":                     {topic: "t", schema: Auto, line: `{"value":{"n":1},"valueFormat":"json"}`, want: outcome{value: `{"n":1}`, warnings: []string{"The subject t-value exists"}}},
		"none for a key":                    {topic: "t", schema: Auto, line: `{"key":"k","keyFormat":"text","value":null}`},
		"a tombstone for long stored bytes": {topic: "t", schema: Auto, line: withRaw(`"value":null,"valueSchemaId":9`, framed(9, "a long record"))},
		"a topic without one":               {topic: "u", schema: Auto, line: plain, want: outcome{value: `{"n":1}`}},
		"the same for JSON":                 {topic: "u", schema: Auto, line: `{"value":{"n":1},"valueFormat":"json"}`, want: outcome{value: `{"n":1}`}},
		"the same, but for Avro":            {topic: "u", schema: Auto, line: asAvro, want: outcome{err: "the subject u-value does not exist"}},
		"the same for JSON Schema":          {topic: "u", schema: Auto, line: `{"value":1,"valueFormat":"jsonschema"}`, want: outcome{err: "does not exist"}},
		"the same, but with a message":      {topic: "u", schema: Auto, line: `{"value":1,"valueMessage":"Order"}`, want: outcome{err: "does not exist"}},
		"the same for Protobuf":             {topic: "u", schema: Auto, line: `{"value":1,"valueFormat":"protobuf","valueMessage":"Order"}`, want: outcome{err: "--proto"}},
		"bytes with a known id":             {topic: "t", schema: Auto, line: `{"value":"000000000102","valueFormat":"hex"}`, want: outcome{value: framed(1, "\x02")}},
		"bytes with an unknown id":          {topic: "t", schema: Auto, line: `{"value":"000000000902","valueFormat":"hex"}`, want: outcome{err: "first run barnabas schema copy"}},
		"the same from another topic":       {topic: "t", schema: Auto, line: `{"topic":"u","value":"000000000902","valueFormat":"hex"}`, want: outcome{value: framed(9, "\x02"), warnings: []string{"registry lacks"}}},
		"the same with none":                {topic: "t", schema: None, line: `{"value":"000000000902","valueFormat":"hex"}`, want: outcome{value: framed(9, "\x02")}},
		"the same without a subject":        {topic: "u", schema: Auto, line: `{"value":"000000000902","valueFormat":"hex"}`, want: outcome{value: framed(9, "\x02")}},
		"bytes that may be an integer":      {topic: "t", schema: Auto, line: `{"value":"0000000009616263","valueFormat":"hex"}`, want: outcome{value: framed(9, "abc"), warnings: []string{"The subject t-value exists"}}},
		"the latest for hex":                {topic: "t", schema: Latest, line: `{"value":"ff","valueFormat":"hex"}`, want: outcome{err: "it is binary, so --schema"}},
		"the latest for base64":             {topic: "t", schema: Latest, line: `{"value":"/w==","valueFormat":"base64"}`, want: outcome{err: "it is binary"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.check(t, &Reader{Topic: c.topic, Registry: target.Client, Key: Choice{Schema: Auto}, Value: Choice{Schema: c.schema}}, c.line)
		})
	}
}

func TestARegistryThatDeniesTheSubjectDoesNotMakeAValuePlain(t *testing.T) {
	target := newRegistry(t, "t-value", orderV1)
	target.deny("/t-value/")
	r := newReader()
	r.Registry = target.Client
	outcome{err: "cannot read the subject t-value"}.check(t, r, `{"value":{"n":1}}`)
}

func TestAllLinesGetTheSameLatestSchema(t *testing.T) {
	target := newRegistry(t, "t-value", orderV1)
	r := newReader()
	r.Registry = target.Client
	outcome{value: framed(1, "\x02")}.check(t, r, `{"value":{"n":1}}`)
	_, _, err := target.Add(t.Context(), "t-value", registryclient.Definition{Text: orderV2}, false)
	check(t, err)
	outcome{value: framed(1, "\x02")}.check(t, r, `{"value":{"n":1}}`)
}

func TestTypedTextNeedsNoQuotesForASchemaOfAString(t *testing.T) {
	target := newRegistry(t, "t-value", textSchema)
	r := newReader()
	r.Registry = target.Client
	for text, want := range map[string]string{`a`: framed(1, "\x02a"), `"a"`: framed(1, "\x02a"), `{"a":1}`: ""} {
		if got, err := r.Text(t.Context(), registryclient.Place{}, []byte(text)); (err != nil) != (want == "") || (err == nil && string(got) != want) {
			t.Errorf("%s gives %q, %v", text, got, err)
		}
	}
	if got, err := r.Text(t.Context(), registryclient.Place{Key: true}, []byte("k")); string(got) != "k" || err != nil {
		t.Errorf("a key without a schema is %q, %v", got, err)
	}
}

func TestTheSummaryNamesHowTheValuesWereEncoded(t *testing.T) {
	target := newRegistry(t, "a", orderV1, "a", orderV2)
	const first, other, plain = `{"key":"k","value":{"n":1},"valueSchemaId":1}`, `{"value":{"n":1},"valueSchemaId":2}`, `{"value":1}`
	for want, lines := range map[string][]string{
		"as avro with schema 1":               {first, first},
		"with several schemas":                {first, other, first},
		"some with a schema and some without": {first, plain},
		"without a schema":                    {plain, `{"value":1,"valueFormat":"msgpack"}`},
	} {
		r := newReader()
		r.Registry = target.Client
		for _, line := range lines {
			_, err := r.Record(t.Context(), []byte(line))
			check(t, err)
		}
		if got := r.Encoding(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// withRaw returns a line with some members for the value, and its stored bytes.
func withRaw(members, stored string) string {
	return fmt.Sprintf(`{%s,"valueRaw":%q}`, members, base64.StdEncoding.EncodeToString([]byte(stored)))
}

func TestProtobufWithoutASchemaIDNeedsItsDefinitions(t *testing.T) {
	definitions, err := ReadDefinitions([]string{directoryWith(t, map[string]string{"a.proto": "message Order { int32 n = 1; } message Item { int32 m = 1; int32 n = 2; }"})})
	check(t, err)
	const shown, padded = `"value":{"n":1},"valueFormat":"protobuf","valueMessage":"Order"`, "\x08\x81\x00"
	for name, c := range map[string]struct {
		line, message string
		want          outcome
	}{
		"the line's message":   {line: "{" + shown + "}", want: outcome{value: "\x08\x01"}},
		"the user's":           {line: `{"value":{"n":1}}`, message: "Item", want: outcome{value: "\x10\x01"}},
		"no message":           {line: `{"value":{"n":1}}`, want: outcome{value: `{"n":1}`}},
		"another format":       {line: `{"value":{"n":1},"valueFormat":"json"}`, message: "Item", want: outcome{value: `{"n":1}`}},
		"stored bytes":         {line: withRaw(shown, padded), want: outcome{value: padded}},
		"as another message":   {line: withRaw(shown, padded), message: "Item", want: outcome{value: "\x10\x01", warnings: []string{"encoded again"}}},
		"stored JSON, renamed": {line: withRaw(`"value":{"n":1},"valueFormat":"protobuf"`, `{"n": 1}`), message: "Order", want: outcome{value: "\x08\x01"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.check(t, &Reader{Definitions: definitions, Value: Choice{Schema: Auto, Message: c.message}}, c.line)
		})
	}
	outcome{err: "name its definitions with --proto"}.check(t, newReader(), withRaw(shown, padded))
	outcome{value: `{"n":1}`}.check(t, &Reader{Value: Choice{Schema: None}}, withRaw(shown, padded))
	outcome{value: `[1234567890123456]`, warnings: []string{"may have rounded them"}}.check(t, &Reader{Value: Choice{Schema: None}},
		withRaw(`"value":[1234567890123456],"valueFormat":"protobuf"`, padded))
}

func TestALineWithoutASchemaGivesTheBytesOfItsFormat(t *testing.T) {
	for line, want := range map[string]outcome{
		`{"value":"a"}`:                                       {value: "a"},
		`{"value":"a","valueFormat":"json"}`:                  {value: `"a"`},
		`{"value":[1],"valueFormat":"text"}`:                  {value: `[1]`},
		`{"value":"YQ==","valueFormat":"base64"}`:             {value: "a"},
		`{"value":1,"valueFormat":"base64"}`:                  {err: "needs a string"},
		`{"value":1,"valueFormat":"hex"}`:                     {err: "needs a string"},
		`{"value":1.5,"valueFormat":"integer"}`:               {err: "needs an integer"},
		`{"value":"a","valueFormat":"xml"}`:                   {err: "cannot be written"},
		`{"value":1,"timestamp":-1}`:                          {value: "1"},
		`{"value":1,"timestamp":-2}`:                          {err: "not in milliseconds"},
		`{"value":"\ufffd"}`:                                  {value: "\ufffd"},
		`{"value":"\ufffd","offset":1,"keyFormat":"text"}`:    {value: "\ufffd"},
		`{"value":"a","offset":1}`:                            {value: "a"},
		`{"payload":"` + "\ufffd" + `","offset":1}`:           {value: "\ufffd", warnings: []string{"U+FFFD"}},
		`{"payload":"a","offset":1,"headers":["a"]}`:          {err: "other types"},
		`{"payload":"a","offset":"1"}`:                        {err: "other types"},
		`{"value":1,"headers":[{"key":1,"keyFormat":"hex"}]}`: {err: "needs a string"},
		`{"value":1,"headers":[{"key":"a","valueFormat":1}]}`: {err: "cannot be the JSON number"},
		`{"value":1,"valueRaw":"?"}`:                          {err: "not base64"},

		withRaw(`"value":{"a":1}`, `{"a": 1}`):                    {value: `{"a": 1}`},
		withRaw(`"value":"\ufffd"`, "\xff"):                       {value: "\ufffd"},
		withRaw(`"value":"a\ufffd","valueFormat":"text"`, "\xff"): {value: "a\ufffd", warnings: []string{"not UTF-8"}},
		withRaw(`"value":"b","valueFormat":"text"`, "a"):          {value: "b"},
		withRaw(`"value":"a","valueFormat":"json"`, "a"):          {value: `"a"`},
		withRaw(`"value":"ff","valueFormat":"hex"`, "\xff"):       {value: "\xff"},
		withRaw(`"value":"61","valueFormat":"hex"`, "61"):         {value: "a"},
		withRaw(`"value":null,"valueFormat":"text"`, "a"):         {},
		withRaw(`"value":null,"valueFormat":"msgpack"`, "\xc0"):   {value: "\xc0"},
		withRaw(`"value":null,"valueFormat":"msgpack"`, "\x01"):   {},
		withRaw(`"value":1,"valueFormat":"msgpack"`, "\xc1"):      {err: "valueRaw"},
		`{"value":null,"valueFormat":"msgpack"}`:                  {},
		`{"value":null,"keyFormat":"msgpack","keyRaw":"wA=="}`:    {},
	} {
		if got := want.check(t, newReader(), line); want.err == "" && (got.Value == nil) != (want.value == "") {
			t.Errorf("%s: the value is %#v", line, got.Value)
		}
	}
}

func TestUndecodedDataThatBeginsLikeASchemaIDGetsAWarningInACopy(t *testing.T) {
	for data, want := range map[string][]string{framed(1, "a"): {"begin like a schema id"}, framed(1, "abc"): nil, "plain": nil} {
		line := fmt.Sprintf(`{"value":"%x","valueFormat":"hex"}`, data)
		r := newReader()
		outcome{value: data}.check(t, r, line)
		r.Source = registryclient.New(registryclient.Config{})
		outcome{value: data, warnings: want}.check(t, r, line)
	}
}

func TestWhichJSONIsTakenForAWrittenLine(t *testing.T) {
	for line, want := range map[string]bool{
		`{"value":1,"valueFormat":"json"}`:    true,
		`{"value":null,"keyFormat":"text"}`:   true,
		`{"value":1,"offset":2,"headers":[]}`: true,
		`{"value":1,"headers":[]}`:            false,
	} {
		if IsWritten([]byte(line)) != want || (!want && Resemblance([]byte(line)) == "") {
			t.Errorf("%s: want %t", line, want)
		}
	}
}
