package tools

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/verifiable"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// recordCluster runs the tools that produce and consume against three nodes.
type recordCluster struct {
	*kafkatest.Cluster
	t     *testing.T
	admin *client.Admin
}

func startRecordCluster(t *testing.T) *recordCluster {
	c := &recordCluster{t: t, Cluster: testnode.StartCluster(t, 3, kafkatest.Config("offsets.topic.num.partitions", "1"))}
	var err error
	c.admin, err = client.NewAdmin(client.Properties{"bootstrap.servers": strings.Join(c.Addrs(), ",")})
	c.must(err)
	t.Cleanup(func() { c.must(c.admin.Close()) })
	return c
}

func (c *recordCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// awaitRecords waits until partition 0 of a topic has at least count records.
func (c *recordCluster) awaitRecords(topic string, count int64) {
	c.t.Helper()
	p := client.TopicPartition{Topic: topic}
	testwait.Until(c.t, "records in "+topic, func() bool {
		ends, err := c.admin.ListOffsets(c.t.Context(), client.LatestOffset, p)
		return err == nil && ends[p] >= count
	})
}

// runningTool is a tool in the background. It collects both of its streams.
type runningTool struct {
	c    *recordCluster
	line string
	exit chan int
	out  testwait.Log
}

func (c *recordCluster) start(run func([]string, tool.IO) int, stdin io.Reader, line string) *runningTool {
	r := &runningTool{c: c, line: line, exit: make(chan int, 1)}
	args := append([]string{"--bootstrap-server", strings.Join(c.Addrs(), ",")}, strings.Fields(line)...)
	ctx := testwait.Context(c.t)
	go func() {
		r.exit <- run(args, tool.IO{Context: ctx, Stdin: stdin, Stdout: &r.out, Stderr: &r.out})
	}()
	return r
}

func (r *runningTool) expect(exit int, texts ...string) {
	r.c.t.Helper()
	got := <-r.exit
	out := r.out.String()
	if got != exit || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		r.c.t.Errorf("%s: exit %d, want %d and %q\n%s", r.line, got, exit, texts, out[max(len(out)-2000, 0):])
	}
}

// startConsumers starts the three consuming tools, and returns a function that checks that
// each has read count records, of which the last has the value last.
func (c *recordCluster) startConsumers(topic string, count int, last string) (check func()) {
	common := fmt.Sprintf("--topic %s --group %[1]s-", topic)
	a := c.start(console.Consumer, nil, fmt.Sprint(common, "console --from-beginning --max-messages ", count))
	b := c.start(perf.Consumer, nil, fmt.Sprint(common, "perf --timeout 60000 --num-records ", count))
	v := c.start(verifiable.Consumer, nil, fmt.Sprintf("--topic %s --group-id %[1]s-verifiable --verbose --max-messages %d", topic, count))
	return func() {
		c.t.Helper()
		a.expect(0, last+"\n", fmt.Sprintf("total of %d messages", count))
		b.expect(0, fmt.Sprintf(", %d, ", count))
		v.expect(0, `"value":"`+last+`"`)
	}
}

const longRequestTimeout = " --request-timeout-ms 30000 --timeout 5"

func TestRecordToolsUnderFaults(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*recordCluster){
		"the leader restarts":       recordToolsSurviveARestart,
		"a partition has no leader": recordToolsUseThePartitionsWithALeader,
		"the topic is recreated":    recordToolsFollowARecreatedTopic,
		"size limits are small":     recordToolsKeepToSmallLimits,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(startRecordCluster(t))
		})
	}
}

func recordToolsSurviveARestart(c *recordCluster) {
	for _, topic := range []string{"lines", "perf", "verifiable"} {
		c.must(c.admin.CreateTopics(c.t.Context(), client.NewTopic{Name: topic, Assignments: [][]int32{{1, 2, 3}}}))
	}
	retries := filepath.Join(c.t.TempDir(), "producer.properties")
	c.must(os.WriteFile(retries, []byte("retries=1000"), 0o600))
	input, typing := io.Pipe()
	lines := c.start(console.Producer, input, "--topic lines"+longRequestTimeout)
	load := c.start(perf.Producer, nil, "--topic perf --num-records 300 --throughput 300 --payload-monotonic")
	numbers := c.start(verifiable.Producer, nil, "--topic verifiable --max-messages 300 --throughput 300 --command-config "+retries)
	checkConsumers := c.startConsumers("perf", 300, "299")
	_, err := io.WriteString(typing, "before\n")
	c.must(err)
	for _, topic := range []string{"lines", "perf", "verifiable"} {
		c.awaitRecords(topic, 1)
	}
	c.must(c.Node(1).Stop())
	_, err = io.WriteString(typing, "during\n")
	c.must(err)
	c.must(c.Node(1).Restart())
	c.must(typing.Close())
	lines.expect(0)
	load.expect(0, "300 records sent")
	numbers.expect(0, `"sent":300,"acked":300`, `"value":"299","offset":299`)
	checkConsumers()
	c.start(console.Consumer, nil, "--topic lines --partition 0 --from-beginning --max-messages 2").expect(0, "before\nduring\n")
}

func recordToolsUseThePartitionsWithALeader(c *recordCluster) {
	c.must(c.admin.CreateTopics(c.t.Context(), client.NewTopic{Name: "t", Assignments: [][]int32{{1}, {3}}}, client.NewTopic{Name: "offline", Assignments: [][]int32{{3}}}))
	// The offsets topic needs three brokers, so a request for a coordinator creates it now.
	_, err := c.admin.ListConsumerGroupOffsets(c.t.Context(), "first")
	c.must(err)
	testwait.Until(c.t, "the offsets topic", func() bool { return c.Leader("__consumer_offsets", 0) > 0 })
	c.must(c.Node(3).Stop())
	testwait.Until(c.t, "the loss of the leader", func() bool { return c.Leader("t", 1) < 0 })
	c.start(console.Producer, strings.NewReader("a\n"), "--topic t"+longRequestTimeout).expect(0)
	c.start(perf.Producer, nil, "--topic t --num-records 2 --throughput -1 --payload-monotonic").expect(0, "2 records sent")
	c.start(verifiable.Producer, nil, "--topic t --max-messages 2 --value-prefix 7").expect(0, `"acked":2`)
	checkConsumers := c.startConsumers("t", 5, "7.1")

	shortTimeoutsFile := filepath.Join(c.t.TempDir(), "producer.properties")
	c.must(os.WriteFile(shortTimeoutsFile, []byte("delivery.timeout.ms=1000\nrequest.timeout.ms=900\nlinger.ms=0"), 0o600))
	offline := "--topic offline --command-config " + shortTimeoutsFile
	for _, r := range []*runningTool{
		c.start(console.Producer, strings.NewReader("a\n"), offline),
		c.start(perf.Producer, nil, offline+" --num-records 1 --throughput -1 --record-size 1"),
		c.start(verifiable.Producer, nil, offline+" --max-messages 1"),
	} {
		r.expect(1, "1 of 1 records were not delivered")
	}
	checkConsumers()
}

func recordToolsFollowARecreatedTopic(c *recordCluster) {
	topic := client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3}
	c.must(c.admin.CreateTopics(c.t.Context(), topic))
	input, typing := io.Pipe()
	lines := c.start(console.Producer, input, "--topic t"+longRequestTimeout)
	readers := []*runningTool{
		c.start(console.Consumer, nil, "--topic t --from-beginning --max-messages 3"),
		c.start(verifiable.Consumer, nil, "--topic t --group-id g --verbose --max-messages 3"),
	}
	_, err := io.WriteString(typing, "old-0\nold-1\n")
	c.must(err)
	for _, r := range readers {
		r.out.Await(c.t, "old-1")
	}
	c.must(c.admin.DeleteTopics(c.t.Context(), "t"))
	c.must(c.admin.CreateTopics(c.t.Context(), topic))
	_, err = io.WriteString(typing, "new-0\n")
	c.must(err)
	c.must(typing.Close())
	lines.expect(0)
	for _, r := range readers {
		r.expect(0, "new-0")
	}
}

func recordToolsKeepToSmallLimits(c *recordCluster) {
	c.must(c.admin.CreateTopics(c.t.Context(), client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3, Configs: map[string]string{"max.message.bytes": "20000"}}))
	c.start(console.Producer, strings.NewReader(strings.Repeat(strings.Repeat("x", 100)+"\n", 1000)), "--topic t"+longRequestTimeout).expect(0)
	c.start(perf.Producer, nil, "--topic t --num-records 1000 --throughput -1 --record-size 100").expect(0, "1000 records sent")
	c.start(verifiable.Producer, nil, "--topic t --max-messages 3000").expect(0, `"acked":3000`)
	c.start(perf.Producer, nil, "--topic t --num-records 2 --throughput -1 --record-size 30000").expect(1, "2 of 2 records were not delivered")
	c.start(console.Consumer, nil, "--topic t --from-beginning --max-messages 5000 --command-property max.partition.fetch.bytes=1").expect(0, "\n2999\n")
	c.start(perf.Consumer, nil, "--topic t --num-records 5000 --fetch-size 1 --timeout 60000").expect(0, ", 5000, ")
}
