package catalog

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"barnabas/internal/formats/schemas"
)

const (
	proto3 = "syntax = \"proto3\";\n\n"
	// mapFirst is in the layout that both release 0.2 and Confluent's registry store.
	mapFirst = proto3 + "message A {\n  map<string, string> m = 1;\n\n  message N {\n    int32 n = 1;\n  }\n  message O {\n    string o = 1;\n  }\n}\n"
	entry    = `message MEntry { option map_entry = true; string key = 1; string value = 2; } `
	nested   = `message N { int32 n = 1; } message O { string o = 1; } `
	// The Java client sends these for generated classes.
	entryFirst = proto3 + `message A { repeated .A.MEntry m = 1; ` + entry + nested + `}`
	entryLast  = proto3 + `message A { repeated .A.MEntry m = 1; ` + nested + entry + `}`
)

type protobufSubject struct {
	*State
	t *testing.T
}

// storedProtobuf returns a subject whose versions another registry wrote.
func storedProtobuf(t *testing.T, texts ...string) protobufSubject {
	return replayedProtobuf(t, false, texts)
}

// earlierProtobuf returns a subject whose versions release 0.2 wrote.
func earlierProtobuf(t *testing.T, texts ...string) protobufSubject {
	return replayedProtobuf(t, true, texts)
}

func replayedProtobuf(t *testing.T, transactional bool, texts []string) protobufSubject {
	s := protobufSubject{State: NewState(Defaults{Level: "BACKWARD"}), t: t}
	for i, text := range texts {
		value, err := json.Marshal(map[string]any{"subject": "s", "version": i + 1, "id": i + 1, "schemaType": "PROTOBUF", "schema": text})
		if err == nil {
			err = s.Apply(Record{Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s","version":%d,"magic":1}`, i+1), Value: value, Transactional: transactional})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func protobufRequest(text string, normalize bool) Request {
	return Request{Type: schemas.Protobuf, Schema: text, Normalize: normalize}
}

func (s protobufSubject) register(text string, normalize bool) *Version {
	s.t.Helper()
	v, records, err := s.Snapshot().Register("s", protobufRequest(text, normalize), 0)
	for i := 0; i < len(records) && err == nil; i++ {
		err = s.Apply(records[i])
	}
	if err != nil {
		s.t.Fatalf("registering %s: %v", text, err)
	}
	return v
}

// wantID looks a text up. The id 0 stands for no version.
func (s protobufSubject) wantID(text string, normalize bool, want int32) {
	s.t.Helper()
	var got int32
	v, err := s.Snapshot().Lookup("s", protobufRequest(text, normalize), Live)
	if err == nil {
		got = v.ID
	}
	if got != want || (err != nil && !hasCode(err, CodeSchemaNotFound)) {
		s.t.Errorf("id %d, %v; want id %d with normalize=%t for\n%s", got, err, want, normalize, text)
	}
}

func (s protobufSubject) parse(text string) schemas.Schema {
	s.t.Helper()
	parsed, err := schemas.ParseStored(schemas.Protobuf, text, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return parsed
}

// descriptor returns what the clients other than Java send.
func (s protobufSubject) descriptor(text string) string {
	s.t.Helper()
	serialized, err := s.parse(text).Formatted("serialized")
	if err != nil {
		s.t.Fatal(err)
	}
	return serialized
}

func (s protobufSubject) wantMessage(text, payload, want string) {
	s.t.Helper()
	if got, _, err := schemas.AsProtobuf(s.parse(text)).SplitPayload([]byte(payload)); got != want {
		s.t.Errorf("%x is %q, %v; want %s in\n%s", payload, got, err, want, text)
	}
}

func TestProtobufIsFoundAfterTheJavaClientPrintsIt(t *testing.T) {
	for _, c := range []struct{ registered, printed string }{
		{entryLast, mapFirst},
		{`message A { message N {} map<string,string> m = 1; }`, "message A {\n  map<string, string> m = 1;\n\n  message N {}\n}\n"},
		{`message A { oneof o { int32 a = 1; } int32 b = 2; }`, `message A { int32 b = 2; oneof o { int32 a = 1; } }`},
		{`import public "google/type/date.proto"; import "google/type/money.proto"; message A {}`,
			`import "google/type/money.proto"; import public "google/type/date.proto"; message A {}`},
		{`enum E { Z = 0; } message A { int32 a = 1 [json_name = "b", (v) = { in: 1, x {} in: 2 }]; }`,
			`message A { int32 a = 1 [(v) = { in: [1, 2], x: {} }, json_name = "b"]; } enum E { Z = 0; }`},
	} {
		for _, normalize := range []bool{false, true} {
			s := storedProtobuf(t)
			v := s.register(proto3+strings.TrimPrefix(c.registered, proto3), normalize)
			printed := proto3 + strings.TrimPrefix(c.printed, proto3)
			s.wantID(printed, normalize, v.ID)
			if again := s.register(printed, normalize); again.ID != v.ID {
				t.Errorf("registered again as %d:\n%s", again.ID, printed)
			}
		}
	}
}

func TestProtobufIndexesMeanTheSameToAllClients(t *testing.T) {
	s := storedProtobuf(t)
	declarations := regexp.MustCompile(`(?m)^  message (\w+)`)
	for _, c := range []struct {
		text      string
		normalize bool
		index     int // the one that the sender writes for A.O
	}{
		{entryFirst, false, 2}, {entryFirst, true, 1}, {entryLast, false, 1}, {mapFirst, false, 1},
		{s.descriptor(entryFirst), false, 2}, {s.descriptor(entryFirst), true, 2}, {s.descriptor(entryLast), true, 1},
	} {
		stored := s.register(c.text, c.normalize).Schema
		s.wantID(c.text, c.normalize, s.register(c.text, c.normalize).ID)
		indexes := string([]byte{4, 0, byte(2 * c.index)})
		s.wantMessage(stored, indexes, "A.O")
		s.wantMessage(s.descriptor(stored), indexes, "A.O")
		// The Java client counts the messages that are written out.
		if at := slices.IndexFunc(declarations.FindAllStringSubmatch(stored, -1), func(m []string) bool { return m[1] == "O" }); at != c.index {
			t.Errorf("the Java client has O at %d, not %d:\n%s", at, c.index, stored)
		}
		if own, err := schemas.AsProtobuf(s.parse(stored)).AppendIndexes(nil, "A.O"); err != nil || string(own) != indexes {
			t.Errorf("O is written as %x, %v:\n%s", own, err, stored)
		}
	}
}

func TestProtobufLookupGivesNoIDWithWhichAnotherMessageIsRead(t *testing.T) {
	s := storedProtobuf(t)
	s.register(mapFirst, false)
	s.wantID(entryFirst, true, 1)
	s.wantID(entryFirst, false, 0)
	s.wantID(s.descriptor(entryFirst), true, 0)

	// With one nested message, no index can be taken for another.
	s = storedProtobuf(t)
	v := s.register(proto3+`message A { map<string, string> m = 1; message N {} }`, false)
	generated := proto3 + `message A { repeated MEntry m = 1; ` + entry + `message N {} }`
	s.wantID(generated, false, 1)
	s.wantMessage(v.Schema, "\x04\x00\x02", "A.N")
	if s.register(generated, false).ID != 2 {
		t.Error("a registration shares the id of a schema with other indexes")
	}
	s.wantID(generated, false, 2)
}

func TestStoredProtobufKeepsItsIDsAndRecords(t *testing.T) {
	mapLast := proto3 + "message A {\n  message N {\n    int32 n = 1;\n  }\n  message O {\n    string o = 1;\n  }\n  map<string, string> m = 1;\n}\n"
	s := earlierProtobuf(t, mapFirst, mapLast)
	served := s.register(mapFirst, false).Served().Schema
	for text, id := range map[string]int32{mapFirst: 1, "// c\n" + mapFirst: 1, served: 1, entryFirst: 1, s.descriptor(entryFirst): 1, mapLast: 2, entryLast: 2} {
		s.wantID(text, false, id)
		if v := s.register(text, false); v.ID != id {
			t.Errorf("registered as %d, not %d:\n%s", v.ID, id, text)
		}
	}
	for payload, want := range map[string]string{
		"\x04\x00\x02\x08\x01": "A.N", "\x04\x00\x04\x0a\x01o": "A.O", "\x04\x00\x02": "A.N", // as protoc counts
		"\x04\x00\x00\x08\x01": "A.N", "\x04\x00\x02\x0a\x01o": "A.O", // as the Java client counts
	} {
		s.wantMessage(served, payload, want)
	}

	// From another registry, the Java client would read the N of these as O, and an empty record can be either.
	s = storedProtobuf(t, mapFirst, mapLast)
	s.wantID(entryFirst, false, 0)
	s.wantID(s.descriptor(entryFirst), false, 0)
	s.wantMessage(s.register(mapFirst, false).Served().Schema, "\x04\x00\x02", "")
	s.wantMessage(s.descriptor(mapFirst), "\x04\x00\x02", "A.N")
	// Only another registry stores a JSON name that is the default. It gives a normal form to producers of both numberings.
	s.wantMessage(strings.Replace(mapFirst, "= 1;\n\n", "= 1 [json_name = \"m\"];\n\n", 1), "\x04\x00\x02", "")
	s.wantMessage(strings.Replace(mapFirst, "= 1;\n\n", "= 1 [json_name = \"m\"];\n  N n = 2;\n\n", 1), "\x04\x00\x02", "A.O")

	// Confluent's registry has one version for the file, and one for a generated class.
	s = storedProtobuf(t, entryFirst, mapFirst)
	s.wantID(s.descriptor(entryFirst), false, 1)
	s.wantID(mapLast, false, 2)

	s = storedProtobuf(t)
	if err := s.Apply(Record{Key: []byte(`{"keytype":"MODE","subject":"s","magic":0}`), Value: []byte(`{"mode":"IMPORT"}`)}); err != nil {
		t.Fatal(err)
	}
	imported := protobufRequest(mapFirst, false)
	imported.ID = new(int32(7))
	if v, _, err := s.Snapshot().Register("s", imported, 0); err != nil || v.Schema != mapFirst {
		t.Errorf("imported as %+v, %v", v, err)
	}
}

func TestProtobufThatProtocRefusesEvolvesAfterATakeover(t *testing.T) {
	file := func(fields string) string { return proto3 + "message A {\n  " + fields + "\n}\n" }
	const checked = "string x = 1 [(validate.rules).string.min_len = 1];"
	s := storedProtobuf(t, file(checked))
	s.wantID(file(checked), false, 1)
	s.wantID(file("string x = 1 [(validate.rules).string = { min_len: 1 }];"), true, 1)
	s.wantID(file(strings.Replace(checked, "1]", "2]", 1)), true, 0)
	if again, next := s.register(file(checked), false), s.register(file(checked+" int32 y = 2;"), false); again.ID != 1 || next.Version != 2 {
		t.Errorf("registered as %+v and %+v", again, next)
	}
	if _, _, err := s.Snapshot().Register("s", protobufRequest(file("int32 x = 1;"), false), 0); err == nil || !strings.Contains(err.Error(), "cannot read the writer's string") {
		t.Errorf("an incompatible version gives %v", err)
	}

	// Confluent's normal form sorts all values of an enum, and rounds numbers.
	s = storedProtobuf(t, `message A { optional float x = 1 [default = 0]; } enum E { A1 = 1; B2 = 2; }`)
	const source = `message A { optional float x = 1 [default = 0.0001]; } enum E { B2 = 2; A1 = 1; }`
	s.wantID(source, true, 1)
	s.wantID(source, false, 0)

	s = storedProtobuf(t, `message A {}`)
	s.wantID(`import weak "absent.proto"; message A {}`, false, 1)
	s.wantID(`message A { oneof o {} }`, true, 1)
}

func TestStoredExponentIsServedAsTheJavaClientParsesIt(t *testing.T) {
	const stored = "syntax = \"proto2\";\n\nmessage A {\n  optional double x = 2 [default = 1.5e+30, json_name = \"1e+3\"];\n" +
		"  map<string, string> m = 1;\n  message N {}\n  message O {}\n  map<string, string> k = 3;\n}\n"
	s := storedProtobuf(t, stored)
	served := s.register(stored, false).Served().Schema
	if served != strings.Replace(stored, "1.5e+30", "1.5e30", 1) {
		t.Errorf("served as\n%s", served)
	}
	s.wantID(served, false, 1)
	s.wantMessage(served, "\x04\x00\x02", "A.N")
}

func TestProtobufLookupIsRefusedOnlyIfAnIndexIsInDoubt(t *testing.T) {
	const m1 = `map<string, string> m1 = 1; `
	const m2 = `map<string, string> m2 = 2; `
	for _, c := range []struct{ members, indexes, message string }{
		{members: m1 + `message N {} ` + m2, indexes: "\x04\x00\x02", message: "A.N"},
		{members: m1 + `message N { message X {} ` + m1 + `}`, indexes: "\x06\x00\x02\x00", message: "A.N.X"},
		{members: `message N { ` + m1 + `message X {} } ` + m1, indexes: "\x06\x00\x00\x02", message: "A.N.X"},
		{members: m1 + nested},
		// The index of O is that of N in a file with one more map before it.
		{members: m1 + m2 + nested + `map<string, string> m3 = 3;`},
	} {
		source := proto3 + `message A { ` + c.members + ` }`
		s := storedProtobuf(t)
		v := s.register(source, false)
		_, err := s.Snapshot().Search("s", protobufRequest(protocDescriptor(t, source), false), Live)
		switch {
		case c.message != "" && err == nil:
			s.wantMessage(v.Schema, c.indexes, c.message)
		case c.message != "" || !hasCode(err, CodeSchemaNotFound) || !strings.Contains(err.Error(), "auto.register.schemas=true"):
			t.Errorf("%s gives %v", source, err)
		}
	}
}

// protocDescriptor returns the descriptor of a generated class, with each entry at the place of its map.
func protocDescriptor(t *testing.T, source string) string {
	t.Helper()
	parsed, err := schemas.Parse(schemas.Protobuf, source, nil)
	if err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(protodesc.ToFileDescriptorProto(schemas.AsProtobuf(parsed).File()))
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(data)
}
