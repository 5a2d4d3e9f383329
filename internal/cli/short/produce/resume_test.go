package produce_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/clientkit/partitioner"
)

// writeAsIfSized stores the keys k<from> to k<to> where a partitioner puts them in a topic of a size.
func (c cluster) writeAsIfSized(topic string, by partitioner.Name, size, from, to int) {
	var records []client.ProducerRecord
	for i := from; i <= to; i++ {
		key := fmt.Append(nil, "k", i)
		records = append(records, client.ProducerRecord{Topic: topic, Partition: new(by.Partition(key, size)), Key: key, Value: []byte("v")})
	}
	c.write(records...)
}

func TestACopyOfAGrownTopicCanBeMadeInParts(t *testing.T) {
	c := start(t)
	c.createTopic("m", 4)
	c.writeAsIfSized("m", partitioner.Java, 2, 1, 300)
	c.writeAsIfSized("m", partitioner.Java, 4, 301, 400)
	placed := func(name string) []string {
		return slices.Sorted(strings.Lines(c.succeed(consume.Command(), "", name, "--template", "%p %o %k")))
	}
	// The first lines of a short part have no sourcePartitions if they fit some partitioner by chance.
	shortParts := []string{"-p 3", "-p 2"}
	for offset := range 12 {
		shortParts = append(shortParts, fmt.Sprint("-p 1 -n 2 --offset ", 2*offset+8))
	}
	shortParts = slices.Insert(shortParts, 2, "-p 1 -n 8")
	for name, parts := range map[string][]string{
		"group":      slices.Repeat([]string{"-g m -n 70"}, 6),
		"partitions": {"-p 3", "-p 2", "-p 1", "-p 0"},
		"short":      append(shortParts, "-p 1 --offset 32", "-p 0"),
	} {
		c.createTopic(name, 4)
		for _, part := range parts {
			lines := c.succeed(consume.Command(), "", strings.Fields("m -o json "+part)...)
			if _, stderr, exit := c.run(produce.Command(), lines, name); exit != 0 {
				t.Errorf("%s, %s: %s", name, part, stderr)
				break
			}
		}
		if !slices.Equal(placed("m"), placed(name)) {
			t.Errorf("the copy %s differs", name)
		}
	}
}

func TestLinesThatTheTargetContradictsAreStillRefused(t *testing.T) {
	c := start(t)
	for _, name := range []string{"grown", "live", "other", "empty"} {
		c.createTopic(name, 4)
	}
	c.writeAsIfSized("grown", partitioner.Java, 2, 1, 300)
	c.writeAsIfSized("live", partitioner.Java, 4, 1, 300)
	c.succeed(produce.Command(), keyedLines(200, "v"), "other", "-K", ":", "--partitioner", "librdkafka")
	export := func(name string) string { return c.succeed(consume.Command(), "", name, "-o", "json", "-p", "1") }
	grown := export("grown")
	marked := grown[strings.LastIndex(grown[:strings.Index(grown, "sourcePartitions")], "\n")+1:]
	c.expectRefusal(marked, "live", "-p keep writes each record to the partition of its line. -p auto")
	c.expectRefusal(marked, "empty --partitioner java", "-p keep writes each record to the partition of its line. -p auto")
	c.expectRefusal(export("other"), "grown", "-p auto lets the keys choose the partitions. -p keep")
	// kcat's partitioner explains the first key, but one line is not from consume, and the other names another size.
	c.expectRefusal(`{"key":"`+keyIn(1, partitioner.Librdkafka)+`","value":"v","partition":1}`, "grown -i json", "-p keep")
	const exported = `{"key":%q,"keyFormat":"text","value":"v","partition":1%s}`
	c.expectRefusal(fmt.Sprintf(exported, keyIn(1, partitioner.Librdkafka), `,"sourcePartitions":8`), "grown", "-p keep")
	c.expectRefusal(fmt.Sprintf(exported, keyIn(1), ""), "grown", "-p keep")
}

// keyIn returns a key that exactly these partitioners put in a partition of four.
func keyIn(partition int32, by ...partitioner.Name) string {
	for i := 0; ; i++ {
		key := fmt.Append(nil, "x", i)
		if slices.Equal(by, slices.DeleteFunc(partitioner.All(), func(n partitioner.Name) bool { return n.Partition(key, 4) != partition })) {
			return string(key)
		}
	}
}
