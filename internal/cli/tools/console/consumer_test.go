package console

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func startNode(t *testing.T, options ...kafkatest.Option) *kafkatest.Node {
	return testnode.Start(t, append(options, kafkatest.Topic("t", 1), kafkatest.Config("offsets.topic.num.partitions", "1"))...)
}

func mustConsume(t *testing.T, node *kafkatest.Node, line string) string {
	t.Helper()
	var stdout strings.Builder
	if stderr, exit := run(t, Consumer, node, line, "", &stdout); exit != 0 {
		t.Fatalf("%s: exit %d\n%s", line, exit, stderr)
	}
	return stdout.String()
}

func openAdmin(t *testing.T, node *kafkatest.Node) *client.Admin {
	t.Helper()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": node.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() })
	return admin
}

// limitedWriter accepts a number of bytes and then fails.
type limitedWriter struct {
	free int
	err  error
}

func (w *limitedWriter) Write(p []byte) (int, error) {
	n := min(len(p), w.free)
	w.free -= n
	if n < len(p) {
		return n, w.err
	}
	return n, nil
}

func TestOnlyPrintedRecordsAreCommitted(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	admin := openAdmin(t, node)
	mustProduce(t, node, "--topic t", numberedLines(5, 4)+"x\n"+numberedLines(4, 4))
	for i, c := range []struct {
		line      string
		out       limitedWriter
		exit      int
		committed int64
		stderr    string
	}{
		{"--max-messages 3", limitedWriter{free: 1000}, 0, 3, "Processed a total of 3 messages\n"},
		{"--max-messages 3 --command-property group.protocol=consumer", limitedWriter{free: 1000}, 0, 3, "Processed a total of 3 messages\n"},
		{"--max-messages 10", limitedWriter{free: 0, err: syscall.ENOSPC}, 1, 0, "cannot write to standard output: no space left on device\n"},
		{"--command-property auto.commit.interval.ms=0", limitedWriter{free: 12, err: syscall.ENOSPC}, 1, 2, "cannot write"},
		{"", limitedWriter{free: 5, err: syscall.EPIPE}, 0, 1, "Processed a total of 1 messages\n"},
		{"--value-deserializer IntegerDeserializer", limitedWriter{free: 1000}, 1, 5, "cannot print offset 5 of t-0: IntegerDeserializer takes 4 bytes, not 1\nHint: "},
		{"--value-deserializer IntegerDeserializer --skip-message-on-error --max-messages 10", limitedWriter{free: 1000}, 0, 10, "Warning: Skipping offset 5 of t-0"},
	} {
		group := fmt.Sprint("g", i)
		stderr, exit := run(t, Consumer, node, "--topic t --from-beginning --group "+group+" "+c.line, "", &c.out)
		offsets, err := admin.ListConsumerGroupOffsets(t.Context(), group)
		if got := offsets[client.TopicPartition{Topic: "t"}].Offset; err != nil || got != c.committed || exit != c.exit || !strings.HasPrefix(stderr, c.stderr) {
			t.Errorf("%s: exit %d, committed %d, %v\n%s", c.line, exit, got, err, stderr)
		}
		if groups, err := admin.DescribeConsumerGroups(t.Context(), group); err != nil || len(groups[group].Members) > 0 {
			t.Errorf("%s: the member has not left: %+v, %v", c.line, groups, err)
		}
	}
}

func TestWhereReadingStarts(t *testing.T) {
	t.Parallel()
	node := startNode(t, kafkatest.Topic("skipped", 1))
	mustProduce(t, node, "--topic t", "a\nb\n")
	mustProduce(t, node, "--topic skipped", "x\n")
	for line, want := range map[string]string{
		"--topic t --partition 0 --offset 1":                                               "b\n",
		"--topic t --partition 0 --offset EARLIEST":                                        "a\n",
		"--topic t --partition 0 --timeout-ms 100":                                         "",
		"--topic t --command-property auto.offset.reset=by_duration:PT1H":                  "a\n",
		"--topic t --command-property auto.offset.reset=none":                              "",
		"--topic t --from-beginning --command-property exclude.internal.topics=false":      "a\n",
		"--include ^(?!s|_).* --from-beginning":                                            "a\n",
		"--include ^(?!s|_).* --from-beginning --command-property group.protocol=consumer": "a\n",
	} {
		if got := mustConsume(t, node, line+" --max-messages 1"); got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
}

func TestAReaderOfOnePartitionCommitsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	admin := openAdmin(t, node)
	mustProduce(t, node, "--topic t", "a\n")
	for want, line := range []string{"", "--command-property enable.auto.commit=true"} {
		mustConsume(t, node, "--topic t --partition 0 --from-beginning --max-messages 1 "+line)
		if groups, err := admin.ListGroups(t.Context(), client.GroupFilter{}); err != nil || len(groups) != want {
			t.Errorf("%s: %v, %v", line, groups, err)
		}
	}
	if stderr, exit := run(t, Consumer, node, "--topic t --partition 0 --command-property enable.auto.commit=perhaps", "", nil); exit != 1 || !strings.Contains(stderr, "enable.auto.commit") {
		t.Errorf("exit %d, %s", exit, stderr)
	}
}

func TestConsumerWaitsForAStoppedNode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line      string
		stopFirst bool
	}{{"--group g", false}, {"--group g", true}, {"--partition 0", true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			node := startNode(t)
			mustProduce(t, node, "--topic t", "a\n")
			stop := func() {
				if err := node.Stop(); err != nil {
					t.Fatal(err)
				}
			}
			if c.stopFirst {
				stop()
			}
			stdout := tooltest.Watch("a\n")
			stderr := tooltest.Watch("brokers are running")
			exit := make(chan int, 1)
			args := arguments(node, "--topic t --from-beginning --max-messages 2 --timeout-ms 60000 "+c.line)
			go func() { exit <- Consumer(args, tool.IO{Context: t.Context(), Stdout: stdout, Stderr: stderr}) }()
			await := func(seen <-chan struct{}) {
				select {
				case <-seen:
				case code := <-exit:
					t.Fatalf("ended with %d\n%s", code, &stderr.Written)
				}
			}
			if !c.stopFirst {
				await(stdout.Seen)
				stop()
			}
			await(stderr.Seen)
			if err := node.Restart(); err != nil {
				t.Fatal(err)
			}
			mustProduce(t, node, "--topic t", "b\n")
			if code := <-exit; code != 0 || stdout.Written.String() != "a\nb\n" {
				t.Errorf("exit %d\n%s%s", code, &stdout.Written, &stderr.Written)
			}
		})
	}
}

func TestAMissingTopicOrPartitionIsNamed(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	for line, want := range map[string]string{"--topic tt": "Topic tt does not exist", "--topic t --partition 1": "Waiting for partition 1"} {
		ctx, interrupt := context.WithCancel(t.Context())
		stderr := tooltest.Watch(want)
		go func() {
			select {
			case <-stderr.Seen:
				interrupt()
			case <-ctx.Done():
			}
		}()
		Consumer(arguments(node, line+" --timeout-ms 60000"), tool.IO{Context: ctx, Stderr: stderr})
		interrupt()
		if !strings.Contains(stderr.Written.String(), want) {
			t.Errorf("%s: %s", line, &stderr.Written)
		}
	}
}
