package client

import (
	"strings"
	"testing"

	"barnabas/kafkatest"
)

// TestTransactionalToolsEnd: on a cluster that cannot keep transactions, too.
func TestTransactionalToolsEnd(t *testing.T) {
	perf := "--topic a --num-records 50 --record-size 10 --throughput -1 --transactional-id x --transaction-duration-ms 1 --command-property max.block.ms="
	able, unable := kafkatest.Start(t, kafkatest.Topic("a", 1)), kafkatest.Start(t, kafkatest.Topic("a", 1), kafkatest.Config("transaction.state.log.replication.factor", "3"))
	for _, c := range []struct {
		node *kafkatest.Node
		tool func([]string, IO) int
		line string
		exit int
		want string
	}{
		{able, ProducerPerf, perf + "60000", 0, "50 records sent, "},
		{unable, ProducerPerf, perf + "500", 1, "org.apache.kafka.common.errors.TimeoutException: Timeout expired after 500ms while awaiting InitProducerId\n"},
		{able, ConsoleProducer, "--topic a --command-property transactional.id=x", 1, "java.lang.IllegalStateException: transactional.id is not for this tool"},
	} {
		stdout, stderr, exit := call(c.tool, append([]string{"--bootstrap-server", c.node.Addr()}, strings.Fields(c.line)...)...)
		if exit != c.exit || !strings.HasPrefix(stdout+stderr, c.want) {
			t.Errorf("%s: exit %d\n%s%s", c.line, exit, stdout, stderr)
		}
	}
}
