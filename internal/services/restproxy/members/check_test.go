package members

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas/jsontree"
)

type request struct {
	Records []struct {
		Key       json.RawMessage `json:"key"`
		Value     json.RawMessage `json:"value" member:"content" except:"offset" unless:"operation=DELETE"`
		Operation string          `json:"operation"`
	} `json:"records" member:"selection"`
	Default *struct {
		Type string `json:"type"`
		Data string `json:"data" member:"content"`
	} `json:"default"`
	MinBytes     int  `json:"fetch.min.bytes"`
	ValidateOnly bool `json:"validate_only" also:"dry_run"`
}

var shape = Of(reflect.TypeFor[request]())

func parse(text string) (jsontree.Value, error) {
	return new(jsontree.Parser).ParseEnvelope([]byte(text), shape.Payloads())
}

// rows has bodies, each with a part of its message or with "" if it is accepted.
var rows = [][2]string{
	{`{"validateOnly":true}`, `Unrecognized field "validateOnly": it is probably meant as "validate_only", which is missing.`},
	{`{"records":[{},{"id":1}]}`, `Unrecognized field "id" in records[1]: it probably belongs in "value", which is missing.`},
	{`{"default":{"a":1}}`, `"a" in default:`},
	{`{"Dry-Run":"true"}`, `"validate_only"`},
	{`{"min.fetch.bytes":1}`, `"fetch.min.bytes"`},
	{`{"fetch.max.bytes":1}`, ``},
	{`{"validateOnly":false,"fetchMinBytes":null,"record":[]}`, ``},
	{`{"validate_only":true,"validateOnly":true}`, ``},
	{`{"records":[{"value":1,"validateOnly":true}]}`, `no effect`},
	{`{"records":[{"id":1,"kye":1}]}`, `"kye" in records[0]: it is probably meant as "key"`},
	{`{"records":[{"value":null,"id":1},{"key":1,"offset":1},{"operation":"DELETE","id":1}]}`, ``},
	{`{"records":[{"operation":"SET","id":1}]}`, `"value"`},
	{`{"records":[{"value":{"kye":1}}]}`, ``},
	{`{"comment":"x"}`, ``},
	{`{"items":[1]}`, `"records"`},
	{`{"value":{"a":1}}`, `"records"`},
	{`{"key":1}`, `"records"`},
	{`{"record":1}`, `"records"`},
	{`{"record":1,"validate_only":true}`, ``},
	{`{"type":"a","data":"b"}`, `"default"`},
	{`{"data":"b"}`, ``},
	{`{"default":{"type":"a"},"data":"b"}`, `"data": it probably belongs in "default", where it is missing`},
	{`{"default":null,"data":"b"}`, ``},
	{`{"records":[{"value":1},{"key":1}],"value":1}`, `"value": it probably belongs in "records", where it is missing`},
	{`{"records":[{"value":1},{"operation":"DELETE"}],"value":1}`, ``},
	{`{"records":1,"default":[{"a":1}]}`, ``},
}

func TestOnlyMembersThatStandForAMissingOneAreMistakes(t *testing.T) {
	for _, row := range rows {
		tree, err := parse(row[0])
		if err != nil {
			t.Fatal(err)
		}
		mistake := shape.Check(tree, Exact)
		if (mistake == nil) != (row[1] == "") || (mistake != nil && !strings.Contains(mistake.String(), row[1])) {
			t.Errorf("%s: got %v, want %q", row[0], mistake, row[1])
		}
	}
}

func TestCaseIsAMistakeOnlyIfTheReaderMindsIt(t *testing.T) {
	tree, err := parse(`{"Records":[{"Operation":"DELETE","id":1}]}`)
	if err != nil {
		t.Fatal(err)
	}
	if exact, anyCase := shape.Check(tree, Exact), shape.Check(tree, AnyCase); exact == nil || anyCase != nil {
		t.Errorf("got %v and %v", exact, anyCase)
	}
}

func TestAnAcceptedBodyAllocatesNothing(t *testing.T) {
	tree, err := parse(`{"records":[{"key":1,"value":{"a":1}},{"value":1,"id":1,"metadata":{"a":[1]}},{"operation":"DELETE","id":1}],"default":{"data":"a","id":1},"comment":"x"}`)
	if err != nil {
		t.Fatal(err)
	}
	allocations := testing.AllocsPerRun(10, func() {
		if mistake := shape.Check(tree, Exact); mistake != nil {
			t.Fatal(mistake)
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// FuzzCheck requires that a body without unknown members has no mistake.
func FuzzCheck(f *testing.F) {
	for _, row := range rows {
		f.Add(row[0])
	}
	f.Add(`{"RECORDS":[{"key":1}],"default":null}`)
	f.Fuzz(func(t *testing.T, text string) {
		tree, err := parse(text)
		if err != nil {
			return
		}
		mistake := shape.Check(tree, AnyCase)
		strict := json.NewDecoder(strings.NewReader(text))
		strict.DisallowUnknownFields()
		if mistake != nil && strict.Decode(new(request)) == nil {
			t.Errorf("%s: %v", text, mistake)
		}
	})
}
