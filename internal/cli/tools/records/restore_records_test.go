package records

import (
	"bufio"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// keptBatch builds a batch of one record. A producer id above 0 makes it transactional.
func keptBatch(t testing.TB, offset kafka.Offset, producer kafka.ProducerID, control bool, r record.Record) []byte {
	o := record.BatchOptions{Control: control}
	if producer > 0 {
		o.Producer = &record.Producer{ID: producer}
		o.Transactional = true
	}
	builder := record.NewBuilder(o)
	builder.Append(r)
	b, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	b.SetBaseOffset(offset)
	return b
}

func TestRestoreSkipsWhatConsumersMustNotSee(t *testing.T) {
	now := time.Now().UnixMilli()
	value := func(offset kafka.Offset, producer kafka.ProducerID, text string) []byte {
		return keptBatch(t, offset, producer, false, record.Record{Timestamp: now, Value: []byte(text)})
	}
	marker := func(offset kafka.Offset, producer kafka.ProducerID, commit bool) []byte {
		return keptBatch(t, offset, producer, true, record.EndTxnMarker{Commit: commit}.Record(now))
	}
	damaged := marker(10, 3, false)
	damaged[len(damaged)-1] ^= 1
	dir := t.TempDir()
	for name, batches := range map[string][][]byte{
		"b.00000000000000000001.committed.cut": {value(0, 0, "deleted"), value(1, 0, "plain"), value(2, 1, "aborted"), marker(3, 1, false), value(4, 1, "committed")},
		"a.00000000000000000005.committed.cut": {marker(5, 1, true), value(6, 2, "open"), value(7, 0, "in two files")},
		"c.00000000000000000007.committed.cut": {value(7, 0, "in two files"), value(9, 3, "marker is damaged"), damaged, marker(11, 3, true), value(12, 0, "last")},
	} {
		if err := os.WriteFile(filepath.Join(dir, name), slices.Concat(batches...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	node := testnode.Start(t, kafkatest.Topic("t", 1))
	restore := func(more ...string) (string, string, int) {
		return tooltest.Call(RestoreRecords, append([]string{"--bootstrap-server", node.Addr(), "--topic", "t"}, more...)...)
	}
	all := filepath.Join(dir, "*.cut")
	for want, args := range map[string][]string{
		"no file matches":     {"--partition", "0", "--files", all + "," + all + "x"},
		"has no partition 1":  {"--partition", "1", "--files", all},
		"unexpected argument": {"--partition", "0", "--files", all, "second.cut"},
	} {
		if _, stderr, exit := restore(args...); exit == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit code %d, %s", args, exit, stderr)
		}
	}
	if _, stderr, exit := restore("--partition", "0", "--files", all); exit != 1 || !strings.Contains(stderr, "Transaction 2@6") || !strings.Contains(stderr, "Transaction 3@9") {
		t.Fatalf("transactions without an outcome: exit code %d, %s", exit, stderr)
	}
	stdout, stderr, exit := restore("--partition", "0", "--files", all, "--skip-transactions", "2@6,3@9")
	if exit != 1 || !strings.Contains(stderr, "is skipped") || !strings.Contains(stdout, "Produced 4 records to t-0. Skipped 1 of aborted transactions and 2 of") {
		t.Fatalf("exit code %d:\n%s%s", exit, stdout, stderr)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(node.Addr()), kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx := testwait.Context(t)
	var got []string
	for len(got) < 4 && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if want := []string{"plain", "committed", "in two files", "last"}; !slices.Equal(got, want) {
		t.Errorf("restored %q, want %q", got, want)
	}
}

func FuzzScanKeptFile(f *testing.F) {
	f.Add(keptBatch(f, 3, 1, true, record.EndTxnMarker{Commit: true}.Record(0)))
	f.Fuzz(func(t *testing.T, data []byte) {
		seen := 0
		damaged := false
		err := new(batchFile).scanBytes(bufio.NewReader(bytes.NewReader(data)), int64(len(data)), batchVisitor{
			batch: func(_ *batchFile, _ *record.Header, raw []byte) error {
				outcomeOfMarker(raw)
				seen += len(raw)
				return nil
			},
			damage: func(error) { damaged = true },
		})
		if err != nil || damaged == (seen == len(data)) {
			t.Errorf("%d of %d bytes were visited, damaged: %v, error: %v", seen, len(data), damaged, err)
		}
	})
}
