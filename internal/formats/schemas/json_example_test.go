package schemas_test

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"barnabas/internal/formats/schemas"
)

func jsonExample(t *testing.T, s schemas.Schema) []byte {
	t.Helper()
	example := s.(interface{ Example() []byte }).Example()
	if !json.Valid(example) || len(example) > 64<<10 {
		t.Fatalf("%.1000s gives %d bytes: %.1000s", s.Text(), len(example), example)
	}
	return example
}

func TestJSONSchemaExamplesAreValid(t *testing.T) {
	for _, c := range []struct{ schema, want string }{
		{`{'properties':{'z':{'type':'string'},'a':{'type':'boolean'},'never':false},'required':['id']}`, `{'z':'string','a':false,'id':'string'}`},
		{`{'type':'string','examples':['Ada'],'default':'Bob'}`, `'Ada'`},
		{`{'type':'integer','examples':['wrong'],'default':7}`, `7`},
		{`{'enum':[null,'red']}`, `'red'`},
		{`{'oneOf':[{'type':'null'},{'type':'string','format':'date-time'}],'default':null}`, `'2025-01-31T12:00:00Z'`},
		{`{'type':'null'}`, `null`},
		{`{'type':'integer','exclusiveMinimum':10,'multipleOf':4}`, `12`},
		{`{'type':'number','exclusiveMinimum':0,'exclusiveMaximum':1}`, `0.5`},
		{`{'type':'number','exclusiveMinimum':0.2,'multipleOf':0.1}`, `0.3`},
		{`{'type':'string','minLength':8}`, `'stringgg'`},
		{`{'type':'string','maxLength':3}`, `'str'`},
		{`{'type':'string','pattern':'^ord-[0-9]{4}(-[A-Z]+|x)$'}`, `'ord-0000-A'`},
		{`{'type':'array','minItems':2,'items':{'const':1}}`, `[1,1]`},
		{`{'items':[{'type':'integer'},{'type':'boolean'}]}`, `[0,false]`},
		{`{'allOf':[{'properties':{'a':{'type':'integer'}}},{'properties':{'a':{'minimum':3},'b':{'const':2}}}]}`, `{'a':3,'b':2}`},
		{`{'type':'object','properties':{'next':{'$ref':'#'},'kids':{'type':'array','items':{'$ref':'#'}}}}`, `{'kids':[]}`},
		{`{'properties':{'a':{'const':1},'b':{'const':2}},'oneOf':[{'required':['a']},{'required':['b']}]}`, `{'a':1}`},
	} {
		s := mustParse(t, schemas.JSON, js(c.schema))
		example := jsonExample(t, s)
		if _, err := s.AppendFromJSON(nil, example); err != nil || string(example) != js(c.want) {
			t.Errorf("%s gives %s (%v), want %s", c.schema, example, err, c.want)
		}
	}
}

func TestJSONSchemaExamplesAreBounded(t *testing.T) {
	for _, schema := range []string{
		`false`,
		js(`{'type':'object','required':['a','b','c'],'additionalProperties':{'$ref':'#'}}`),
		js(`{'type':'array','minItems':1000000000,'items':{'$ref':'#'}}`),
		js(`{'type':'string','minLength':1000000000}`),
		js(`{'type':'number','minimum':1e999999999,'multipleOf':1e-999999999}`),
		doublingRefs("anyOf", `false`),
	} {
		bounded(t, "example", func(t *testing.T) { jsonExample(t, mustParse(t, schemas.JSON, schema)) })
	}
}

func TestMostExamplesOfRandomJSONSchemasAreValid(t *testing.T) {
	var satisfiable, valid int
	for seed := range uint64(500) {
		g := jsonGenerator{Rand: rand.New(rand.NewPCG(16, seed))}
		root := object{"$schema": "https://json-schema.org/draft/2020-12/schema"}
		for len(root) < 4 {
			g.addKeyword(root, 2)
		}
		text, err := json.Marshal(root)
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, schemas.JSON, string(text))
		example := jsonExample(t, s)
		// Some of the schemas accept nothing. A random value that is valid shows that this one does not.
		for range 50 {
			record, err := json.Marshal(g.value(2))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.AppendFromJSON(nil, record); err != nil {
				continue
			}
			satisfiable++
			if _, err := s.AppendFromJSON(nil, example); err == nil {
				valid++
			}
			break
		}
	}
	if satisfiable < 250 || valid < satisfiable*9/10 {
		t.Errorf("%d of %d examples are valid", valid, satisfiable)
	}
}
