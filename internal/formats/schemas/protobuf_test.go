package schemas_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"barnabas/internal/formats/schemas"
)

// These files are in the printed form.
const (
	proto3File = `syntax = "proto3";
package shop.v1;

import "google/protobuf/timestamp.proto";
import "google/protobuf/duration.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/wrappers.proto";
import "google/protobuf/any.proto";
import "google/protobuf/field_mask.proto";
import "google/type/money.proto";
import "confluent/meta.proto";

option java_package = "com.example";

message Order {
  reserved 40;
  reserved 50 to max;
  reserved "old";

  option deprecated = true;

  int64 order_id = 1 [(confluent.field_meta) = { doc: "a \"b\"\n", params: { key: "k", value: "v" }, tags: "PII" }];
  optional string note = 3 [json_name = "remark"];
  repeated sint32 deltas = 2;
  message Line {
    float weight = 1;
    repeated fixed64 codes = 2 [packed = false];
    Order parent = 3;
  }
  message Empty {}
  map<string, Line> lines = 4;
  map<int32, bytes> blobs = 5;
  map<bool, State> flags = 6;

  oneof payment {
    google.type.Money cash = 7;
    uint64 account = 8;
    bool free = 9;
  }
  google.protobuf.Timestamp at = 10;
  google.protobuf.Duration took = 11;
  google.protobuf.Value extra = 12;
  google.protobuf.Int64Value count = 13;
  google.protobuf.Any detail = 14;
  google.protobuf.FieldMask mask = 15;
  double total = 16;
  State state = 17;
  repeated Line history = 18;
  sfixed32 offset = 19;
  uint32 size = 20;
}
message Receipt {
  .shop.v1.Order.Line line = 1;
  .shop.v1.Order order = 2;

  message Order {}
}
enum State {
  option allow_alias = true;
  NEW = 0;
  PAID = 2;
  SETTLED = 2 [deprecated = true];
  LOST = -1;
}

service Orders {
  rpc Place (Order) returns (stream Receipt);
  rpc Check (stream Order) returns (Receipt) {
    option idempotency_level = NO_SIDE_EFFECTS;
  }
}
`
	proto2File = `syntax = "proto2";

import "google/protobuf/descriptor.proto";

message Legacy {
  option (weight) = -inf;

  required int32 id = 1 [default = -7];
  optional bytes raw = 2 [default = "\000\377\303\251"];
  optional Kind kind = 3 [default = B];
  repeated group Item = 4 {
    optional double x = 1 [default = 1e30];
  }
  repeated int32 packed = 5 [packed = true];

  extensions 100 to 199;

  enum Kind {
    reserved 5 to max;
    A = 1;
    B = 2;
  }
}

extend Legacy {
  optional string label = 100;
}
extend google.protobuf.MessageOptions {
  optional float weight = 5000;
}
`
	editionsFile = `edition = "2023";

option features = { field_presence: IMPLICIT };

message Modern {
  reserved old;

  int32 id = 1 [features = { field_presence: LEGACY_REQUIRED }];
  Modern next = 2 [features = { message_encoding: DELIMITED }];
  repeated int32 list = 3;
}
`
)

func serialized(t testing.TB, s schemas.Schema) string {
	t.Helper()
	text, err := s.Formatted("serialized")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestProtobufTextAndDescriptorGiveTheSameText(t *testing.T) {
	for _, text := range []string{proto3File, proto2File, editionsFile} {
		s := mustParse(t, schemas.Protobuf, "// A comment.\n"+strings.ReplaceAll(text, "\n", " \t"))
		if s.Text() != text {
			t.Errorf("from text:\n%s", s.Text())
		}
		described := schemas.AsProtobuf(mustParse(t, schemas.Protobuf, serialized(t, s)))
		got := described.Text()
		if text == editionsFile { // which is stored in the Java client's spelling
			got = schemas.AsProtobuf(mustParse(t, schemas.Protobuf, got)).Folded(false)
		}
		if got != text {
			t.Errorf("from the descriptor:\n%s", got)
		}
		if again := mustParse(t, schemas.Protobuf, s.Normalized()); again.Normalized() != s.Normalized() || len(again.Incompatibilities(s)) > 0 {
			t.Errorf("normalizing changed the schema:\n%s", again.Normalized())
		}
	}
}

// descriptor.proto stands for a large file that protoc compiled.
func TestProtobufKeepsADescriptorFromProtoc(t *testing.T) {
	for _, path := range []string{"descriptor", "struct", "api"} {
		file, err := protoregistry.GlobalFiles.FindFileByPath("google/protobuf/" + path + ".proto")
		if err != nil {
			t.Fatal(err)
		}
		want := protodesc.ToFileDescriptorProto(file)
		want.Name = new("default")
		data, err := proto.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, schemas.Protobuf, base64.StdEncoding.EncodeToString(data))
		if got := descriptorOf(t, mustParse(t, schemas.Protobuf, s.Text())); !proto.Equal(got, want) {
			t.Errorf("%s changed on its way through text", path)
		}
	}
}

func descriptorOf(t testing.TB, s schemas.Schema) *descriptorpb.FileDescriptorProto {
	t.Helper()
	data, err := base64.StdEncoding.DecodeString(serialized(t, s))
	if err != nil {
		t.Fatal(err)
	}
	var file descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	return &file
}

// linked returns s as Go's Protobuf library sees it.
func linked(t testing.TB, s schemas.Schema) protoreflect.FileDescriptor {
	t.Helper()
	file, err := protodesc.FileOptions{AllowUnresolvable: true}.New(descriptorOf(t, s), protoregistry.GlobalFiles)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestProtobufAcceptsConfluentsSpellings(t *testing.T) {
	got := mustParse(t, schemas.Protobuf, `syntax = "proto3"; package p; message M {
		repeated .p.M.TagsEntry tags = 1;
		int32 n = 2 [(confluent.field_meta) = { params: [{ key: "connect.type", value: "int8" }] }];
		message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }`)
	want := mustParse(t, schemas.Protobuf, `syntax = "proto3"; package p; import "confluent/meta.proto"; message M {
		map<string, int32> tags = 1; int32 n = 2 [(confluent.field_meta).params = { key: "connect.type" value: "int8" }]; }`)
	if got.Text() != want.Text() {
		t.Errorf("got\n%s\nwant\n%s", got.Text(), want.Text())
	}
}

func TestProtobufBuiltInImports(t *testing.T) {
	text := `syntax = "proto3"; import "confluent/type/decimal.proto"; import "confluent/type/variant.proto";`
	for name := range strings.FieldsSeq(`calendar_period color date datetime dayofweek decimal expr fraction interval latlng
		localized_text money month phone_number postal_address quaternion timeofday`) {
		text += `import "google/type/` + name + `.proto";`
	}
	s := mustParse(t, schemas.Protobuf, text+`message M { google.type.Date date = 1; google.type.Month month = 2; confluent.type.Decimal d = 3; }`)
	wantPayload(t, s, `{"date":{"year":1,"month":2,"day":3},"month":"MAY","d":{"value":"AQ==","precision":0,"scale":2}}`,
		"00"+"0a06080110021803"+"1005"+"1a050a01011802")
}

func TestProtobufMessageIndexes(t *testing.T) {
	s := mustParse(t, schemas.Protobuf, `syntax = "proto3"; message A { int32 a = 1; }
		message B { map<int32, int32> m = 1; message C { int32 c = 1; } }`)
	for payload, want := range map[string]string{"\x00\x08\x01": `{"a":1}`, "\x02\x02": `{"m":{}}`, "\x04\x02\x02\x08\x07": `{"c":7}`, "\x04\x02\x00\x08\x07": `{"c":7}`} {
		if got, err := s.AppendJSON(nil, []byte(payload)); err != nil || string(got) != want {
			t.Errorf("%x gives %s, %v", payload, got, err)
		}
	}
	wantPayload(t, mustParse(t, schemas.Protobuf, proto2File), `{"id":0,"item":[{}],"packed":[],"[label]":"x"}`, "00"+"0800"+"2324"+"a2060178")
}

func TestProtobufEvolutions(t *testing.T) {
	parse := func(body string) schemas.Schema {
		return mustParse(t, schemas.Protobuf, `syntax = "proto2"; enum E { Z = 0; } message N {} message O {} message M {`+body+`}`)
	}
	for _, c := range []struct{ reader, writer, reason string }{
		{`optional int32 b = 1; optional string c = 3;`, `optional int32 a = 1; optional float d = 2;`, ""},
		{`optional E a = 1; repeated bytes b = 2; optional sfixed32 c = 3;`, `optional uint64 a = 1; optional string b = 2; optional fixed32 c = 3;`, ""},
		{`optional sint32 a = 1;`, `optional int32 a = 1;`, `field "M.a" (number 1): the reader's sint32 cannot read the writer's int32`},
		{`optional int32 a = 1;`, `repeated int32 a = 1;`, "packed list"},
		{`optional N a = 1;`, `optional O a = 1;`, "message N cannot read the writer's message O"},
		{`map<string, int64> a = 1;`, `map<string, bool> a = 1;`, ""},
		{`map<string, float> a = 1;`, `map<string, bool> a = 1;`, "map<string, float>"},
		{`required int32 a = 1;`, ``, "the reader requires it"},
		{``, `required int32 a = 1;`, "the writer requires it"},
		{`required E a = 1;`, `required int32 a = 1;`, "lacks values"},
		{``, `optional group G = 1 { optional int32 a = 2; }`, ""},
		{`optional group G = 1 { optional string a = 2; }`, `optional group G = 1 { optional int32 a = 2; }`, `field "M.G.a"`},
		{``, `message Inner {}`, `message "M.Inner"`},
		{`required int32 a = 1;`, `optional int32 a = 1;`, "the reader requires it"},
		{`map<string, bool> a = 1;`, `map<int32, bool> a = 1;`, "map<string, bool>"},
		{`enum F { X = 0; Y = 1; } required F a = 1;`, `enum F { X = 0; Y = 2; } required F a = 1;`, "lacks values"},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof o { int32 a = 1; } oneof p { int32 b = 2; }`, `together with "a"`},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `optional int32 a = 1;`, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `optional int32 a = 1; optional int32 b = 2;`, `together with "a"`},
		{`oneof o { int32 a = 1; }`, `oneof o { int32 a = 1; int32 b = 2; }`, `field "M.b" (number 2): the reader lacks this member`},
		{`optional int32 a = 1; optional int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, ""},
	} {
		wantCompatibility(t, parse(c.reader), parse(c.writer), c.reason)
	}
	wantCompatibility(t, mustParse(t, schemas.Protobuf, `package a;`), mustParse(t, schemas.Protobuf, `package b;`), "package")
}

func TestProtobufReferences(t *testing.T) {
	parse := func(reference string) schemas.Schema {
		return mustParse(t, schemas.Protobuf, `syntax = "proto3"; package app; import "geo/place.proto"; message User { geo.Place home = 1; }`,
			schemas.Source{Name: "geo/place.proto", Text: reference})
	}
	place := func(typ string) string {
		return `syntax = "proto3"; package geo; message Place { ` + typ + ` zip = 1; }`
	}
	s := parse(serialized(t, mustParse(t, schemas.Protobuf, place("int32"))))
	wantPayload(t, s, `{"home":{"zip":5}}`, "000a020805")
	if s.Name() != "app.User" {
		t.Errorf("name %q", s.Name())
	}
	wantCompatibility(t, parse(place("int64")), s, "")
	wantCompatibility(t, parse(place("string")), s, `field "geo.Place.zip"`)
}
