package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/services/registry/registrytest"
	"barnabas/kafkatest"
)

func TestRegistryFormats(t *testing.T) {
	node := startNode(t, kafkatest.Topic("avro", 1), kafkatest.Topic("protobuf", 1), kafkatest.Topic("json-schema", 1))
	url, _ := registrytest.Start(t, node.Addr())
	const reader, formatter = " --reader-property ", " --formatter-property "
	const read = " --partition 0 --from-beginning --max-messages 2"
	producerFlags := reader + "schema.registry.url=" + url
	consumerFlags := read + formatter + "schema.registry.url=" + url
	for _, c := range [][2]string{
		{"avro", `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`},
		{"protobuf", `syntax = "proto3"; message R { int32 n = 1; }`},
		{"json-schema", `{"type":"object","properties":{"n":{"type":"integer"}}}`},
	} {
		topic := c[0]
		file := filepath.Join(t.TempDir(), "schema")
		if err := os.WriteFile(file, []byte(c[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		stderr, exit := run(t, RegistryScript("kafka-"+topic+"-console-producer"), node, "--request-timeout-ms 30000 --topic "+topic+producerFlags+reader+"value.schema.file="+file,
			`{"n": 1}`+"\n"+`{"n":"x"}`+"\n"+`{"n":3}`+"\n", io.Discard)
		if exit != 1 || !strings.Contains(stderr, "line 2: the value does not fit") || strings.Contains(stderr, "no effect") {
			t.Fatalf("%s: exit %d\n%s", topic, exit, stderr)
		}
		var stdout strings.Builder
		stderr, exit = run(t, RegistryScript("kafka-"+topic+"-console-consumer"), node, "--topic "+topic+consumerFlags, "", &stdout)
		if exit != 0 || stdout.String() != `{"n":1}`+"\n"+`{"n":3}`+"\n" || strings.Contains(stderr, "no effect") {
			t.Errorf("%s: exit %d\n%s%s", topic, exit, stdout.String(), stderr)
		}
	}

	avro := "--topic t --line-reader io.confluent.kafka.formatter.AvroMessageReader" + producerFlags + reader
	mustProduce(t, node, avro+"parse.key=true"+reader+"null.marker=-"+reader+"value.schema.id=1"+reader+`key.schema=["null","R"]`+
		reader+`key.refs=[{"name":"R","subject":"avro-value","version":1}]`, `{"R":{"n":1}}`+"\t"+`{"n":2}`+"\nnull\t-\n")
	got := mustConsume(t, node, "--topic t --formatter io.confluent.kafka.formatter.AvroMessageFormatter"+consumerFlags+
		formatter+"print.key=true"+formatter+"print.schema.ids=true"+formatter+"schema.id.separator=#")
	if want := `{"R":{"n":1}}#4` + "\t" + `{"n":2}#1` + "\nnull#4\tnull#null\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	deserializer := "--topic t --value-deserializer io.confluent.kafka.serializers.KafkaAvroDeserializer" + read + formatter + "value.deserializer.schema.registry.url="
	if got := mustConsume(t, node, deserializer+url); got != `{"n":2}`+"\nnull\n" {
		t.Errorf("got %q", got)
	}

	for setting, want := range map[string]string{
		"parse.key=false":    "value.schema.file",
		"value.schema={":     "invalid schema",
		"value.schema.id=2":  "PROTOBUF, not AVRO",
		"value.schema.id=99": "40403",
		`value.schema="int"`: "409",
		`value.schema="int"` + reader + "auto.register=false": "40403",
	} {
		if stderr, exit := run(t, Producer, node, strings.Replace(avro, "--topic t ", "--topic avro ", 1)+setting, "1\n", io.Discard); exit != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d\n%s", setting, exit, stderr)
		}
	}

	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer down.Close()
	if stderr, exit := run(t, Consumer, node, deserializer+down.URL+" --skip-message-on-error", "", io.Discard); exit != 1 || !strings.Contains(stderr, "total of 0") {
		t.Errorf("with an unavailable registry: exit %d\n%s", exit, stderr)
	}
}

func TestProducerWritesTheNamedProtobufMessage(t *testing.T) {
	node := startNode(t, kafkatest.Topic("bank", 1))
	url, _ := registrytest.Start(t, node.Addr())
	file := filepath.Join(t.TempDir(), "bank.proto")
	text := `syntax = "proto3"; package bank; message Deposited { int64 cents = 2; } message Withdrawn { int64 cents = 2; }`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const reader = " --reader-property "
	flags := "--topic bank --line-reader io.confluent.kafka.formatter.protobuf.ProtobufMessageReader" + reader + "schema.registry.url=" + url
	own := flags + reader + "value.schema.file=" + file + reader
	mustProduce(t, node, own+"value.schema.full.name=bank.Withdrawn"+reader+"value.subject.name.strategy=RecordNameStrategy"+
		reader+"parse.key=true"+reader+"key.schema.file="+file+reader+"key.schema.full.name=bank.Withdrawn", `{"cents":1}`+"\t"+`{"cents":2}`+"\n")
	mustProduce(t, node, flags+reader+"use.latest.version=true"+reader+"value.subject.name.strategy=RecordNameStrategy"+
		reader+"value.schema.full.name=bank.Withdrawn", `{"cents":3}`+"\n")
	const withdrawn = "\x00\x00\x00\x00\x01\x02\x02\x10"
	got := mustConsume(t, node, "--topic bank --partition 0 --from-beginning --max-messages 2 --formatter-property print.key=true")
	if want := withdrawn + "\x01\t" + withdrawn + "\x02\nnull\t" + withdrawn + "\x03\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, source := range []string{own, flags + reader + "value.schema.id=1" + reader} {
		stderr, exit := run(t, Producer, node, source+"value.schema.full.name=bank.Lent", "{}\n", io.Discard)
		if exit != 1 || !strings.Contains(stderr, `value.schema.full.name: the schema has no message "bank.Lent"`) {
			t.Errorf("exit %d\n%s", exit, stderr)
		}
	}
}
