package schemas_test

import (
	"testing"

	"barnabas/internal/formats/schemas"
)

func TestTheLenientPolicyAllowsPropertiesToComeAndGo(t *testing.T) {
	object := func(properties, more string) string {
		return `{"type":"object","properties":{` + properties + `}` + more + `}`
	}
	const a, b, number, closed = `"a":{"type":"string"}`, `"b":{"type":"string"}`, `"a":{"type":"number"}`, `,"additionalProperties":false`
	for _, c := range []struct {
		name, writer, reader string
		want                 bool
	}{
		{name: "added", writer: object(a, ""), reader: object(a+","+b, ""), want: true},
		{name: "removed and closed", writer: object(a+","+b, ""), reader: object(a, closed), want: true},
		{name: "added in an array", writer: `{"items":` + object(a, "") + `}`, reader: `{"items":` + object(b, "") + `}`, want: true},
		{name: "added in a branch", writer: `{"oneOf":[` + object(a, closed) + `,` + object(b, "") + `]}`,
			reader: `{"oneOf":[` + object(a, closed) + `,` + object(b+`,"c":{"type":"null"}`, "") + `]}`, want: true},
		{name: "required with a default", writer: object(a, ""), reader: object(a+`,"b":{"type":"string","default":""}`, `,"required":["b"]`), want: true},
		{name: "required", writer: object(a, ""), reader: object(a+","+b, `,"required":["b"]`)},
		{name: "another type", writer: object(a, ""), reader: object(number, "")},
		{name: "another type beside an undeclared name", writer: object(a, `,"required":["z"]`), reader: object(number, "")},
		{name: "another type in allOf", writer: `{"allOf":[` + object(a, "") + `,` + object(b, "") + `]}`, reader: object(number, "")},
		{name: "values of a map", writer: object("", `,"additionalProperties":{"type":"string"}`), reader: object("", `,"additionalProperties":{"type":"number"}`)},
	} {
		if got := schemas.LenientlyCompatible([]schemas.Source{{Text: c.reader}}, []schemas.Source{{Text: c.writer}}); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
	referring := schemas.Source{Text: `{"$ref":"r.json"}`}
	if !schemas.LenientlyCompatible([]schemas.Source{{Name: "r.json", Text: object(b, "")}, referring}, []schemas.Source{{Name: "r.json", Text: object(a, "")}, referring}) {
		t.Error("a reference cannot gain a property")
	}
}
