package schemas_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"barnabas/internal/schemas"
)

func mustParse(t testing.TB, typ schemas.Type, text string, references ...schemas.Source) schemas.Schema {
	t.Helper()
	s, err := schemas.Parse(typ, text, references)
	if err != nil {
		t.Fatalf("Parse(%.2000s): %v", text, err)
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want one with %q", err, want)
	}
}

const avroOrder = `{"name": "shop.Order", "type": "record", "doc": "An order.", "fields": [
  {"type": {"type": "long"}, "name": "id"},
  {"name": "note", "default": null, "type": ["null", "string"]},
  {"name": "tag", "type": "bytes", "default": "\u00ff"},
  {"name": "price", "type": "double", "default": 1.50},
  {"name": "next", "type": ["null", "shop.Order"], "default": null}]}`

func TestAvroTextIsCompactAndOrdered(t *testing.T) {
	s := mustParse(t, schemas.Avro, avroOrder)
	want := `{"type":"record","name":"Order","namespace":"shop","doc":"An order.","fields":[{"name":"id","type":"long"},` +
		`{"name":"note","type":["null","string"],"default":null},{"name":"tag","type":"bytes","default":"ÿ"},` +
		`{"name":"price","type":"double","default":1.5},{"name":"next","type":["null","Order"],"default":null}]}`
	if s.Text() != want || s.Name() != "shop.Order" {
		t.Errorf("got %s named %s", s.Text(), s.Name())
	}
}

func TestAvroConvertsBothWays(t *testing.T) {
	s := mustParse(t, schemas.Avro, avroOrder)
	payload, err := s.AppendFromJSON(nil, []byte(`{"note": {"string": "é<"}, "id": 9223372036854775807}`))
	if want := "feffffffffffffffff010206c3a93c02ff000000000000f83f00"; err != nil || hex.EncodeToString(payload) != want {
		t.Fatalf("payload %x, %v", payload, err)
	}
	json, err := s.AppendJSON(nil, payload)
	if want := `{"id":9223372036854775807,"note":{"string":"é<"},"tag":"ÿ","price":1.5,"next":null}`; err != nil || string(json) != want {
		t.Errorf("JSON %s, %v", json, err)
	}
	_, err = s.AppendFromJSON(nil, []byte(`{"id": 1, "next": {"shop.Order": {"id": "x"}}}`))
	wantError(t, err, `field "next.id": expected long, found a string`)
}

// wantPayload checks that json and the payload, given in hex, convert to each other.
func wantPayload(t *testing.T, s schemas.Schema, json, payload string) {
	t.Helper()
	got, err := s.AppendFromJSON([]byte("head"), []byte(json))
	if err != nil || string(got[:4]) != "head" || hex.EncodeToString(got[4:]) != payload {
		t.Fatalf("%s gives %x, %v; want %s", json, got[4:], err, payload)
	}
	if back, err := s.AppendJSON([]byte("head"), got[4:]); err != nil || string(back) != "head"+json {
		t.Errorf("%s gives %s, %v; want %s", payload, back, err, json)
	}
}
