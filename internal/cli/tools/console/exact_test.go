package console

import (
	"fmt"
	"io"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/kafkatest"
)

func TestTheRecordsOfAllPartitionsAreCommittedAsFarAsTheyArePrinted(t *testing.T) {
	t.Parallel()
	node := startNode(t, kafkatest.Topic("three", 3))
	admin := openAdmin(t, node)
	const roundRobin = " --command-property partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"
	mustProduce(t, node, "--topic three"+roundRobin, numberedLines(12, 4))
	for _, free := range []int{4, 5, 29, 30, 39, 54} { // a line has 5 bytes
		group := fmt.Sprint("g", free)
		run(t, Consumer, node, "--topic three --from-beginning --command-property max.poll.records=5 --group "+group, "", &limitedWriter{free: free, err: syscall.EPIPE})
		offsets, err := admin.ListConsumerGroupOffsets(t.Context(), group)
		committed := 0
		for _, o := range offsets {
			committed += int(o.Offset)
		}
		if err != nil || committed != free/5 {
			t.Errorf("%d bytes were printed and %d records committed, %v", free, committed, err)
		}
	}
}

func TestOnlyTheNullMarkerAndALeadingByteOrderMarkAreInterpreted(t *testing.T) {
	input := strings.NewReader("\ufeffa:-,b:\t\t-\n\ufeffc:--\t-\t\ufeff\n")
	reader, err := newLineReader(tool.IO{Context: t.Context(), Stdin: input, Stderr: io.Discard}, "t",
		formatProperties{"parse.key": "true", "parse.headers": "true", "null.marker": "-"})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []client.ProducerRecord{
		{Topic: "t", Headers: []client.Header{{Key: "a"}, {Key: "b", Value: []byte{}}}, Key: []byte{}},
		{Topic: "t", Headers: []client.Header{{Key: "\ufeffc", Value: []byte("--")}}, Value: []byte("\ufeff")},
	} {
		if got, err := reader.next(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%#v, %v; want %#v", got, err, want)
		}
	}
}
