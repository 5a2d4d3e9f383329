package release

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// timeless keeps anything from expiring, however old the recorded directories are.
var timeless = []string{
	"log.retention.ms=-1",
	"log.initial.task.delay.ms=86400000", // segments below the log start offset stay, and affect lookups by time
	"log.cleaner.delete.retention.ms=9000000000000",
	"log.message.timestamp.after.max.ms=9000000000000",
	"offsets.retention.minutes=2000000000",
	"group.consumer.session.timeout.ms=1800000",
	"group.consumer.max.session.timeout.ms=1800000",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=2000000000",
	"transaction.remove.expired.transaction.cleanup.interval.ms=2000000000",
	"offsets.topic.num.partitions=2",
	"transaction.state.log.num.partitions=2",
	"share.coordinator.state.topic.num.partitions=2",
}

// TestReleasedDataDirectoryOpens compares all that clients can read of a directory
// with what the release itself reads there. It then commits the transaction that the
// release left open and writes on.
func TestReleasedDataDirectoryOpens(t *testing.T) {
	t.Parallel()
	eachReleaseInParallel(t, releases, openDirectories)
}

func openDirectories(t *testing.T, r release) {
	b := binary(t)
	for variant, end := range map[string]func(*kit.Node) error{"stopped": (*kit.Node).Stop, "killed": (*kit.Node).Kill} {
		t.Run(variant, func(t *testing.T) {
			t.Parallel()
			archive := r.file(variant + ".tar.gz")
			expected := r.file(variant + ".txt")
			if recording() {
				recordDirectory(t, b, end, archive)
				var lines []string
				node := openDirectory(t, b, archive)
				testwait.NoError(t, "the release's description", func() (err error) { lines, err = content(t, node); return err })
				writeLines(t, expected, lines)
			}
			want := readLines(t, expected)
			node := openDirectory(t, b, archive)
			expectContent(t, node, want)
			// What this tree has written to the directory meanwhile must change nothing.
			check(t, end(node))
			check(t, node.Start())
			expectContent(t, node, want)
			commitOpenTransaction(t, node)
			appendRecord(t, node)
		})
	}
}

func recordDirectory(t *testing.T, b *kit.Barnabas, end func(*kit.Node) error, archive string) {
	node, err := kit.NewNode(b, t.TempDir(), append(slices.Clone(timeless),
		"log.cleaner.backoff.ms=50", "log.segment.delete.delay.ms=0", "metadata.log.max.record.bytes.between.snapshots=2000")...)
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	runWorkload(t, node)
	check(t, end(node))
	pack(t, archive, node.Dir, "data")
}

// openDirectory starts a node on a copy of a recorded directory. The cleaner is off,
// so that the content does not depend on when it runs.
func openDirectory(t *testing.T, b *kit.Barnabas, archive string) *kit.Node {
	node, err := kit.PrepareNode(b, t.TempDir(), append(slices.Clone(timeless), "log.cleaner.enable=false")...)
	check(t, err)
	unpack(t, archive, node.Dir)
	node.EndWith(t)
	check(t, node.Start())
	return node
}

// expectContent waits until the node responds without errors. Its first complete
// description must be the expected one.
func expectContent(t *testing.T, node *kit.Node, want []string) {
	t.Helper()
	var got []string
	testwait.NoError(t, "a description of the node", func() (err error) { got, err = content(t, node); return err })
	expectLines(t, got, want)
}

// commitOpenTransaction ends the open transaction as its producer would. Its records
// and its offset must become visible.
func commitOpenTransaction(t *testing.T, node *kit.Node) {
	cl := newClient(t, node.Address())
	admin := kadm.NewClient(cl)
	described, err := admin.DescribeTransactions(t.Context(), "open")
	check(t, err)
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID = "open"
	req.Commit = true
	req.ProducerID = described["open"].ProducerID
	req.ProducerEpoch = described["open"].ProducerEpoch
	resp, err := req.RequestWith(t.Context(), cl)
	check(t, err)
	check(t, kerr.ErrorForCode(resp.ErrorCode))
	testwait.NoError(t, "the transaction's records", func() error {
		lines, err := content(t, node)
		if err != nil {
			return err
		}
		want := []string{
			"transactions-0 read_committed [0 1 2 8 9 10]",
			"transactions-1 read_committed [0 1 2 8 9 10]",
			`group pipeline offset plain-0 30 epoch -1 "open"`,
		}
		if missing := without(want, lines); len(missing) > 0 {
			return fmt.Errorf("missing after the commit: %q", missing)
		}
		return nil
	})
}

// appendRecord writes with a new producer id, which must not repeat one of the release.
func appendRecord(t *testing.T, node *kit.Node) {
	cl := newClient(t, node.Address(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	r, err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "plain", Value: []byte("new")}).First()
	check(t, err)
	if r.Offset != batches*recordsPerBatch || r.ProducerID < 1000 {
		t.Errorf("a new record has offset %d and producer id %d; want offset %d and an id of a new block", r.Offset, r.ProducerID, batches*recordsPerBatch)
	}
}
