package kafkatest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/security/credentials/jaas"
)

// bitFlip names a bit in a file of partition 0 of the topic with its name.
type bitFlip struct {
	name, suffix string
	last         bool // of the files with content, the last one and not the first
	at           int  // the byte; negative from the end
	mask         byte
}

var bitFlips = []bitFlip{
	{"record", ".log", false, 70, 1},
	{"offset", ".log", false, 7, 2},
	{"length", ".log", false, 10, 1},
	{"epoch", ".log", false, 13, 1},
	{"magic", ".log", false, 16, 2},
	{"active-record", ".log", true, -3, 1},
	{"active-offset", ".log", true, 3, 1},
	{"index", ".index", false, 7, 4},
	{"timeindex", ".timeindex", false, -9, 1},
	{"txnindex", ".txnindex", false, 9, 1},
	{"snapshot", ".snapshot", false, 20, 1},
	{"epochs", "leader-epoch-checkpoint", false, -2, 1},
	{"topic-id", "partition.metadata", false, -5, 1},
}

// repairOptions make the scrub frequent and segments small.
func repairOptions(more ...Option) []Option {
	return append([]Option{
		Config("barnabas.scrub.interval.ms", "100"), Config("barnabas.admin.listener", "127.0.0.1:0"),
		Config("log.index.interval.bytes", "100"), Config("log.flush.offset.checkpoint.interval.ms", "50"),
		Config("log.initial.task.delay.ms", "0"), Config("replica.fetch.wait.max.ms", "50"), Config("replica.fetch.backoff.ms", "50"),
		Config("broker.heartbeat.interval.ms", "200"),
	}, more...)
}

func smallTopic(name string, configs ...string) Option {
	return Topic(name, 1, append(configs, "internal.segment.bytes=1024")...)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// partitionFiles returns the paths and contents of the files of a kind that are not empty.
func partitionFiles(n *Node, topic, suffix string) (paths []string, contents [][]byte) {
	dir := path.Join(memoryDir, topic+"-0")
	entries, _ := n.options.memory.ReadDir(dir) // callers wait for the files that they expect
	for _, e := range entries {
		if !strings.HasSuffix(e.Name, suffix) {
			continue
		}
		if data, err := vfs.ReadFile(n.options.memory, path.Join(dir, e.Name)); err == nil && len(data) > 0 {
			paths = append(paths, path.Join(dir, e.Name))
			contents = append(contents, data)
		}
	}
	return paths, contents
}

func logBytes(n *Node, topic string) []byte {
	_, contents := partitionFiles(n, topic, ".log")
	return slices.Concat(contents...)
}

func awaitLogs(t *testing.T, c *Cluster, topic string, want []byte) {
	t.Helper()
	for _, n := range c.nodes {
		testwait.Until(t, fmt.Sprintf("%s is right on %s", topic, n.Addr()), func() bool { return bytes.Equal(logBytes(n, topic), want) })
	}
}

// apply flips the bit and returns a function that reports whether the damaged content is gone.
func (f bitFlip) apply(t *testing.T, n *Node, topic string) (gone func() bool) {
	t.Helper()
	var paths []string
	var contents [][]byte
	testwait.Until(t, topic+" has a file "+f.suffix, func() bool { paths, contents = partitionFiles(n, topic, f.suffix); return len(paths) > 0 })
	i := 0
	if f.last {
		i = len(paths) - 1
	}
	data := contents[i]
	at := (f.at + len(data)) % len(data)
	data[at] ^= f.mask
	file, err := n.options.memory.Open(paths[i], vfs.ReadWrite)
	must(t, err)
	_, err = file.WriteAt(data[at:at+1], int64(at))
	must(t, errors.Join(err, file.Close()))
	return func() bool {
		now, _ := vfs.ReadFile(n.options.memory, paths[i])
		return !bytes.HasPrefix(now, data)
	}
}

// writeTransactions aborts every second of six transactions over all topics, and returns the
// committed values of each.
func writeTransactions(t *testing.T, c *Cluster, topics []string) (committed []string) {
	cl := clusterClient(t, c, kgo.TransactionalID("writer"))
	ctx := testwait.Context(t)
	for i := range 6 {
		must(t, cl.BeginTransaction())
		for j := range 3 {
			var records []*kgo.Record
			for _, topic := range topics {
				records = append(records, &kgo.Record{Topic: topic, Value: fmt.Append(nil, i, j)})
			}
			must(t, cl.ProduceSync(ctx, records...).FirstErr())
			if i%2 == 1 {
				committed = append(committed, fmt.Sprint(i, j))
			}
		}
		must(t, cl.EndTransaction(ctx, i%2 == 1))
	}
	expectCommitted(t, c, topics, committed) // the markers are written
	// Until then, a coordinator that takes over writes the last markers again.
	testwait.Until(t, "the last transaction is complete", func() bool {
		described, err := kadm.NewClient(cl).DescribeTransactions(ctx, "writer")
		return err == nil && described["writer"].State == "CompleteCommit"
	})
	return committed
}

func expectCommitted(t *testing.T, c *Cluster, topics, want []string) {
	t.Helper()
	cl := clusterClient(t, c, kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(50*time.Millisecond))
	defer cl.Close()
	got := map[string][]string{}
	for n, ctx := 0, testwait.Context(t); n < len(topics)*len(want); {
		fetches := cl.PollFetches(ctx)
		must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			got[r.Topic] = append(got[r.Topic], string(r.Value))
			n = n + 1
		})
	}
	for _, topic := range topics {
		if !slices.Equal(got[topic], want) {
			t.Errorf("%s has %q, want %q", topic, got[topic], want)
		}
	}
}

// metric sums the samples of all nodes whose line starts with prefix.
func metric(t *testing.T, prefix string, nodes ...*Node) (sum float64) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, n := range nodes {
		response, err := client.Get("http://" + n.AdminAddr() + "/metrics")
		must(t, err)
		text, err := io.ReadAll(response.Body)
		must(t, errors.Join(err, response.Body.Close()))
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, prefix) {
				var value float64
				_, err := fmt.Sscan(line[strings.LastIndexByte(line, ' '):], &value)
				must(t, err)
				sum += value
			}
		}
	}
	return sum
}

func awaitFullISR(t *testing.T, c *Cluster, topics ...string) {
	t.Helper()
	admin := kadm.NewClient(clusterClient(t, c))
	testwait.Until(t, "all replicas are in sync", func() bool {
		details, err := admin.ListTopicsWithInternal(testwait.Context(t), topics...)
		return err == nil && !slices.ContainsFunc(topics, func(topic string) bool { return len(details[topic].Partitions[0].ISR) < len(c.nodes) })
	})
}

func TestFlippedBitsAreRepairedWhileRunning(t *testing.T) {
	t.Parallel()
	var topics []string
	options := repairOptions()
	for _, f := range bitFlips {
		topics = append(topics, f.name+".leader", f.name+".follower")
		options = append(options, smallTopic(f.name+".leader"), smallTopic(f.name+".follower"))
	}
	c := StartCluster(t, 3, options...)
	committed := writeTransactions(t, c, topics)
	passes := metric(t, "barnabas_log_scrub_passes_total", c.nodes...)
	testwait.Until(t, "the scrub has run", func() bool { return metric(t, "barnabas_log_scrub_passes_total", c.nodes...) > passes+3 })
	if n := metric(t, "barnabas_log_repairs_total", c.nodes...); n > 0 {
		t.Errorf("%v repairs of healthy logs", n)
	}
	want := map[string][]byte{}
	gone := map[string]func() bool{}
	leaders := map[string]int{}
	for i, topic := range topics {
		leaders[topic] = c.Leader(topic, 0)
		want[topic] = logBytes(c.Node(leaders[topic]), topic)
		awaitLogs(t, c, topic, want[topic])
		gone[topic] = bitFlips[i/2].apply(t, c.Node((leaders[topic]-1+i%2)%3+1), topic)
	}
	for i, topic := range topics {
		testwait.Until(t, topic+" is repaired", gone[topic])
		awaitLogs(t, c, topic, want[topic])
		if i%2 == 0 && bitFlips[i/2].suffix == ".log" {
			testwait.Until(t, topic+" has a new leader", func() bool { return c.Leader(topic, 0) != leaders[topic] })
		}
	}
	for kind, n := range map[string]float64{"segment": 14, "index": 6, "producer_snapshot": 2, "leader_epochs": 2, "partition_metadata": 2} {
		testwait.Until(t, "the repairs are counted: "+kind, func() bool { return metric(t, `barnabas_log_repairs_total{kind="`+kind, c.nodes...) == n })
	}
	testwait.Until(t, "no damage is left", func() bool { return metric(t, "barnabas_log_damaged_partitions", c.nodes...) == 0 })
	awaitFullISR(t, c, topics...)
	expectCommitted(t, c, topics, committed)
}

func TestFlippedBitsAreRepairedAfterAStart(t *testing.T) {
	t.Parallel()
	var topics []string
	options := repairOptions()
	for _, f := range bitFlips {
		topics = append(topics, f.name)
		options = append(options, smallTopic(f.name))
	}
	c := StartCluster(t, 3, options...)
	committed := writeTransactions(t, c, topics)
	for i, stop := range []func(*Node) error{(*Node).Stop, (*Node).Crash} {
		id := i + 1
		want := map[string][]byte{}
		gone := map[string]func() bool{}
		for _, topic := range topics {
			want[topic] = logBytes(c.Node(c.Leader(topic, 0)), topic)
			awaitLogs(t, c, topic, want[topic])
		}
		testwait.Until(t, "the epochs are written", func() bool { paths, _ := partitionFiles(c.Node(id), "epochs", "-checkpoint"); return len(paths) > 0 })
		must(t, stop(c.Node(id)))
		for _, f := range bitFlips {
			gone[f.name] = f.apply(t, c.Node(id), f.name)
		}
		must(t, c.Node(id).Restart())
		for _, topic := range topics {
			testwait.Until(t, topic+" is repaired", gone[topic])
			awaitLogs(t, c, topic, want[topic])
		}
		awaitFullISR(t, c, topics...)
	}
	expectCommitted(t, c, topics, committed)
}

// The indexes of the first topic still name the lost batches. For the others only a replica can.
func TestLostBatchesOfASealedSegmentAreRepaired(t *testing.T) {
	t.Parallel()
	topics := []string{"tail", "tail-and-index", "segment"}
	options := repairOptions()
	for _, topic := range topics {
		options = append(options, Topic(topic, 1, "internal.segment.bytes=400"))
	}
	c := StartCluster(t, 3, options...)
	committed := writeTransactions(t, c, topics)
	n := c.Node(1)
	want := map[string][]byte{}
	for _, topic := range topics {
		want[topic] = logBytes(c.Node(c.Leader(topic, 0)), topic)
		awaitLogs(t, c, topic, want[topic])
	}
	must(t, n.Stop())
	for _, topic := range topics {
		paths, contents := partitionFiles(n, topic, ".log")
		second := strings.TrimSuffix(paths[1], ".log")
		firstBatch := 12 + binary.BigEndian.Uint32(contents[1][8:])
		must(t, vfs.WriteFile(n.options.memory, paths[1], contents[1][:firstBatch]))
		switch topic {
		case "tail-and-index":
			must(t, n.options.memory.Remove(second+".index"))
		case "segment":
			must(t, n.options.memory.Remove(paths[1]))
		}
	}
	must(t, n.Restart())
	for _, topic := range topics {
		awaitLogs(t, c, topic, want[topic])
		aborted := func(n *Node) []byte { _, all := partitionFiles(n, topic, ".txnindex"); return slices.Concat(all...) }
		testwait.Until(t, topic+" has its transaction index", func() bool { return bytes.Equal(aborted(n), aborted(c.Node(2))) })
	}
	expectCommitted(t, c, topics, committed)
}

// Without the scrub, only the follower that catches up comes across the leader's damage.
func TestDamageDoesNotSpreadToAFollower(t *testing.T) {
	t.Parallel()
	var topics []string
	options := repairOptions(Config("barnabas.scrub.enable", "false"))
	flips := bitFlips[:7]
	for _, f := range flips {
		topics = append(topics, f.name)
		options = append(options, smallTopic(f.name))
	}
	c := StartCluster(t, 3, options...)
	writeOne := clusterClient(t, c, kgo.TransactionalID("first"))
	_, _, err := writeOne.ProducerID(testwait.Context(t)) // creates the internal topic while all brokers are up
	must(t, err)
	must(t, c.Node(3).Stop())
	writeTransactions(t, c, topics)
	want := map[string][]byte{}
	for _, f := range flips {
		leader := c.Node(c.Leader(f.name, 0))
		want[f.name] = logBytes(leader, f.name)
		f.apply(t, leader, f.name)
	}
	must(t, c.Node(3).Restart())
	for _, topic := range topics {
		awaitLogs(t, c, topic, want[topic])
	}
	if n := metric(t, "barnabas_log_repairs_total", c.Node(3)); n > 0 {
		t.Errorf("the follower needed %v repairs", n)
	}
}

func TestDamageWithoutACopyIsLeftAndNotServed(t *testing.T) {
	t.Parallel()
	n := Start(t, repairOptions(smallTopic("a"))...)
	produce(t, n, "a", "zero", "one", "two")
	bitFlip{suffix: ".log", at: 140, mask: 1}.apply(t, n, "a")
	damaged := logBytes(n, "a")
	testwait.Until(t, "the damage is reported", func() bool { return metric(t, "barnabas_log_damaged_partitions", n) == 1 })
	if last := metric(t, `barnabas_log_damaged_last_offset{partition="0",topic="a"}`, n); last != 1 {
		t.Errorf("the last damaged offset is %v", last)
	}
	cl := newClient(t, n)
	topics, err := kadm.NewClient(cl).ListTopics(testwait.Context(t), "a")
	must(t, err)
	for offset, want := range []string{"zero", "", "two"} {
		q := kmsg.NewPtrFetchRequest()
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset = int64(offset)
		p.PartitionMaxBytes = 1 << 20
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "a", TopicID: topics["a"].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		a, err := q.RequestWith(testwait.Context(t), cl.SeedBrokers()[0])
		must(t, err)
		got := a.Topics[0].Partitions[0]
		if corrupt := got.ErrorCode == kerr.CorruptMessage.Code; corrupt != (want == "") || (!corrupt && !bytes.HasSuffix(got.RecordBatches, []byte(want+"\x00"))) {
			t.Errorf("offset %d: error %d, records %q", offset, got.ErrorCode, got.RecordBatches)
		}
	}
	if paths, _ := partitionFiles(n, "a", ".log"); len(paths) != 1 || !bytes.Equal(logBytes(n, "a"), damaged) {
		t.Errorf("the log was changed: %v", paths)
	}
	produce(t, n, "a", "three")
}

func TestSoleReplicaDecidesBetweenBatchAndHistory(t *testing.T) {
	t.Parallel()
	log := &testwait.Log{}
	n := Start(t, repairOptions(smallTopic("batch"), smallTopic("history"), Logger(slog.New(slog.NewTextHandler(log, nil))))...)
	produce(t, n, "batch", "zero", "one", "two")
	produce(t, n, "history", "zero")
	must(t, n.Stop())
	bitFlip{suffix: ".log", at: 72 + 14, mask: 1}.apply(t, n, "batch")
	gone := bitFlip{suffix: "leader-epoch-checkpoint", at: 4, mask: 1}.apply(t, n, "history")
	must(t, n.Restart())
	testwait.Until(t, "the history is rebuilt", gone)
	log.Await(t, "no healthy copy of offsets [1, 1]") // the attempt to repair the batch has ended
	testwait.Until(t, "only the batch is damaged", func() bool { return metric(t, "barnabas_log_damaged_partitions", n) == 1 })
	if got := consume(t, n, "history", 1); got[0] != "zero" {
		t.Errorf("got %q", got)
	}
}

// Node 1 has not compacted, and the others have dropped a key with its tombstone. The key must not
// come back, whichever replica is damaged and whatever the policy is by now.
func TestCompactedReplicaDoesNotResurrectAKey(t *testing.T) {
	t.Parallel()
	cases := []struct {
		topic, policy, text string
		damaged             int
	}{{"a", "compact", "deleted", 1}, {"b", "delete", "deleted", 1}, {"c", "delete", "kept", 2}}
	options := repairOptions(Config("log.cleaner.backoff.ms", "20"), NodeConfig(1, "log.cleaner.backoff.ms", "3600000"))
	for _, x := range cases {
		options = append(options, smallTopic(x.topic, "cleanup.policy=compact", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0"))
	}
	c := StartCluster(t, 3, options...)
	cl := clusterClient(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for _, x := range cases {
		written := 0
		write := func(key string, value []byte) {
			must(t, cl.ProduceSync(testwait.Context(t), &kgo.Record{Topic: x.topic, Key: []byte(key), Value: value}).FirstErr())
		}
		write("deleted", []byte("old"))
		write("kept", []byte("for ever"))
		write("deleted", nil)
		has := func(id int, text string) bool { return bytes.Contains(logBytes(c.Node(id), x.topic), []byte(text)) }
		testwait.Until(t, "the key is compacted away", func() bool {
			write("filler", bytes.Repeat([]byte{'x'}, 300))
			written++
			return written > 5 && !has(2, "deleted") && !has(3, "deleted")
		})
		n := c.Node(x.damaged)
		setPolicy(t, cl, x.topic, x.policy)
		if x.damaged == 2 {
			must(t, c.Node(3).Stop()) // which leaves the copy that was not compacted
			must(t, n.Restart())      // which ends a cleaning that is under way
		}
		repairs := metric(t, `barnabas_log_repairs_total{kind="segment`, n)
		bitFlip{suffix: ".log", at: bytes.LastIndex(logBytes(n, x.topic), []byte(x.text)), mask: 1}.apply(t, n, x.topic)
		testwait.Until(t, x.topic+" is repaired", func() bool { return metric(t, `barnabas_log_repairs_total{kind="segment`, n) == repairs+1 })
		if got := logBytes(n, x.topic); bytes.Count(got, []byte("eleted"))%2 != 0 || (x.damaged == 1 && has(1, "eleted")) || !has(x.damaged, "for ever") {
			t.Errorf("topic %s: node %d has %q", x.topic, x.damaged, got)
		}
	}
}

// The scrub is off, so the coordinator that takes over is the first to read the damage.
func TestCoordinatorLoadsAfterARepair(t *testing.T) {
	t.Parallel()
	const topic = "__consumer_offsets"
	c := StartCluster(t, 3, repairOptions(Topic("a", 1), Config("barnabas.scrub.enable", "false"))...)
	admin := kadm.NewClient(clusterClient(t, c))
	ctx := testwait.Context(t)
	var offsets kadm.Offsets
	offsets.AddOffset("a", 0, 42, -1)
	testwait.Until(t, "the offset is committed", func() bool { return admin.CommitAllOffsets(ctx, "g", offsets) == nil })
	leader := c.Leader(topic, 0)
	want := logBytes(c.Node(leader), topic)
	awaitLogs(t, c, topic, want)
	for _, n := range c.nodes {
		if n != c.Node(leader) {
			bitFlip{suffix: ".log", at: -3, mask: 1}.apply(t, n, topic)
		}
	}
	must(t, c.Node(leader).Restart())
	testwait.Until(t, "the offset is served", func() bool {
		got, err := admin.FetchOffsets(ctx, "g")
		return err == nil && got["a"][0].At == 42
	})
}

// The brokers authenticate as a user that may replicate but not read the topic.
func TestRepairNeedsNoReadPermission(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, repairOptions(smallTopic("a"),
		Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		Config("sasl.enabled.mechanisms", "PLAIN"), Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+" required username=broker password=p user_broker=p;"),
		Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		Config("super.users", "User:ANONYMOUS"), Config("allow.everyone.if.no.acl.found", "true"))...)
	cl := clusterClient(t, c, kgo.SASL(plain.Auth{User: "broker", Pass: "p"}.AsMechanism()))
	ctx := testwait.Context(t)
	must(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "a", Value: []byte("some value")}).FirstErr())
	_, err := kadm.NewClient(cl).CreateACLs(ctx, kadm.NewACLs().Topics("a").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:other").Operations(kadm.OpRead))
	must(t, err)
	testwait.Until(t, "all brokers have the ACL", func() bool { return metric(t, "barnabas_authorizer_acls", c.nodes...) == 3 })
	leader := c.Node(c.Leader("a", 0))
	want := logBytes(leader, "a")
	bitFlips[0].apply(t, leader, "a")
	awaitLogs(t, c, "a", want)
}

func setPolicy(t *testing.T, cl *kgo.Client, topic, policy string) {
	t.Helper()
	altered, err := kadm.NewClient(cl).AlterTopicConfigs(testwait.Context(t), []kadm.AlterConfig{{Name: "cleanup.policy", Value: &policy}}, topic)
	must(t, err)
	must(t, altered[0].Err)
}

// Without the index, the aborted value would count as the latest of its key.
func TestCleanerWaitsForTheRepairOfALostTransactionIndex(t *testing.T) {
	t.Parallel()
	n := Start(t, repairOptions(smallTopic("a", "min.cleanable.dirty.ratio=0"), Config("barnabas.scrub.enable", "false"), Config("log.cleaner.backoff.ms", "20"))...)
	cl := newClient(t, n, kgo.TransactionalID("writer"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	ctx := testwait.Context(t)
	filler := "filler=" + strings.Repeat("x", 700)
	for _, pair := range []string{"key=first", "key=committed", "key=aborted", filler, filler} {
		key, value, _ := strings.Cut(pair, "=")
		must(t, cl.BeginTransaction())
		must(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "a", Key: []byte(key), Value: []byte(value)}).FirstErr())
		must(t, cl.EndTransaction(ctx, value != "aborted"))
	}
	must(t, n.Stop())
	paths, _ := partitionFiles(n, "a", ".txnindex")
	must(t, n.options.memory.Remove(paths[0]))
	must(t, n.Restart())
	setPolicy(t, cl, "a", "compact")
	var left []byte
	testwait.Until(t, "the log is compacted", func() bool {
		left = logBytes(n, "a")
		return metric(t, "barnabas_cleaner_runs_total", n) > 0 && bytes.Equal(left, logBytes(n, "a"))
	})
	if !bytes.Contains(left, []byte("committed")) || bytes.Contains(left, []byte("aborted")) {
		t.Errorf("the log has %q", left)
	}
}
