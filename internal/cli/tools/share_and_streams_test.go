package tools

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/verifiable"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/cli/tooltest/groupscript"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func groupTool(name string) func([]string, tool.IO) int {
	return map[string]func([]string, tool.IO) int{
		"configs":                   configs.Configs,
		"console-share-consumer":    console.ShareConsumer,
		"consumer-groups":           groups.ConsumerGroups,
		"groups":                    groups.Groups,
		"share-consumer-perf-test":  perf.ShareConsumer,
		"share-groups":              groups.ShareGroups,
		"streams-groups":            groups.StreamsGroups,
		"topics":                    topics.Topics,
		"verifiable-share-consumer": verifiable.ShareConsumer,
	}[name]
}

func TestShareAndStreamsToolsPrintWhatApachesPrint(t *testing.T) {
	t.Parallel()
	for _, script := range []string{groupscript.Groups, groupscript.Consumers} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			groupscript.Play(t, script, startScriptNode(t), func(name string, args []string) groupscript.Output {
				stdout, stderr, exit := tooltest.Call(groupTool(name), args...)
				return groupscript.Output{Stdout: stdout, Stderr: stderr, Exit: exit}
			})
		})
	}
}

// startScriptNode starts a node for package groupscript that ends with the test, and returns its address.
func startScriptNode(t *testing.T) string {
	t.Helper()
	// As in the recordings, the broker creates topics automatically, so a tool that creates one by mistake is noticed.
	options := []kafkatest.Option{testnode.AutoCreateTopics()}
	for _, property := range groupscript.Properties() {
		key, value, _ := strings.Cut(property, "=")
		options = append(options, kafkatest.Config(key, value))
	}
	return testnode.Start(t, options...).Addr()
}

// groupNode runs tools against one node.
type groupNode struct {
	*groupscript.Stage
	t       *testing.T
	address string
}

func startGroupNode(t *testing.T, actions ...string) groupNode {
	t.Parallel()
	address := startScriptNode(t)
	n := groupNode{Stage: groupscript.NewStage(t, address), t: t, address: address}
	n.Act(actions...)
	return n
}

// runWith runs a command line with the given context and standard output.
func (n groupNode) runWith(ctx context.Context, stdout io.Writer, line string) (stderr string, exit int) {
	words := strings.Fields(line + " --bootstrap-server " + n.address)
	var errs strings.Builder
	exit = groupTool(words[0])(words[1:], tool.IO{Context: ctx, Stdout: stdout, Stderr: &errs})
	return errs.String(), exit
}

// want checks the exit code, and that the output contains a text. Runs of white space count as one space.
func (n groupNode) want(line string, exit int, text string) (stdout string) {
	n.t.Helper()
	var out strings.Builder
	stderr, got := n.runWith(n.t.Context(), &out, line)
	if got != exit || !strings.Contains(strings.Join(strings.Fields(out.String()+stderr), " "), text) {
		n.t.Errorf("%s: exit %d, want %d and %q in\n%s%.600s", line, got, exit, text, &out, stderr)
	}
	return out.String()
}

// wantLeft checks which records of the topic queue a group has yet to acknowledge. It appends no
// record and waits for no timeout: the lag says how many there are.
func (n groupNode) wantLeft(group string, values ...string) {
	n.t.Helper()
	var described []struct{ Partitions []struct{ Lag int } }
	document := n.want("share-groups --describe -o json --group "+group, 0, `"lag"`)
	if err := json.Unmarshal([]byte(document), &described); err != nil || described[0].Partitions[0].Lag != len(values) {
		n.t.Fatalf("%s should have %v left: %v\n%s", group, values, err, document)
	}
	var got []string
	for range values {
		got = append(got, strings.TrimSpace(n.want("console-share-consumer --topic queue --max-messages 1 --timeout-ms 60000 --group "+group, 0, "")))
	}
	if !slices.Equal(got, values) {
		n.t.Errorf("%s has %v left, want %v", group, got, values)
	}
}

// shortWriter takes a number of bytes, and then fails.
type shortWriter struct {
	room int
	err  error
}

func (w *shortWriter) Write(p []byte) (int, error) {
	n := min(len(p), w.room)
	w.room -= n
	if n < len(p) {
		return n, w.err
	}
	return n, nil
}

// interruptingWriter stands for a signal that arrives during the first write.
type interruptingWriter struct {
	strings.Builder
	interrupt func()
}

func (w *interruptingWriter) Write(p []byte) (int, error) {
	w.interrupt()
	return w.Builder.Write(p)
}

func TestShareConsumersAcknowledgeOnlyWhatTheyPrinted(t *testing.T) {
	n := startGroupNode(t, "topic queue 3", "earliest pipe", "earliest disk", "earliest signal", "earliest limit", "earliest format", "earliest events")
	const consume = "console-share-consumer --topic queue --group "

	// The second line lacks its last byte.
	if stderr, exit := n.runWith(t.Context(), &shortWriter{room: len("v0\nv1"), err: syscall.EPIPE}, consume+"pipe"); exit != 0 || stderr != "Processed a total of 1 messages\n" {
		t.Errorf("a closed pipe: exit %d\n%s", exit, stderr)
	}
	n.wantLeft("pipe", "v1", "v2")

	if stderr, exit := n.runWith(t.Context(), &shortWriter{err: syscall.ENOSPC}, consume+"disk --reject"); exit != 1 || !strings.Contains(stderr, "no space left") {
		t.Errorf("a full disk: exit %d\n%s", exit, stderr)
	}
	n.wantLeft("disk", "v0", "v1", "v2")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out := &interruptingWriter{interrupt: interrupt}
	if stderr, exit := n.runWith(ctx, out, consume+"signal --command-property max.poll.records=2"); exit != 0 || out.String() != "v0\nv1\n" {
		t.Errorf("a signal: exit %d\n%s%s", exit, out, stderr)
	}
	n.wantLeft("signal", "v2")

	n.want(consume+"limit --max-messages 2 --command-property share.acquire.mode=batch_optimized --command-property max.poll.records=9", 0, "v0 v1 Processed a total of 2")
	n.wantLeft("limit", "v2")

	n.want(consume+"format --value-deserializer org.apache.kafka.common.serialization.LongDeserializer", 1, "cannot print offset 0 of queue-0")
	n.wantLeft("format", "v0", "v1", "v2")

	room := len(`{"timestamp":1700000000000,"name":"startup_complete"}` + "\n")
	if stderr, exit := n.runWith(t.Context(), &shortWriter{room: room, err: syscall.EPIPE}, "verifiable-share-consumer --topic queue --group-id events"); exit != 0 {
		t.Errorf("a closed pipe for events: exit %d\n%s", exit, stderr)
	}
	n.wantLeft("events", "v0", "v1", "v2")
}

// Apache Kafka's tool acquires the whole batch each time, so its sixth run finds the rest archived.
func TestMaxMessagesDoesNotUseUpTheDeliveriesOfOtherRecords(t *testing.T) {
	n := startGroupNode(t, "topic queue 3", "earliest console-share-consumer")
	for _, value := range []string{"v0", "v1", "v2"} {
		n.want("console-share-consumer --topic queue --max-messages 1 --formatter-property print.delivery=true", 0, "Delivery:1 "+value)
	}
	n.want("console-share-consumer --topic queue --timeout-ms 50", 0, "No record arrived within 50 ms (--timeout-ms). Processed a total of 0")
}

func TestShareConsumerPerfTestWithThreads(t *testing.T) {
	n := startGroupNode(t, "topic queue 300 200", "earliest perf-share-consumer")
	const line = "share-consumer-perf-test --topic queue --date-format 'T' --threads 2 --show-consumer-stats --num-records 500 --timeout "
	stdout := n.want(line+"60000", 0, "Share consumer 2 having client id perf-share-consumer-client-2 consumption metrics- T, T, ")
	if columns := strings.Split(stdout, ", "); columns[len(columns)-2] != "500" {
		t.Errorf("the group has not read 500 records:\n%s", stdout)
	}
	n.want(line+"50", 0, "timeout (50 ms) exceeded. You can use the --timeout option to increase the timeout. T, T, 0.0000, 0.0000, 0.0000, 0, ")
}

func TestShareGroupsChangesNothingThatWasNotAskedFor(t *testing.T) {
	n := startGroupNode(t, "topic queue 3 4", "share-join jobs worker queue")
	n.want("share-groups --describe --group jobs --members -o json", 0, `"consumerId": "worker"`)
	n.want("share-groups --describe --group nosuch -o json", 1, "Group nosuch not found.")
	n.Act("share-leave jobs worker")
	n.want("share-groups --reset-offsets --group jobs --topic queue:1 --to-offset 1 --execute", 0, "jobs queue 1 1")
	n.want("share-groups --reset-offsets --group jobs --all-topics --to-current --execute", 0, "No start offset is known for queue-0")
	n.want("share-groups --reset-offsets --group jobs --all-topics --to-latest --dry-run", 0, "jobs queue 1 4")
	n.want("share-groups --delete --group jobs --dry-run", 1, "Only Option [reset-offsets] accepts [dry-run]")
	n.want("share-groups --describe --group jobs", 0, "jobs queue 0 - - jobs queue 1 1 3")
}

func TestStreamsGroupsDeletesOnlyTheApplicationsTopics(t *testing.T) {
	n := startGroupNode(t, "topic orders-source-changelog 2", "topic orders-undeclared-changelog 1", "topic in 2", "commit plain in 1",
		"streams-join orders orders-source-changelog orders-own-changelog orders-source-changelog orders-eu-totals-changelog shared-changelog",
		"streams-join orders-eu in orders-eu-totals-changelog")
	n.want("streams-groups --describe --group orders --members -o json", 0, `"currentAssignment": { "active": { "0": [ 0 ], "1": [ 0 ] }`)
	n.want("streams-groups --describe --group orders -o json", 0, `"currentOffset": null, "logEndOffset": 2, "lag": 2`)
	n.Act("streams-leave orders", "commit orders orders-source-changelog 1")
	const reset = "streams-groups --reset-offsets --group orders --execute "
	foreign := []string{"in", "orders-source-changelog", "orders-undeclared-changelog", "orders-eu-totals-changelog", "orders-eu-counts-repartition", "shared-changelog"}
	for _, topic := range foreign {
		n.want(reset+"--all-input-topics --to-latest --delete-internal-topic orders-own-changelog --delete-internal-topic "+topic, 1, "'"+topic+"' is not an internal topic")
	}
	n.want(reset+"--input-topic in --to-latest --delete-all-internal-topics", 0, "One or more topics are not part of the group")
	n.want(reset+"--all-input-topics --to-current", 0, "orders orders-source-changelog 0 1")
	n.want("topics --list", 0, "orders-own-changelog")

	n.want("streams-groups --reset-offsets --group plain --input-topic in --to-latest --execute", 1, "Group plain is not a streams group.")
	n.want("streams-groups --delete-offsets --group plain --input-topic in", 1, "Group plain is not a streams group.")
	n.want("consumer-groups --describe --group plain", 0, "plain in 0 1 2 1")

	n.want("streams-groups --delete --group orders --delete-all-internal-topics", 0, "orders-eu-totals-changelog is kept because the streams group orders-eu also declares it")
	n.Act("gone orders-own-changelog", "gone orders-counts-repartition")
	for _, topic := range foreign {
		if !n.HasTopic(topic) {
			t.Errorf("%s was deleted", topic)
		}
	}
}

// fakeCoordinator returns the address of a node that coordinates every group.
func fakeCoordinator(t *testing.T, fill func(kmsg.Response)) string {
	l := tooltest.Listen(t)
	port := int32(l.Addr().(*net.TCPAddr).Port)
	go tooltest.FakeNode{
		MaxVersions: map[kmsg.Key]int16{kmsg.Produce: 9, kmsg.Metadata: 12, kmsg.FindCoordinator: 3, kmsg.StreamsGroupDescribe: 1, kmsg.DeleteShareGroupOffsets: 0},
		Fill: func(response kmsg.Response) {
			switch r := response.(type) {
			case *kmsg.MetadataResponse:
				r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: port}}
			case *kmsg.FindCoordinatorResponse:
				r.NodeID = 1
				r.Host = "127.0.0.1"
				r.Port = port
			default:
				fill(response)
			}
		},
	}.Serve(l)
	return l.Addr().String()
}

// Only Apache Kafka with a plugin stores such a description.
func TestStreamsGroupsPrintsATopologyOnceItsCoordinatorHasLoaded(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	address := fakeCoordinator(t, func(response kmsg.Response) {
		group := kmsg.StreamsGroupDescribeResponseGroup{Group: "app", TopologyDescriptionStatus: 3, TopologyDescription: &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{
			Subtopologies: []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "0", Nodes: []kmsg.TopologyDescriptionNode{
				{Name: "read", NodeType: 1, SourceTopics: []string{"b", "a"}, Successors: []string{"write", "count"}},
				{Name: "count", NodeType: 2, Stores: []string{"counts"}, Successors: []string{"write"}},
				{Name: "write", NodeType: 3, SinkTopic: new("out")},
			}}},
			GlobalStores: []kmsg.TopologyDescriptionGlobalStore{{
				Source:    kmsg.TopologyDescriptionNode{Name: "rates", NodeType: 1, SourceTopics: []string{"c"}, Successors: []string{"keep"}},
				Processor: kmsg.TopologyDescriptionNode{Name: "keep", NodeType: 2},
			}},
		}}
		if requests.Add(1) == 1 {
			group = kmsg.StreamsGroupDescribeResponseGroup{Group: "app", ErrorCode: kerr.CoordinatorLoadInProgress.Code}
		}
		response.(*kmsg.StreamsGroupDescribeResponse).Groups = []kmsg.StreamsGroupDescribeResponseGroup{group}
	})
	const want = `Topologies:
   Sub-topology: 0
    Source: read (topics: [a, b])
      --> count, write
    Processor: count (stores: [counts])
      --> write
      <-- read
    Sink: write (topic: out)
      <-- count, read

   Sub-topology: 1 for global store (will not generate tasks)
    Source: rates (topics: [c])
      --> keep
    Processor: keep (stores: [])
      --> none
      <-- rates


`
	if stdout, stderr, exit := tooltest.CallLine(groups.StreamsGroups, "--describe --topology --group app --bootstrap-server "+address); stdout != want || exit != 0 {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
}

func TestShareGroupsReportsWhatABrokerLeavesOut(t *testing.T) {
	t.Parallel()
	n := groupNode{t: t, address: fakeCoordinator(t, func(kmsg.Response) {})}
	n.want("share-groups --delete-offsets --group jobs --topic queue", 0, "queue Error: The response does not include it.")
	n.want("share-groups --describe --group jobs -o json", 1, "does not support ShareGroupDescribe")
}
