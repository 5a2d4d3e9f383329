package records

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// cutProducer is the transactional producer of a cutPartition.
const cutProducer = 7

// cutPartition is a partition with the kept files of a truncation. Its batches are written as
// words: COMMIT and ABORT are markers, "s3" is the transactional record with sequence 3, "many" is
// more plain records than a search reads at a time, and any other word is a plain record.
type cutPartition struct {
	t     *testing.T
	node  *kafkatest.Node
	cl    *kgo.Client
	topic string
	dir   string
	end   kafka.Offset
	// keptEpoch is the leader epoch of the files. That of the partition is 0.
	keptEpoch kafka.LeaderEpoch
}

func (p *cutPartition) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *cutPartition) batch(word string) record.Batch {
	now := time.Now().UnixMilli()
	var o record.BatchOptions
	records := []record.Record{{Timestamp: now, Value: []byte(word)}}
	sequence, err := strconv.Atoi(strings.TrimPrefix(word, "s"))
	switch {
	case word == "COMMIT" || word == "ABORT":
		o = record.BatchOptions{Control: true, Transactional: true, Producer: &record.Producer{ID: cutProducer, BaseSequence: record.NoSequence}}
		records[0] = record.EndTxnMarker{Commit: word == "COMMIT"}.Record(now)
	case word == "many":
		records = slices.Repeat(records, 15_000)
	case err == nil:
		o = record.BatchOptions{Transactional: true, Producer: &record.Producer{ID: cutProducer, BaseSequence: int32(sequence)}}
	}
	builder := record.NewBuilder(o)
	for i, r := range records {
		r.Offset = kafka.Offset(i)
		builder.Append(r)
	}
	b, err := builder.Build()
	p.must(err)
	return b
}

// write appends to the partition. No coordinator knows the producer.
func (p *cutPartition) write(words string) {
	p.t.Helper()
	broker := p.cl.SeedBrokers()[0]
	for word := range strings.FieldsSeq(words) {
		b := p.batch(word)
		p.end += kafka.Offset(b.Count())
		var code int16
		if b.IsControl() {
			req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: cutProducer, Committed: word == "COMMIT",
				Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.topic, Partitions: []int32{0}}}}}}
			resp, err := req.RequestWith(p.t.Context(), broker)
			p.must(err)
			code = resp.Markers[0].Topics[0].Partitions[0].ErrorCode
		} else {
			req := &kmsg.ProduceRequest{TransactionID: new("id"), Acks: -1, TimeoutMillis: 60_000,
				Topics: []kmsg.ProduceRequestTopic{{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}}}}
			resp, err := req.RequestWith(p.t.Context(), broker)
			p.must(err)
			code = resp.Topics[0].Partitions[0].ErrorCode
		}
		if code != 0 {
			p.t.Fatalf("writing %s: %v", word, kafka.ErrorCode(code))
		}
	}
}

// keep writes the files of a truncation at the partition's end. A slash separates two files, and a
// file that starts with "lost" is not written. A word that ends with "!" is damaged.
func (p *cutPartition) keep(files string) {
	next := p.end
	for words := range strings.SplitSeq(files, "/") {
		name := fmt.Sprintf("%s-0.20260302T091455.120Z.%020d.committed.cut", p.topic, next)
		var data []byte
		for word := range strings.FieldsSeq(words) {
			b := p.batch(strings.TrimSuffix(word, "!"))
			b.SetBaseOffset(next)
			b.SetLeaderEpoch(p.keptEpoch)
			if strings.HasSuffix(word, "!") {
				b[len(b)-1] ^= 1
			}
			next = b.NextOffset()
			data = append(data, b...)
		}
		if !strings.HasPrefix(words, "lost") {
			p.must(os.WriteFile(filepath.Join(p.dir, name), data, 0o600))
		}
	}
}

func (p *cutPartition) restore(topic, flags string) (output string, exit int) {
	stdout, stderr, exit := tooltest.Call(RestoreRecords, append([]string{"--bootstrap-server", p.node.Addr(), "--topic", topic, "--partition", "0",
		"--files", filepath.Join(p.dir, "*.cut")}, strings.Fields(flags)...)...)
	return stdout + stderr, exit
}

// committed returns what a read_committed consumer gets from a topic.
func (p *cutPartition) committed(topic string) string {
	p.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(p.node.Addr()), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	p.must(err)
	defer cl.Close()
	ctx := testwait.Context(p.t)
	p.must(cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("end")}).FirstErr())
	var got []string
	for !slices.Contains(got, "end") {
		fetches := cl.PollFetches(ctx)
		p.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	return strings.Join(got[:len(got)-1], " ")
}

// newCutPartition creates the topics t, which is cut, and rescue.
func newCutPartition(t *testing.T) *cutPartition {
	node := testnode.Start(t, kafkatest.Config("transaction.partition.verification.enable", "false"), kafkatest.Topic("t", 1), kafkatest.Topic("rescue", 1))
	p := &cutPartition{t: t, node: node, topic: "t", dir: t.TempDir()}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Produce), 11) // later versions add the partition to a transaction
	var err error
	p.cl, err = kgo.NewClient(kgo.SeedBrokers(node.Addr()), kgo.MaxVersions(versions))
	p.must(err)
	t.Cleanup(p.cl.Close)
	return p
}

func TestATransactionIsRestoredWholeOrNotAtAll(t *testing.T) {
	for name, c := range map[string]struct {
		before, kept, after string // the log before the cut, the files, and the log since
		flags               string
		exit                int
		output, restored    string
	}{
		"first part aborted since":   {before: "s0 COMMIT s1 a s2", kept: "b s3 COMMIT s4 COMMIT", after: "c ABORT", output: "7@6 begins at offset 2", restored: "s1 s2 b s3 s4"},
		"first part far back":        {before: "s0 many s1 many", kept: "s2 COMMIT", after: "many ABORT", restored: "s0 s1 s2"},
		"first part committed since": {before: "s0", kept: "s1 COMMIT", after: "COMMIT", output: "is committed there", restored: "s1"},
		"only the marker cut":        {before: "s0 s1", kept: "COMMIT a", after: "ABORT", restored: "s0 s1 a"},
		"cut between transactions":   {before: "s0 COMMIT", kept: "s1/s2 COMMIT", restored: "s1 s2"},
		"marker without records":     {before: "s0 ABORT", kept: "COMMIT a", restored: "a"},
		"aborted in the files":       {before: "s0", kept: "s1 ABORT a", restored: "a"},
		"first part still open":      {before: "a s0", kept: "b s1 COMMIT", flags: "--restore-transactions all", exit: 1, output: "--start-offset 1"},
		"open and skipped":           {before: "a s0", kept: "b s1 COMMIT", flags: "--skip-transactions 7@3", restored: "b"},
		"marker only in the log":     {before: "a", kept: "b s0 s1", after: "c COMMIT", exit: 1, output: "is COMMIT, at offset 2"},
		"chosen without a marker":    {before: "s0", kept: "s1", after: "ABORT", flags: "--restore-transactions 7@1 --skip-transactions all", restored: "s0 s1"},
		"first part not in the log":  {before: "s0 COMMIT", kept: "a s2 COMMIT", exit: 1, output: "7@3 (producer 7, 1 records at offsets 3 to 4"},
		"first file missing":         {before: "a", kept: "lost s0/s1 COMMIT", exit: 1, output: "cannot be searched"},
		"middle file missing":        {kept: "s0/lost ABORT s1/s2 COMMIT", after: "a b c d", exit: 1, output: "Transaction 7@0"},
		"first batch damaged":        {kept: "a s0! s1 COMMIT", exit: 1, output: "first records may be missing"},
		"choice of another":          {kept: "s0 COMMIT", flags: "--skip-transactions 7@0", exit: 1, output: "not transactions that need a choice"},
		"opposite choices":           {kept: "s0", flags: "--skip-transactions all --restore-transactions all", exit: 1, output: "is in both"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCutPartition(t)
			p.write(c.before)
			p.keep(c.kept)
			p.write(c.after)
			output, exit := p.restore("rescue", c.flags)
			if got := p.committed("rescue"); got != c.restored || exit != c.exit || !strings.Contains(output, c.output) {
				t.Errorf("restored %q with exit code %d, want %q, %d and %q:\n%s", got, exit, c.restored, c.exit, c.output, output)
			}
		})
	}
}

func TestThePrintedCommandsRestoreATransactionThatSpansTheCut(t *testing.T) {
	p := newCutPartition(t)
	p.write("base s0 s1")
	p.keep("s2 COMMIT plain")
	p.write("new")
	config := filepath.Join(t.TempDir(), "producer.properties")
	p.must(os.WriteFile(config, []byte("max.request.size=2000000\n"), 0o600))
	output, exit := p.restore("t", "--command-config "+config)
	commands := regexp.MustCompile(`barnabas transactions (.*)`).FindAllStringSubmatch(output, -1)
	if exit != 1 || len(commands) != 2 || strings.Contains(output, "no effect") {
		t.Fatalf("exit code %d:\n%s", exit, output)
	}
	for _, command := range commands {
		if _, stderr, exit := tooltest.Call(transactions.Transactions, strings.Fields(command[1])...); exit != 0 {
			t.Fatalf("%s: %s", command[0], stderr)
		}
	}
	output, exit = p.restore("t", "")
	if got, want := p.committed("t"), "base new s0 s1 s2 plain"; exit != 0 || got != want {
		t.Errorf("consumers read %q, want %q; exit code %d:\n%s", got, want, exit, output)
	}
}

func TestRecordsWrittenSinceTheCutAreNotTakenForAFirstPart(t *testing.T) {
	p := newCutPartition(t)
	p.keptEpoch = -1
	p.write("s0")
	p.keep("s1 COMMIT")
	p.write("ABORT")
	if output, exit := p.restore("rescue", ""); exit != 1 || !strings.Contains(output, "an earlier file is missing") {
		t.Errorf("exit code %d:\n%s", exit, output)
	}
}
