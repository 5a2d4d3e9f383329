package schemas_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"barnabas/internal/formats/schemas"
)

// testLines returns the lines of a file in testdata, without comments.
func testLines(t *testing.T, name string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			lines = append(lines, strings.TrimSuffix(line, "\n"))
		}
	}
	return lines
}

func wantConfluentsRecords(t *testing.T, name string) {
	var s schemas.Schema
	for _, line := range testLines(t, name) {
		if line[0] == '{' {
			s = mustParse(t, schemas.JSON, line)
		} else if _, err := s.AppendFromJSON(nil, []byte(line[2:])); (err == nil) != (line[0] == '+') {
			t.Errorf("%s gives %v for %s", s.Text(), err, line)
		}
	}
}

func TestJSONSchemasThatConfluentAcceptsAreAccepted(t *testing.T) {
	wantConfluentsRecords(t, "json_schemas.txt")
}

func TestJSONRecordsThatConfluentRefusesAreNotWritten(t *testing.T) {
	wantConfluentsRecords(t, "json_formats.txt")
}

func TestStoredJSONRecordsStayValid(t *testing.T) {
	for _, c := range []struct{ schema, valid, invalid string }{
		{`{'type':'string','format':'date-time'}`, `'yesterday'`, `1`},
		{`{'type':'integer'}`, `2.0`, `2.5`},
		{`{'pattern':'^[[:alpha:]].$'}`, `'b\r'`, `'1'`},
		{`{'oneOf':[{'format':'ipv4'},{'format':'ipv6'}]}`, `'::1'`, `'x'`},
	} {
		s := mustParse(t, schemas.JSON, js(c.schema))
		if err := schemas.ValidateStoredJSON(s, []byte(js(c.valid))); err != nil {
			t.Errorf("%s refuses %s: %v", c.schema, c.valid, err)
		}
		if schemas.ValidateStoredJSON(s, []byte(js(c.invalid))) == nil {
			t.Errorf("%s accepts %s", c.schema, c.invalid)
		}
	}
}

// The library embeds the published metaschemas. Each keyword is tried with each value, at the top and below it.
func TestBuiltInMetaschemasAgreeWithThePublishedOnes(t *testing.T) {
	keywords := strings.Fields(`$id $ref $anchor $dynamicAnchor $dynamicRef $recursiveAnchor $recursiveRef $comment $defs $vocabulary definitions
		allOf anyOf oneOf not if then else properties patternProperties additionalProperties propertyNames dependencies dependentSchemas dependentRequired
		items prefixItems additionalItems contains unevaluatedItems unevaluatedProperties type enum const multipleOf minimum maximum exclusiveMinimum
		exclusiveMaximum minLength maxLength minItems maxItems minProperties maxProperties minContains maxContains pattern uniqueItems required title
		description default examples readOnly writeOnly deprecated format contentMediaType contentEncoding contentSchema`)
	values := strings.Fields(js(`null true 0 -1 1.5 'string' 'a' [] ['a'] ['null','null'] [{}] [{'type':1}] {} {'type':1} {'a:b':{}} {'a:b':true} {'a:b':['c']} {'a:b':{'type':1}}`))
	for _, path := range []string{"draft-04/schema", "draft-06/schema", "draft-07/schema", "draft/2019-09/schema", "draft/2019-09/meta/applicator",
		"draft/2020-12/schema", "draft/2020-12/meta/core", "draft/2020-12/meta/unevaluated"} {
		uri := "https://json-schema.org/" + path
		own := mustParse(t, schemas.JSON, js(`{`+in2020+`'$ref':'`+uri+`'}`))
		published := jsonschema.NewCompiler().MustCompile(uri)
		for _, keyword := range keywords {
			// Here the library's copies differ from those of Confluent, which this package follows.
			if (path == "draft-04/schema" && keyword == "$ref") || (path == "draft-06/schema" && keyword == "examples") {
				continue
			}
			for _, value := range values {
				document := `{"` + keyword + `":` + value + `}`
				for _, document := range []string{document, `{"not":` + document + `}`} {
					var decoded any
					if err := json.Unmarshal([]byte(document), &decoded); err != nil {
						t.Fatal(err)
					}
					if _, err := own.AppendFromJSON(nil, []byte(document)); (err == nil) != (published.Validate(decoded) == nil) {
						t.Errorf("%s gives %v for %s", path, err, document)
					}
				}
			}
		}
	}
}

func TestDynamicReferencesFollowThePathToThem(t *testing.T) {
	list := func(id, itemType string) string {
		return `'` + id + `':{'$id':'` + id + `','$ref':'list','$defs':{'item':{'$dynamicAnchor':'item','type':'` + itemType + `'}}}`
	}
	lists := func(numberType string) schemas.Schema {
		return mustParse(t, schemas.JSON, js(`{`+in2020+`'properties':{'n':{'$ref':'numbers'},'s':{'$ref':'strings'}},'$defs':{`+
			list("numbers", numberType)+`,`+list("strings", "string")+
			`,'list':{'$id':'list','items':{'$dynamicRef':'#item'},'$defs':{'item':{'$dynamicAnchor':'item'}}}}}`))
	}
	if _, err := lists("integer").AppendFromJSON(nil, []byte(`{"n":[1],"s":["a"]}`)); err != nil {
		t.Error(err)
	}
	_, err := lists("integer").AppendFromJSON(nil, []byte(`{"n":[1],"s":[1]}`))
	wantError(t, err, `field "s.0"`)
	wantCompatibility(t, lists("number"), lists("integer"), "")
	wantCompatibility(t, lists("integer"), lists("number"), `field "n[]"`)

	named := mustParse(t, schemas.JSON, js(`{'$schema':'https://json-schema.org/draft/2019-09/schema','$recursiveAnchor':true,'$ref':'tree','required':['name'],`+
		`'$defs':{'tree':{'$id':'tree','$recursiveAnchor':true,'properties':{'child':{'$recursiveRef':'#'}}}}}`))
	_, err = named.AppendFromJSON(nil, []byte(`{"name":1,"child":{}}`))
	wantError(t, err, `field "child.name": missing`)
}

func TestOnlyRecordsThatReachAnUnusableKeywordAreRefused(t *testing.T) {
	for _, c := range []struct {
		property, reason string
		acceptedAsNew    bool
	}{
		{`{'$ref':'https://example.com/address.json'}`, "nor among its references", false},
		{`{'type':'string','required':true}`, "expected an array", false},
		{`{'pattern':'('}`, "not a valid regular expression", false},
		{`{'not':{'pattern':'\\p{InArrows}'}}`, "not supported", true},
		{`{'allOf':[{'$ref':'#/properties/x'}]}`, "cycle", true},
	} {
		version := func(properties string) string {
			return js(`{'additionalProperties':false,'properties':{` + properties + `}}`)
		}
		stored := func(properties string) schemas.Schema {
			s, err := schemas.ParseStored(schemas.JSON, version(properties), nil)
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		if _, err := schemas.Parse(schemas.JSON, version(`'x':`+c.property), nil); (err == nil) != c.acceptedAsNew {
			t.Errorf("%s as a new schema: %v", c.property, err)
		}
		first := stored(`'x':` + c.property)
		if _, err := first.AppendFromJSON(nil, []byte(`{}`)); err != nil {
			t.Error(err)
		}
		_, err := first.AppendFromJSON(nil, []byte(`{"x":"a"}`))
		wantError(t, err, c.reason)
		wantCompatibility(t, stored(`'id':{},'x':`+c.property), first, "")
		wantCompatibility(t, first, stored(`'x':{}`), `field "x"`)
	}
}

func TestJSONCompatibilityIsConfluentsUnlessARecordBreaks(t *testing.T) {
	for _, line := range testLines(t, "json_compatibility.txt") {
		fields := strings.Split(line, "\t")
		pair := schemas.Pair{Writer: mustParse(t, schemas.JSON, fields[1]), Reader: mustParse(t, schemas.JSON, fields[2])}
		accepted := fields[0] == "true"
		if reasons := schemas.AsJSON(pair.Reader).ConfluentObjections(schemas.AsJSON(pair.Writer)); (len(reasons) == 0) != accepted {
			t.Errorf("%s: the prediction is %q", line, reasons)
		}
		if len(fields) == 4 {
			accepted = false
			_, writerErr := pair.Writer.AppendFromJSON(nil, []byte(fields[3]))
			if _, err := pair.Reader.AppendFromJSON(nil, []byte(fields[3])); err == nil || writerErr != nil {
				t.Errorf("%s: the writer gives %v and the reader %v", line, writerErr, err)
			}
		}
		if reasons := pair.StepIncompatibilities(); (len(reasons) == 0) != accepted {
			t.Errorf("%s: got %q", line, reasons)
		}
	}
}

// Confluent refuses this, because it takes the object for open.
func TestAPropertyCanBeAddedUnderUnevaluatedPropertiesFalse(t *testing.T) {
	version := func(properties string) schemas.Schema {
		return mustParse(t, schemas.JSON, js(`{`+in2020+`'type':'object','unevaluatedProperties':false,'properties':{`+properties+`}}`))
	}
	if reasons := (schemas.Pair{Writer: version(`'a':{}`), Reader: version(`'a':{},'b':{'type':'integer'}`)}).StepIncompatibilities(); len(reasons) > 0 {
		t.Error(reasons)
	}
}
