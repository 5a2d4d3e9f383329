package schemas_test

import (
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

// testRemovals applies edits, each an old text, a new one and the expected removal, to a schema and its reference.
func testRemovals(t *testing.T, format schemas.Type, text string, reference schemas.Source, edits [][3]string) {
	t.Helper()
	parse := func(from, to string) schemas.Schema {
		edited := schemas.Source{Name: reference.Name, Text: strings.Replace(reference.Text, from, to, 1)}
		s, err := schemas.Parse(format, strings.Replace(text, from, to, 1), []schemas.Source{edited})
		if err != nil || !strings.Contains(text+reference.Text, from) {
			t.Fatalf("%s to %s: %v", from, to, err)
		}
		return s
	}
	earlier := parse("", "")
	for _, edit := range edits {
		got := strings.Join(schemas.Removals(parse(edit[0], edit[1]), earlier), "; ")
		if !strings.Contains(got, edit[2]) || (got == "") != (edit[2] == "") {
			t.Errorf("%s to %s: %q, want %q", edit[0], edit[1], got, edit[2])
		}
	}
}

func TestRemovalsOfAvro(t *testing.T) {
	const total = `{"name":"total","type":"int"}`
	testRemovals(t, schemas.Avro, `{"type":"record","name":"Sale","fields":[`+total+`,{"name":"next","type":["null","Sale"]},
		{"name":"lines","type":{"type":"array","items":["null","Line"]}},{"name":"state","type":{"type":"enum","name":"State","symbols":["A","B"]}}]}`,
		schemas.Source{Name: "Line", Text: `{"type":"record","name":"Line","fields":[{"name":"sku","type":"string","default":"EUR"}]}`},
		[][3]string{
			{total, total + `,{"name":"note","type":"int","default":0}`, ""},
			{`"int"`, `["null","int"]`, ""},
			{`"int"`, `"int","default":1`, ""},
			{`"int"`, `["null","long"]`, `the type int in the place of long`},
			{`"int"`, `"float"`, `the type int in the place of float`},
			{`"int"`, `{"type":"int","logicalType":"date"}`, `the logical type of int`},
			{`"EUR"`, `"USD"`, `the default of field "sku"`},
			{`,"default":"EUR"`, "", `the default of field "sku"`},
			{`"B"`, `"B","C"`, ""},
			{total + ",", "", `field "total" of record "Sale"`},
			{`"total"`, `"sum","aliases":["total"]`, `field "total"`},
			{total, total + `,{"name":"sum","aliases":["total"],"type":"int"}`, `field "total"`},
			{`"sku"`, `"code"`, `field "sku" of record "Line"`},
			{`,"B"`, "", `symbol "B"`},
			{`["null","Line"]`, `["null"]`, `record "Line" in a union`},
			{`["null","Line"]`, `"null"`, `record "Line" in the place`},
		})
}

func TestRemovalsOfProtobuf(t *testing.T) {
	testRemovals(t, schemas.Protobuf, `syntax = "proto3"; package a; import "line.proto";
		message Sale { int32 total = 1; Sale next = 2; map<string, Line> lines = 3; repeated string tags = 4; message Inner { int32 x = 1; } }
		message Other {} enum State { A = 0; B = 1; }`,
		schemas.Source{Name: "line.proto", Text: `syntax = "proto3"; package a; message Line { string sku = 1; Unit unit = 2; } enum Unit { KG = 0; LB = 1; }`},
		[][3]string{
			{"int32 total = 1;", "int32 total = 1; string note = 9;", ""},
			{"int32 total", "bool total", `field "a.Sale.total"`},
			{"string sku = 1;", "string sku = 1; string note = 9;", ""},
			{"message Other {}", "message New {} message Other {}", ""},
			{" B = 1;", " B = 1; C = 2;", ""},
			{"int32 total = 1;", "reserved 1;", `field "a.Sale.total"`},
			{"total", "sum", `field "a.Sale.total"`},
			{"repeated ", "", `field "a.Sale.tags"`},
			{"Sale next", "bytes next", `field "a.Sale.next"`},
			{"int32 x = 1;", "", `field "a.Sale.Inner.x"`},
			{"string sku = 1;", "", `field "a.Line.sku"`},
			{"message Other {}", "", `message "a.Other"`},
			{" B = 1;", " B = 2;", `value "B"`},
			{"LB = 1;", "", `value "LB"`},
			{"Unit unit", "int32 unit", `field "a.Line.unit"`},
			{"enum State { A = 0; B = 1; }", "", `enum "a.State"`},
		})
	testRemovals(t, schemas.Protobuf, `message Price { optional string currency = 1 [default = "EUR"]; }`,
		schemas.Source{Name: "unused.proto", Text: `message Unused {}`}, [][3]string{{"EUR", "USD", `field "Price.currency"`}})
}

func TestRemovalsOfJSONSchema(t *testing.T) {
	const total = `"total":{"type":"integer"},`
	testRemovals(t, schemas.JSON, `{"type":"object","properties":{`+total+`"next":{"$ref":"#"},"state":{"enum":["A","B"]},
		"lines":{"items":{"oneOf":[{"type":"null"},{"$ref":"line.json"}]}},"byName":{"additionalProperties":{"properties":{"x":true}}}}}`,
		schemas.Source{Name: "line.json", Text: `{"type":"object","properties":{"sku":{"type":"string","default":"EUR"}}}`},
		[][3]string{
			{total, total + `"note":{"type":"string"},`, ""},
			{`"B"`, `"B","C"`, ""},
			{`{"enum":["A","B"]}`, `{"type":"string"}`, ""},
			{total, "", `property "$.total"`},
			{`"EUR"`, `"USD"`, `the default at "$.lines[*].sku"`},
			{`"sku"`, `"code"`, `property "$.lines[*].sku"`},
			{`"oneOf"`, `"description":"","examples"`, `property "$.lines[*].sku"`},
			{`"x":true`, "", `property "$.byName.*.x"`},
			{`{"properties":{"x":true}}`, `{"not":{"properties":{"x":true}}}`, `property "$.byName.*.x"`},
			{`,"B"`, "", `value "B"`},
		})
}
