package registry_test

import (
	"testing"

	"barnabas/kafkatest/registrytest"
	"barnabas/serde/registry"
)

// Java's parser accepts these fields, so the registry does.
func TestAvroReadsAndWritesWhatJavaTolerates(t *testing.T) {
	url := registrytest.Start(t)
	c := clientOf(t, url)
	generic := registry.GenericAvro(c)
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	const enum = `{"type":"enum","name":"E","symbols":["A","B"]}`
	for name, test := range map[string]struct {
		fields, payload string
		filled          any // in the field a, for a record that lacks it
	}{
		"short-fixed": {fields: `{"name":"a","type":{"type":"fixed","name":"F","size":2},"default":""}`, payload: "xy", filled: []byte{0, 0}},
		"wide-bytes":  {fields: `{"name":"a","type":["bytes","long","int"],"default":"€"}`, payload: "\x02\x02", filled: []byte("?")},
		"huge-float":  {fields: `{"name":"a","type":"float","default":1e300}`, payload: "\x00\x00\x00\x00"},
		"bad-decimal": {fields: `{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":5}}`, payload: "\x02\x07"},
		"same-alias":  {fields: `{"name":"a","type":"int","aliases":["b"]},{"name":"b","type":"int"}`, payload: "\x02\x04"},
		"no-symbol":   {fields: `{"name":"a","type":` + enum + `,"default":"Z"}`, payload: "\x02"},
		"forward":     {fields: `{"name":"a","type":"E","default":"B"},{"name":"b","type":` + enum + `,"default":"A"}`, payload: "\x02\x00", filled: "B"},
		"repeated":    {fields: `{"name":"a","type":` + enum + `},{"name":"b","type":` + enum + `}`, payload: "\x02\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			data := append(registerAvro(t, url, name, record(test.fields)), test.payload...)
			value, err := generic.Decode(site(name), data)
			wantEqual(t, err, nil)
			written, err := generic.Append(site(name), nil, value)
			wantEqual(t, err, nil)
			wantEqual(t, written, data)
			typed, err := registry.Avro[object](t.Context(), c, record(test.fields))
			wantEqual(t, err, nil)
			if test.filled != nil {
				read, err := typed.Decode(site(name), registerAvro(t, url, "empty", record("")))
				wantEqual(t, err, nil)
				wantEqual(t, read["a"], test.filled)
			}
		})
	}
}
