package tools

import (
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestGrowingAllTopicsKeepsCommittedOffsets(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1), kafkatest.Config("offsets.topic.num.partitions", "2"))
	expect := func(command func([]string, tool.IO) int, line string, wantExit int, texts ...string) {
		t.Helper()
		stdout, stderr, exit := tooltest.Call(command, append([]string{"--bootstrap-server", node.Addr()}, strings.Fields(line)...)...)
		for _, text := range texts {
			if exit != wantExit || !strings.Contains(stdout+stderr, text) {
				t.Errorf("%s: want exit %d and %q, got exit %d\n%s%s", line, wantExit, text, exit, stdout, stderr)
			}
		}
	}
	expect(groups.ConsumerGroups, "--reset-offsets --group readers --topic a --to-earliest --execute", 0, "readers")
	// The group is in partition 0 of two, and would be in partition 3 of five.
	expect(topics.Topics, "--alter --topic .* --partitions 5", 1,
		"Error while executing topic command : Adding partitions to __consumer_offsets is refused",
		"Topic __consumer_offsets failed: Adding partitions", "Topic a now has 5 partitions.", "Topic b now has 5 partitions.")
	expect(topics.Topics, "--describe --topic b", 0, "PartitionCount: 5")
	expect(topics.Topics, "--describe --topic __consumer_offsets", 0, "PartitionCount: 2")
	expect(groups.ConsumerGroups, "--describe --group readers", 0, "CURRENT-OFFSET")
}
