package tools

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// TestToolsOnWhatIsNotThere: a partition, a broker. Output and exit codes are those of
// Apache Kafka 4.4.0's tools.
func TestToolsOnWhatIsNotThere(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1), testnode.AutoCreateTopics()) // no tool may create a missing topic
	file := filepath.Join(t.TempDir(), "offsets.json")
	if err := os.WriteFile(file, []byte(`{"partitions":[{"topic":"gone","partition":0,"offset":1}],"version":1}`), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		tool           func([]string, tool.IO) int
		line           string
		stdout, stderr string
		exit           int
	}{
		{records.DeleteRecords, "--offset-json-file " + file, "Executing records delete operation\nRecords delete operation completed:\n" +
			"partition: gone-0\terror: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: This server does not host this topic-partition.\n", "", 0},
		{transactions.Transactions, "find-hanging --broker-id 7", "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t\n", "", 0},
		{transactions.Transactions, "describe-producers --topic gone --partition 0", "", "Failed to describe producers for partition gone-0: This server does not host", 1},
	} {
		stdout, stderr, exit := tooltest.Call(c.tool, append([]string{"--bootstrap-server", node.Addr()}, strings.Fields(c.line)...)...)
		if stdout != c.stdout || !strings.HasPrefix(stderr, c.stderr) || exit != c.exit {
			t.Errorf("%s: exit %d\n%s%s", c.line, exit, stdout, stderr)
		}
	}
}
