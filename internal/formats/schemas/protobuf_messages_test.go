package schemas_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
)

const bankFile = `syntax = "proto3"; package bank; import "google/type/money.proto";
	message Deposited { string account = 1; int64 cents = 2; }
	message Withdrawn { string account = 1; int64 cents = 2; map<string, Fee> fees = 3; message Fee { int32 cents = 1; } }`

func TestProtobufWritesAndNamesEachMessage(t *testing.T) {
	s := schemas.AsProtobuf(mustParse(t, schemas.Protobuf, bankFile))
	if got := s.Messages(); !slices.Equal(got, []string{"bank.Deposited", "bank.Withdrawn", "bank.Withdrawn.Fee"}) {
		t.Errorf("messages %q", got)
	}
	for name, want := range map[string]string{"bank.Deposited": "\x00\x10\x05", "bank.Withdrawn": "\x02\x02\x10\x05", "bank.Withdrawn.Fee": "\x04\x02\x00\x08\x05"} {
		payload, err := s.AppendFromJSONAs(nil, name, []byte(`{"cents":5}`))
		if err != nil || string(payload) != want {
			t.Fatalf("%s gives %x, %v", name, payload, err)
		}
		got, data, err := s.SplitPayload(payload)
		if err != nil || got != name {
			t.Errorf("%x is named %s, %v", payload, got, err)
		}
		if bare, err := s.EncodeMessage(nil, name, []byte(`{"cents":5}`)); err != nil || string(bare) != string(data) {
			t.Errorf("%s without indexes is %x, %v", name, bare, err)
		}
	}
	for name, want := range map[string]string{"Withdrawn": "it declares bank.Deposited, ", "bank.Withdrawn.FeesEntry": "no message", "google.type.Money": "in the import"} {
		if got, err := s.AppendFromJSONAs([]byte("x"), name, []byte(`{}`)); err == nil || !strings.Contains(err.Error(), want) || string(got) != "x" {
			t.Errorf("%s gives %x, %v", name, got, err)
		}
	}
	if schemas.AsProtobuf(mustParse(t, schemas.Avro, `"int"`)) != nil {
		t.Error("an Avro schema counts as Protobuf")
	}
}

func TestProtobufReportsUnknownFields(t *testing.T) {
	s := schemas.AsProtobuf(mustParse(t, schemas.Protobuf, bankFile))
	for data, want := range map[string]bool{
		"\x10\x05":                 false,
		"\x1a\x04\x12\x02\x08\x01": false,
		"\x48\x01":                 true, // another number
		"\x08\x01":                 true, // another wire type
		"\x1a\x04\x12\x02\x10\x01": true, // inside the value of a map
	} {
		if _, unknown, err := s.DecodeTyped(nil, "bank.Withdrawn", []byte(data), nil); err != nil || unknown != want {
			t.Errorf("%x gives %t, %v", data, unknown, err)
		}
	}
}

func TestProtobufExamplesEncode(t *testing.T) {
	wide := `syntax = "proto3"; message M30 {}`
	for i := range 30 {
		wide += fmt.Sprintf("message M%d {", i)
		for n := 1; n <= 30; n++ {
			wide += fmt.Sprintf("M%d f%d = %[2]d;", i+1, n)
		}
		wide += "}"
	}
	clash := `syntax = "proto2"; message M { required int32 a_b = 1; required string a__b = 2; }`
	for _, text := range []string{bankFile, proto3File, proto2File, editionsFile, wide, clash} {
		s := schemas.AsProtobuf(mustParse(t, schemas.Protobuf, text))
		for _, name := range s.Messages() {
			example, err := s.Example(name)
			if err == nil {
				_, err = s.AppendFromJSONAs(nil, name, example)
			}
			if err != nil || len(example) > 10_000 {
				t.Errorf("%s: %d bytes, %v", name, len(example), err)
			}
		}
	}
	s := schemas.AsProtobuf(mustParse(t, schemas.Protobuf, `syntax = "proto2"; enum E { B = 2; } message Loop { required Loop next = 1; }
		message Tree { optional Loop loop = 1; repeated Tree children = 2; map<bool, E> m = 3; oneof o { int64 n = 4; string s = 5; } }`))
	if got, err := s.Example("Tree"); err != nil || string(got) != `{"m":{"false":"B"},"n":"0"}` {
		t.Errorf("got %s, %v", got, err)
	}
	if got, err := s.Example("Loop"); err == nil {
		t.Errorf("a message that requires itself has the example %s", got)
	}
}
