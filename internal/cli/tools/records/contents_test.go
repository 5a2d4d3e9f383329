package records

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func produce(t *testing.T, node *kafkatest.Node, records ...client.ProducerRecord) {
	t.Helper()
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": node.Addr()})
	check(t, err)
	for _, r := range records {
		producer.Send(t.Context(), r, nil)
	}
	check(t, producer.Close())
}

// contentsOf describes all records of a partition. It tells null from empty.
func contentsOf(t *testing.T, node *kafkatest.Node, topic string, partition int32) (contents []string) {
	t.Helper()
	ctx := testwait.Context(t)
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": node.Addr(), "auto.offset.reset": "earliest", "fetch.max.wait.ms": "10"})
	check(t, err)
	defer func() { check(t, consumer.Close()) }()
	tp := client.TopicPartition{Topic: topic, Partition: partition}
	check(t, consumer.Assign(tp))
	ends, err := consumer.EndOffsets(ctx, tp)
	check(t, err)
	for {
		at, err := consumer.Position(ctx, tp)
		check(t, err)
		if at >= ends[tp] {
			return contents
		}
		records, err := consumer.Poll(ctx)
		check(t, err)
		for r := range records.All() {
			contents = append(contents, fmt.Sprintf("%#v %#v %#v %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli()))
		}
	}
}

func TestRestoredRecordsEqualTheOriginals(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node := testnode.Start(t, kafkatest.Dir(dir), kafkatest.Topic("t", 1), kafkatest.Topic("rescue", 8),
		kafkatest.Topic("small", 1, "max.message.bytes=61"))
	fields := [][]byte{nil, {}, []byte("one"), []byte("two")}
	for i := range fields { // batches of one size, which a reused buffer would mix up
		var records []client.ProducerRecord
		for j := range fields {
			field := func(n int) []byte { return fields[(i+j+n)%len(fields)] }
			records = append(records, client.ProducerRecord{Topic: "t", Key: field(0), Value: field(1), Timestamp: time.UnixMilli(int64(1000*i + j + 1)),
				Headers: []client.Header{{Key: "h", Value: field(2)}, {Key: "h", Value: field(3)}}})
		}
		produce(t, node, records...)
	}
	var segment []byte
	check(t, filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, "/t-0/00000000000000000000.log") {
			segment, err = os.ReadFile(path)
		}
		return err
	}))
	kept := filepath.Join(t.TempDir(), "x.00000000000000000001.committed.cut") // offset 0 is still in the log
	check(t, os.WriteFile(kept, segment, 0o600))

	restore := func(line string) (stdout, stderr string, exit int) {
		return tooltest.CallLine(RestoreRecords, "--bootstrap-server "+node.Addr()+" --files "+kept+" "+line)
	}
	if _, stderr, exit := restore("--topic rescue --partition 5"); exit != 0 {
		t.Fatal(stderr)
	}
	if got, want := contentsOf(t, node, "rescue", 5), contentsOf(t, node, "t", 0)[1:]; !slices.Equal(got, want) {
		t.Errorf("restored:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if stdout, _, exit := restore("--topic small --partition 0"); exit == 0 || strings.Contains(stdout, "Produced") {
		t.Errorf("rejected records ended with exit code %d: %s", exit, stdout)
	}
}

func TestFilesOfSeveralTruncationsAreReadInTheOrderOfTheirEpochs(t *testing.T) {
	dir := t.TempDir()
	for name, first := range map[string]batchID{"a": {epoch: 2, offset: 3}, "b": {epoch: 1, offset: 4}, "c": {epoch: 1, offset: 3}} {
		var data []byte
		for i := range kafka.Offset(2) {
			b := record.Batch(keptBatch(t, first.offset+i, 0, false, record.Record{}))
			b.SetLeaderEpoch(first.epoch)
			data = append(data, b...)
		}
		check(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	files, err := findBatchFiles([]string{filepath.Join(dir, "*")})
	check(t, err)
	var got []batchID
	check(t, scanBatches(files, batchVisitor{batch: func(_ *batchFile, h *record.Header, _ []byte) error {
		got = append(got, idOf(h))
		return nil
	}}))
	if want := "[{1 3} {1 4} {1 5} {2 3} {2 4}]"; fmt.Sprint(got) != want {
		t.Errorf("epochs and offsets %v, want %s", got, want)
	}
}

func TestDeleteRecordsDeletesExactlyBelowEachOffset(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("t", 5))
	var records []client.ProducerRecord
	for i := range int32(5 * 4) {
		records = append(records, client.ProducerRecord{Topic: "t", Partition: new(i % 5)})
	}
	produce(t, node, records...)
	file := filepath.Join(t.TempDir(), "offsets.json")
	check(t, os.WriteFile(file, []byte(`{"partitions":[{"topic":"t","partition":3,"offset":5},{"topic":"t","partition":1,"offset":3},
		{"topic":"t","partition":2,"offset":-1},{"topic":"t","partition":0,"offset":0}]}`), 0o600))
	stdout, stderr, _ := tooltest.Call(DeleteRecords, "--bootstrap-server", node.Addr(), "--offset-json-file", file)
	if !strings.Contains(stdout, "t-1\tlow_watermark: 3\n") || !strings.Contains(stdout, "t-3\terror: ") {
		t.Errorf("the output is:\n%s%s", stdout, stderr)
	}
	for partition, want := range []int{4, 1, 0, 4, 4} {
		if got := len(contentsOf(t, node, "t", int32(partition))); got != want {
			t.Errorf("partition %d has %d records, want %d", partition, got, want)
		}
	}
}
