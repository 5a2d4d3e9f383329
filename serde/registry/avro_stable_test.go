package registry_test

import (
	"fmt"
	"testing"
	"time"

	"barnabas/kafkatest/registrytest"
	"barnabas/serde/registry"
)

// These types have text methods only by pointer, which all write "A".
type (
	pointerString string
	pointerInt    int32
	pointerUint   uint8
	pointerBytes  []byte
	pointerUUID   [16]byte
	pointerRecord struct {
		N int `avro:"n"`
	}
	// twoMethods writes "B" by value.
	twoMethods string
)

func (*pointerString) MarshalText() ([]byte, error)     { return []byte("A"), nil }
func (*pointerInt) MarshalText() ([]byte, error)        { return []byte("A"), nil }
func (*pointerUint) MarshalText() ([]byte, error)       { return []byte("A"), nil }
func (*pointerBytes) MarshalText() ([]byte, error)      { return []byte("A"), nil }
func (*pointerUUID) MarshalText() ([]byte, error)       { return []byte("A"), nil }
func (*pointerRecord) MarshalText() ([]byte, error)     { return []byte("A"), nil }
func (*twoMethods) AppendText(b []byte) ([]byte, error) { return append(b, 'A'), nil }
func (twoMethods) MarshalText() ([]byte, error)         { return []byte("B"), nil }

type field[T any] struct {
	F T `avro:"f"`
}

// The payloads are those of release 0.5. They are keys of stored records, so no release may change them.
func TestAvroPayloadsDoNotDependOnTheLibrary(t *testing.T) {
	const (
		millis   = `{"type":"long","logicalType":"timestamp-millis"}`
		symbols  = `{"type":"enum","name":"E","symbols":["B","A"]}`
		counter  = `{"type":"record","name":"shop.C","fields":[{"name":"n","type":"int","default":7}]}`
		optional = `["null",` + counter + `]`
	)
	short := object{"C": object{"n": 1}}
	c := clientOf(t, registrytest.Start(t))
	for name, test := range map[string]struct {
		schema  string
		value   any
		payload string
	}{
		"time-after-string":  {schema: `["string",` + millis + `]`, value: time.Unix(1, 5).UTC(), payload: "\x00\x3c1970-01-01T00:00:01.000000005Z"},
		"time-before-string": {schema: `[` + millis + `,"string"]`, value: time.Unix(1, 5).UTC(), payload: "\x00\xd0\x0f"},
		"whole-milliseconds": {schema: `["string",` + millis + `]`, value: time.Unix(1, 0).UTC(), payload: "\x02\xd0\x0f"},

		"short-tag":         {schema: optional, value: short, payload: "\x02\x02"},
		"typed-tag":         {schema: optional, value: map[string]object{"shop.C": {"n": 1}}, payload: "\x02\x02"},
		"tag-in-map":        {schema: recordOf(optional), value: object{"f": short}, payload: "\x02\x02"},
		"tag-in-typed-map":  {schema: recordOf(optional), value: map[string]object{"f": short}, payload: "\x02\x02"},
		"tag-in-struct":     {schema: recordOf(optional), value: &field[object]{F: short}, payload: "\x02\x02"},
		"tag-in-interface":  {schema: recordOf(optional), value: &field[any]{F: short}, payload: "\x02\x02"},
		"tag-in-array":      {schema: `{"type":"array","items":` + optional + `}`, value: []object{short}, payload: "\x02\x02\x02\x00"},
		"tag-in-map-values": {schema: `{"type":"map","values":` + optional + `}`, value: object{"k": short}, payload: "\x02\x02k\x02\x02\x00"},

		"string":           {schema: `"string"`, value: pointerString("B"), payload: "\x02B"},
		"string-pointer":   {schema: `"string"`, value: new(pointerString("B")), payload: "\x02A"},
		"optional-string":  {schema: `["null","string"]`, value: pointerString("B"), payload: "\x02\x02B"},
		"bytes":            {schema: `"string"`, value: pointerBytes("B"), payload: "\x02B"},
		"ordinal":          {schema: symbols, value: pointerInt(0), payload: "\x00"},
		"unsigned-ordinal": {schema: symbols, value: pointerUint(0), payload: "\x00"},
		"uuid":             {schema: `{"type":"string","logicalType":"uuid"}`, value: pointerUUID{}, payload: "\x4800000000-0000-0000-0000-000000000000"},
		"method-by-value":  {schema: `"string"`, value: twoMethods("x"), payload: "\x02B"},
		"number-or-string": {schema: `["string","long"]`, value: pointerInt(1), payload: "\x02\x02"},
		"record-or-string": {schema: `["string",` + counter + `]`, value: pointerRecord{N: 1}, payload: "\x02\x02"},
		"struct":           {schema: recordOf(`"string"`), value: field[pointerString]{F: "B"}, payload: "\x02B"},
		"struct-pointer":   {schema: recordOf(`"string"`), value: &field[pointerString]{F: "B"}, payload: "\x02A"},
		"map-values":       {schema: `{"type":"map","values":"string"}`, value: map[string]pointerString{"k": "B"}, payload: "\x02\x02k\x02A\x00"},
		"map-values-beside-a-tag": {
			schema:  `["null",{"type":"map","values":` + recordOf(`"string"`, `,{"name":"g","type":`+optional+`}`) + `}]`,
			value:   map[string]textAndTag{"k": {F: "B", G: short}},
			payload: "\x02\x02\x02k\x02A\x02\x02\x00",
		},
	} {
		t.Run(name, func(t *testing.T) {
			data, err := must(registry.Avro[any](t.Context(), c, test.schema)).Append(site(name), nil, test.value)
			if err != nil {
				t.Fatal(err)
			}
			wantEqual(t, fmt.Sprintf("%q", data[5:]), fmt.Sprintf("%q", test.payload))
		})
	}
}

type textAndTag struct {
	F pointerString `avro:"f"`
	G object        `avro:"g"`
}

func TestAvroRefusesAValueThatContainsItselfWithoutAChoice(t *testing.T) {
	const schema = `{"type":"record","name":"A","fields":[{"name":"left","type":["null","A"]},{"name":"right","type":["null","A"]}]}`
	value := object{}
	value["left"] = value
	value["right"] = value
	_, err := must(registry.Avro[object](t.Context(), clientOf(t, registrytest.Start(t)), schema)).Append(site("a"), nil, value)
	wantError(t, err, "1000 levels", false)
}
