package schemas_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
)

type toleratedCase struct {
	text, stored  string // stored is a part of the stored text
	json, payload string
	reduced       bool // protoc refuses the stored text too
}

// toleratedProtobuf returns texts that protoc refuses and that Confluent's registry accepts, or its Java client sends.
func toleratedProtobuf() []toleratedCase {
	const p2, p3 = `syntax = "proto2"; `, `syntax = "proto3"; `
	bytesDefault := func(options string) string { return "message M {\n  optional bytes b = 1 [" + options + "];\n}\n" }
	return []toleratedCase{
		{text: p2 + `message M { optional bytes b = 1 [default = none]; }`, stored: `[default = "none"]`},
		{text: bytesDefault(`default = `), stored: `[default = ""]`},
		{text: bytesDefault(`default = a, b]\000\"//`), stored: `[default = "a, b]\000\"//"]`},
		{text: bytesDefault("default = \x00ÿ"), stored: `[default = "\000\377"]`},
		{text: bytesDefault("\n    default = a b,\n    json_name = \"c\"\n  "), stored: `[default = "a b", json_name = "c"]`},
		{text: p2 + `message M { optional string s = 1 [default = abc]; }`, stored: `[default = "abc"]`},
		{text: p2 + `message M { optional int32 n = 1 [default = "5"]; }`, stored: `[default = 5]`},
		{text: p2 + `message M { optional float x = 1 [default = -Infinity]; }`, stored: `[default = -inf]`},
		{text: "option features = {\n  field_presence: IMPLICIT\n};\nmessage M {\n  reserved \"old\";\n  optional int32 n = 1;\n  repeated int32 r = 2;\n}\n",
			stored: "reserved \"old\";\n\n  optional int32 n = 1;", json: `{"n":0,"r":[1]}`, payload: "00120101"},
		{text: p3 + `message M { google.protobuf.Duration d = 1; }`, stored: `import "google/protobuf/duration.proto";`, json: `{"d":"1s"}`, payload: "000a020801"},
		{text: p3 + `import "google/type/date.proto"; import "google/type/date.proto"; message M {}`, stored: "\n\nimport \"google/type/date.proto\";\n\n"},
		{text: p3 + `message M { repeated tagsEntry tags = 1; message tagsEntry { option map_entry = true; string key = 1; bool value = 2; } }`, stored: "map<string, bool> tags"},

		{reduced: true, text: p3 + `message M { string x = 1 [(validate.rules).string.min_len = 1, json_name = "y"]; }`,
			stored: `[(validate.rules).string.min_len = 1, json_name = "y"]`, json: `{"y":"a"}`, payload: "000a0161"},
		{reduced: true, text: p3 + `import "gogo.proto"; option (gogo.all) = {a {b: [1, 'c']}}; option plain = a-b; message M {}`, stored: `option (gogo.all) = { a: { b: [1, "c"] } };`},
		{reduced: true, text: p3 + `message M { A a = 1; B b = 2; } enum A { NONE = 0; } enum B { NONE = 0; B = 1; }`,
			stored: "enum B {\n  NONE = 0;", json: `{"a":"NONE","b":"B"}`, payload: "001001"},
		{reduced: true, text: p3 + `message M { E a = 1; E b = 2; } enum E { X = 1; Y = 1; }`, stored: "{\n  X = 1;", json: `{"a":"X","b":0}`, payload: "000801"},
		{reduced: true, text: p3 + `message M { reserved 1; int32 a = 1 [default = 5]; int32 b = 19000; oneof o {} }`, stored: "reserved 1;", json: `{"a":0,"b":1}`, payload: "00c0a30901"},
		{reduced: true, text: p3 + `message M { int32 a_b = 1; int32 aB = 2; }`, stored: "int32 aB = 2;", json: `{"a_b":1,"aB":2}`, payload: "0008011002"},
		{reduced: true, text: p3 + `package my-shop; message M { M m = 1; }`, stored: "package my-shop;", json: `{"m":{}}`, payload: "000a00"},
		{reduced: true, text: p2 + `message M { optional int32 a = 1; } extend M { optional int32 b = 5; }`, stored: "extend M {", json: `{"a":1}`, payload: "000801"},
	}
}

func TestProtobufAcceptsWhatConfluentAccepts(t *testing.T) {
	for _, c := range toleratedProtobuf() {
		s, err := schemas.Parse(schemas.Protobuf, c.text, nil)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		if !strings.Contains(s.Text(), c.stored) || strings.Contains(s.Text(), "edition") || schemas.AsProtobuf(s).Reduced() != c.reduced {
			t.Errorf("%s\nis stored as\n%s", c.text, s.Text())
		}
		if c.json != "" {
			wantPayload(t, s, c.json, c.payload)
		}
		wantCompatibility(t, mustParse(t, schemas.Protobuf, s.Normalized()), s, "")
	}
}

func TestProtobufFaultsAreToleratedOnlyInStoredSchemas(t *testing.T) {
	parse := func(parse func(schemas.Type, string, []schemas.Source) (schemas.Schema, error), body string) (schemas.Schema, error) {
		return parse(schemas.Protobuf, `syntax = "proto3"; message M { int32 id = 1; `+body+` }`, nil)
	}
	for body, want := range map[string]string{
		`oneof o { bool flag = 1; }`:     "number 1 of field",
		`optional bool flag = 0;`:        "number 0 of field",
		`optional bool id = 2;`:          "used twice",
		`optional bool my-flag = 2;`:     "is invalid",
		`optional Missing other = 2;`:    "unknown type Missing",
		`message N {} enum N { A = 0; }`: "declared twice",
		`enum E {}`:                      "no values",
	} {
		_, err := parse(schemas.Parse, body)
		wantError(t, err, want)
		stored, err := parse(schemas.ParseStored, body)
		if err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		wantPayload(t, stored, `{"id":7}`, "000807")
		wantCompatibility(t, mustParse(t, schemas.Protobuf, `syntax = "proto3"; message M { string id = 1; message N {} }`), stored, `field "M.id"`)
	}
	for _, text := range []string{`syntax = "proto2"; message M { int32 a = 1; }`, `syntax = "proto3"; message M { required int32 a = 1; }`, `syntax = "proto4";`} {
		if _, err := schemas.ParseStored(schemas.Protobuf, text, nil); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

func TestProtobufUsesReferencesThatProtocRefuses(t *testing.T) {
	references := []schemas.Source{
		{Name: "state.proto", Text: `syntax = "proto3"; package s; enum A { NONE = 0; } enum B { NONE = 0; ON = 1 [(label) = "on"]; }`},
		{Name: "box.proto", Text: `syntax = "proto3"; package s; import "state.proto"; message Box { B b = 1 [(label) = "b"]; }`},
	}
	s := mustParse(t, schemas.Protobuf, `syntax = "proto3"; import "box.proto"; message M { s.Box box = 1; }`, references...)
	wantPayload(t, s, `{"box":{"b":"ON"}}`, "000a020801")
	s = mustParse(t, schemas.Protobuf, `syntax = "proto3"; import "box.proto"; message M { s.B b = 1; }`, references...)
	wantPayload(t, s, `{"b":"ON"}`, "000801")
	if !strings.Contains(s.Text(), "import \"state.proto\";\n\nmessage M {\n  s.B b = 1;") {
		t.Errorf("stored as\n%s", s.Text())
	}
	s = mustParse(t, schemas.Protobuf, `syntax = "proto3"; import public "box.proto";`, references...)
	wantPayload(t, s, `{"b":"ON"}`, "000801")
}

func TestProtobufDescriptorsOfTheJavaClientAndOfReducedTexts(t *testing.T) {
	want := mustParse(t, schemas.Protobuf, `syntax = "proto3"; message M { map<string, bool> tags = 1 [(confluent.field_meta).doc = "d"]; }`)
	file := descriptorOf(t, want)
	file.Dependency = nil
	file.MessageType[0].NestedType[0].Name = new("tagsEntry")
	file.MessageType[0].Field[0].TypeName = new("tagsEntry")
	data, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	if got := mustParse(t, schemas.Protobuf, base64.StdEncoding.EncodeToString(data)); got.Text() != want.Text() {
		t.Errorf("stored as\n%s", got.Text())
	}
	reduced := mustParse(t, schemas.Protobuf, `syntax = "proto3"; import "v.proto"; message M { E e = 1 [(v) = 1, lazy = 3]; } enum E { M = 1; }`)
	if _, err := protodesc.NewFile(descriptorOf(t, reduced), new(protoregistry.Files)); err != nil {
		t.Errorf("the descriptor of a reduced text is invalid: %v", err)
	}
}

// Whatever a registry has stored is found again by its stored text, and its messages keep their indexes.
func FuzzStoredProtobuf(f *testing.F) {
	for _, c := range toleratedProtobuf() {
		f.Add(c.text)
	}
	f.Add(bankFile)
	f.Add(`syntax = "proto3"; message A { repeated MEntry m = 1; message MEntry { option map_entry = true; bool key = 1; A value = 2; } message N {} }`)
	f.Fuzz(func(t *testing.T, text string) {
		parse := func(text string) (*protobuf.Schema, error) {
			s, err := schemas.ParseStored(schemas.Protobuf, text, nil)
			if err != nil && strings.Contains(err.Error(), "compiler failed") {
				t.Fatal(err)
			}
			return schemas.AsProtobuf(s), err
		}
		s, err := parse(text)
		if err != nil || s.Text() == "" {
			return
		}
		stored, err := parse(s.Text())
		if err != nil {
			t.Fatalf("%s: %v", s.Text(), err)
		}
		if match := s.Match(stored, protobuf.NotNormalized); match <= protobuf.MatchForLookup {
			t.Fatalf("the match is %d with\n%s", match, s.Text())
		}
		for _, name := range stored.Messages() {
			indexes, err := stored.AppendIndexes(nil, name)
			if got, _, splitErr := stored.SplitPayload(indexes); err == nil && got != name && !strings.Contains(text, "group") {
				t.Fatalf("%s is read as %s, %v", name, got, splitErr)
			}
		}
	})
}
