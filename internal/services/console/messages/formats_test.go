package messages_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

const bankProto = `syntax = "proto3"; package bank;
message Deposited { string account = 1; int64 cents = 2; }
message Withdrawn { string account = 1; int64 cents = 2; }`

type wholeDatum struct {
	Format, Text, Problem, Message, SchemaGUID, Loss string
	SchemaID                                         int32
	Raw                                              []byte
	Truncated                                        bool
}

type wholeRecord struct {
	Key, Value wholeDatum
	Headers    []struct {
		Name    string
		RawName []byte
		Value   wholeDatum
	}
	HasBytes bool
}

// withRegistry is a console whose cluster has a registry and the topic t.
type withRegistry struct {
	*consoletest.Console
	t        *testing.T
	registry string
	producer *client.Producer
}

func startWithRegistry(t *testing.T) withRegistry {
	t.Helper()
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	registry, _ := registrytest.Start(t, addr)
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	t.Cleanup(func() { _ = producer.Close() })
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr, "schema.registry.url": registry})
	return withRegistry{Console: c, t: t, registry: registry, producer: producer}
}

// register returns the schema's id, and its GUID in hex.
func (c withRegistry) register(subject, schemaType, text string) (id byte, guid string) {
	c.t.Helper()
	body, err := json.Marshal(object{"schemaType": schemaType, "schema": text})
	check(c.t, err)
	response, err := c.HTTP.Post(c.registry+"/subjects/"+subject+"/versions", "application/json", bytes.NewReader(body))
	check(c.t, err)
	var registered struct {
		ID   byte
		GUID string
	}
	check(c.t, json.NewDecoder(response.Body).Decode(&registered))
	check(c.t, response.Body.Close())
	if response.StatusCode != http.StatusOK {
		c.t.Fatalf("registering %s: %s", text, response.Status)
	}
	return registered.ID, strings.ReplaceAll(registered.GUID, "-", "")
}

// produce returns the new record, read with the given formats.
func (c withRegistry) produce(record, formats object) (m wholeRecord) {
	c.t.Helper()
	var at struct{ Offset int }
	c.Must("POST", "/api/topics/t/records", record, &at)
	path := fmt.Sprint("/api/topics/t/records/0/", at.Offset)
	if formats == nil {
		c.Must("GET", path, nil, &m)
	} else {
		c.Must("POST", path, formats, &m)
	}
	return m
}

func hexInput(format string, args ...any) object {
	return object{"format": "hex", "text": fmt.Sprintf(format, args...)}
}

func TestIntegerKeysHideNoValuesFromASearch(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-value", "AVRO", `"string"`)
	write(t, c.producer, 300, func(i int) client.ProducerRecord {
		return client.ProducerRecord{Key: binary.BigEndian.AppendUint64(nil, 1e9+uint64(i)*3e7), Value: append([]byte{0, 0, 0, 0, id, 8}, "paid"...)}
	})
	found := searchAll(t, c.Console, object{"value": "paid", "limit": 500})
	if len(found) != 300 {
		t.Errorf("found %d records", len(found))
	}
	for _, m := range found {
		if m.Key.Format != "hex" || m.Key.Problem != "" || m.Value.Format != "avro" {
			t.Fatalf("found %+v", m)
		}
	}
	c.produce(object{"value": hexInput("00000000%02x 7e6162", id)}, nil)   // a string that ends early
	c.produce(object{"value": hexInput("00000000%02x 026162", id+1)}, nil) // an unknown id
	if got := reportOf(t, c.Console, object{"value": "absent"}); got.Scanned != 302 || got.Undecoded.Count != 2 {
		t.Errorf("the search reports %+v", got)
	}
}

func TestLogicalTypesAreShownSearchedAndProduced(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-value", "AVRO", `{"type":"record","name":"Payment","fields":[
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
		{"name":"day","type":{"type":"int","logicalType":"date"}}]}`)
	if got := c.produce(object{"value": hexInput("00000000%02x 043e6a a2c502", id)}, nil).Value; got.Text != `{"amount":159.78,"day":"2026-12-30"}` || got.Loss != "" {
		t.Errorf("shown as %+v", got)
	}
	for text, want := range map[string]string{`{"amount":"12.34","day":20817}`: "0404d2a2c502", `{"amount":19.99,"day":"1970-01-02"}`: "0407cf02"} {
		if got := c.produce(object{"value": object{"format": "registry", "subject": "t-value", "text": text}}, nil).Value; hex.EncodeToString(got.Raw[5:]) != want {
			t.Errorf("%s is stored as %x", text, got.Raw)
		}
	}
	if found := search(t, c.Console, object{"value": "19.99"}).Messages; len(found) != 1 {
		t.Errorf("found %+v", found)
	}
}

func TestAnEditKeepsTheSchemaTheMessageAndThePlaceOfTheID(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, guid := c.register("t-value", "PROTOBUF", bankProto)
	latest, _ := c.register("t-value", "PROTOBUF", bankProto+" message Closed {}")
	for _, test := range []struct{ header, prefix string }{
		{prefix: fmt.Sprintf("00000000%02x0202", id)}, {prefix: "01" + guid + "0202"},
		{header: fmt.Sprintf("00000000%02x0202", id)}, {header: "01" + guid + "0202"},
	} {
		var headers []object
		if test.header != "" {
			headers = []object{{"name": "__value_schema_id", "value": hexInput("%s", test.header)}}
		}
		shown := c.produce(object{"value": hexInput("%s 0a0161 1005 7801", test.prefix), "headers": headers}, nil).Value
		if shown.Message != "bank.Withdrawn" || !strings.Contains(shown.Loss, "fields that the schema does not have") {
			t.Fatalf("%+v is shown as %+v", test, shown)
		}
		edited := object{"format": "registry", "text": `{"cents":6}`, "schemaId": shown.SchemaID, "schemaGuid": shown.SchemaGUID, "message": shown.Message}
		got := c.produce(object{"value": edited, "headers": headers}, nil)
		if hex.EncodeToString(got.Value.Raw) != test.prefix+"1006" || got.Value.Loss != "" || (test.header != "" && got.Headers[0].Value.Text != test.header) {
			t.Errorf("%+v became %+v", test, got)
		}
		// Another schema and message replace those of the header.
		got = c.produce(object{"value": object{"format": "registry", "text": "{}", "subject": "t-value", "message": "bank.Closed"}, "headers": headers}, nil)
		if got.Value.SchemaID != int32(latest) || got.Value.Message != "bank.Closed" || len(got.Headers) != len(headers) {
			t.Errorf("%+v became %+v", test, got)
		}
	}
}

func TestAHeaderKeepsABinaryName(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	got := c.produce(object{"headers": []object{{"rawName": []byte("a\xff")}, {"name": "b"}}}, nil)
	if string(got.Headers[0].RawName) != "a\xff" || got.Headers[1].RawName != nil || !got.HasBytes {
		t.Errorf("got %+v", got)
	}
}

func TestASchemaIsDescribedWithAnExampleThatCanBeProduced(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	for schemaType, text := range map[string]string{
		"AVRO":     `{"type":"record","name":"R","fields":[{"name":"account","type":{"type":"long","logicalType":"timestamp-millis"}}]}`,
		"PROTOBUF": bankProto,
		"JSON":     `{"type":"object","properties":{"account":{"type":"string"}},"required":["account"]}`,
	} {
		id, _ := c.register(schemaType, schemaType, text)
		var described struct {
			ID               byte
			Example, Message string
			Messages         []string
		}
		in := object{"format": "registry", "subject": schemaType}
		c.Must("POST", "/api/encodings/describe", in, &described)
		in["text"] = described.Example
		got := c.produce(object{"value": in}, nil).Value
		if described.ID != id || !strings.Contains(got.Text, "account") || got.Message != described.Message || (schemaType == "PROTOBUF") != (len(described.Messages) == 2) {
			t.Errorf("%s: described as %+v, and produced as %+v", schemaType, described, got)
		}
	}
	if status := c.Do("POST", "/api/encodings/describe", object{"format": "registry", "subject": "t-key"}, nil); status != 404 {
		t.Errorf("a missing subject: status %d", status)
	}
}

func TestUploadedDefinitionsShowSearchAndProduce(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	files := []object{{"name": "bank.proto", "content": []byte(bankProto)}}
	formats := object{"protobuf": object{"files": files, "valueMessage": "bank.Withdrawn"}}
	record := object{"key": object{"format": "text", "text": "k"}, "value": object{"format": "protobuf", "message": "bank.Withdrawn", "text": `{"account":"a"}`}, "files": files}
	if got := c.produce(record, formats); got.Key.Text != "k" || got.Value.Message != "bank.Withdrawn" || string(got.Value.Raw) != "\n\x01a" {
		t.Errorf("got %+v", got)
	}
	if got := c.produce(object{"value": hexInput("0a05")}, formats).Value; got.Format != "hex" || got.Problem == "" {
		t.Errorf("a truncated message is %+v", got)
	}
	query := object{"value": `"account":"a"`}
	if found := search(t, c.Console, query).Messages; len(found) != 0 {
		t.Errorf("a request without definitions found %+v", found)
	}
	query["protobuf"] = formats["protobuf"]
	if found := search(t, c.Console, query).Messages; len(found) != 1 {
		t.Errorf("found %+v", found)
	}
	for want, definitions := range map[string]object{
		`a.proto\": line 2`: {"files": []object{{"name": "a.proto", "content": []byte("\nmessage {")}}, "keyMessage": "M"},
		"no message":        {"files": files, "keyMessage": "bank.Closed"},
	} {
		if status := c.Do("POST", "/api/topics/t/search", object{"protobuf": definitions}, nil); status != 400 || !bytes.Contains(c.Body, []byte(want)) {
			t.Errorf("status %d: %s, want %s", status, c.Body, want)
		}
	}
}

func TestMessagePackIsDetectedSearchedAndProduced(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	got := c.produce(object{"key": hexInput("9101"), "value": object{"format": "msgpack", "text": `{"n": 300}`}}, nil)
	if got.Key.Format != "hex" || got.Value.Format != "msgpack" || string(got.Value.Raw) != "\x81\xa1n\xcd\x01\x2c" || got.Value.Loss != "" {
		t.Errorf("got %+v", got)
	}
	got = c.produce(object{"key": hexInput("91c40100"), "value": hexInput("c1")}, object{"keyFormat": "msgpack", "valueFormat": "msgpack"})
	if got.Key.Text != `["AA=="]` || got.Key.Loss == "" || got.Value.Problem == "" {
		t.Errorf("got %+v", got)
	}
	if found := search(t, c.Console, object{"value": `"n":300`}).Messages; len(found) != 1 {
		t.Errorf("found %+v", found)
	}
}

func TestAnAnyOfAnUnknownTypeLeavesItsEnvelopeReadable(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-value", "PROTOBUF", `syntax = "proto3"; import "google/protobuf/any.proto";
		message Envelope { string id = 1; google.protobuf.Any payload = 2; }`)
	shown := c.produce(object{"value": hexInput("00000000%02x00 0a0161 120d 0a07%x 12020805", id, "x/Login")}, nil).Value
	if shown.Text != `{"id":"a","payload":{"@type":"x/Login","@bytes":"CAU="}}` || shown.Loss != "" {
		t.Fatalf("shown as %+v", shown)
	}
	edited := c.produce(object{"value": object{"format": "registry", "subject": "t-value", "text": strings.Replace(shown.Text, `"a"`, `"b"`, 1)}}, nil).Value
	if want := bytes.Replace(shown.Raw, []byte("\x01a"), []byte("\x01b"), 1); !bytes.Equal(edited.Raw, want) {
		t.Errorf("an edit is stored as %x, want %x", edited.Raw, want)
	}
	if found := search(t, c.Console, object{"expression": `value.id == "b" && value.payload["@type"] == "x/Login"`}).Messages; len(found) != 1 {
		t.Errorf("found %+v", found)
	}
}

// Without its bytes, the browser would send the text back under the name of its format, which is no input format.
func TestJSONWithItsSchemaInAHeaderComesWithItsBytes(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-value", "JSON", `{"type":"object"}`)
	headers := []object{{"name": "__value_schema_id", "value": hexInput("00000000%02x", id)}}
	got := c.produce(object{"value": object{"format": "json", "text": `{"a":1}`}, "headers": headers}, nil).Value
	if got.Format != "jsonschema" || string(got.Raw) != `{"a":1}` {
		t.Errorf("shown as %+v", got)
	}
}

func TestEightBytesThatFitAnotherTopicsSchemaAreCountedAndCanBeDecoded(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("other-key", "AVRO", `"long"`)
	c.register("t-value", "AVRO", `"string"`)
	c.produce(object{"key": hexInput("00000000%02x e0c508", id)}, nil) // 70000
	c.produce(object{"key": hexInput("00000000%02x 010203", id)}, nil) // too long for one number, so an integer
	query := object{"exactKey": object{"format": "json", "text": "70000"}}
	if got := reportOf(t, c.Console, query); len(got.Messages) != 0 || got.Undecoded.Count != 1 || got.Undecoded.Offset != 0 {
		t.Errorf("with detection: %+v", got)
	}
	query["keyFormat"] = "registry"
	if got := reportOf(t, c.Console, query); len(got.Messages) != 1 || got.Undecoded.Count != 1 || got.Undecoded.Offset != 1 {
		t.Errorf("with the format registry: %+v", got)
	}
}
