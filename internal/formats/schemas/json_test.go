package schemas_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

// js lets a test write JSON with single quotes.
func js(text string) string { return strings.ReplaceAll(text, "'", `"`) }

const in2020 = `'$schema':'https://json-schema.org/draft/2020-12/schema',`

func TestJSONSchemaText(t *testing.T) {
	s := mustParse(t, schemas.JSON, js(`{ 'type': 'number', 'title': 'Price', 'maximum': 1.50, 'description': '\u00e9<' }`))
	if want := js(`{'type':'number','title':'Price','maximum':1.50,'description':'é<'}`); s.Text() != want || s.Name() != "Price" {
		t.Errorf("got %s named %q", s.Text(), s.Name())
	}
	if want := js(`{'description':'é<','maximum':1.50,'title':'Price','type':'number'}`); s.Normalized() != want {
		t.Errorf("normalized: %s", s.Normalized())
	}
	record := js(`{'b':9007199254740993,'a':'é<'}`)
	wantPayload(t, mustParse(t, schemas.JSON, `true`), record, hex.EncodeToString([]byte(record)))
}

func TestJSONSchemaValidates(t *testing.T) {
	for _, c := range []struct{ schema, valid, invalid, reason string }{
		{`{'properties':{'a':{'items':{'type':'integer'}}}}`, `{'a':[1,2]}`, `{'a':[1,2.5]}`, `field "a.1": expected integer, found number`},
		{`{'required':['id']}`, `{'id':null}`, `{}`, `field "id": missing`},
		{`{'additionalProperties':false}`, `{}`, `{'x':1}`, `field "x": the schema does not allow it`},
		{`{'maximum':9007199254740992}`, `9007199254740992`, `9007199254740993`, "maximum 9007199254740992"},
		{`{'multipleOf':0.01}`, `19.99`, `19.999`, "multiple"},
		{`{'multipleOf':3}`, `3e999999999`, `1e999999999`, "multiple"},
		{`{'$schema':'http://json-schema.org/draft-04/schema#','minimum':0,'exclusiveMinimum':true}`, `1`, `0`, "exclusiveMinimum"},
		{`{'pattern':'^(?!admin)[\\u0061-z]+$'}`, `'user'`, `'admin'`, "pattern"},
		{`{'pattern':'^[\\u0061-c]$'}`, `'b'`, `'d'`, "pattern"},
		{`{'oneOf':[{'type':'null'},{'type':'object','required':['a']}]}`, `null`, `{}`, `field "a": missing`},
		{`{'$ref':'#/definitions/a','type':'string','definitions':{'a':{'type':'integer'}}}`, `1`, `'x'`, "expected integer"},
		{`{` + in2020 + `'$ref':'#a','minimum':2,'$defs':{'a':{'$anchor':'a','type':'integer'}}}`, `2`, `1`, "minimum"},
		{`{` + in2020 + `'$dynamicAnchor':'n','type':'array','items':{'$dynamicRef':'#n'}}`, `[[]]`, `[[1]]`, `field "0.0"`},
	} {
		s := mustParse(t, schemas.JSON, js(c.schema))
		if _, err := s.AppendFromJSON(nil, []byte(js(c.valid))); err != nil {
			t.Errorf("%s refuses %s: %v", c.schema, c.valid, err)
		}
		_, err := s.AppendFromJSON(nil, []byte(js(c.invalid)))
		wantError(t, err, c.reason)
	}
}

func TestJSONSchemaReferences(t *testing.T) {
	references := func(idType string) []schemas.Source {
		return []schemas.Source{
			{Name: "id.json", Text: js(`{'definitions':{'id':{'type':'` + idType + `'}}}`)},
			{Name: "https://example.com/user.json", Text: js(`{'properties':{'id':{'$ref':'id.json#/definitions/id'}}}`)},
		}
	}
	text := js(`{'$id':'https://example.com/order.json','properties':{'user':{'$ref':'user.json'}}}`)
	narrow := mustParse(t, schemas.JSON, text, references("integer")...)
	wide := mustParse(t, schemas.JSON, text, references("number")...)
	_, err := narrow.AppendFromJSON(nil, []byte(`{"user":{"id":1.5}}`))
	wantError(t, err, `field "user.id"`)
	wantCompatibility(t, wide, narrow, "")
	wantCompatibility(t, narrow, wide, `field "user.id"`)
}

// wantCompatibility checks that reader can read writer if reason is empty. Otherwise it checks that
// reader cannot, for that reason.
func wantCompatibility(t *testing.T, reader, writer schemas.Schema, reason string) {
	t.Helper()
	got := strings.Join(reader.Incompatibilities(writer), "\n")
	if (got == "") != (reason == "") || !strings.Contains(got, reason) {
		t.Errorf("reader %.1000s\nwriter %.1000s\ngot %q, want %q", reader.Text(), writer.Text(), got, reason)
	}
}

func TestJSONSchemaEvolutions(t *testing.T) {
	open := func(properties string) string { return `{'type':'object','properties':{` + properties + `}}` }
	closed := func(properties string) string {
		return `{'type':'object','additionalProperties':false,'properties':{` + properties + `}}`
	}
	tagged := func(tag, more string) string {
		return `{'type':'object','additionalProperties':false,'required':['k'],'properties':{'k':{'const':'` + tag + `'}` + more + `}}`
	}
	tree := func(valueType string) string {
		return `{'$ref':'#/definitions/n','definitions':{'n':` + closed(`'v':{'type':'`+valueType+`'},'kids':{'items':{'$ref':'#/definitions/n'}}`) + `}}`
	}
	const a, b = `'a':{'type':'string'}`, `,'b':{'type':'integer'}`
	// wide reads narrow; the reverse fails for the reason, unless that is empty.
	for _, c := range []struct{ narrow, wide, reason string }{
		{closed(a), closed(a + b), `field "b": the writer allows it`},
		{open(a + b), open(a), `field "b": the reader restricts it, but the writer's object is open`},
		{open(a), open(a + `,'b':{'description':'anything'}`), ""},
		{closed(a), open(a + b), "no additional properties"},
		{`{'additionalProperties':{'type':'string'}}`, `{'properties':{'a':{'type':['string','null']}},'additionalProperties':{'type':'string'}}`, `field "a"`},
		{`{'required':['a','b']}`, `{'required':['a']}`, `field "b": the reader requires it`},
		{open(`'a':{'type':'integer'}`), open(`'a':{'type':'number'}`), `field "a": the writer allows the type number`},
		{`{'type':'string'}`, `{'oneOf':[{'type':'null'},{'type':'string'}]}`, "null"},
		{`{'type':['string','null']}`, `{'anyOf':[{'type':'null'},{'type':'string'}]}`, ""},
		{`{'oneOf':[{'type':'null'},` + closed(a) + `]}`, `{'oneOf':[` + closed(a+b) + `,{'type':'null'}]}`, `field "b"`},
		{`{'oneOf':[{'type':'string'},{'type':'integer'}]}`, `{'oneOf':[{'type':'string'},{'type':'number'},{'type':'array'}]}`, "array"},
		{`{'oneOf':[` + tagged("x", "") + `,` + tagged("y", "") + `]}`, `{'oneOf':[` + tagged("x", b) + `,` + tagged("y", "") + `,` + tagged("z", "") + `]}`, `field "b"`},
		{`{'oneOf':[` + open(a) + `,` + open(b[1:]) + `]}`, `{'oneOf':[` + open(b[1:]) + `,` + open(a) + `,{'type':'null'}]}`, "null"},
		{`{'oneOf':[` + open(a) + `,` + open(b[1:]) + `]}`, `{'anyOf':[` + open(a) + `,` + open(b[1:]) + `]}`, "may match both"},
		{`{'allOf':[` + open(a) + `,{'required':['a']}]}`, `{'allOf':[` + open(a) + `]}`, `field "a"`},
		{`{'allOf':[` + open(a) + `,` + open(b[1:]) + `]}`, open(a + b), ""},
		{`{'enum':['a','b']}`, `{'type':'string','enum':['b','a','c']}`, `the value "c"`},
		{`{'const':1.0}`, `{'type':'integer','maximum':5}`, "listed values"},
		{`{'type':'boolean'}`, `{'enum':[true,false]}`, ""},
		{`{'minimum':1,'exclusiveMaximum':9}`, `{'minimum':0,'maximum':9}`, "minimum 1"},
		{`{'type':'integer','exclusiveMinimum':0}`, `{'type':'integer','minimum':1}`, ""},
		{`{'multipleOf':10}`, `{'multipleOf':2.5}`, "multipleOf 10"},
		{`{'minLength':2,'maxLength':5,'pattern':'a'}`, `{'maxLength':9}`, "maxLength 5"},
		{`{'items':{'type':'integer'},'maxItems':3,'uniqueItems':true}`, `{'items':{'type':'number'}}`, `field "[]"`},
		{`{'items':[{'type':'string'}],'additionalItems':false}`, `{'items':[{'type':'string'},{'type':'null'}],'additionalItems':false}`, `field "[1]"`},
		{`{'contains':{'type':'integer'}}`, `{'contains':{'type':'number'}}`, "contains"},
		{`{'minProperties':2,'maxProperties':3}`, `{'minProperties':1}`, "maxProperties 3"},
		{`{'patternProperties':{'^s_':{'type':'string'}},'additionalProperties':false}`,
			`{'patternProperties':{'^s_':{'type':'string'},'^i_':{'type':'integer'}},'additionalProperties':false}`, "additional properties"},
		{`{'dependencies':{'a':['b','c']}}`, `{'dependencies':{'a':['b']}}`, `field "c"`},
		{`{'not':{'type':'number'}}`, `{'not':{'type':'integer'}}`, `"not"`},
		{`{'if':{'required':['a']},'then':{'required':['b','c']}}`, `{'if':{'required':['a']},'then':{'required':['b']}}`, `field "c"`},
		{`{` + in2020 + `'allOf':[` + open(a) + `],'unevaluatedProperties':false}`, `{` + in2020 + `'allOf':[` + open(a+b) + `],'unevaluatedProperties':false}`, `field "b"`},
		{tree("integer"), tree("number"), `field "v"`},
		{`{'oneOf':[` + closed(a) + `,` + closed(b[1:]) + `]}`, `{'oneOf':[` + closed(a+`,'note':{'type':'string'}`) + `,` + closed(b[1:]) + `]}`, `field "note"`},
		{`{'type':'array','minItems':1,'items':[{'const':1}]}`, `{'type':'array','minItems':1,'oneOf':[{'items':[{'const':1}]},{'items':[{'const':2}]}]}`, `field "[0]"`},
		{`{'if':` + tagged("x", "") + `,'else':false}`, `{'oneOf':[{'if':` + tagged("x", "") + `,'else':false},{'if':` + tagged("y", "") + `,'else':false}]}`, "the writer allows it"},
		{`{'propertyNames':{'pattern':'^[a-z]{1,8}$'}}`, `{'propertyNames':{'pattern':'^[a-z_]+$','maxLength':8}}`, "propertyNames"},
		{`{'patternProperties':{'^x-[a-z]+$':{'type':'string'}},'additionalProperties':false}`,
			`{'patternProperties':{'^x-\\w+$':{'type':'string'}},'additionalProperties':false}`, "additional properties"},
		{`{'type':'string','pattern':'^[0-9]+$'}`, `{'oneOf':[{'type':'string','pattern':'^[0-9]+$'},{'type':'string','pattern':'^[a-z]+$'}]}`, "pattern"},
		{`{'exclusiveMaximum':9}`, `{'maximum':9}`, "excludes numbers"},
		{`{'minLength':2}`, `{'minLength':1}`, "minLength 2"},
		{`{'maxItems':2,'uniqueItems':true}`, `{'maxItems':2}`, "uniqueItems"},
		{`{'items':[{'type':'string'}],'additionalItems':{'type':'null'}}`, `{'items':[{'type':'string'}]}`, `field "[]"`},
		{`{'if':{'required':['a']},'else':{'required':['b','c']}}`, `{'if':{'required':['a']},'else':{'required':['b']}}`, `field "c"`},
	} {
		narrow := mustParse(t, schemas.JSON, js(c.narrow))
		wide := mustParse(t, schemas.JSON, js(c.wide))
		wantCompatibility(t, wide, narrow, "")
		wantCompatibility(t, narrow, wide, c.reason)
	}
}
