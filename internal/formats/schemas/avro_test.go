package schemas_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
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

func avroRecord(name, fields string) string {
	return js(`{'type':'record','name':'` + name + `','fields':[` + fields + `]}`)
}

func TestAvroNormalized(t *testing.T) {
	s := mustParse(t, schemas.Avro, js(`{'type':'record','z':1,'a':{'y':1,'x':2},'name':'R','namespace':'n','aliases':['Q','P'],
		'fields':[{'name':'f','type':{'type':'enum','name':'E','namespace':'','symbols':['A']}}]}`))
	want := js(`{'type':'record','name':'R','namespace':'n','fields':[{'name':'f','type':{'type':'enum','name':'E','namespace':'','symbols':['A']}}],` +
		`'a':{'x':2,'y':1},'z':1,'aliases':['P','Q']}`)
	if s.Normalized() != want || mustParse(t, schemas.Avro, want).Normalized() != want {
		t.Errorf("got %s", s.Normalized())
	}
}

func TestAvroReferences(t *testing.T) {
	address := func(zip string) []schemas.Source {
		source := schemas.Source{Name: "geo.Address", Text: avroRecord("geo.Address", `{'name':'zip','type':'`+zip+`'}`)}
		return []schemas.Source{source, source} // as two references that share it would bring
	}
	text := avroRecord("User", `{'name':'home','type':'geo.Address'}`)
	narrow := mustParse(t, schemas.Avro, text, address("int")...)
	wide := mustParse(t, schemas.Avro, text, address("long")...)
	resolved, err := narrow.Formatted("resolved")
	if err != nil || narrow.Text() != text {
		t.Fatalf("text %s, %v", narrow.Text(), err)
	}
	wantCompatibility(t, wide, mustParse(t, schemas.Avro, resolved), "")
	wantCompatibility(t, narrow, wide, `field "home.zip": the reader's int cannot read the writer's long`)
	_, err = schemas.Parse(schemas.Avro, resolved, address("long"))
	wantError(t, err, "differs from its declaration in a reference")
}

func TestAvroReasonsNameTheField(t *testing.T) {
	enum := func(symbols string) string {
		return `{'name':'e','type':{'type':'enum','name':'E','symbols':[` + symbols + `]}}`
	}
	for _, c := range [][3]string{
		{`{'name':'age','type':'int'}`, ``, `field "age": the writer lacks this field`},
		{enum(`'A'`), enum(`'A','B'`), `field "e": the reader's enum "E" lacks the writer's symbol "B"`},
		{`{'name':'u','type':['null','int']}`, `{'name':'u','type':['int','string']}`, `field "u": no branch`},
		{`{'name':'a','aliases':['b'],'type':'int'}`, `{'name':'a','type':'int'},{'name':'b','type':'int'}`, `field "a": its name and aliases match 2`},
	} {
		wantCompatibility(t, mustParse(t, schemas.Avro, avroRecord("R", c[0])), mustParse(t, schemas.Avro, avroRecord("R", c[1])), c[2])
	}
	wantCompatibility(t, mustParse(t, schemas.Avro, `"int"`), mustParse(t, schemas.JSON, `{}`), "the writer's is JSON")
}

func TestStoredAvroSchemaMayHaveABadDefault(t *testing.T) {
	text := avroRecord("my-record", `{'name':'a','type':'string','default':null}`)
	s, err := schemas.ParseStored(schemas.Avro, text, nil)
	if err != nil || s.Text() != text {
		t.Fatal(s, err)
	}
	wantPayload(t, s, `{"a":"x"}`, "0278")
	_, err = s.AppendFromJSON(nil, []byte(`{}`))
	wantError(t, err, `field "a": the default does not match`)
}

func TestAvroPayloads(t *testing.T) {
	wantPayload(t, mustParse(t, schemas.Avro, `"bytes"`), `"\u0000ÿ"`, "00ff")
	wantPayload(t, mustParse(t, schemas.Avro, `"float"`), `"-Infinity"`, "000080ff")
	wantPayload(t, mustParse(t, schemas.Avro, `"string"`), `"😀"`, "08f09f9880")
	// Blocks with a negative count are followed by their size.
	got, err := mustParse(t, schemas.Avro, js(`{'type':'array','items':'int'}`)).AppendJSON(nil, []byte{3, 4, 2, 4, 2, 6, 0})
	if err != nil || string(got) != "[1,2,3]" {
		t.Errorf("got %s, %v", got, err)
	}
}
