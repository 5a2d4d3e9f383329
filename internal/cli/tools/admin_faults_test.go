package tools

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/cluster"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/cli/tools/quorum"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// adminCase is a command with text that its output must contain.
type adminCase struct {
	run                  func([]string, tool.IO) int
	line, stdout, stderr string
	exit                 int
}

func (c adminCase) passes(servers string) (ok bool, output string) {
	stdout, stderr, exit := tooltest.CallLine(c.run, "--bootstrap-server "+servers+" "+c.line)
	return strings.Contains(stdout, c.stdout) && strings.Contains(stderr, c.stderr) && exit == c.exit, stdout + stderr
}

// checkAdminCases runs commands in parallel, once each.
func checkAdminCases(t *testing.T, servers string, cases ...adminCase) {
	t.Helper()
	var running sync.WaitGroup
	for _, c := range cases {
		running.Go(func() {
			if ok, output := c.passes(servers); !ok {
				t.Errorf("%s: want exit %d, %q and %q; got\n%s", c.line, c.exit, c.stdout, c.stderr, output)
			}
		})
	}
	running.Wait()
}

// awaitAdminCase repeats a command until it passes several times in a row, since each run may
// ask another broker.
func awaitAdminCase(t *testing.T, servers string, c adminCase) {
	t.Helper()
	testwait.NoError(t, c.line, func() error {
		for range 8 {
			if ok, output := c.passes(servers); !ok {
				return fmt.Errorf("want %q, got\n%s", c.stdout, output)
			}
		}
		return nil
	})
}

// windowsFile saves text as PowerShell does: UTF-16 with a mark, CRLF, and a blank last line.
func windowsFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(path, tooltest.EncodeUTF16("\ufeff"+strings.ReplaceAll(text+"\n\n", "\n", "\r\n"), binary.LittleEndian), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAdminToolsTakeInputAsPeopleWriteIt(t *testing.T) {
	t.Parallel()
	// No tool may create a missing topic, even if the broker would.
	servers := "PLAINTEXT://" + testnode.Start(t, kafkatest.Topic("t", 11), kafkatest.Topic("__hidden", 1), testnode.AutoCreateTopics()).Addr()
	const altered = "Completed updating config for topic t.\n"
	checkAdminCases(t, servers,
		adminCase{run: configs.Configs, line: "--alter --topic t --add-config retention.ms=1000, --delete-config segment.bytes,", stdout: altered},
		adminCase{run: configs.Configs, line: "--alter --topic t --add-config-file " + windowsFile(t, "segment.ms=7000\n\nflush.ms=9"), stdout: altered},
		adminCase{run: topics.Topics, line: "--describe --topic t --partition-size-limit-per-response 2", stdout: "PartitionCount: 11"},
		adminCase{run: records.GetOffsets, line: "--topic t", stdout: "t:1:0\nt:10:0\nt:2:0\n"},
		adminCase{run: records.DeleteRecords, line: "--offset-json-file " + windowsFile(t, "{\"partitions\":\n[{\"topic\":\"t\",\"partition\":0,\"offset\":\"4\"}]}"),
			stderr: `line 2, column 38, field partitions.0.offset, but found string "4"`, exit: 1},
		adminCase{run: reassign.LeaderElection, line: "--election-type preferred --topic t --partition 11", stdout: "t-11: org.apache.kafka.common.errors.UnknownTopicOrPartitionException", exit: 1},
		adminCase{run: reassign.LeaderElection, line: "--election-type unclean --topic nosuch --partition 0", stdout: "nosuch-0: org.apache.kafka.common.errors.UnknownTopicOrPartitionException", exit: 1},
		adminCase{run: configs.Configs, line: "--alter --broker 7 --add-config log.roll.ms=1", stderr: "Node 7 is not registered", exit: 1},
		adminCase{run: features.Features, line: "describe --node-id 7", stderr: "Node 7 is not registered", exit: 1},
		adminCase{run: cluster.LogDirs, line: "--describe --broker-list 1, --topic-list t,", stdout: `"partition":"t-10"`},
	)
	awaitAdminCase(t, servers, adminCase{run: configs.Configs, line: "--describe --topic t", stdout: "  segment.ms=7000 sensitive"})
	if stdout, stderr, _ := tooltest.Call(topics.Topics, "--bootstrap-server", servers, "--list", "--topic", "^(?!__).*"); stdout != "t\n" {
		t.Errorf("look-ahead: %s%s", stdout, stderr)
	}
}

// TestAdminToolsThroughFaults has t-0 on broker 1 only and t-1 on broker 3 only.
func TestAdminToolsThroughFaults(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 3)
	servers := c.Node(3).Addr() + "," + c.Node(1).Addr()
	create := func(assignment, want string) {
		checkAdminCases(t, servers, adminCase{run: topics.Topics, line: "--create --topic t --replica-assignment " + assignment, stdout: "Created topic t."})
		awaitAdminCase(t, servers, adminCase{run: topics.Topics, line: "--describe --topic t", stdout: want})
	}
	offsets := " --offset-json-file " + windowsFile(t, `{"partitions":[{"topic":"t","partition":0,"offset":0},{"topic":"t","partition":1,"offset":0}]}`)
	plan := " --reassignment-json-file " + windowsFile(t, `{"partitions":[{"topic":"t","partition":1,"replicas":[3]}]}`)
	hurry := " --command-config " + windowsFile(t, "default.api.timeout.ms=3000")
	create("1,3", "Partition: 1\tLeader: 3")

	// A partition has no leader, and the first bootstrap address is dead.
	if err := c.Node(3).Stop(); err != nil {
		t.Fatal(err)
	}
	awaitAdminCase(t, servers, adminCase{run: topics.Topics, line: "--describe --unavailable-partitions", stdout: "Partition: 1\tLeader: none"})
	checkAdminCases(t, servers,
		adminCase{run: topics.Topics, line: "--list", stdout: "t\n"},
		adminCase{run: configs.Configs, line: "--describe --entity-type topics", stdout: "Dynamic configs for topic t are:"},
		adminCase{run: configs.Configs, line: "--describe --broker 3", stdout: "The broker '3' doesn't exist"},
		adminCase{run: configs.ClientMetrics, line: "--alter --name m --interval 5000", stdout: "Altered client metrics config for m."},
		adminCase{run: cluster.LogDirs, line: "--describe", stdout: "from brokers 1,2\n"},
		adminCase{run: cluster.BrokerAPIVersions, stdout: "(id: 2 rack: null isFenced: false) -> (\n"},
		adminCase{run: features.Features, line: "describe", stdout: "Feature: metadata.version"},
		adminCase{run: quorum.MetadataQuorum, line: "describe --status", stdout: "LeaderId:"},
		adminCase{run: reassign.ReassignPartitions, line: "--verify --preserve-throttles" + plan, stdout: "t-1 is completed"},
		adminCase{run: reassign.LeaderElection, line: "--election-type unclean --topic t --partition 1", stdout: "EligibleLeadersNotAvailableException", exit: 1},
	)
	checkAdminCases(t, c.Node(1).Addr(),
		adminCase{run: records.GetOffsets, line: hurry, stdout: "t:0:0\n", stderr: "Skipping partition t-1: Timed out"},
		adminCase{run: records.DeleteRecords, line: offsets + hurry, stdout: "partition: t-0\tlow_watermark: 0\n"},
		adminCase{run: records.DeleteRecords, line: offsets + hurry, stdout: "partition: t-1\terror: org.apache.kafka.common.errors.TimeoutException"},
	)

	// The broker comes back while commands wait for it.
	var running sync.WaitGroup
	for _, waiting := range []adminCase{
		{run: records.GetOffsets, stdout: "t:0:0\nt:1:0\n"},
		{run: records.DeleteRecords, line: offsets, stdout: "partition: t-1\tlow_watermark: 0\n"},
		{run: configs.Configs, line: "--alter --broker 3 --add-config log.roll.ms=9000", stdout: "Completed updating config for broker 3."},
	} {
		stdout := &strings.Builder{}
		stderr := tooltest.Watch("Waiting")
		ended := make(chan struct{})
		running.Go(func() {
			defer close(ended)
			exit := waiting.run(strings.Fields("--bootstrap-server "+servers+" "+waiting.line), tool.IO{Context: t.Context(), Stdout: stdout, Stderr: stderr})
			if exit != 0 || !strings.Contains(stdout.String(), waiting.stdout) {
				t.Errorf("%s: exit %d\n%s%s", waiting.line, exit, stdout, &stderr.Written)
			}
		})
		select {
		case <-stderr.Seen:
		case <-ended:
		}
	}
	if err := c.Node(3).Restart(); err != nil {
		t.Error(err)
	}
	running.Wait()

	// The topic is deleted and recreated with fewer partitions.
	checkAdminCases(t, servers, adminCase{run: topics.Topics, line: "--delete --topic t"})
	create("2", "PartitionCount: 1")
	checkAdminCases(t, servers,
		adminCase{run: records.GetOffsets, line: "--topic-partitions t:1", stderr: "Could not match any topic-partitions", exit: 1},
		adminCase{run: records.DeleteRecords, line: offsets, stdout: "partition: t-0\tlow_watermark: 0\n"},
		adminCase{run: records.DeleteRecords, line: offsets, stdout: "partition: t-1\terror: org.apache.kafka.common.errors.UnknownTopicOrPartitionException"},
		adminCase{run: reassign.ReassignPartitions, line: "--execute" + plan, stdout: "Unable to find partition: t-1", exit: 1},
	)
}
