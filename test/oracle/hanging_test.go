package oracle

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/kit"
)

// hangingCases are run with Apache's tool and with ours, in turn against one server, in
// which transactions hang in partitions 0 to 3 of the topic, and known-1 and known-2 are
// under way. {n} is 0 with Apache's tool and 1 with ours.
var hangingCases = []struct {
	line string
	find int // transactions that hang
}{
	{"list", 0},
	{"list --duration-filter 99999999", 0},
	{"list --transactional-id-pattern .*known-[12]", 0},
	{"describe --transactional-id hanging.known-1", 0},
	{"describe --transactional-id nosuch", 0},
	{"describe-producers --topic hanging.t --partition 0", 0},
	{"describe-producers --topic hanging.t --partition 4 --broker-id 1", 0},
	{"find-hanging --broker-id 1", 4},
	{"find-hanging --topic hanging.t", 4},
	{"find-hanging --topic hanging.t --partition 3", 1},
	{"find-hanging --partition 3", 0},
	{"find-hanging --partition 3 --broker-id 1", 0},
	{"abort --topic hanging.t --partition 0 --producer-id 1", 0},
	{"find-hanging --broker-id 1 --max-transaction-timeout 99999999", 0},
	{"find-hanging", 0},
	{"abort --topic hanging.t --partition 0", 0},
	{"abort --topic hanging.t --partition 0 --start-offset 99", 0},
	{"abort --topic hanging.t --partition {n} --start-offset 1", 0},
	{"find-hanging --broker-id 1", 2},
	{"abort --topic hanging.t --partition {n+2} --producer-id {pid} --producer-epoch 0 --coordinator-epoch 0", 0},
	{"find-hanging --broker-id 1", 0},
	{"forceTerminateTransaction --transactionalId hanging.known-{n+1}", 0},
	{"describe-producers --topic hanging.t --partition 0", 0},
}

// shortened removes the words of Apache Kafka's error that name its request and its logging.
var shortened = strings.NewReplacer("DescribeTransactions request for transactionalId `nosuch` failed because ", "",
	". Enable debug logging for additional detail.", "")

// TestHangingTransactionsAreFoundAndEnded lets transactions hang in our node, as clients
// did before partitions were verified, and has Apache's kafka-transactions.sh and our own
// find and end them.
func TestHangingTransactionsAreFoundAndEnded(t *testing.T) {
	apache, ours := installApache(t), buildBarnabas(t)
	n, err := kit.NewNode(ours, filepath.Join(t.TempDir(), "node"), noRetention, "transaction.partition.verification.enable=false", "transaction.state.log.num.partitions=1")
	if err != nil {
		t.Fatal(err)
	}
	start(t, n)
	var pid int64
	drive(t, n, func(s *Session) { pid = leaveHanging(s) })
	tool := startJavaTool(t, apache, "org.apache.kafka.tools.TransactionsCommand")
	for _, c := range hangingCases {
		arguments := func(n0 int) string {
			return "--bootstrap-server " + n.Address() + " " + strings.NewReplacer(
				"{n}", fmt.Sprint(n0), "{n+1}", fmt.Sprint(n0+1), "{n+2}", fmt.Sprint(n0+2), "{pid}", fmt.Sprint(pid)).Replace(c.line)
		}
		a := tool.run(arguments(0))
		o, err := ours.Tool(append([]string{"transactions"}, strings.Fields(arguments(1))...)...)
		if err != nil {
			t.Fatal(err)
		}
		message, _, _ := strings.Cut(o.Stderr, "Hint: ")
		if ageless(shortened.Replace(a.Stdout)) != ageless(o.Stdout+message) || a.Exit != o.Exit {
			t.Errorf("%s\nApache: exit %d\n%s\nours: exit %d\n%s%s", c.line, a.Exit, a.Stdout, o.Exit, o.Stdout, o.Stderr)
		}
		if found := strings.Count(o.Stdout, "hanging.t\t"); found != c.find {
			t.Errorf("%s: %d transactions hang, want %d", c.line, found, c.find)
		}
	}
	drive(t, n, nothingOpen)
}

// javaTool is a tool of Apache's that stays in its virtual machine from command line to
// command line.
type javaTool struct {
	t       *testing.T
	lines   io.Writer
	answers *bufio.Reader
}

func startJavaTool(t *testing.T, apache *kit.Apache, class string) *javaTool {
	t.Helper()
	cmd := apache.Program("256m", "testdata/Tool.java", class)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	return &javaTool{t, in, bufio.NewReader(out)}
}

func (j *javaTool) run(line string) (out kit.Output) {
	j.t.Helper()
	if _, err := fmt.Fprintln(j.lines, line); err != nil {
		j.t.Fatal(err)
	}
	head, err := j.answers.ReadString('\n')
	var size int
	if err == nil {
		_, err = fmt.Sscanf(head, "exit %d %d\n", &size, &out.Exit)
	}
	text := make([]byte, size)
	if err == nil {
		_, err = io.ReadFull(j.answers, text)
	}
	if err != nil {
		j.t.Fatalf("%s: %v after %q", line, err, head)
	}
	out.Stdout = string(text)
	return out
}

// ageless leaves out of a table how long a transaction has been open: the tools ask one
// after another.
func ageless(table string) string {
	blanks := regexp.MustCompile(`[ \t]+`)
	lines := strings.Split(table, "\n")
	at := -1
	for i, line := range lines {
		words := strings.Split(blanks.ReplaceAllString(line, " "), " ")
		for j, word := range words {
			if word == "TransactionDurationMs" || word == "Duration(min)" {
				at = j
			}
		}
		if at >= 0 && at < len(words) {
			words[at] = ""
			line = strings.Join(words, " ")
		}
		lines[i] = line
	}
	return strings.Join(lines, "\n")
}

// drive has a session do something that is not compared.
func drive(t *testing.T, n *kit.Node, run func(*Session)) {
	t.Helper()
	if _, err := runSequence(n, sequence{"hanging", run}); err != nil {
		t.Fatal(err)
	}
}

// leaveHanging opens transactions with records of long ago. Of those of the returned
// producer id in partitions 0 to 3 no coordinator knows.
func leaveHanging(s *Session) int64 {
	lost := s.transactional("a", "lost")
	t := lost.topic("t", 5)
	lost.begin(4)
	for i := range int32(4) {
		produce(lost.Conn, t.name, i, Batch{Records: filled(1, 10), Timestamp: longAgo})
		lost.write(11, t, i, 0, 1)
	}
	for _, name := range []string{"known-1", "known-2"} {
		p := s.transactional("a", name)
		p.begin(4)
		p.add(3, t.name, 4)
		p.write(11, t, 4, 0, 1)
	}
	return lost.pid
}

// nothingOpen waits until consumers of committed records see all that there is.
func nothingOpen(s *Session) {
	c := s.Conn("a")
	for partition := range int32(5) {
		end := func(isolation int8) int64 {
			r := At(7, kmsg.NewPtrListOffsetsRequest())
			r.ReplicaID, r.IsolationLevel = -1, isolation
			q := kmsg.NewListOffsetsRequestTopicPartition()
			q.Partition, q.Timestamp, q.CurrentLeaderEpoch = partition, -1, -1
			r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: s.Topic("t"), Partitions: []kmsg.ListOffsetsRequestTopicPartition{q}}}
			return c.Ask(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
		}
		c.beforeExpiry(fmt.Sprintf("partition %d is stable", partition), func() bool { return end(1) == end(0) && end(0) > 1 })
	}
}
