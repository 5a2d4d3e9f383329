package messages_test

import (
	"fmt"
	"strings"
	"testing"
)

const orderProto = `syntax = "proto3"; package shop;
import "google/protobuf/timestamp.proto";
enum Kind { NONE = 0; GIFT = 1; }
message Line { uint64 line_id = 1; }
message Key {
  int64 order_id = 1; string region = 2; Kind kind = 3; repeated Line lines = 4; map<int32, bool> flags = 5;
  bytes salt = 6; google.protobuf.Timestamp at = 7; optional int32 shard = 8; float weight = 9;
}`

// findsKeys checks which offsets Exact JSON finds for each text.
func findsKeys(t *testing.T, c withRegistry, query object, offsetsByText map[string]string) {
	t.Helper()
	query["from"] = "oldest"
	for text, want := range offsetsByText {
		query["exactKey"] = object{"format": "json", "text": text}
		found := reportOf(t, c.Console, query)
		if got := fmt.Sprint(offsets(found.Messages)); got != want || found.Failed.Count != 0 || found.End != "complete" {
			t.Errorf("%s: found %s, want %s: %+v", text, got, want, found.Failed)
		}
	}
}

func TestExactJSONFindsAProtobufKeyInEverySpelling(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-key", "PROTOBUF", orderProto)
	for _, payload := range []string{
		"082a",
		"082a 1801",
		"1801 1200 082a", // another order, and a default that is written out
		"082a 4000",      // an optional zero is not its absence
		"22020807 2a0408021001 2a0408011001 3202fbff 3a020801 4dcdcccc3d",
	} {
		c.produce(object{"key": hexInput("00000000%02x 0202 %s", id, payload)}, nil)
		c.produce(object{"key": hexInput("%s", payload), "allow": mixedEncodings}, nil)
	}
	uploaded := object{"files": []object{{"name": "shop.proto", "content": []byte(orderProto)}}, "keyMessage": "shop.Key"}
	findsKeys(t, c, object{"protobuf": uploaded}, map[string]string{
		`{"orderId":"42"}`: "[0 1]",
		`{"order_id":42}`:  "[0 1]",
		`{"orderId":4.2e1,"region":null,"kind":"NONE","lines":[]}`: "[0 1]",
		`{"orderId":42,"kind":1}`:                                  "[2 3 4 5]",
		`{"kind":"GIFT","order_id":"42"}`:                          "[2 3 4 5]",
		`{"orderId":42,"shard":"0"}`:                               "[6 7]",
		`{"orderId":43}`:                                           "[]",
		`{}`:                                                       "[]",
		`{"lines":[{"line_id":7}],"flags":{"1":true,"2":true},"salt":"-_8","at":"1970-01-01T01:00:01+01:00","weight":"0.1"}`: "[8 9]",
	})
	found := reportOf(t, c.Console, object{"protobuf": uploaded, "exactKey": object{"format": "json", "text": `{"order":42}`}})
	if len(found.Messages) != 0 || found.Failed.Count != 10 || !strings.Contains(found.Failed.Reason, "no such field") {
		t.Errorf("a text that is not the key's message: %+v", found)
	}
}

func TestExactJSONIsReadWithTheSchemaOfEachKey(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	const fields = `{"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"note","type":["null","string"],"default":null}`
	first, _ := c.register("t-key", "AVRO", `{"type":"record","name":"K","fields":[`+fields+`]}`)
	second, _ := c.register("t-key", "AVRO", `{"type":"record","name":"K","fields":[`+fields+`,{"name":"shard","type":"int","default":3}]}`)
	c.produce(object{"key": hexInput("00000000%02x 02 00", first)}, nil)
	c.produce(object{"key": hexInput("00000000%02x 02 00 06", second), "allow": mixedEncodings}, nil)
	c.produce(object{"key": hexInput("00000000%02x 02 020261 06", second), "allow": mixedEncodings}, nil)
	c.produce(object{"key": object{"format": "json", "text": `{"day":"1"}`}, "allow": mixedEncodings}, nil)
	findsKeys(t, c, object{}, map[string]string{
		`{"day":1}`:                       "[0 1]",
		`{"day":"1970-01-02"}`:            "[0 1]",
		`{"day":1,"note":"a"}`:            "[2]",
		`{"day":1,"note":{"string":"a"}}`: "[2]",
		`{"day":2}`:                       "[]",
	})
	found := reportOf(t, c.Console, object{"exactKey": object{"format": "json", "text": `{"day":1,"shard":3}`}})
	if got := fmt.Sprint(offsets(found.Messages)); got != "[1]" || found.Failed.Count != 1 || found.Failed.Offset != 0 {
		t.Errorf("a field that only the second schema has: %+v", found)
	}
}

func TestProtobufFieldsThatAreShownAsStringsCompareByTheirType(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	c.register("t-value", "PROTOBUF", `syntax = "proto3";
		import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto";
		message Bill {
			int64 paid = 1; uint64 due = 2; string zip = 3; string next_zip = 4; repeated sint64 parts = 5; map<int64, fixed64> fees = 6;
			google.protobuf.Int64Value tip = 7; google.protobuf.Timestamp sent = 8; google.protobuf.Timestamp seen = 9;
			google.protobuf.Duration took = 10; google.protobuf.Duration limit = 11; string note = 12;
		}`)
	for _, note := range []string{"", strings.Repeat("x", 70_000)} { // a large text is scanned level by level
		bill := object{"format": "registry", "subject": "t-value", "text": `{"paid":9,"due":10,"zip":"9","nextZip":"10","parts":[-2,-1,8],
			"fees":{"9":100},"tip":20,"sent":"2026-05-04T12:00:00Z","seen":"2026-05-04T12:00:00.5Z","took":"9s","limit":"10s","note":"` + note + `"}`}
		c.produce(object{"key": bill, "value": bill}, nil)
	}
	for _, source := range []string{
		`value.paid < value.due && value.due >= value.paid && key.paid < value["due"] && value.paid < "10" && "10" > value.paid`,
		`value.parts.all(p, p < value.due) && value.parts[0] < value.parts[1] && value.fees[value.paid] > value.tip && value.tip > value.paid`,
		`value.paid + value.due == 19 && value.paid + 1 == value.due && value.due - value.paid == 1`,
		`value.sent < value.seen && value.seen > "2026-05-04T12:00:00Z" && value.seen - value.sent == duration("500ms") && value.sent > "2026-05"`,
		`value.took < value.limit && value.took < "10s" && value.took < duration("1m") && value.took == duration("9s") && value.sent + value.took > value.seen`,
		`value.zip > value.nextZip && value.zip + value.nextZip == "910"`,
		`value.due.startsWith("1") && value.due.matches("^10$") && "a10".endsWith(value.due) && size(value.due) == 2 && value.paid + "1" == "91"`,
		`value.paid == "9" && value.paid == 9 && value.paid == value.zip && value.paid in value.fees && value.paid in ["9"] && type(value.paid) == string`,
		`int(value.paid) == 9 && double(value.due) == 10 && timestamp(value.sent) == value.sent && duration(value.took) == duration("9s") && value == key`,
	} {
		if found := reportOf(t, c.Console, object{"expression": source}); len(found.Messages) != 2 {
			t.Errorf("%s: found %d records, %+v", source, len(found.Messages), found.Failed)
		}
	}
}

func TestDataOfAnotherMessageIsCountedAsUndecoded(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil)
	uploaded := object{"files": []object{{"name": "shop.proto", "content": []byte(orderProto)}}, "valueMessage": "shop.Key"}
	for i, test := range []struct{ payload, problem string }{
		{"082a 7801", ""}, // a newer version's field
		{"", ""},
		{"7801 800102", "none of its fields"},
		{"082a 1007", "shop.Key.region"},
		{"082a 22020a00", "shop.Line.line_id"},
	} {
		c.Must("POST", "/api/topics/t/records", object{"value": hexInput("%s", test.payload)}, nil)
		found := reportOf(t, c, object{"from": "offset", "offset": i, "protobuf": uploaded, "expression": `value.region == "eu"`})
		if (found.Undecoded.Count == 0) != (test.problem == "") || !strings.Contains(found.Undecoded.Reason, test.problem) {
			t.Errorf("%s: %+v", test.payload, found.Undecoded)
		}
	}
}

func TestAFieldThatIsNotBase64IsNamed(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil)
	for want, record := range map[string]object{
		"content of a file": {"files": []object{{"name": "a.proto", "content": "message M {}"}}},
		"rawName":           {"headers": []object{{"rawName": "a b"}}},
	} {
		if status := c.Do("POST", "/api/topics/t/records", record, nil); status != 400 || !strings.Contains(string(c.Body), want) {
			t.Errorf("status %d: %s, want %s", status, c.Body, want)
		}
	}
}
