package produce_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/short/topic"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

const (
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":["null","string"],"default":null}]}`
	shopProto   = `syntax = "proto3"; message Order { int64 id = 1; } message Login { string user = 1; }`
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// cluster is a node with a registry and the topics t and copy.
type cluster struct {
	*testing.T
	address, registry string
}

func start(t *testing.T, configs ...string) cluster {
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	configs = append(configs, "retention.ms=-1")
	// The command must refuse a missing topic even if the broker would create it.
	node := testnode.Start(t, kafkatest.Topic("t", 1, configs...), kafkatest.Topic("copy", 1, configs...), testnode.AutoCreateTopics())
	url, _ := registrytest.Start(t, node.Addr())
	return cluster{T: t, address: node.Addr(), registry: url}
}

func (c cluster) createTopic(name string, partitions int, configs ...string) {
	c.Helper()
	args := []string{"create", name, "--partitions", fmt.Sprint(partitions), "-b", c.address}
	for _, config := range configs {
		args = append(args, "--config", config)
	}
	var output strings.Builder
	if short.Run(topic.Command(), args, tool.IO{Context: c.Context(), Stdout: &output, Stderr: &output}) != 0 {
		c.Fatal(&output)
	}
	testwait.Until(c.T, "the topic "+name, func() bool {
		_, _, exit := c.run(consume.Command(), "", name)
		return exit == 0
	})
}

// register returns the prefix of data with the schema.
func (c cluster) register(subject string, kind schemas.Type, text string) string {
	registry := registryclient.New(registryclient.Config{URLs: []string{c.registry}})
	defer registry.Close()
	return string(registryclient.AppendHeader(nil, must(registry.Register(c.Context(), subject, registryclient.Definition{Type: kind, Text: text}, false)).ID))
}

func (c cluster) run(command short.Command, input string, args ...string) (stdout, stderr string, exit int) {
	var out, errs strings.Builder
	if c.registry != "" {
		args = append(args, "--registry", c.registry)
	}
	exit = short.Run(command, append(args, "-b", c.address), tool.IO{Context: c.Context(), Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs})
	return out.String(), errs.String(), exit
}

func (c cluster) succeed(command short.Command, input string, args ...string) string {
	c.Helper()
	stdout, stderr, exit := c.run(command, input, args...)
	if exit != 0 {
		c.Fatalf("%s %q: exit %d\n%s", command.Name, args, exit, stderr)
	}
	return stdout
}

// expectLast produces to t, and compares its last records, which are as many as want has lines.
func (c cluster) expectLast(input, args, want string, consumeArgs ...string) {
	c.Helper()
	count := strings.Count(want, "\n")
	if got := c.succeed(produce.Command(), input, append(strings.Fields(args), "t")...); !strings.HasPrefix(got, fmt.Sprintf("Stored %d record", count)) {
		c.Errorf("%q: %s", input, got)
	}
	if got := c.succeed(consume.Command(), "", append(consumeArgs, "t", "--last", fmt.Sprint(count), "--template", "%k|%v|%h")...); got != want {
		c.Errorf("%q %s: got %q, want %q", input, args, got, want)
	}
}

func (c cluster) read(topic string, count int) (all []client.ProducerRecord) {
	for _, r := range c.records(topic, count) {
		all = append(all, client.ProducerRecord{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	}
	return all
}

// records returns the records of partition 0, of which it awaits count.
func (c cluster) records(topic string, count int) (all []*client.Record) {
	consumer := must(client.NewConsumer(client.Properties{"bootstrap.servers": c.address, "auto.offset.reset": "earliest", "fetch.max.wait.ms": "10"}))
	defer func() { check(consumer.Close()) }()
	check(consumer.Assign(client.TopicPartition{Topic: topic}))
	ctx := testwait.Context(c.T)
	for len(all) < count {
		all = slices.AppendSeq(all, must(consumer.Poll(ctx)).All())
	}
	return all
}

func TestWhatConsumeWritesIsProducedWithoutLoss(t *testing.T) {
	c := start(t)
	c.register("copy-value", schemas.Avro, `"int"`) // no line may be encoded with it
	avro := c.register("t-value", schemas.Avro, orderSchema)
	nullable := c.register("nullable", schemas.Avro, `["null","string"]`)
	proto := c.register("shop", schemas.Protobuf, shopProto)
	object := c.register("object", schemas.JSON, `{"type":"object","required":["a"]}`)
	header := func(value string) []client.Header {
		return []client.Header{{Key: "__value_schema_id", Value: []byte(value)}}
	}
	records := []client.ProducerRecord{
		{},
		{Key: []byte{}, Value: []byte{}, Headers: []client.Header{{Key: "a"}, {Key: "a", Value: []byte{}}, {Key: "\xff", Value: []byte{0, 1}}}},
		{Value: []byte("\x02\x00"), Headers: header(avro)},
		{Value: []byte("\x0a\x01u"), Headers: header(proto + "\x02\x02")},
		{Value: []byte("\x08\x01"), Headers: header(proto + "\x02\x00")},
	}
	for _, data := range []string{
		"text", "12", "\x00\xff\x1b", `{"n":18446744073709551617}`, "{\r\n}", "\x81\xa1a\x01",
		avro + "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01\x02\x02\x1b", avro + "\xff", nullable + "\x00", nullable + "\x02\x02x",
		proto + "\x00", proto + "\x00\x08\x01", proto + "\x00\x08\x01\x10\x05", proto + "\x02\x02\x0a\x01u", proto + "\x02\x00\x08\x01",
		object + `{"a":1}`, object + `{"a": 1}`, object + `{"invalid":1}`, "\x00\x00\x00\x01\x00unknown",
	} {
		records = append(records, client.ProducerRecord{Key: []byte(data), Value: []byte(data)})
	}
	producer := must(client.NewProducer(client.Properties{"bootstrap.servers": c.address}))
	for i, r := range records {
		r.Topic = "t"
		r.Timestamp = time.UnixMilli(int64(i))
		producer.Send(t.Context(), r, nil)
	}
	check(producer.Close())
	lines := c.succeed(consume.Command(), "", "t", "-o", "json")
	if want := `"value":{"id":9223372036854775807,"note":"\u001b"},"valueFormat":"avro","valueSchemaId":2,"valueSchemaHash":"`; !strings.Contains(strings.ReplaceAll(lines, "001B", "001b"), want) {
		t.Errorf("no line has %s:\n%s", want, lines)
	}
	c.succeed(produce.Command(), lines, "copy")
	copied := c.read("copy", len(records))
	for i, want := range c.read("t", len(records)) {
		if !reflect.DeepEqual(copied[i], want) {
			t.Errorf("%s\ngot  %+v\nwant %+v", strings.Split(lines, "\n")[i], copied[i], want)
		}
	}
}

func TestLinesBecomeRecords(t *testing.T) {
	c := start(t)
	const text = "Müller\n\n \t\n{\"value\":1}"
	windows := "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n") + "\r\n"
	for _, input := range []string{text, windows, string(tooltest.EncodeUTF16(windows, binary.LittleEndian))} {
		c.expectLast(input, "", "null|Müller|\nnull|{\"value\":1}|\n")
	}
	c.expectLast("v\n", "-k k -H a=b:c -H a:2", "k|v|a=b:c,a=2\n")
	c.expectLast("a\tb\tc\n\ngone\t\n", `-K \t -Z`, "a|b\tc|\ngone|null|\n")
	c.expectLast("\n", "-k gone -Z", "gone|null|\n")
	c.expectLast(`{"key":7,"value":"v","headers":[{"key":"a","value":"b"}],"partition":5}`+"\n \n"+`{"value":"aGk=","valueFormat":"base64"}`, "-i json -p auto", "7|v|a=b\nnull|hi|\n")

	file := filepath.Join(t.TempDir(), "shop.proto")
	check(os.WriteFile(file, []byte(shopProto), 0o600))
	c.expectLast(`{"user":"u"}`, "--message Login --proto "+file, "null|0a0175|\n", "--value-format", "hex")
	c.succeed(produce.Command(), c.succeed(consume.Command(), "", "t", "--last", "1", "-o", "json", "--proto", file, "--message", "Login"), "copy", "--proto", file)
	if got := c.read("copy", 1)[0].Value; string(got) != "\x0a\x01u" {
		t.Errorf("the copy has %q", got)
	}
}

func TestInputThatMayBeMeantOtherwiseNeedsItsFormat(t *testing.T) {
	c := start(t)
	for _, test := range []struct {
		input, args, stderr, last string
		exit                      int
	}{
		{input: `{"key":"a","keyFormat":"text","value":null}`, last: "a|null"},
		{input: `{"key":"b","value":"v"}`, stderr: "-i json", exit: 1, last: "a|null"},
		{input: `{"offset":1,"payload":"v"}`, stderr: "-i text", exit: 1, last: "a|null"},
		{input: "{\n}", stderr: "jq -c", exit: 1, last: "a|null"},
		{input: "\x89PNG\ntext", stderr: "-i raw", exit: 1, last: "a|null"},
		{input: `{"value":"00","valueFormat":"hex"}`, args: "--schema latest", stderr: "it is binary", exit: 1, last: "a|null"},
		{input: `{"key":"b","value":"v"}`, args: "-i text", last: `null|{"key":"b","value":"v"}`},
		{input: `{"key":"c","value":"v","partition":1}`, args: "-i json", last: "c|v"},
		{input: `{"key":"d","value":"v","partition":0}`, args: "-i json", last: "d|v"},
	} {
		_, stderr, exit := c.run(produce.Command(), test.input, append(strings.Fields(test.args), "t")...)
		last := c.succeed(consume.Command(), "", "t", "--last", "1", "--template", "%k|%v")
		if exit != test.exit || last != test.last+"\n" || !strings.Contains(stderr, test.stderr) || (test.stderr == "" && stderr != "") {
			t.Errorf("%+v: exit %d, %s%s", test, exit, last, stderr)
		}
	}
}

func TestAnIDOfAnotherRegistryIsNotTakenForThisOnes(t *testing.T) {
	source := start(t)
	source.register("t-value", schemas.Avro, `"long"`)
	source.succeed(produce.Command(), "1", "t")
	lines := source.succeed(consume.Command(), "", "t", "-o", "json")
	c := start(t)
	c.register("other", schemas.Avro, `"double"`)
	if stdout, stderr, exit := c.run(produce.Command(), lines, "t"); exit != 1 || stdout != "Stored 0 records in t.\n" || !strings.Contains(stderr, "--schema latest") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
	c.register("t-value", schemas.Avro, `"long"`)
	c.expectLast(lines, "--schema latest", "null|000000000202|\n", "--value-format", "hex")
}

func TestLinesThatDoNotSuitTheTopicAreNoticed(t *testing.T) {
	c := start(t)
	admin := must(client.NewAdmin(client.Properties{"bootstrap.servers": c.address}))
	defer func() { check(admin.Close()) }()
	check(admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("t"): {client.Set("retention.ms", "86400000")}}))
	testwait.Until(t, "the limited retention", func() bool {
		topic := client.TopicConfigs("t")
		entries := must(admin.DescribeConfigs(t.Context(), topic))[topic]
		return slices.ContainsFunc(entries, func(e client.ConfigEntry) bool { return e.Name == "retention.ms" && !strings.HasPrefix(e.Value, "-") })
	})
	c.register("t-value", schemas.Avro, `"int"`)
	c.register("empty-value", schemas.Avro, `"int"`)
	c.createTopic("empty", 1)
	c.expectRefusal(`{"value":1,"timestamp":1000}`, "t -i json", "add --now", "--allow-expired")
	for _, test := range []struct{ input, args, warning string }{
		{input: `{"value":1,"timestamp":1000}`, args: "t --allow-expired"},
		{input: `{"value":1,"timestamp":1000}`, args: "t --now"},
		{input: `{"value":1,"timestamp":1000}`, args: "copy"},
		{input: `{"value":1,"valueFormat":"json"}`, args: "empty", warning: "--schema latest encodes"},
		{input: `{"value":1,"valueFormat":"json"}`, args: "copy"},
	} {
		_, stderr, exit := c.run(produce.Command(), test.input+"\n"+test.input, append(strings.Fields(test.args), "-i", "json")...)
		if exit != 0 || !strings.Contains(stderr, test.warning) || strings.Count(stderr, "\n") != min(len(test.warning), 1) {
			t.Errorf("%+v: exit %d, %s", test, exit, stderr)
		}
	}
}

func TestTheEncodingIsNeverGuessed(t *testing.T) {
	c := start(t)
	c.expectWarning("k\x00value-one\nk\x00value-two\n", "t", "Line 1 has a NUL byte", "--encoding")
	if got := c.read("t", 2); string(got[0].Value) != "k\x00value-one" || string(got[1].Value) != "k\x00value-two" {
		t.Errorf("stored %q and %q", got[0].Value, got[1].Value)
	}
	c.expectLast("M\xfcller\n", "--encoding Windows-1252", "null|Müller|\n")
	c.expectLast("\x00a\x00\n\x00\xfc", "--encoding utf-16be", "null|a|\nnull|ü|\n")
	for input, want := range map[string]string{
		"M\xfcller\n":                   "line 1: byte 0xFC is not valid UTF-8; save the file as UTF-8, or name its encoding with --encoding",
		"\xff\xfe\x00\x00a\x00\x00\x00": "the file is UTF-32",
	} {
		if stdout, stderr, exit := c.run(produce.Command(), input, "t"); exit != 1 || !strings.HasPrefix(stdout, "Stored 0 ") || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit %d: %s%s", input, exit, stdout, stderr)
		}
	}
}

func TestAFileIsOneValueAndComesBack(t *testing.T) {
	c := start(t)
	const file = "\xff\xfe\x00\r\n\n\x1b"
	c.succeed(produce.Command(), file, "t", "-i", "raw")
	if got := c.succeed(consume.Command(), "", "t", "-o", "raw"); got != file {
		t.Errorf("got %q", got)
	}
}

func TestPropertiesOfOtherClientsGetNoWarning(t *testing.T) {
	c := start(t)
	_, stderr, exit := c.run(produce.Command(), "v", "t", "-X", "acks=all", "-X", "session.timeout.ms=45000", "-X", "no.such.key=1")
	if exit != 0 || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, "no.such.key") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
}

func TestARecordWithoutAKeyInACompactedTopicIsExplained(t *testing.T) {
	if _, stderr, exit := start(t, "cleanup.policy=compact").run(produce.Command(), "v", "t"); exit != 1 || !strings.Contains(stderr, "compacted topic") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
}

func TestLinesAreEncodedWithTheSubjectsSchemas(t *testing.T) {
	c := start(t)
	c.register("t-key", schemas.Avro, `"string"`)
	c.register("t-value", schemas.Avro, orderSchema)
	c.register("shop", schemas.Protobuf, shopProto)
	hex := []string{"--key-format", "hex", "--value-format", "hex"}
	c.expectLast("{\"id\":1}\n \n", "-k 7", "00000000010237|00000000020200|\n", hex...)
	c.expectLast(`{"key":"7","value":{"id":1}}`, "-i json", "00000000010237|00000000020200|\n", hex...)
	c.expectLast(`{"value":{"id":1},"valueSchemaId":99}`, "-i json --schema latest", "null|00000000020200|\n", hex...)
	c.expectLast(`{"user":"u"}`, "--schema shop --message Login", "null|000000000302020a0175|\n", hex...)
	c.expectLast(`{"id":1}`, "--schema 3", "null|0000000003000801|\n", hex...)
	c.expectLast("x", "--schema none", "null|78|\n", hex...)
}

func TestABadLineIsNamedAndFailsTheCommand(t *testing.T) {
	c := start(t)
	c.register("t-value", schemas.Avro, orderSchema)
	stdout, stderr, exit := c.run(produce.Command(), "{\"id\":1}\r\n\r\n{\"id\":\"x\"}\r\n\xfc\r\n{\"id\":2}", "t")
	if exit != 1 || stdout != "Stored 2 records in t, as avro with schema 1.\n" || !strings.Contains(stderr, "line 3: value: it does not fit schema 1") || !strings.Contains(stderr, "line 4: byte 0xFC") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
	if _, stderr, exit := c.run(produce.Command(), strings.Repeat("x\n", 200), "t"); exit != 1 || !strings.Contains(stderr, "stopped before line 101") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
	if _, stderr, exit := c.run(produce.Command(), "x", "absent"); exit != short.ExitNotFound || !strings.Contains(stderr, "barnabas topic create absent") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
}

func TestARecordThatTheBrokerRefusesFailsTheCommand(t *testing.T) {
	c := start(t, "max.message.bytes=1000")
	if stdout, stderr, exit := c.run(produce.Command(), "\n"+noise(4000), "t"); exit != 1 || stdout != "Stored 0 records in t.\n" || !strings.Contains(stderr, "line 2: ") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
}

func TestNothingIsWrittenWithoutItsSchemaWhileTheRegistryFails(t *testing.T) {
	c := start(t)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer failing.Close()
	c.registry = failing.URL
	if stdout, stderr, exit := c.run(produce.Command(), "{}", "t"); exit != 1 || stdout != "Stored 0 records in t.\n" || !strings.Contains(stderr, "cannot read the subject t-value") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
}

// interrupting is input that ends the context when more is wanted of it, and then blocks like a terminal.
type interrupting struct {
	cancel func()
	done   <-chan struct{}
}

func (i interrupting) Read([]byte) (int, error) {
	i.cancel()
	<-i.done
	return 0, io.EOF
}

func TestAnInterruptDeliversTheCompleteLinesAndFails(t *testing.T) {
	c := start(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out strings.Builder
	input := io.MultiReader(strings.NewReader("whole\nhal"), interrupting{cancel: cancel, done: t.Context().Done()})
	exit := short.Run(produce.Command(), []string{"t", "-b", c.address}, tool.IO{Context: ctx, Stdin: input, Stdout: &out, Stderr: io.Discard})
	if got := c.succeed(consume.Command(), "", "t"); exit == 0 || got != "whole\n" || out.String() != "Stored 1 record in t, without a schema: no registry is configured (--registry).\n" {
		t.Errorf("exit %d, %q, and the topic has %q", exit, &out, got)
	}
}
