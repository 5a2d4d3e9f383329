package catalog

import (
	"maps"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

// commit applies records as the store reads its own.
func (s protobufSubject) commit(records []Record, err error) {
	s.t.Helper()
	for i := 0; i < len(records) && err == nil; i++ {
		records[i].Transactional = true
		err = s.Apply(records[i])
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s protobufSubject) first() *Version { return s.Snapshot().Versions("s", All)[0] }

func TestProtobufOfTheEarlierReleaseIsFoundReportedAndReplaced(t *testing.T) {
	s := earlierProtobuf(t, ofEither)
	if s.first().GUID() != storedProtobuf(t, ofEither).first().GUID() {
		t.Error("the GUID has changed")
	}
	for _, sent := range []string{ofEither, s.first().Served().Schema, classOfEither, protocDescriptor(t, ofEither)} {
		s.wantID(sent, false, 1)
		s.wantID(sent, true, 1)
	}
	if got := strings.Join(maps.Collect(s.Snapshot().Problems())["s"], "; "); !strings.Contains(got, "ambiguous message indexes") {
		t.Errorf("the problems are %q", got)
	}
	s.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"READONLY"}`)
	if v := s.register(classOfEither, false); v.ID != 1 {
		t.Errorf("a read-only subject gives %+v", v)
	}
	s.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"READWRITE"}`)
	if v := s.register(classOfEither, false); v.ID != 2 {
		t.Errorf("registered as %+v", v)
	}
}

func TestProtobufKeepsItsOriginWhenItsRecordIsReplaced(t *testing.T) {
	wantAfterCompaction := func(records []Record, want string) {
		t.Helper()
		s := storedProtobuf(t)
		s.commit(records, nil)
		s.wantMessage(s.first().Served().Schema, secondNested, want)
	}
	for want, s := range map[string]protobufSubject{"n.O.A": earlierProtobuf(t, ofEither), "": storedProtobuf(t, ofEither)} {
		_, records, err := s.Snapshot().DeleteVersion("s", 1, false)
		if err != nil {
			t.Fatal(err)
		}
		wantAfterCompaction(records, want)

		target := storedProtobuf(t)
		target.apply(`{"keytype":"MODE","subject":"s","magic":0}`, `{"mode":"IMPORT"}`)
		r := protobufRequest(s.first().Served().Schema, false)
		r.ID = new(int32(1))
		v, records, err := target.Snapshot().Register("s", r, 0)
		if err != nil || v.GUID() != s.first().GUID() {
			t.Fatalf("imported as %+v, %v", v, err)
		}
		wantAfterCompaction(records, want)

		// The other of the two registries soft-deletes the version, and names no origin.
		deleted := *s.first()
		deleted.Deleted = true
		deleted.Origin = ""
		record := newRecord(deleted.key(), &deleted)
		record.Transactional = want == ""
		if err := s.Apply(record); err != nil {
			t.Fatal(err)
		}
		repairs := s.Snapshot().Repairs()
		wantAfterCompaction(repairs, want)
		s.commit(repairs, nil)
		if more := s.Snapshot().Repairs(); len(more) > 0 {
			t.Errorf("%d repairs are left", len(more))
		}
	}
}

// Consumers of release 0.2 know only protoc's index, also where no index means two messages.
func TestProtobufOfTheEarlierReleaseKeepsItsIndexesWithoutRivals(t *testing.T) {
	const text = "syntax = \"proto3\";\npackage n;\n\nmessage O {\n  map<string, string> labels = 1;\n\n  message A {\n    string a = 1;\n  }\n}\n"
	const java, protoc = "\x04\x00\x00", "\x04\x00\x02"
	for want, s := range map[string]protobufSubject{protoc: earlierProtobuf(t, text), java: storedProtobuf(t, text)} {
		served := s.first().Served().Schema
		for _, sent := range []string{text, served, protocDescriptor(t, text)} {
			s.wantID(sent, false, 1)
		}
		if v := s.register(text, false); v.ID != 1 {
			t.Errorf("registered as %+v", v)
		}
		s.wantMessage(served, java, "n.O.A")
		s.wantMessage(served, protoc, "n.O.A")

		// This release's own record of the version must not change the origin.
		_, records, err := s.Snapshot().DeleteVersion("s", 1, false)
		compacted := storedProtobuf(t)
		compacted.commit(records, err)
		for _, served := range []string{served, compacted.first().Served().Schema} {
			if got, err := schemas.AsProtobuf(s.parse(served)).AppendIndexes(nil, "n.O.A"); string(got) != want {
				t.Errorf("the index is %x, %v, want %x in\n%s", got, err, want, served)
			}
		}
	}
}
