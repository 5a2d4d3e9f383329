package catalog

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

// put replays a version that another registry wrote.
func put(t *testing.T, state *State, v *Version) {
	t.Helper()
	value, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	replay(t, state, []Record{{Key: encode(v.key()), Value: value}})
}

func TestAStoredVersionIsCompatibleWithItsOwnSource(t *testing.T) {
	for name, d := range map[string]Definition{
		"number used twice": {Type: schemas.Protobuf, Schema: proto3 + `message A { int32 a = 1; string b = 1; }`},
		"name used twice":   {Type: schemas.Protobuf, Schema: proto3 + `message A { int32 a = 1; int32 a = 2; }`},
		"unknown type":      {Type: schemas.Protobuf, Schema: proto3 + `message A { B b = 1; }`},
		"empty enum":        {Type: schemas.Protobuf, Schema: proto3 + `enum E {} message A { E e = 1; }`},
		"no parser":         {Type: schemas.Protobuf, Schema: `edition = "2031"; message A { ? }`},
		"invalid default":   {Schema: `{"type":"record","name":"A","fields":[{"name":"a","type":"int","default":"x"}]}`},
		"invalid name":      {Schema: `{"type":"record","name":"A","namespace":"a-b","fields":[]}`},
		"remote reference":  {Type: schemas.JSON, Schema: `{"properties":{"a":{"$ref":"https://example.invalid/a.json"}}}`},
		"invalid pattern":   {Type: schemas.JSON, Schema: `{"properties":{"a":{"type":"string","pattern":"("}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			state := NewState(Defaults{Level: "FULL_TRANSITIVE"})
			put(t, state, &Version{Subject: "s", Version: 1, ID: 1, Definition: d})
			source := Request{Type: d.Type, Schema: d.Schema + "\n"}
			for _, number := range []int32{AllVersions, Latest, 1} {
				if problems, err := state.Snapshot().Check("s", source, number); err != nil || len(problems) > 0 {
					t.Errorf("against %d: %q, %v", number, problems, err)
				}
			}
			if _, err := state.Snapshot().Check("new", source, AllVersions); !hasCode(err, CodeInvalidSchema) {
				t.Errorf("in another subject: %v", err)
			}
			// The fault is no longer that of the last version.
			put(t, state, &Version{Subject: "s", Version: 2, ID: 2, Schema: `"int"`})
			if problems, err := state.Snapshot().Check("s", source, 1); err != nil || len(problems) > 0 {
				t.Errorf("against an earlier version: %q, %v", problems, err)
			}
			if problems, err := state.Snapshot().Check("s", source, 2); err == nil && len(problems) == 0 {
				t.Error("it is compatible with an int")
			}
		})
	}
}

func TestProtobufIsFoundWithoutTheReferenceOfAnUnusedImport(t *testing.T) {
	s := storedProtobuf(t)
	put(t, s.State, &Version{Subject: "b", Version: 1, ID: 9, Type: schemas.Protobuf, Schema: proto3 + `message B {}`})
	const unused = proto3 + `package p; import "b.proto"; message A { N n = 2; map<string, N> m = 1; message N {} }`
	const used = proto3 + `package p; import "b.proto"; message A { B b = 1; }`
	for i, text := range []string{unused, used} {
		d := Definition{Type: schemas.Protobuf, Schema: text, References: []Reference{{Name: "b.proto", Subject: "b", Version: 1}}}
		put(t, s.State, &Version{Subject: "s", Version: int32(i + 1), ID: int32(i + 1), Definition: d})
	}
	for _, normalize := range []bool{false, true} {
		s.wantID(unused, normalize, 1)
		s.wantID(used, normalize, 0)
	}
}

// The stored texts are what Confluent's classes gave for the sources.
func TestProtobufIsFoundAsConfluentReadItsSource(t *testing.T) {
	const shared = `message A { repeated E a = 1; repeated E b = 2; message E { option map_entry = true; string key = 1; string value = 2; } message N {} }`
	const sharedByName = `message A { repeated AEntry a = 1; repeated AEntry b = 2; message AEntry { option map_entry = true; string key = 1; string value = 2; } }`
	const options = `option java_package = "a"; option java_package = "b"; message A { option deprecated = true; option deprecated = false; int32 a = 1 [(x) = 1, (x) = 2]; }`
	for _, c := range []struct{ source, stored, normalized string }{
		{source: `message A { int32 a = 010; }`, stored: `message A { int32 a = 10; }`},
		{source: `enum E { Z = 0; B = 010; } message A { reserved 011; int32 a = 0x10; }`, stored: `message A { reserved 11; int32 a = 16; } enum E { Z = 0; B = 10; }`},
		{source: `message A { int32 a = 1 [json_name = "x", deprecated = true, json_name = "y"]; }`, stored: `message A { int32 a = 1 [deprecated = true, json_name = "y"]; }`},
		{source: options, stored: options},
		{source: shared, stored: shared, normalized: `message A { map<string, string> a = 1; map<string, string> b = 2; message N {} }`},
		{source: sharedByName, stored: sharedByName, normalized: `message A { map<string, string> a = 1; map<string, string> b = 2; }`},
	} {
		if c.normalized == "" {
			c.normalized = c.stored
		}
		for normalize, stored := range map[bool]string{false: c.stored, true: c.normalized} {
			s := storedProtobuf(t, proto3+stored)
			s.wantID(proto3+c.source, normalize, 1)
			if v := s.register(proto3+c.source, normalize); v.ID != 1 {
				t.Errorf("registered as %d with normalize=%t: %s", v.ID, normalize, c.source)
			}
		}
	}

	// The reading of protoc comes first, and is that of a new version.
	const octal = proto3 + `message A { int32 a = 010; }`
	storedProtobuf(t, proto3+`message A { int32 a = 8; }`, proto3+`message A { int32 a = 10; }`).wantID(octal, false, 1)
	if v := storedProtobuf(t).register(octal, false); !strings.Contains(v.Schema, "a = 8;") {
		t.Errorf("stored as %s", v.Schema)
	}
}

func TestACommentThatHidesDeclarationsAfterACarriageReturnIsRefused(t *testing.T) {
	const first = "syntax = \"proto3\";\rmessage A {}\r"
	for _, text := range []string{first + "// b\rmessage B {}\r", first + "// b\r\r// c\rmessage B {}\n", "\n" + first + "// b\renum E {\nZ = 0; }"} {
		// What is left of the text must not be taken for an existing version either.
		for _, s := range []protobufSubject{storedProtobuf(t), storedProtobuf(t, proto3+"message A {}")} {
			_, _, err := s.Snapshot().Register("s", protobufRequest(text, false), 0)
			_, checkErr := s.Snapshot().Check("s", protobufRequest(text, false), AllVersions)
			if both := fmt.Sprint(err, checkErr); strings.Count(both, "carriage return") != 2 {
				t.Errorf("%q gives %s", text, both)
			}
		}
		if _, err := schemas.Parse(schemas.Protobuf, text, nil); err == nil {
			t.Errorf("%q is parsed", text)
		}
	}
	storedProtobuf(t, first).wantID(first+"// b\rmessage B {}\r", false, 1)
	for _, harmless := range []string{"// b;\r\n", "// b\r// c;\r", "// b\rc\n", "/* // b\r; */", "option go_package = \"a//b\";\rmessage B {}"} {
		storedProtobuf(t).register(first+harmless, false)
	}
}

func TestTheTextOfAVersionFindsThatVersion(t *testing.T) {
	for format, texts := range map[schemas.Type][]string{
		schemas.Protobuf: {proto3 + "message M {\n  string a = 1;\n}\n", proto3 + "message M {\n  string a = 1 [json_name = \"a\"];\n}\n"},
		schemas.JSON:     {`{"type":"string"}`, `{ "type": "string" }`},
		"":               {`"int"`, `{"type":"int"}`},
	} {
		state := NewState(Defaults{Level: "BACKWARD"})
		for i, text := range texts {
			put(t, state, &Version{Subject: "s", Version: int32(i + 1), ID: int32(i + 1), Type: format, Schema: text})
		}
		for i, text := range texts {
			if v, err := state.Snapshot().Search("s", Request{Type: format, Schema: text}, Live); err != nil || v.ID != int32(i+1) {
				t.Errorf("%s finds %+v, %v", text, v, err)
			}
		}
	}
}

func TestALookupReadsItsRulesOnceForAllVersions(t *testing.T) {
	rules := json.RawMessage(`{"domainRules":[` + strings.Repeat(`{"name":"r","type":"CEL"},`, 500) + `{}]}`)
	allocations := func(versions int32, schema string) float64 {
		state := NewState(Defaults{})
		for n := range versions {
			put(t, state, &Version{Subject: "s", Version: n + 1, ID: n + 1, Schema: `"int"`, RuleSet: json.RawMessage(`{}`)})
		}
		return testing.AllocsPerRun(1, func() {
			if v, err := state.Snapshot().Search("s", Request{Schema: schema, RuleSet: rules}, Live); err == nil {
				t.Errorf("found %+v", v)
			}
		})
	}
	for _, schema := range []string{`"int"`, `no schema`} {
		if one, many := allocations(1, schema), allocations(50, schema); many > 10*one {
			t.Errorf("%s: %v allocations for 50 versions, and %v for one", schema, many, one)
		}
	}
}
