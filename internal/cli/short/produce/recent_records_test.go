package produce_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/short/topic"
	"barnabas/internal/cli/tool"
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

func TestKeysFollowThePartitionerOfTheTopic(t *testing.T) {
	c := start(t)
	for _, name := range []string{"librdkafka", "sarama"} {
		c.createTopic(name, 6)
		c.expectWarning(keyedLines(8, "v"), name+" -K : --partitioner "+name)
		before := c.partitionsOf(name)
		c.expectWarning(keyedLines(8, ""), name+" -K : -Z")
		if after := c.partitionsOf(name); after != before || (name == "librdkafka" && after != placedByKcat) {
			t.Errorf("%s: the keys were in %s, and are in %s with their tombstones", name, before, after)
		}
		c.expectWarning(keyedLines(8, "v"), name+" -K : --partitioner java")
		if c.partitionsOf(name) == before {
			t.Errorf("%s: the option has no effect", name)
		}
	}
}

func TestAKeyWhosePartitionIsInDoubtIsRefused(t *testing.T) {
	c := start(t)
	c.createTopic("chosen", 6)
	c.expectWarning(keyedLines(16, "v"), "chosen -K : -p 5")
	c.expectWarning(keyedLines(16, "v"), "chosen -K :")
	if got := c.partitionsOf("chosen"); strings.Trim(got, "5 ") != "" {
		t.Errorf("the keys are in %s", got)
	}
	c.expectRefusal("new:v", "chosen -K :", "-p N", "--partitioner")
	c.expectWarning("v", "chosen")

	// One stray key says nothing of the others.
	c.createTopic("java", 6)
	c.expectWarning(keyedLines(40, "v"), "java -K :")
	c.expectWarning("stray:v", "java -K : -p 0")
	c.expectWarning("stray:v", "java -K : -p 1")
	c.expectWarning(keyedLines(80, "v"), "java -K :")
	c.expectWarning("stray:v", "java -K : -p 0")
	c.expectWarning("stray:v", "java -K : -p 1")
	c.expectRefusal("stray:", "java -K : -Z", "has a record in partition", "-p N")
}

func TestACopyPutsKeysWhereProducersWillOrStops(t *testing.T) {
	c := start(t)
	export := func(name string) (lines string) {
		c.createTopic(name, 6)
		c.succeed(produce.Command(), keyedLines(100, "v"), name, "-K", ":", "--partitioner", name)
		for partition := range 6 { // in a fixed order, since the first lines decide
			lines += c.succeed(consume.Command(), "", name, "-o", "json", "-p", fmt.Sprint(partition))
		}
		return lines
	}
	lines := map[string]string{"java": export("java"), "librdkafka": export("librdkafka")}
	for i, test := range []struct {
		source, args, stderr string
		partitions, exit     int
	}{
		{source: "java", partitions: 6},
		{source: "java", partitions: 1},
		{source: "java", partitions: 4, exit: 1, stderr: "-p auto"},
		{source: "java", partitions: 3},
		{source: "java", partitions: 12, exit: 1, stderr: "-p keep"},
		{source: "java", partitions: 4, args: "-p auto"},
		{source: "java", partitions: 4, args: "-p keep", exit: 1, stderr: "has no partition"},
		{source: "java", partitions: 9, args: "-p keep"},
		{source: "librdkafka", partitions: 6},
		{source: "librdkafka", partitions: 9, exit: 1, stderr: "--partitioner"},
		{source: "librdkafka", partitions: 4, args: "-p auto", stderr: "add --partitioner librdkafka"},
		{source: "librdkafka", partitions: 4, args: "-p auto --partitioner librdkafka"},
	} {
		name := fmt.Sprint("copy", i)
		c.createTopic(name, test.partitions)
		stdout, stderr, exit := c.run(produce.Command(), lines[test.source], strings.Fields(name+" "+test.args)...)
		if exit != test.exit || !strings.Contains(stderr, test.stderr) || (test.stderr == "" && stderr != "") {
			t.Errorf("%+v: exit %d: %s", test, exit, stderr)
		}
		if exit != 0 && test.args == "" && !strings.HasPrefix(stdout, "Stored 0 ") {
			t.Errorf("%+v: %s", test, stdout)
		}
		if (test.partitions == 6 || test.partitions == 9) && exit == 0 && c.partitionsOf(name) != c.partitionsOf(test.source) {
			t.Errorf("%+v: keys have moved", test)
		}
	}
	const stray = `{"key":"user-0","value":"v","partition":0}`
	c.expectRefusal(stray, "librdkafka -i json", "librdkafka partitioner puts its key in partition 2", "-p keep")
	c.expectRefusal(`{"key":"user-0","value":"v","partition":8}`, "librdkafka -i json", "but the topic has 6 partitions")
	c.expectRefusal(`{"key":"user-1","value":"v","partition":2}`+"\n"+stray, "librdkafka -i json", "before line 1, because of line 2")
	c.expectWarning(lines["librdkafka"]+stray, "librdkafka")
	c.expectWarning(`{"key":"user-0","value":null,"partition":0}`+"\n"+`{"value":"v","partition":7}`, "librdkafka -i json")
}

func TestTheFirstLinesOfACopyAreSentWhenTheInputPauses(t *testing.T) {
	c := start(t)
	c.createTopic("two", 2)
	reader, writer := io.Pipe()
	exits := make(chan int, 1)
	go func() {
		exits <- short.Run(produce.Command(), []string{"two", "-i", "json", "-b", c.address}, tool.IO{Context: t.Context(), Stdin: reader, Stdout: io.Discard, Stderr: io.Discard})
	}()
	must(io.WriteString(writer, `{"key":"user-0","value":"v","partition":0}`+"\n"))
	c.read("two", 1)
	check(writer.Close())
	if exit := testwait.Receive(t, "the command's end", exits); exit != 0 {
		t.Errorf("exit %d", exit)
	}
}

func TestAnotherEncodingThanTheTopicsIsRefused(t *testing.T) {
	c := start(t)
	prefix := c.register("t-Order", schemas.Avro, orderSchema)
	c.expectWarning(strings.Repeat(`{"id":1}`+"\n", 10), "t --schema t-Order")
	c.expectRefusal(`{"id":2}`+"\n"+`{"id":3}`, "t", "recent values have a schema", "Add --schema 1 ")
	c.expectWarning(`{"id":2}`, "t --schema 1")
	c.expectWarning(`{"id":2}`, "t --schema none")
	c.expectWarning(`{"id":2}`, "t --schema auto")
	c.expectWarning("\n", "t -k gone -Z")
	without := c
	without.registry = ""
	without.expectRefusal(`{"id":2}`, "t", "Add --registry URL --schema 1 ")

	c.createTopic("headers", 1)
	c.write(client.ProducerRecord{Topic: "headers", Value: []byte("\x02\x00"), Headers: []client.Header{{Key: "__value_schema_id", Value: []byte(prefix)}}})
	c.expectRefusal("v", "headers", "recent values have a schema")

	c.expectWarning("a:1\nb:2\nc:3", "copy -K :")
	c.register("copy-key", schemas.Avro, `"string"`)
	c.expectRefusal("a:", "copy -K : -Z", "recent keys have no schema", "--key-schema none")
	c.register("copy-value", schemas.Avro, `"int"`)
	c.expectRefusal("4", "copy", "recent values have no schema", "--schema none")
}

func TestIntegersAreNotTakenForDataWithASchema(t *testing.T) {
	c := start(t)
	for _, n := range []uint64{1 << 24, 2 << 24, 1_700_000_000_000} {
		data := binary.BigEndian.AppendUint64(nil, n)
		c.write(client.ProducerRecord{Topic: "t", Key: data, Value: data})
	}
	c.expectWarning(`{"key":50331648,"keyFormat":"integer","value":5,"valueFormat":"integer"}`, "t")
}

func TestAnotherSchemaIDInTheKeyIsRefused(t *testing.T) {
	c := start(t)
	// With its schema id, the key of the topic copy has the eight bytes of an integer.
	for name, key := range map[string]string{"t": `{"id":"alice"}`, "copy": `{"id":"al"}`} {
		schema := `{"type":"record","name":"Key",%s"fields":[{"name":"id","type":"string"}]}`
		first := c.register(name+"-key", schemas.Avro, fmt.Sprintf(schema, ""))
		c.expectWarning("v", name+" -k "+key)
		c.expectWarning("v", name+" -k "+key)
		c.register(name+"-key", schemas.Avro, fmt.Sprintf(schema, `"doc":"A user.",`))
		advice := fmt.Sprint("--key-schema ", first[4])
		c.expectRefusal("\n", name+" -Z -k "+key, "another schema id", advice+" ")
		c.expectWarning("\n", name+" -Z -k "+key+" "+advice)
	}
}

func TestACopyWithThePlacementOfItsSourceGoesThrough(t *testing.T) {
	c := start(t)
	for _, name := range []string{"grown", "chosen", "small"} {
		c.createTopic(name, 3)
	}
	c.succeed(produce.Command(), keyedLines(200, "v"), "small", "-K", ":")
	c.succeed(produce.Command(), keyedLines(200, "v"), "chosen", "-K", ":", "-p", "0")
	c.succeed(produce.Command(), keyedLines(200, "v"), "grown", "-K", ":")
	var output strings.Builder
	if short.Run(topic.Command(), []string{"alter", "grown", "-p", "6", "--yes", "-b", c.address}, tool.IO{Context: t.Context(), Stdout: &output, Stderr: &output}) != 0 {
		t.Fatal(&output)
	}
	testwait.Until(t, "the new partitions", func() bool {
		_, _, exit := c.run(consume.Command(), "", "grown", "-p", "5")
		return exit == 0
	})
	c.succeed(produce.Command(), keyedLines(20, "w"), "grown", "-K", ":")
	export := func(name string) string { return c.succeed(consume.Command(), "", name, "-o", "json") }
	placed := func(name string) []string {
		return slices.Sorted(strings.Lines(c.succeed(consume.Command(), "", name, "--template", "%p %o %k %v")))
	}
	for name, partitions := range map[string]int{"grown": 6, "chosen": 3} {
		c.createTopic(name+"-copy", partitions)
		c.expectWarning(export(name), name+"-copy")
		if !slices.Equal(placed(name), placed(name+"-copy")) {
			t.Errorf("the copy of %s differs", name)
		}
	}
	c.createTopic("six", 6)
	c.expectRefusal(export("small"), "six", "-p keep")
	c.expectRefusal(export("chosen"), "six", "-p keep")
	c.expectRefusal(export("chosen"), "small", "-p keep")
	if strings.Contains(export("small"), "sourcePartitions") {
		t.Error("the lines of an ordinary topic have its size")
	}
}
