package convert

import (
	"testing"

	"barnabas/internal/connect/convert/avrovalue"
	"barnabas/internal/connect/convert/codec"
)

// Java's parser accepts these fields, so the registry does.
func TestAvroConverterTakesWhatJavaTolerates(t *testing.T) {
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	const enum = `{"type":"enum","name":"E","symbols":["A","B"]}`
	for _, c := range []struct{ fields, payload, filled string }{
		{fields: `{"name":"a","type":{"type":"fixed","name":"F","size":2},"default":""}`, payload: "xy", filled: "\x00\x00"},
		{fields: `{"name":"a","type":"bytes","default":"€"}`, payload: "\x00", filled: "\x02?"},
		{fields: `{"name":"a","type":` + enum + `,"default":"Z"}`, payload: "\x02"},
		{fields: `{"name":"a","type":"E","default":"B"},{"name":"b","type":` + enum + `,"default":"A"}`, payload: "\x00\x02", filled: "\x02\x00"},
		{fields: `{"name":"a","type":` + enum + `},{"name":"b","type":` + enum + `}`, payload: "\x02\x00"},
	} {
		text := record(c.fields)
		convert := func(written, payload string) string {
			value := must(must(avrovalue.NewResolvingReader(written, text, 0, avrovalue.Options{})).DecodePayload(new(codec.Builder), []byte(payload)))
			again, err := must(avrovalue.NewWriterFor(value.Schema(), text, avrovalue.Options{})).AppendPayload(nil, value)
			if err != nil {
				return err.Error()
			}
			return string(again)
		}
		if got := convert(text, c.payload); got != c.payload {
			t.Errorf("%s: %q comes back as %q", c.fields, c.payload, got)
		}
		if c.filled == "" {
			continue
		}
		if got := convert(record(""), ""); got != c.filled {
			t.Errorf("%s: the defaults are %q, want %q", c.fields, got, c.filled)
		}
	}
}
