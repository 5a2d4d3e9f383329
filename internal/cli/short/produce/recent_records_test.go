package produce_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/formats/schemas"
)

// keyedLines returns lines for -K : with the keys user-0, user-1 and so on.
func keyedLines(count int, value string) string {
	var lines strings.Builder
	for i := range count {
		fmt.Fprintf(&lines, "user-%d:%s\n", i, value)
	}
	return lines.String()
}

// write stores records as another program would.
func (c cluster) write(records ...client.ProducerRecord) {
	producer := must(client.NewProducer(client.Properties{"bootstrap.servers": c.address}))
	for _, r := range records {
		producer.Send(c.Context(), r, nil)
	}
	check(producer.Close())
}

// partitionsOf returns the partitions of the keys user-0, user-1 and so on. A key that is in two has both.
func (c cluster) partitionsOf(topic string) string {
	found := map[string]string{}
	for line := range strings.Lines(c.succeed(consume.Command(), "", topic, "--template", "%k %p")) {
		key, partition, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.Contains(found[key], partition) {
			found[key] += partition
		}
	}
	var all []string
	for i := range len(found) {
		all = append(all, found[fmt.Sprint("user-", i)])
	}
	return strings.Join(all, " ")
}

// These are the partitions, among six, that kcat gave the keys user-0 to user-7.
const placedByKcat = "2 2 4 0 3 3 3 3"

func TestKeysOfAnotherPartitionerAreNoticedAndCanBeMatched(t *testing.T) {
	c := start(t)
	for _, name := range []string{"librdkafka", "sarama"} {
		c.createTopic(name, 6)
		c.expectWarning(keyedLines(8, "v"), name+" -K : --partitioner "+name)
		before := c.partitionsOf(name)
		c.expectWarning(keyedLines(8, ""), name+" -K : -Z --partitioner "+name)
		if after := c.partitionsOf(name); after != before || (name == "librdkafka" && after != placedByKcat) {
			t.Errorf("%s: the keys were in %s, and are in %s with their tombstones", name, before, after)
		}
		c.expectWarning("v", name)
		c.expectWarning(keyedLines(8, ""), name+" -K : -Z", "(8 of 8 recent keys)", "Add --partitioner "+name+".")
		c.expectWarning(keyedLines(8, ""), name+" -K : -Z", "Add --partitioner "+name+".") // the first mistake does not hide the second
	}
}

func TestKeysThatNoKnownPartitionerPlacedAreNoticed(t *testing.T) {
	c := start(t)
	c.createTopic("java", 6)
	c.expectWarning(keyedLines(40, "v"), "java -K :")
	c.expectWarning(keyedLines(80, "v"), "java -K :")
	c.createTopic("chosen", 6)
	c.expectWarning(keyedLines(16, "v"), "chosen -K : -p 1")
	c.expectWarning(keyedLines(16, "v"), "chosen -K : -p 1")
	c.expectWarning(keyedLines(16, "v"), "chosen -K :", "-p N", "!--partitioner")

	// One stray key says nothing of the others.
	c.expectWarning("stray:v", "java -K : -p 0")
	c.expectWarning("stray:v", "java -K : -p 1")
	c.expectWarning(keyedLines(80, "v"), "java -K :")
}

func TestTheAdviceForACopyKeepsThePartitionerOfItsKeys(t *testing.T) {
	c := start(t)
	export := func(name string) string {
		c.createTopic(name, 6)
		c.succeed(produce.Command(), keyedLines(100, "v"), name, "-K", ":", "--partitioner", name)
		return c.succeed(consume.Command(), "", name, "-o", "json")
	}
	lines := map[string]string{"java": export("java"), "librdkafka": export("librdkafka")}
	for i, test := range []struct {
		source, args string
		partitions   int
		warning      []string
	}{
		{source: "java", partitions: 6},
		{source: "java", partitions: 4, warning: []string{"-p auto lets all keys decide."}},
		{source: "java", partitions: 4, args: "-p auto"},
		{source: "librdkafka", partitions: 6, warning: []string{"where the librdkafka", "keep their partitions", "!-p auto"}},
		{source: "librdkafka", partitions: 6, args: "--partitioner librdkafka"},
		{source: "librdkafka", partitions: 4, warning: []string{"-p auto --partitioner librdkafka"}},
		{source: "librdkafka", partitions: 9, warning: []string{"-p auto --partitioner librdkafka"}},
		{source: "librdkafka", partitions: 4, args: "-p auto", warning: []string{"add --partitioner librdkafka"}},
		{source: "librdkafka", partitions: 4, args: "-p auto --partitioner librdkafka"},
	} {
		name := fmt.Sprint("copy", i)
		c.createTopic(name, test.partitions)
		c.expectWarning(lines[test.source], name+" "+test.args, test.warning...)
		if test.partitions == 6 && c.partitionsOf(name) != c.partitionsOf(test.source) {
			t.Errorf("%+v: keys have moved", test)
		}
	}
	c.expectWarning(lines["librdkafka"], "librdkafka")
	c.expectWarning(lines["java"], "librdkafka", "-p auto --partitioner librdkafka")
}

func TestAnotherEncodingThanTheTopicsIsNoticed(t *testing.T) {
	c := start(t)
	prefix := c.register("t-Order", schemas.Avro, orderSchema)
	c.expectWarning(strings.Repeat(`{"id":1}`+"\n", 10), "t --schema t-Order")
	c.expectWarning(`{"id":2}`+"\n"+`{"id":3}`, "t", "recent values have a schema", "Add --schema 1 ")
	c.expectWarning(`{"id":2}`, "t --schema 1")
	c.expectWarning(`{"id":2}`, "t --schema none")
	c.expectWarning("\n", "t -k gone -Z")
	without := c
	without.registry = ""
	without.expectWarning(`{"id":2}`, "t", "Add --registry URL --schema 1 ")

	c.createTopic("headers", 1)
	c.write(client.ProducerRecord{Topic: "headers", Value: []byte("\x02\x00"), Headers: []client.Header{{Key: "__value_schema_id", Value: []byte(prefix)}}})
	c.expectWarning("v", "headers", "recent values have a schema")

	c.expectWarning("a:1\nb:2\nc:3", "copy -K :")
	c.register("copy-key", schemas.Avro, `"string"`)
	c.expectWarning("a:", "copy -K : -Z", "recent keys have no schema", "--key-schema none")
	c.register("copy-value", schemas.Avro, `"int"`)
	c.expectWarning("4", "copy", "recent values have no schema", "--schema none")
}

func TestIntegersAreNotTakenForDataWithASchema(t *testing.T) {
	c := start(t)
	for _, n := range []uint64{1 << 24, 2 << 24, 1_700_000_000_000} {
		data := binary.BigEndian.AppendUint64(nil, n)
		c.write(client.ProducerRecord{Topic: "t", Key: data, Value: data})
	}
	c.expectWarning(`{"key":50331648,"keyFormat":"integer","value":5,"valueFormat":"integer"}`, "t")
}

func TestAnotherSchemaIDInTheKeyIsNoticed(t *testing.T) {
	c := start(t)
	// With its schema id, the key of the topic copy has the eight bytes of an integer.
	for name, key := range map[string]string{"t": `{"id":"alice"}`, "copy": `{"id":"al"}`} {
		schema := `{"type":"record","name":"Key",%s"fields":[{"name":"id","type":"string"}]}`
		first := c.register(name+"-key", schemas.Avro, fmt.Sprintf(schema, ""))
		c.expectWarning("v", name+" -k "+key)
		c.expectWarning("v", name+" -k "+key)
		c.register(name+"-key", schemas.Avro, fmt.Sprintf(schema, `"doc":"A user.",`))
		advice := fmt.Sprint("--key-schema ", first[4])
		c.expectWarning("\n", name+" -Z -k "+key, "another schema id", advice+" ")
		c.expectWarning("\n", name+" -Z -k "+key+" "+advice)
	}
}
