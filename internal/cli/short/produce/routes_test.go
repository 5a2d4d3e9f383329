package produce_test

import (
	"net/http"
	"strings"
	"testing"

	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

const shortOrderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`

// twoVersions returns a cluster and the lines of its topic t. The first has the second version of its schema.
func twoVersions(t *testing.T) (source cluster, lines []string) {
	source = start(t)
	source.register("t-value", schemas.Avro, orderSchema)
	source.register("t-value", schemas.Avro, shortOrderSchema)
	source.succeed(produce.Command(), `{"id":9007199254740993}`, "t")
	source.succeed(produce.Command(), `{"id":1,"note":"a"}`, "t", "--schema", "1")
	return source, strings.SplitAfter(source.succeed(consume.Command(), "", "t", "-o", "json"), "\n")
}

func TestSchemasOfAnotherRegistryAreFoundAmongTheVersions(t *testing.T) {
	_, lines := twoVersions(t)
	c := start(t)
	c.register("other", schemas.Avro, `"double"`)
	c.register("Order", schemas.Avro, orderSchema)
	c.register("t-value", schemas.Avro, shortOrderSchema)
	c.expectLast(lines[0]+lines[1], "", "null|00000000038280808080808020|\nnull|000000000202020261|\n", "--value-format", "hex")
}

func TestSchemasAreRegisteredOnRequestWithAWarningIfTheLatestChanges(t *testing.T) {
	source, lines := twoVersions(t)
	for _, test := range []struct {
		name, existing, input string
		warns                 bool
	}{
		{name: "in their order", input: lines[1] + lines[0]},
		{name: "the older one last", input: lines[0] + lines[1]},
		{name: "after the first version", existing: orderSchema, input: lines[0] + lines[1], warns: true},
		{name: "after the second version", existing: shortOrderSchema, input: lines[1] + lines[0], warns: true},
	} {
		c := start(t)
		c.register("other", schemas.Avro, `"double"`)
		if test.existing != "" {
			c.register("copy-value", schemas.Avro, test.existing)
		}
		if _, stderr, exit := c.run(produce.Command(), test.input, "t"); exit != 1 || !strings.Contains(stderr, "--schemas-from") {
			t.Errorf("%s: without the option, exit %d: %s", test.name, exit, stderr)
		}
		_, stderr, exit := c.run(produce.Command(), test.input, "copy", "--schemas-from", source.registry)
		if exit != 0 || strings.Contains(stderr, "The latest version of copy-value ") != test.warns {
			t.Errorf("%s: exit %d: %s", test.name, exit, stderr)
		}
		if test.existing != shortOrderSchema {
			c.succeed(produce.Command(), `{"id":2}`, "copy")
			if got := c.succeed(consume.Command(), "", "copy", "--last", "1"); got != `{"id":2}`+"\n" {
				t.Errorf("%s: the latest version gives %s", test.name, got)
			}
		}
		if got := c.succeed(consume.Command(), "", "copy"); !strings.Contains(got, `{"id":9007199254740993}`) || !strings.Contains(got, `{"id":1,"note":"a"}`) {
			t.Errorf("%s: the copy has %s", test.name, got)
		}
	}
}

func TestADeletedVersionDoesNotBecomeTheLatestInSilence(t *testing.T) {
	source, lines := twoVersions(t)
	request := must(http.NewRequestWithContext(t.Context(), http.MethodDelete, source.registry+"/subjects/t-value/versions/2", nil))
	check(must(http.DefaultClient.Do(request)).Body.Close())
	for _, input := range []string{lines[0] + lines[1], lines[1] + lines[0]} {
		_, stderr, exit := start(t).run(produce.Command(), input, "t", "--schemas-from", source.registry)
		if exit != 0 || !strings.Contains(stderr, "barnabas schema delete t-value --version 2") {
			t.Errorf("exit %d: %s", exit, stderr)
		}
	}
}

func TestASchemaIsRegisteredWithThoseThatItRefersTo(t *testing.T) {
	source := start(t)
	source.register("money", schemas.Protobuf, `syntax = "proto3"; message Old { int32 a = 1; } message Money { int64 cents = 1; }`)
	source.register("money", schemas.Protobuf, `syntax = "proto3"; message Old { int32 a = 1; } message Money { int64 cents = 1; string unit = 2; }`)
	registry := registryclient.New(registryclient.Config{URLs: []string{source.registry}})
	defer registry.Close()
	must(registry.Register(t.Context(), "t-value", registryclient.Definition{Type: schemas.Protobuf, Text: `syntax = "proto3"; import "money.proto"; message Order { Money total = 1; }`,
		References: []registryclient.Reference{{Name: "money.proto", Subject: "money", Version: 2}}}, false))
	source.succeed(produce.Command(), `{"total":{"cents":"5","unit":"EUR"}}`, "t")
	want := source.succeed(consume.Command(), "", "t")
	c := start(t)
	c.succeed(produce.Command(), source.succeed(consume.Command(), "", "t", "-o", "json"), "t", "--schemas-from", source.registry)
	if got := c.succeed(consume.Command(), "", "t"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestIndentedRecordsAreReadAndNamedByTheirFirstLine(t *testing.T) {
	c := start(t)
	const record = "{\n  \"value\": {\n    \"a\": 1\n  },\n  \"valueFormat\": \"json\"\n}\n"
	c.expectLast(record+record, "", "null|{\"a\":1}|\nnull|{\"a\":1}|\n")
	stdout, stderr, exit := c.run(produce.Command(), record+"{\n  \"value\": \"\xff\"\n}\n"+record+"{\n  \"value\": 1", "t")
	if exit != 1 || !strings.HasPrefix(stdout, "Stored 2 records") || !strings.Contains(stderr, "line 7: ") || !strings.Contains(stderr, "line 16: ") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
}

func TestTheSummarySaysThatOnlySomeValuesHaveASchema(t *testing.T) {
	c := start(t)
	c.register("t-value", schemas.Avro, `"int"`)
	if got := c.succeed(produce.Command(), `{"value":1}`+"\n"+`{"value":"a","valueFormat":"text"}`, "t", "-i", "json"); got != "Stored 2 records in t, some with a schema and some without.\n" {
		t.Errorf("got %s", got)
	}
}

func TestAnIntegerThatBeginsLikeASchemaIDKeepsItsBytesOrStopsTheCopy(t *testing.T) {
	source := start(t)
	source.register("other", schemas.Avro, `"long"`)
	source.succeed(produce.Command(), `{"key":25480053,"keyFormat":"integer","value":"v"}`, "t")
	lines := source.succeed(consume.Command(), "", "t", "-o", "json")
	source.expectLast(lines, "", "000000000184cb75|v|\n", "--key-format", "hex")
	c := start(t)
	c.register("first", schemas.Avro, `"double"`)
	c.register("second", schemas.Avro, `"long"`)
	for _, args := range [][]string{{"t"}, {"t", "--schemas-from", source.registry}} {
		if stdout, stderr, exit := c.run(produce.Command(), lines, args...); exit != 1 || !strings.Contains(stderr, "--key-format") {
			t.Errorf("%s: exit %d: %s%s", lines, exit, stdout, stderr)
		}
	}
}

func TestAnIDThatIsNotTranslatedGetsAWarning(t *testing.T) {
	c := start(t)
	if _, stderr, exit := c.run(produce.Command(), `{"value":"000000000114","valueFormat":"hex"}`, "t", "--schemas-from", c.registry); exit != 0 || !strings.Contains(stderr, "not decoded") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
}

func TestRecordsBecomeValuesOnlyWithAnOption(t *testing.T) {
	const written = `{"topic":"t","value":"v","valueFormat":"text"}` + "\n"
	const printed = `{"topic":"t","value":"v","timestamp":3,"partition":0,"offset":0}` + "\n"
	c := start(t)
	c.expectWarning(printed+written, "t -i text")
	if got := c.read("t", 2); string(got[0].Value)+"\n" != printed || string(got[1].Value)+"\n" != written {
		t.Errorf("stored %q and %q", got[0].Value, got[1].Value)
	}
	for _, test := range []struct{ input, stored, want string }{
		{printed + printed, "0 records", "line 1: it may be a record that rpk"},
		{`{"Partition":0,"Offset":0,"Key":"k"}`, "0 records", "line 1: it may be a record that rpk"},
		{"{\n  \"value\": \"v\",\n  \"partition\": 0,\n  \"offset\": 0\n}\n", "0 records", "line 1: it may be a record that rpk"},
		{"# export\n" + written + written, "1 record", "line 2: it is a whole record"},
	} {
		stdout, stderr, exit := c.run(produce.Command(), test.input, "t")
		if exit != 1 || !strings.HasPrefix(stdout, "Stored "+test.stored) || !strings.Contains(stderr, test.want) || !strings.Contains(stderr, "-i text") {
			t.Errorf("%s: exit %d: %s%s", test.input, exit, stdout, stderr)
		}
	}
	for _, value := range []string{`{"value":1}`, `{"key":"k"}`, `{"topic":"t","value":1}`, `{"sensor":"a","partition":1,"offset":2,"value":3}`} {
		c.expectLast(value+"\n"+value, "", strings.Repeat("null|"+value+"|\n", 2))
	}
}
