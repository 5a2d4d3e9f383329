package tools

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/cluster"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/quorum"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// transcriptStep is a line of testdata/three_nodes.txt with the output that follows it.
type transcriptStep struct {
	line  int
	words []string // the first is $, ? or >
	want  string
}

func readTranscript(t *testing.T, path string) (steps []transcriptStep) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		switch {
		case line == "" || line[0] == '#':
		case strings.ContainsAny(line[:1], "$?>"):
			steps = append(steps, transcriptStep{line: i + 1, words: strings.Fields(line)})
		default:
			steps[len(steps)-1].want += line + "\n"
		}
	}
	return steps
}

// transcriptCluster runs the steps of a transcript.
type transcriptCluster struct {
	*kafkatest.Cluster
	t            *testing.T
	admin        *tool.Admin
	running      []int32
	file         string
	controllers  string
	placeholders *strings.Replacer
}

func startTranscriptCluster(t *testing.T) *transcriptCluster {
	// As in the recording, the brokers create topics automatically, so a tool that creates one by mistake is noticed.
	opts := []kafkatest.Option{testnode.AutoCreateTopics(), kafkatest.Config("auto.leader.rebalance.enable", "false"), kafkatest.Config("min.insync.replicas", "1"),
		kafkatest.Config("replica.fetch.max.bytes", "16384"), kafkatest.NodeConfig(1, "broker.rack", "rack1"), kafkatest.NodeConfig(2, "broker.rack", "rack2")}
	var pairs []string
	for id := 1; id <= 3; id++ {
		opts = append(opts, kafkatest.NodeConfig(id, "log.dirs", fmt.Sprintf("/n%d/a,/n%[1]d/b", id)))
		pairs = append(pairs, fmt.Sprintf("{dir%da}", id), fmt.Sprintf("/n%d/a", id), fmt.Sprintf("{dir%db}", id), fmt.Sprintf("/n%d/b", id))
	}
	c := &transcriptCluster{Cluster: testnode.StartCluster(t, 3, opts...), t: t, file: filepath.Join(t.TempDir(), "input.json")}
	stdout, stderr, _ := tooltest.Call(quorum.MetadataQuorum, "--bootstrap-server", c.Node(1).Addr(), "describe", "--status", "-o", "json")
	var quorum quorum.QuorumState
	if err := json.Unmarshal([]byte(stdout), &quorum); err != nil {
		t.Fatal(err, stderr)
	}
	for _, v := range quorum.Voters {
		c.controllers = strings.TrimSuffix(strings.TrimPrefix(v.Endpoints[0], "CONTROLLER://")+","+c.controllers, ",")
		pairs = append(pairs, fmt.Sprintf("{directory%d}", v.ID), v.Directory)
	}
	admin, err := tool.OpenAdmin(tool.IO{Context: t.Context(), Stderr: t.Output()}, tool.Target{Servers: c.Node(1).Addr()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Done)
	c.admin = admin
	c.running = []int32{1, 2, 3}
	c.placeholders = strings.NewReplacer(append(pairs, "{server}", c.Node(1).Addr())...)
	return c
}

// run runs a command and returns its result in the form of the transcript.
func (c *transcriptCluster) run(words []string) (result string) {
	var args []string
	for _, word := range words[1:] {
		word = c.placeholders.Replace(word)
		switch {
		case word == "-B":
			args = append(args, "--bootstrap-server", c.Node(1).Addr())
		case word == "-C":
			args = append(args, "--bootstrap-controller", c.controllers)
		case word[0] == '{':
			if err := os.WriteFile(c.file, []byte(word), 0o644); err != nil {
				c.t.Fatal(err)
			}
			args = append(args, c.file)
		default:
			args = append(args, word)
		}
	}
	stdout, stderr, exit := tooltest.Call(map[string]func([]string, tool.IO) int{"reassign-partitions": reassign.ReassignPartitions, "leader-election": reassign.LeaderElection,
		"replica-verification": reassign.ReplicaVerification, "topics": topics.Topics, "configs": configs.Configs, "metadata-quorum": quorum.MetadataQuorum, "cluster": cluster.Cluster}[words[0]], args...)
	stdout = regexp.MustCompile(`TopicId: \S+`).ReplaceAllString(stdout, "TopicId: {id}")
	stdout = regexp.MustCompile(`"/n(\d)/[ab]"`).ReplaceAllString(stdout, `"{dir$1}"`)
	for line := range strings.Lines(stdout) {
		line = strings.TrimSuffix(line, "\n")
		if line == "" {
			result += "|\n"
		} else if !strings.HasPrefix(line, "Caused by: ") {
			result += "| " + line + "\n"
		}
	}
	for line := range strings.Lines(stderr) {
		if !strings.HasPrefix(line, "Warning: ") && !strings.HasPrefix(line, "Hint: ") {
			result += "! " + line
			break
		}
	}
	if exit != 0 {
		result += fmt.Sprintf("= %d\n", exit)
	}
	return result
}

func (c *transcriptCluster) act(action string) {
	switch action {
	case "produce big":
		if _, stderr, exit := tooltest.Call(perf.Producer, "--bootstrap-server", c.Node(1).Addr(), "--topic", "big", "--num-records", "2000", "--record-size", "1000", "--throughput", "-1"); exit != 0 {
			c.t.Fatal(stderr)
		}
	case "stop 3":
		c.running = []int32{1, 2}
		if err := c.Node(3).Stop(); err != nil {
			c.t.Fatal(err)
		}
	default:
		c.t.Fatalf("unknown action %q", action)
	}
}

// awaitMetadata waits until the running brokers have applied the changes made so far. Each
// broker learns of a change on its own, and the next command may ask any of them. The
// barrier is one more change, to a client metrics subscription.
func (c *transcriptCluster) awaitMetadata(marker int) {
	d := c.admin
	ctx := c.t.Context()
	value := strconv.Itoa(1000 + marker)
	if err := d.AlterConfigs(ctx, client.ConfigChanges{client.ClientMetricsConfigs("marker"): {client.Set("interval.ms", value)}}); err != nil {
		c.t.Fatal(err)
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "marker"}}
	isMarker := func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Value != nil && *c.Value == value }
	for _, id := range c.running {
		testwait.NoError(c.t, fmt.Sprint("the metadata of broker ", id), func() error {
			resp, err := d.Conn.Node(ctx, id, req)
			if err == nil && !slices.ContainsFunc(resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs, isMarker) {
				return errors.New("the broker has not applied the marker")
			}
			return err
		})
	}
}

// normalize removes two differences between the servers: the order of a topic's
// configurations, and the wording of VOTER_NOT_FOUND.
func normalize(text string) string {
	text = regexp.MustCompile(`(Failed to remove KRaft voter 3: ).*\](\. To unregister)`).ReplaceAllString(text, "$1$2")
	return regexp.MustCompile(`Configs: .*`).ReplaceAllStringFunc(text, func(configs string) string {
		return strings.Join(slices.Sorted(strings.SplitSeq(strings.TrimPrefix(configs, "Configs: "), ",")), ",")
	})
}

// TestToolsOnThreeNodes expects of the tools and the cluster together what Apache Kafka's do.
func TestToolsOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := startTranscriptCluster(t)
	for _, step := range readTranscript(t, "testdata/three_nodes.txt") {
		c.awaitMetadata(step.line)
		if step.words[0] == ">" {
			c.act(strings.Join(step.words[1:], " "))
			continue
		}
		want := normalize(c.placeholders.Replace(step.want))
		compare := func() error {
			if got := c.run(step.words[1:]); normalize(got) != want {
				return fmt.Errorf("line %d: %s\n%swant\n%s", step.line, strings.Join(step.words, " "), got, want)
			}
			return nil
		}
		if step.words[0] != "$" {
			testwait.NoError(t, "the recorded output", compare)
		} else if err := compare(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReplicaVerificationReadsFollowersAndReportsOneThatIsDown(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 3, kafkatest.Topic("t", 1))
	produce := func() {
		if _, stderr, exit := tooltest.Call(perf.Producer, "--bootstrap-server", strings.Join(c.Addrs(), ","), "--topic", "t", "--num-records", "50", "--record-size", "1000", "--throughput", "-1"); exit != 0 {
			t.Fatal(stderr)
		}
	}
	verify := func(wantStdout, wantStderr string) {
		t.Helper()
		ctx, cancel := context.WithCancel(testwait.Context(t))
		defer cancel()
		stdout := tooltest.Watch(wantStdout)
		stderr := &strings.Builder{}
		go func() {
			select {
			case <-stdout.Seen:
				cancel()
			case <-ctx.Done():
			}
		}()
		exit := reassign.ReplicaVerification([]string{"--broker-list", strings.Join(c.Addrs(), ","), "--time", "-2", "--fetch-size", "1", "--report-interval-ms", "0", "--max-wait-ms", "10"},
			tool.IO{Context: ctx, Stdout: stdout, Stderr: stderr})
		if got := stdout.Written.String(); exit != 0 || !strings.Contains(got, wantStdout) || !strings.Contains(stderr.String(), wantStderr) {
			t.Errorf("exit %d, want %q and %q\n%s%s", exit, wantStdout, wantStderr, got, stderr)
		}
	}
	produce()
	verify(": max lag is 0 for partition t-0 at offset 50 among 1 partitions\n", "")
	follower := c.Leader("t", 0)%3 + 1
	if err := c.Node(follower).Stop(); err != nil {
		t.Fatal(err)
	}
	produce()
	verify(": max lag is 100 for partition t-0 at offset 0 among 1 partitions\n", fmt.Sprintf("Warning: Cannot verify the replicas on broker %d: ", follower))
}
