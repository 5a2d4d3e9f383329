package schemas_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
)

// example is a schema and a record of it.
type example struct {
	typ            schemas.Type
	schema, record string
}

func examples() []example {
	pair := newAvroPair(1)
	return []example{
		{schemas.Avro, avroOrder, `{"id":1234567,"note":{"string":"leave at the door"},"tag":"ab","price":19.99,"next":null}`},
		{schemas.Protobuf, proto3File, `{"orderId":"1234567","remark":"leave at the door","deltas":[1,-2],"total":19.99,"state":"PAID"}`},
		{schemas.JSON, js(`{'type':'object','required':['id'],'additionalProperties':false,'properties':{'id':{'type':'integer','minimum':1},
			'note':{'oneOf':[{'type':'null'},{'type':'string','maxLength':99}]},'price':{'type':'number'},'state':{'enum':['NEW','PAID']},
			'next':{'$ref':'#'},'tags':{'items':{'pattern':'^[a-z]+$'},'uniqueItems':true}}}`),
			`{"id":1234567,"note":"leave at the door","price":19.99,"state":"PAID"}`},
		{schemas.Avro, pair.Writer, pair.Records[0]},
		{schemas.Protobuf, proto3File, `{"lines":{"a":{"codes":[1]}},"blobs":{"-1":"AA=="},"flags":{"true":"LOST"},"cash":{"units":3},"took":"1.5s",
			"at":"2026-01-01T00:00:00+01:00","extra":{"a":[null,1,"\ud83d\ude00"]},"count":0,"mask":"a.bC","detail":{"@type":"x/shop.v1.Order"}}`},
		{schemas.Protobuf, proto2File, `{"id":1,"item":[{"x":"NaN"}],"packed":[1],"[label]":"x"}`},
		{schemas.Protobuf, editionsFile, `{"id":1,"next":{"id":2},"list":[3]}`},
	}
}

// A schema's own forms parse again and mean the same.
func FuzzParse(f *testing.F) {
	all := examples()
	var parsed []schemas.Schema
	for i, e := range all {
		parsed = append(parsed, mustParse(f, e.typ, e.schema))
		f.Add(uint8(i), e.schema)
		f.Add(uint8(i), serialized(f, parsed[i]))
		if e.schema == proto2File {
			for _, c := range toleratedProtobuf() {
				f.Add(uint8(i), c.text)
			}
		}
	}
	f.Fuzz(func(t *testing.T, i uint8, text string) {
		e := all[int(i)%len(all)]
		original := parsed[int(i)%len(all)]
		s, err := schemas.Parse(e.typ, text, nil)
		if err != nil {
			return
		}
		forms := []string{s.Text(), serialized(t, s)}
		if file := schemas.AsProtobuf(s); file != nil && !hasCompleteDescriptor(file) {
			forms = forms[:1]
		}
		for _, form := range forms {
			if again := mustParse(t, e.typ, form); again.Text() != s.Text() {
				t.Fatalf("%s\nbecomes\n%s", s.Text(), again.Text())
			}
		}
		normalized := mustParse(t, e.typ, s.Normalized())
		if normalized.Normalized() != s.Normalized() {
			t.Fatalf("%s\nbecomes\n%s", s.Normalized(), normalized.Normalized())
		}
		// An Avro field whose alias names its neighbor cannot read its own record.
		if reasons := strings.Join(normalized.Incompatibilities(s), "\n"); reasons != "" && !strings.Contains(reasons, "aliases match") {
			t.Fatalf("the schema does not read itself: %s", reasons)
		}
		s.Incompatibilities(original)
		original.Incompatibilities(s)
		if payload, err := s.AppendFromJSON(nil, []byte(e.record)); err == nil {
			checkPayload(t, s, payload)
		}
	})
}

// hasCompleteDescriptor reports whether a descriptor holds all that the text says. It lacks what
// protoc refuses, the spelling of an edition, and the order of messages around a group.
func hasCompleteDescriptor(s *protobuf.Schema) bool {
	return !s.Reduced() && s.File().Syntax() != protoreflect.Editions && !strings.Contains(s.Text(), "group ")
}

// checkPayload checks that a payload that converts to JSON gives valid JSON,
// which is stable from then on.
func checkPayload(t *testing.T, s schemas.Schema, payload []byte) {
	text, err := s.AppendJSON(nil, payload)
	if err != nil {
		return
	}
	if !json.Valid(text) {
		t.Fatalf("%x gives invalid JSON %s", payload, text)
	}
	payload, err = s.AppendFromJSON(nil, text)
	if err != nil {
		return // another message of the file, or JSON that does not validate
	}
	first, err := s.AppendJSON(nil, payload)
	if err != nil {
		t.Fatalf("%s gives %x: %v", text, payload, err)
	}
	if again, err := s.AppendFromJSON(nil, first); err != nil || len(again) != len(payload) || (s.Type() == schemas.Avro && !bytes.Equal(again, payload)) {
		t.Fatalf("%s gives %x, %v; want %x", first, again, err, payload)
	}
}

func fuzzConversion(f *testing.F, seed func(schemas.Schema, string) []byte, check func(*testing.T, schemas.Schema, []byte)) {
	var parsed []schemas.Schema
	for i, e := range examples() {
		parsed = append(parsed, mustParse(f, e.typ, e.schema))
		f.Add(uint8(i), seed(parsed[i], e.record))
	}
	f.Fuzz(func(t *testing.T, i uint8, data []byte) { check(t, parsed[int(i)%len(parsed)], data) })
}

func FuzzAppendFromJSON(f *testing.F) {
	fuzzConversion(f, func(_ schemas.Schema, record string) []byte { return []byte(record) }, func(t *testing.T, s schemas.Schema, data []byte) {
		payload, err := s.AppendFromJSON(nil, data)
		if err != nil {
			return
		}
		if _, err := s.AppendJSON(nil, payload); !json.Valid(data) || (err != nil && !strings.Contains(err.Error(), "nested more than")) {
			t.Fatalf("%s was accepted, and gives %x: %v", data, payload, err)
		}
	})
}

func FuzzAppendJSON(f *testing.F) {
	fuzzConversion(f, func(s schemas.Schema, record string) []byte {
		payload, err := s.AppendFromJSON(nil, []byte(record))
		if err != nil {
			f.Fatal(err)
		}
		return payload
	}, checkPayload)
}

func BenchmarkConversion(b *testing.B) {
	for _, e := range examples()[:3] {
		s := mustParse(b, e.typ, e.schema)
		record := []byte(e.record)
		payload, err := s.AppendFromJSON(nil, record)
		if err != nil {
			b.Fatal(err)
		}
		run := func(name string, convert func(dst, in []byte) ([]byte, error), in []byte) {
			b.Run(string(e.typ)+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for dst := make([]byte, 0, 1024); b.Loop(); {
					if _, err := convert(dst, in); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		run("FromJSON", s.AppendFromJSON, record)
		run("ToJSON", s.AppendJSON, payload)
	}
}
