package registry_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"

	"barnabas/kafkatest/registrytest"
	"barnabas/serde/registry"
)

const (
	createdType = `{"type":"record","name":"Created","fields":[{"name":"id","type":"string"}]}`
	deletedType = `{"type":"record","name":"Deleted","fields":[{"name":"id","type":"string"}]}`
	paidType    = `{"type":"record","name":"Paid","fields":[{"name":"id","type":"string"},{"name":"amount","type":"long"}]}`
	dayOrTime   = `[{"type":"int","logicalType":"date"},{"type":"long","logicalType":"timestamp-millis"}]`
	textOrEnum  = `["string",{"type":"enum","name":"E","symbols":["A"]}]`
	events      = `[` + createdType + `,` + paidType + `]`
)

type object = map[string]any

func recordOf(fieldType string, more ...string) string {
	return `{"type":"record","name":"X","fields":[{"name":"f","type":` + fieldType + `}` + strings.Join(more, "") + `]}`
}

// registerAvro registers a schema for the values of a topic, and returns the prefix of its records.
func registerAvro(t *testing.T, url, topic, schema string) []byte {
	t.Helper()
	body := must(json.Marshal(object{"schema": schema}))
	response := must(http.Post(url+"/subjects/"+topic+"-value/versions", "application/json", bytes.NewReader(body)))
	var result struct{ ID byte }
	wantEqual(t, json.NewDecoder(response.Body).Decode(&result), nil)
	wantEqual(t, response.Body.Close(), nil)
	wantEqual(t, response.StatusCode, http.StatusOK)
	return []byte{0, 0, 0, 0, result.ID}
}

func TestAvroUnionKeepsItsBranchOrSaysSo(t *testing.T) {
	var logged bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	url := registrytest.Start(t)
	c := clientOf(t, url)
	latest := registry.GenericAvro(clientOf(t, url, "use.latest.version=true"))
	for name, test := range map[string]struct {
		union, payload string
		ambiguous      bool
	}{
		"larger-record":  {union: events, payload: "\x02\x02A\x54"},
		"smaller-record": {union: events, payload: "\x00\x02A"},
		"in-array":       {union: `["null",{"type":"array","items":` + events + `}]`, payload: "\x02\x04\x02\x02A\x54\x00\x02B\x00"},
		"in-map":         {union: `{"type":"map","values":` + events + `}`, payload: "\x02\x02k\x02\x02A\x54\x00"},
		"defaults":       {union: `[` + strings.Replace(paidType, `"long"`, `"long","default":0`, 1) + `,` + createdType + `]`, payload: "\x02\x02A"},
		"map":            {union: `[` + createdType + `,{"type":"map","values":"string"}]`, payload: "\x02\x02\x02k\x02v\x00"},
		"field-type":     {union: `[` + strings.Replace(createdType, "string", "float", 1) + `,` + strings.Replace(deletedType, "string", "double", 1) + `]`, payload: "\x02\x00\x00\x00\x00\x00\x00\xf0\x3f"},
		"timestamp":      {union: dayOrTime, payload: "\x02\x54"},
		"time-of-day":    {union: `[{"type":"int","logicalType":"time-millis"},"long"]`, payload: "\x00\x54"},
		"null":           {union: `["int","null","string"]`, payload: "\x02"},
		"text":           {union: textOrEnum, payload: "\x00\x02B"},
		"symbol":         {union: textOrEnum, payload: "\x02\x00", ambiguous: true},
		"midnight":       {union: dayOrTime, payload: "\x02\x00", ambiguous: true},
		"fixed":          {union: `["bytes",{"type":"fixed","name":"F","size":1}]`, payload: "\x02x", ambiguous: true},
		"equal-records":  {union: `[` + createdType + `,` + deletedType + `]`, payload: "\x02\x02A", ambiguous: true},
	} {
		t.Run(name, func(t *testing.T) {
			data := append(registerAvro(t, url, name, recordOf(test.union)), test.payload...)
			check := func(out []byte, err error) {
				t.Helper()
				wantEqual(t, err, nil)
				wantEqual(t, strings.Contains(logged.String(), "name one"), test.ambiguous)
				logged.Reset()
				if test.ambiguous {
					wantEqual(t, out[5], 0) // the first branch, as 0.2 writes it
					return
				}
				wantEqual(t, out, data)
			}
			maps := must(registry.Avro[object](t.Context(), c, recordOf(test.union)))
			check(maps.Append(site(name), nil, must(maps.Decode(site(name), data))))
			type holder struct {
				F any `avro:"f"`
			}
			structs := must(registry.Avro[holder](t.Context(), c, recordOf(test.union)))
			check(structs.Append(site(name), nil, must(structs.Decode(site(name), data))))

			generic := registry.GenericAvro(c)
			value := must(generic.Decode(site(name), data))
			prefix := registerAvro(t, url, name+"-new", recordOf(test.union, `,{"name":"n","type":"int","default":1}`))
			wantEqual(t, must(latest.Append(site(name+"-new"), nil, value)), append(prefix, test.payload+"\x02"...))
			var bare, fields object
			wantEqual(t, value.Decode(&bare), nil)
			if _, err := value.Schema().NewValue(bare); test.ambiguous {
				wantError(t, err, "name one", false)
			}
			wantEqual(t, value.DecodeTagged(&fields), nil)
			wantEqual(t, must(generic.Append(site(name), nil, must(value.Schema().NewValue(fields)))), data)
		})
	}
}

// Values that were written without loss keep the encoding of the Avro library.
func TestAvroUnionKeepsTheChoicesThatLoseNothing(t *testing.T) {
	c := clientOf(t, registrytest.Start(t))
	type base struct {
		F string `avro:"f"`
	}
	type options struct {
		*base
		N      int `avro:"n,omitzero"`
		Nested struct {
			M int `avro:"m,omitzero"`
		} `avro:",inline"`
	}
	type named struct {
		base `avro:"b"`
		F    int `avro:"f"`
	}
	const more = `,{"name":"n","type":"int","default":7},{"name":"m","type":["null","int","string"]}`
	now := time.Unix(1e9, 123456789)
	for i, test := range []struct {
		schema string
		value  any
	}{
		{schema: `["int","long"]`, value: 1},
		{schema: `["string","int","double"]`, value: 1},
		{schema: `["float","double"]`, value: 0.5},
		{schema: `["string","long","double"]`, value: json.Number("1")},
		{schema: `["null","string","bytes"]`, value: []byte(nil)},
		{schema: `[{"type":"array","items":"int"},"bytes"]`, value: []byte{1}},
		{schema: `[{"type":"long","logicalType":"timestamp-millis"},"string"]`, value: now},
		{schema: dayOrTime, value: object{"long.timestamp-millis": now}},
		{schema: events, value: object{"Created": object{"id": "A"}}},
		{schema: `["long",{"type":"map","values":"string"}]`, value: object{"long": "x"}},
		{schema: recordOf(textOrEnum, more), value: options{base: &base{F: "A"}}},
		{schema: recordOf(`["long","string"]`, `,{"name":"b","type":{"type":"record","name":"B","fields":[{"name":"f","type":"string"}]}}`), value: &named{base: base{F: "x"}, F: 1}},
		{schema: recordOf(`["long","string"]`, `,{"name":"n","type":"null"}`), value: object{"f": 1, "n": nil}},
		{schema: recordOf(textOrEnum, more), value: &options{N: 1}},
		{schema: recordOf(textOrEnum, `,{"name":"n","type":["null","int"]}`), value: object{"f": "B", "extra": 1}},
	} {
		got, err := must(registry.Avro[any](t.Context(), c, test.schema)).Append(site(string(rune('a'+i))), nil, test.value)
		if want := must(avro.MustParse(test.schema).Encode(test.value)); err != nil || !bytes.Equal(got[5:], want) {
			t.Errorf("%v as %s: got %x (%v), want %x", test.value, test.schema, got, err, want)
		}
	}
}

func TestAvroUnionOfStructsAndBadValues(t *testing.T) {
	c := clientOf(t, registrytest.Start(t))
	type Deleted struct {
		ID string `avro:"id"`
	}
	type payment struct {
		ID     string `avro:"id"`
		Amount int    `avro:"amount"`
	}
	s := must(registry.Avro[any](t.Context(), c, `[`+createdType+`,`+deletedType+`,`+paidType+`,{"type":"record","name":"Empty","fields":[]}]`))
	wantEqual(t, string(must(s.Append(site("a"), nil, Deleted{ID: "A"}))[5:]), "\x02\x02A")
	wantEqual(t, string(must(s.Append(site("a"), nil, &payment{ID: "A", Amount: 42}))[5:]), "\x04\x02A\x54")
	_, err := s.Append(site("a"), nil, object{"Paid": object{"id": "A"}})
	wantError(t, err, "amount", false)
	_, err = s.Append(site("a"), nil, 7)
	wantError(t, err, "no branch", false)
}

func TestAvroUnionThatContainsItself(t *testing.T) {
	const schema = `{"type":"record","name":"A","fields":[{"name":"next","type":["null","A",
		{"type":"record","name":"B","fields":[{"name":"next","type":["null","A","B"]},{"name":"n","type":"long"}]}]}]}`
	s := must(registry.Avro[object](t.Context(), clientOf(t, registrytest.Start(t)), schema))
	var chain any
	for range 100 {
		chain = object{"next": chain, "n": int64(1)}
	}
	value := object{"next": chain}
	wantEqual(t, must(s.Decode(site("a"), must(s.Append(site("a"), nil, value)))), value)
	value["next"] = value
	_, err := s.Append(site("a"), nil, value)
	wantError(t, err, "1000 levels", false)
}

func TestGenericAvroConvertsExactlyOrFails(t *testing.T) {
	url := registrytest.Start(t)
	generic := registry.GenericAvro(clientOf(t, url, "use.latest.version=true", "latest.compatibility.strict=false"))
	const micros, millis = `{"type":"long","logicalType":"timestamp-micros"}`, `{"type":"long","logicalType":"timestamp-millis"}`
	for name, test := range map[string]struct{ from, to, payload, want, refusal string }{
		"reordered": {from: events, to: `["null",` + paidType + `,` + createdType + `]`, payload: "\x00\x02A", want: "\x04\x02A"},
		"fields": {from: paidType, payload: "\x02A\x54", want: "\x54\x02A",
			to: `{"type":"record","name":"New","aliases":["Paid"],"fields":[{"name":"sum","aliases":["amount"],"type":"long"},{"name":"id","type":"bytes"}]}`},
		"removed":  {from: paidType, to: strings.Replace(createdType, "Created", "Paid", 1), payload: "\x02A\x54", want: "\x02A"},
		"promoted": {from: `["int","string"]`, to: `["string","long"]`, payload: "\x00\x54", want: "\x02\x54"},
		"symbols":  {from: textOrEnum, to: strings.Replace(textOrEnum, `"A"`, `"B","A"`, 1), payload: "\x02\x00", want: "\x02\x02"},
		"raw":      {from: `"bytes"`, to: `"string"`, payload: "ab", want: "\x04ab"},
		"to-raw":   {from: `"string"`, to: `"bytes"`, payload: "\x04ab", want: "ab"},
		"branch":   {from: events, to: `[` + createdType + `]`, payload: "\x02\x02A\x54", refusal: "Paid"},
		"unit":     {from: micros, to: millis, payload: "\x54", refusal: "another unit"},
		"rounded":  {from: `"long"`, to: `"float"`, payload: "\x82\x80\x80\x10", refusal: "rounded"},
	} {
		t.Run(name, func(t *testing.T) {
			value := must(generic.Decode(site(name), append(registerAvro(t, url, name, test.from), test.payload...)))
			prefix := registerAvro(t, url, name+"-new", test.to)
			got, err := generic.Append(site(name+"-new"), nil, value)
			if test.refusal != "" {
				wantError(t, err, test.refusal, false)
				return
			}
			wantEqual(t, err, nil)
			wantEqual(t, got, append(prefix, test.want...))
		})
	}
}

func TestGenericAvroNamesTheRemedyForSchemasInAnotherOrder(t *testing.T) {
	url := registrytest.Start(t)
	generic := registry.GenericAvro(clientOf(t, url))
	older := must(generic.Decode(site("in"), append(registerAvro(t, url, "in", recordOf(`"int"`, `,{"name":"fax","type":"int"}`)), 2, 2)))
	newer := must(generic.Decode(site("in"), append(registerAvro(t, url, "in", recordOf(`"int"`)), 2)))
	changelog := site("app-t-changelog")
	must(generic.Append(changelog, nil, newer))
	_, err := generic.Append(changelog, nil, older)
	wantError(t, err, `PUT /config/app-t-changelog-value with {"compatibility":"NONE"}`, true)

	request := must(http.NewRequest(http.MethodPut, url+"/config/app-t-changelog-value", strings.NewReader(`{"compatibility":"NONE"}`)))
	request.Header.Set("Content-Type", "application/json")
	wantEqual(t, must(http.DefaultClient.Do(request)).Body.Close(), nil)
	stored := must(generic.Decode(changelog, must(generic.Append(changelog, nil, older))))
	wantEqual(t, fieldsOf(t, stored), fieldsOf(t, older))
}

func TestJSONSchemaPassesRawMessagesOnWhole(t *testing.T) {
	s := must(registry.JSONSchema[json.RawMessage](t.Context(), clientOf(t, registrytest.Start(t)), `{"type":"object"}`))
	const text = `{"unknown":9007199254740993}`
	data := must(s.Append(site("a"), nil, json.RawMessage(text)))
	wantEqual(t, string(must(s.Append(site("b"), nil, must(s.Decode(site("a"), data))))[5:]), text)
}
