package consume_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// cluster is a node with the topic t.
type cluster struct {
	*testing.T
	address  string
	producer *client.Producer
	admin    *client.Admin
}

func start(t *testing.T, partitions int, configs ...string) cluster {
	return connect(t, testnode.Start(t, kafkatest.Topic("t", partitions, configs...), kafkatest.Config("log.cleaner.backoff.ms", "10")))
}

// startWithAutoCreation is for the tests in which the command must not create a missing topic.
func startWithAutoCreation(t *testing.T) cluster {
	return connect(t, testnode.Start(t, kafkatest.Topic("t", 1), testnode.AutoCreateTopics()))
}

func connect(t *testing.T, node *kafkatest.Node) cluster {
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	c := cluster{T: t, address: node.Addr()}
	c.producer = c.newProducer(client.Properties{})
	c.admin = must(client.NewAdmin(client.Properties{"bootstrap.servers": c.address}))
	t.Cleanup(func() { check(c.admin.Close()) })
	return c
}

func (c cluster) newProducer(properties client.Properties) *client.Producer {
	properties["bootstrap.servers"] = c.address
	p := must(client.NewProducer(properties))
	c.Cleanup(func() { check(p.Close()) })
	return p
}

func (c cluster) write(partition int32, timestampMs int64, value string) {
	must(c.producer.SendSync(c.Context(), client.ProducerRecord{Topic: "t", Partition: &partition, Timestamp: time.UnixMilli(timestampMs), Value: []byte(value)}))
}

func (c cluster) runTo(ctx context.Context, out io.Writer, args ...string) (stderr string, exit int) {
	var errs strings.Builder
	exit = short.Run(consume.Command(), append(args, "-b", c.address), tool.IO{Context: ctx, Stdin: iotest.ErrReader(io.EOF), Stdout: out, Stderr: &errs})
	return errs.String(), exit
}

// run ends a command that does not end by itself, so that it fails.
func (c cluster) run(args ...string) (stdout, stderr string, exit int) {
	ctx := testwait.Context(c.T)
	var out strings.Builder
	stderr, exit = c.runTo(ctx, &out, args...)
	return out.String(), stderr, exit
}

// expect compares the lines of a command on t, joined by spaces, and returns its standard error.
func (c cluster) expect(want string, args ...string) string {
	c.Helper()
	stdout, stderr, exit := c.run(append(args, "t")...)
	if got := strings.TrimSuffix(strings.ReplaceAll(stdout, "\n", " "), " "); got != want || exit != 0 {
		c.Fatalf("%q: exit %d, got %q, want %q\n%s", args, exit, got, want, stderr)
	}
	return stderr
}

func TestTheOptionsSelectRecords(t *testing.T) {
	c := start(t, 3)
	c.expect("")
	c.expect("", "--last", "3")
	for i := range 12 {
		c.write(int32(min(i%4, 1)), int64(1000*(i+1)), fmt.Sprintf(`[%d]`, i))
	}
	c.expect("[0] [4] [8]", "-p", "0,2")
	c.expect("[0] [4]", "-p", "0", "-n", "2")
	c.expect("[10] [11]", "--offset", "7")
	c.expect("[7] [8] [9] [10] [11]", "--last", "5")
	c.expect("[7] [8]", "--last", "5", "-n", "2")
	c.expect("[0] [4] [8]", "--last", "50", "-p", "0")
	c.expect("[1] [2]", "--last", "2", "--filter", "value[0] < 3")
	c.expect("[5] [6]", "--since", "1970-01-01T00:00:06Z", "--until", "1970-01-01T00:00:08Z")
	c.expect("", "--since", "10m")
	c.expect("t 0/2\tnull=[8] 9000 1970-01-01T00:00:09.000Z %", "-p", "0", "--last", "1", "--template", `%t %p/%o\t%k=%v%h %d %D %%\n`)
	// Within a partition, offsets decide what is newer.
	c.write(2, 99_000, "early")
	c.write(2, 50_000, "late")
	c.expect("late", "--last", "1")
}

func TestOffsetsWithoutRecordsAreNeitherAwaitedNorCounted(t *testing.T) {
	c := start(t, 1)
	p := c.newProducer(client.Properties{"transactional.id": "x"})
	check(p.InitTransactions(t.Context()))
	begin := func(values ...string) {
		check(p.BeginTransaction())
		for _, value := range values {
			must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "t", Value: []byte(value)}))
		}
	}
	begin("a", "b")
	check(p.CommitTransaction(t.Context()))
	begin(strings.Fields(strings.Repeat("aborted ", 20))...)
	check(p.AbortTransaction(t.Context()))
	begin("open") // it is written after the markers
	if stderr := c.expect("a b"); !strings.Contains(stderr, "open transaction") {
		t.Errorf("no warning: %q", stderr)
	}
	c.expect("a b", "--last", "2")
	c.expect("a b", "-g", "g")
	c.expect("aborted open", "--last", "2", "--uncommitted")
}

func TestLastReachesAcrossCompactedOffsets(t *testing.T) {
	c := start(t, 1, "cleanup.policy=compact", "segment.ms=1", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0")
	send := func(key, value []byte) {
		must(c.producer.SendSync(t.Context(), client.ProducerRecord{Topic: "t", Key: key, Value: value}))
	}
	send([]byte("kept"), []byte("kept"))
	for range 30 {
		send([]byte("changing"), []byte("old"))
	}
	// Each round rolls the segment. The cleaner removes all but the newest values of the changing key.
	testwait.Until(t, "the compaction", func() bool {
		send([]byte("changing"), []byte("new"))
		stdout, _, _ := c.run("t")
		return !strings.Contains(stdout, "old")
	})
	c.expect("kept", "--last", "1", "--filter", `value != "new"`)
	stdout, _, _ := c.run("t", "--last", "30")
	if !strings.HasPrefix(stdout, "kept\nnew\n") {
		t.Errorf("got %q", stdout)
	}
}

func TestFollowingPrintsNewRecordsAndNewPartitions(t *testing.T) {
	c := start(t, 1)
	c.write(0, 1, "older")
	c.write(0, 2, "old")
	ctx := testwait.Context(t)
	reader, writer := io.Pipe()
	go func() {
		stderr, _ := c.runTo(ctx, writer, "t", "--last", "1", "-f", "-n", "3")
		writer.CloseWithError(errors.New(stderr))
	}()
	lines := bufio.NewScanner(reader)
	next := func(want string) {
		t.Helper()
		lines.Scan()
		if lines.Text() != want {
			t.Fatalf("got %q, %v, want %q", lines.Text(), lines.Err(), want)
		}
	}
	next("old")
	c.write(0, 3, "new")
	next("new")
	check(c.admin.CreatePartitions(ctx, client.NewPartitions{Topic: "t", Total: 2}))
	c.write(1, 4, "added")
	next("added")
	next("")
}

// echo writes a record to the topic for each write.
type echo struct {
	cluster
	strings.Builder
}

func (e *echo) Write(p []byte) (int, error) {
	e.write(0, 1, "later")
	return e.Builder.Write(p)
}

func TestReadingEndsWhereTheTopicEndedAtTheStart(t *testing.T) {
	c := start(t, 1)
	for _, value := range []string{"a", "b", "c"} {
		c.write(0, 1, value)
	}
	out := &echo{cluster: c}
	if stderr, exit := c.runTo(t.Context(), out, "t", "-X", "max.poll.records=2"); exit != 0 || out.String() != "a\nb\nc\n" {
		t.Errorf("exit %d, %q: %s", exit, out.String(), stderr)
	}
}

func TestFollowingEndsWhenTheTopicIsDeleted(t *testing.T) {
	c := startWithAutoCreation(t)
	c.write(0, 1, "a")
	exits := make(chan int, 1)
	go func() {
		_, _, exit := c.run("t", "-f", "-g", "g")
		exits <- exit
	}()
	testwait.Until(t, "a commit", func() bool {
		return len(exits) > 0 || len(must(c.admin.ListConsumerGroupOffsets(t.Context(), "g"))) > 0
	})
	check(c.admin.DeleteTopics(t.Context(), "t"))
	if exit := <-exits; exit != short.ExitNotFound {
		t.Errorf("exit %d", exit)
	}
}

// canceler ends a command at its first output.
type canceler struct {
	strings.Builder
	cancel func()
}

func (c *canceler) Write(p []byte) (int, error) {
	c.cancel()
	return c.Builder.Write(p)
}

func TestAPartitionWithoutALeaderIsNamed(t *testing.T) {
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	nodes := testnode.StartCluster(t, 3)
	admin := must(client.NewAdmin(client.Properties{"bootstrap.servers": nodes.Node(1).Addr()}))
	defer func() { check(admin.Close()) }()
	check(admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Assignments: [][]int32{{3}}}))
	check(nodes.Node(3).Stop())
	ctx := testwait.Context(t)
	stderr := &canceler{}
	for ctx.Err() == nil && !strings.Contains(stderr.String(), "Partition 0 has no leader") {
		attempt, end := context.WithTimeout(ctx, 5*time.Second) // node 1 may not know yet
		stderr.cancel = end
		short.Run(consume.Command(), []string{"t", "-b", nodes.Node(1).Addr()}, tool.IO{Context: attempt, Stdout: io.Discard, Stderr: stderr})
		end()
	}
	if ctx.Err() != nil {
		t.Errorf("got %q", stderr.String())
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("the disk is full") }

func TestAGroupCommitsOnlyWhatWasPrinted(t *testing.T) {
	c := start(t, 2)
	for _, value := range []string{"a", "b", "c"} {
		c.write(0, 1, value)
	}
	if stderr, exit := c.runTo(t.Context(), fullDisk{}, "t", "-g", "g"); exit != 1 || !strings.Contains(stderr, "the disk is full") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
	c.expect("a", "-g", "g", "-n", "1")
	c.expect("b c", "-g", "g")
	c.expect("", "-g", "g")
	c.expect("a b c", "-X", "group.id=other")
	c.expect("a b c", "-g", "other")
}

func TestAGroupCommitsOnlyWhatTheReaderOfItsPipeHasTaken(t *testing.T) {
	c := start(t, 1)
	for i := range 100 {
		c.write(0, 1, fmt.Sprint(i))
	}
	for _, test := range []struct {
		reader, printed string
		committed       int64
	}{{reader: "head -1", printed: "0\n"}, {reader: "tail -1", printed: "99\n", committed: 100}} {
		pipe, printed := tooltest.PipeTo(t, test.reader)
		stderr, _ := c.runTo(testwait.Context(t), pipe, "t", "-g", "g")
		committed := must(c.admin.ListConsumerGroupOffsets(t.Context(), "g"))[client.TopicPartition{Topic: "t"}].Offset
		if printed() != test.printed || committed != test.committed || stderr != "" {
			t.Errorf("%s: printed %q and committed %d: %s", test.reader, printed(), committed, stderr)
		}
	}
}

func TestProblemsAreReported(t *testing.T) {
	c := startWithAutoCreation(t)
	c.write(0, 1, "\x00\x00\x00\x00\x01a")
	c.write(0, 1, "\u009b2J\n")
	if stderr := c.expect(`000000000161 \u009B2J\n`, "-o", "text"); !strings.Contains(stderr, "Offset 0 of partition 0 is not decoded") {
		t.Errorf("no warning: %q", stderr)
	}
	for _, test := range []struct {
		args, stderr string
		exit         int
	}{
		{args: "t --filter value.a==1", stderr: "could not examine 1", exit: short.ExitFailed},
		{args: "absent", stderr: "the topic absent does not exist", exit: short.ExitNotFound},
		{args: "t -p 1", stderr: "no partition 1", exit: short.ExitNotFound},
		{args: "t --filter value.a=", stderr: "--filter", exit: short.ExitUsage},
		{args: "t --filter value.a=1", stderr: "== compares", exit: short.ExitUsage},
		{args: "t --filter .a==1", stderr: "Write value.a for", exit: short.ExitUsage},
		{args: "t --from-beginning", stderr: "from the start by default", exit: short.ExitUsage},
		{args: "t -o -1", stderr: "--last", exit: short.ExitUsage},
		{args: "t --brokers h:1", stderr: "-b names the brokers", exit: short.ExitUsage},
		{args: "t -X brokers=h:1", stderr: "the key of a Kafka client", exit: short.ExitUsage},
		{args: "t -X sasl.username=u", stderr: "a key of librdkafka", exit: short.ExitUsage},
		{args: "t --since yesterday", stderr: "--since", exit: short.ExitUsage},
		{args: "t --template {{.Value}}", stderr: "%v value", exit: short.ExitUsage},
		{args: "t --template %s", stderr: "%s is not one of", exit: short.ExitUsage},
		{args: "t -g g --last 1", stderr: "cannot be combined", exit: short.ExitUsage},
	} {
		if _, stderr, exit := c.run(strings.Fields(test.args)...); exit != test.exit || !strings.Contains(stderr, test.stderr) {
			t.Errorf("%s: exit %d: %s", test.args, exit, stderr)
		}
	}
}
