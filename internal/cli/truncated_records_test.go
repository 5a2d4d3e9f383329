package cli

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// truncationDrill runs commands against a cluster whose node 1 has truncated committed records.
type truncationDrill struct {
	t       *testing.T
	cluster *kafkatest.Cluster
}

func (d *truncationDrill) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *truncationDrill) run(args ...string) (output string, exit int) {
	var stdout, stderr bytes.Buffer
	exit = Main(testwait.Context(d.t), append([]string{"barnabas"}, args...), Streams{Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: &stderr})
	return stdout.String() + stderr.String(), exit
}

// await repeats a command against node 3 until its output matches a pattern.
func (d *truncationDrill) await(pattern, line string) {
	d.t.Helper()
	want := regexp.MustCompile(pattern)
	testwait.NoError(d.t, line, func() error {
		output, _ := d.run(append(strings.Fields(line), "--bootstrap-server", d.cluster.Node(3).Addr())...)
		if !want.MatchString(output) {
			return fmt.Errorf("%s is not in:\n%s", pattern, output)
		}
		return nil
	})
}

// loseRecords has broker 1 acknowledge records alone, and then elects broker 2 uncleanly.
func (d *truncationDrill) loseRecords(cl *kgo.Client, lost []*kgo.Record) {
	const describe = "topics --describe --topic orders"
	d.await("Created topic|already exists", "topics --create --topic orders --replica-assignment 1:2 --config min.insync.replicas=1")
	d.must(cl.ProduceSync(testwait.Context(d.t), &kgo.Record{Topic: "orders", Value: []byte("on both")}).FirstErr())
	d.must(d.cluster.Node(2).Stop())
	d.await(`Leader: 1\s.*Isr: 1\s`, describe)
	d.must(cl.ProduceSync(testwait.Context(d.t), lost...).FirstErr())
	d.must(d.cluster.Node(1).Stop())
	d.must(d.cluster.Node(2).Restart())
	d.await("Successfully|Valid replica already", "leader-election --election-type unclean --topic orders --partition 0")
	d.await(`orders:0:1\s`, "get-offsets --topic orders")
	d.must(d.cluster.Node(1).Restart())
	d.await(`Leader: 2\s.*Isr: \d,\d`, describe)
}

// The steps of docs/operate/truncated-records.md run in test/manual.
func TestTruncatedRecordsAreRestoredUnchanged(t *testing.T) {
	dir := t.TempDir()
	// Five voters keep a majority while both replicas are down.
	cluster := testnode.StartCluster(t, 5, kafkatest.Dir(dir), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"),
		kafkatest.Config("auto.leader.rebalance.enable", "false"), kafkatest.Config("broker.heartbeat.interval.ms", "200"))
	d := &truncationDrill{t: t, cluster: cluster}
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.Node(3).Addr()), kgo.MetadataMinAge(50*time.Millisecond))
	d.must(err)
	defer cl.Close()
	at := time.Now().Add(-time.Minute).Truncate(time.Millisecond)
	lost := []*kgo.Record{
		{Topic: "orders", Timestamp: at, Key: []byte("k"), Value: []byte("two\nlines\x00\xff"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}},
		{Topic: "orders", Timestamp: at, Key: []byte("tombstone")},
	}
	d.loseRecords(cl, lost)
	d.await(`Node 1: Bytes of committed records that were truncated(?s:.*)topic="orders"`, "doctor")

	files := filepath.Join(dir, "node-1", "orders-0.*.committed.cut")
	printed := d.succeed("dump-log", "--print-data-log", "--files", files)
	printed += d.succeed("restore-records", "--bootstrap-server", cluster.Node(3).Addr(), "--topic", "orders", "--partition", "0", "--files", files)
	for _, want := range []string{"key: tombstone", "Produced 2 records to orders-0."} {
		if !strings.Contains(printed, want) {
			t.Errorf("the commands did not print %q:\n%s", want, printed)
		}
	}
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(1)}})
	ctx := testwait.Context(t)
	var got []*kgo.Record
	for len(got) < len(lost) {
		got = append(got, cl.PollFetches(ctx).Records()...)
		d.must(ctx.Err())
	}
	show := func(r *kgo.Record) string {
		return fmt.Sprintf("%q %#v %q %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli())
	}
	for i, r := range got {
		if show(r) != show(lost[i]) {
			t.Errorf("restored %s, want %s", show(r), show(lost[i]))
		}
	}
}

// succeed runs a command that must exit with 0.
func (d *truncationDrill) succeed(args ...string) string {
	output, exit := d.run(args...)
	if exit != 0 {
		d.t.Fatalf("%v: exit code %d:\n%s", args, exit, output)
	}
	return output
}
