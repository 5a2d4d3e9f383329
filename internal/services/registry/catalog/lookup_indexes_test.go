package catalog

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

const (
	alike = "  message A {\n    string a = 1;\n  }\n  message B {\n    string b = 1;\n  }\n  message C {\n    string c = 1;\n  }\n"
	// ofEither is what both Confluent's registry and release 0.2 store for a map before three messages.
	ofEither = "syntax = \"proto3\";\npackage n;\n\nmessage O {\n  map<string, string> labels = 1;\n\n" + alike + "}\n"
	// ofEarlierRelease has a field after a message, which Confluent's registry never prints.
	ofEarlierRelease = "syntax = \"proto3\";\npackage n;\n\nmessage O {\n  map<string, string> labels = 1;\n" + alike + "  map<string, int32> m2 = 2;\n}\n"

	labelsEntry = `message LabelsEntry { option map_entry = true; string key = 1; string value = 2; } `
	m2Entry     = `message M2Entry { option map_entry = true; string key = 1; int32 value = 2; } `
	openO       = `syntax = "proto3"; package n; message O { `
	// The Java client sends these for the generated classes of those files.
	classOfEither  = openO + `repeated .n.O.LabelsEntry labels = 1; ` + labelsEntry + alike + `}`
	classOfEarlier = openO + `repeated .n.O.LabelsEntry labels = 1; repeated .n.O.M2Entry m2 = 2; ` + labelsEntry + alike + m2Entry + `}`
	messagesFirst  = openO + alike + `map<string, string> labels = 1; }`

	// secondNested is n.O.B to the Java client and n.O.A to protoc, and fits both.
	secondNested = "\x04\x00\x02\x0a\x01x"
)

// ofConfluent has a JSON name that is the default, which release 0.2 never printed, and a
// relative type name, which no normal form has.
var ofConfluent = strings.Replace(ofEither, "labels = 1;", "labels = 1 [json_name = \"labels\"];\n  A a = 2;", 1)

const classOfConfluent = openO + `repeated .n.O.LabelsEntry labels = 1; .n.O.A a = 2; ` + labelsEntry + alike + `}`

func (s protobufSubject) apply(key, value string) {
	s.t.Helper()
	if err := s.Apply(Record{Key: []byte(key), Value: []byte(value)}); err != nil {
		s.t.Fatal(err)
	}
}

func mentions(err error, words ...string) bool {
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			return false
		}
	}
	return true
}

func TestProtobufRecordOfTwoMessagesIsReadOnlyWithEvidence(t *testing.T) {
	s := storedProtobuf(t)
	s.wantMessage(ofConfluent, secondNested, "n.O.B")
	s.wantMessage(ofEarlierRelease, secondNested, "n.O.A")
	s.wantMessage(ofEither, "\x04\x00\x00\x0a\x01x", "n.O.A")
	s.wantMessage(ofEither, "\x04\x00\x06\x0a\x01x", "n.O.C")

	file := schemas.AsProtobuf(s.parse(ofEither))
	if name, _, err := file.SplitPayload([]byte(secondNested)); !mentions(err, "n.O.A", "n.O.B", "import") {
		t.Errorf("read as %q, %v", name, err)
	}
	if text, err := file.AppendJSON(nil, []byte(secondNested)); !mentions(err, "n.O.A", "n.O.B") {
		t.Errorf("read as %s, %v", text, err)
	}
	sameFields := s.parse(strings.Replace(ofEither, "string b", "string a", 1))
	if text, err := sameFields.AppendJSON(nil, []byte(secondNested)); string(text) != `{"a":"x"}` {
		t.Errorf("equal readings give %s, %v", text, err)
	}
	for expected, ok := range map[string]bool{"n.O.A": true, "n.O.B": true, "n.O.C": false} {
		if name, _, err := file.SplitExpected([]byte(secondNested), expected); (name == expected) != ok {
			t.Errorf("a reader of %s gets %q, %v", expected, name, err)
		}
	}
}

func TestProtobufIndexesAreWrittenAsTheyAreRead(t *testing.T) {
	s := earlierProtobuf(t, ofEither)
	marked := s.first().Served().Schema
	for _, c := range []struct{ text, message, want string }{
		{ofEither, "n.O", "\x00"}, {ofEither, "n.O.A", "\x04\x00\x00"}, {ofEither, "n.O.B", ""}, {ofEither, "n.O.C", ""},
		{ofEarlierRelease, "n.O.A", "\x04\x00\x02"}, {ofEarlierRelease, "n.O.B", "\x04\x00\x04"},
		{marked, "n.O.A", "\x04\x00\x02"}, {marked, "n.O.C", "\x04\x00\x06"},
		{ofConfluent, "n.O.B", "\x04\x00\x02"},
	} {
		got, err := schemas.AsProtobuf(s.parse(c.text)).AppendIndexes(nil, c.message)
		if string(got) != c.want || (c.want == "" && !mentions(err, c.message, "register")) {
			t.Errorf("%s is written as %x, %v in\n%s", c.message, got, err, c.text)
		}
	}
}

func TestGeneratedProtobufClassGetsNoAmbiguousVersion(t *testing.T) {
	for stored, class := range map[string]string{ofEither: classOfEither, ofConfluent: classOfConfluent, ofEarlierRelease: classOfEarlier} {
		for _, sent := range []string{class, protocDescriptor(t, stored)} {
			s := storedProtobuf(t, stored)
			if v, err := s.Snapshot().Lookup("s", protobufRequest(sent, false), Live); !mentions(err, "auto.register.schemas=true") {
				t.Errorf("found %+v, %v", v, err)
			}
			s.wantID(class, true, 1)
			v := s.register(sent, false)
			if v.ID != 2 || !strings.Contains(v.Schema, "message LabelsEntry") {
				t.Errorf("registered as %+v", v)
			}
			s.wantID(sent, false, 2)
			s.wantID(stored, false, 1)
		}
	}
}

func TestConfiguredNormalizationKeepsTheProducersIndexes(t *testing.T) {
	s := storedProtobuf(t)
	s.apply(`{"keytype":"CONFIG","subject":"s","magic":0}`, `{"normalize":true}`)
	s.register(ofEither, false)
	s.wantID(classOfEither, true, 1)
	s.wantID(classOfEither, false, 0)
	v := s.register(classOfEither, false)
	s.wantMessage(v.Schema, secondNested, "n.O.A")
	s.wantID(classOfEither, false, 2)
	s.wantID(classOfEither, true, 1)
}

func TestProtobufThatConfluentNormalizedKeepsItsProducers(t *testing.T) {
	const (
		// Confluent's registry prints all maps first, wherever the producer's file has them.
		twoMaps   = "syntax = \"proto3\";\npackage n;\n\nmessage O {\n  map<string, string> labels = 1;\n  map<string, int32> m2 = 2;\n\n" + alike + "}\n"
		twoFields = openO + `repeated .n.O.LabelsEntry labels = 1; repeated .n.O.M2Entry m2 = 2; `
	)
	for _, c := range []struct{ stored, class string }{
		{stored: ofEither, class: classOfEither},
		{stored: ofEither, class: protocDescriptor(t, ofEither)},
		{stored: ofEither, class: openO + `repeated .n.O.LabelsEntry labels = 1; ` + alike + labelsEntry + `}`},
		{stored: twoMaps, class: classOfEarlier},
		{stored: twoMaps, class: twoFields + alike + labelsEntry + m2Entry + `}`},
		{stored: strings.Replace(twoMaps, "m2 = 2", `m2 = 2 [json_name = "m2"]`, 1), class: classOfEarlier},
	} {
		s := storedProtobuf(t, c.stored)
		s.apply(`{"keytype":"CONFIG","subject":"s","magic":0}`, `{"normalize":true}`)
		s.wantID(c.class, false, 1)
		if v := s.register(c.class, false); v.ID != 1 {
			t.Errorf("registered as %+v", v)
		}
		own := schemas.AsProtobuf(s.parse(c.class))
		read := schemas.AsProtobuf(s.parse(c.stored))
		for _, name := range own.Messages()[1:] {
			payload, err := own.AppendIndexes(nil, name)
			if err != nil {
				t.Fatal(err)
			}
			payload = append(payload, "\x0a\x01x"...)
			if got, _, err := read.SplitPayload(payload); err == nil && got != name {
				t.Errorf("%s is read as %s in\n%s", name, got, c.stored)
			}
			if got, _, err := read.SplitExpected(payload, name); got != name {
				t.Errorf("a reader of %s gets %q, %v", name, got, err)
			}
		}
	}

	s := storedProtobuf(t, ofEither)
	s.wantMessage(strings.Replace(twoMaps, "string b = 1", "string b = 2", 1), secondNested, "n.O.A")
	s.apply(`{"keytype":"CONFIG","subject":"s","magic":0}`, `{"normalize":true}`)
	s.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"READONLY"}`)
	if v := s.register(messagesFirst, false); v.ID != 1 {
		t.Errorf("a read-only subject gives %+v", v)
	}
	s.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"READWRITE"}`)
	if v := s.register(messagesFirst, false); v.ID != 2 {
		t.Errorf("the reordered file is %+v", v)
	}
}

func TestAmbiguousProtobufVersionIsReportedAndCanBeReplaced(t *testing.T) {
	s := storedProtobuf(t, ofEither)
	problems := func() string { return strings.Join(maps.Collect(s.Snapshot().Problems())["s"], "; ") }
	if got := problems(); !strings.Contains(got, "version 1 has ambiguous message indexes") || !strings.Contains(got, "n.O.B") {
		t.Errorf("the problems are %q", got)
	}
	if v := s.register(classOfEither, true); v.ID != 1 {
		t.Errorf("a normalizing Java producer has moved to %+v", v)
	}
	if v := s.register(messagesFirst, false); v.ID != 2 {
		t.Errorf("the reordered file is %+v", v)
	}
	s.wantID(classOfEither, true, 2)

	// An import decides how the records of an id are read.
	for text, want := range map[string]string{messagesFirst: "n.O.B", classOfEither: "n.O.A"} {
		s = storedProtobuf(t)
		s.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"IMPORT"}`)
		r := protobufRequest(text, false)
		r.ID = new(int32(1))
		v, _, err := s.Snapshot().Register("s", r, 0)
		if err != nil {
			t.Fatal(err)
		}
		s.wantMessage(v.Schema, secondNested, want)
		s = storedProtobuf(t, v.Schema, proto3+"message A {\n  map<string, string> m = 1;\n\n  message N {}\n}\n")
		if got := problems(); got != "" {
			t.Errorf("the problems are %q", got)
		}
	}
}

func TestExactProtobufTextFindsItsOwnVersion(t *testing.T) {
	const format = "syntax = \"proto3\";\npackage e;\n\nmessage M {\n  string a = 1%s;\n}\n"
	texts := []string{fmt.Sprintf(format, ""), fmt.Sprintf(format, ` [json_name = "a"]`)}
	s := storedProtobuf(t, texts...)
	for i, text := range texts {
		s.wantID(text, false, int32(i+1))
		if v := s.register(text, false); v.ID != int32(i+1) {
			t.Errorf("version %d is registered as %+v", i+1, v)
		}
	}
}
