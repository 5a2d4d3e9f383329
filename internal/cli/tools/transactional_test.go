package tools

import (
	"strings"
	"testing"
	"time"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// TestTransactionalToolsEnd: on a cluster that cannot keep transactions, too.
func TestTransactionalToolsEnd(t *testing.T) {
	load := "--topic a --num-records 50 --record-size 10 --throughput -1 --transactional-id x --transaction-duration-ms 1 --command-property max.block.ms="
	able := testnode.Start(t, kafkatest.Topic("a", 1))
	unable := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Config("transaction.state.log.replication.factor", "3"))
	for _, c := range []struct {
		node *kafkatest.Node
		tool func([]string, tool.IO) int
		line string
		exit int
		want string
	}{
		{able, perf.Producer, load + "60000", 0, "50 records sent, "},
		{unable, perf.Producer, load + "500", 1, "cannot initialize transactions within max.block.ms: "},
		{able, console.Producer, "--topic a --command-property transactional.id=x", 1, "transactional.id is not supported"},
	} {
		begin := time.Now()
		stdout, stderr, exit := tooltest.Call(c.tool, append([]string{"--bootstrap-server", c.node.Addr()}, strings.Fields(c.line)...)...)
		if took := time.Since(begin); c.node == unable && took > 15*time.Second {
			t.Errorf("%s: took %v", c.line, took)
		}
		if exit != c.exit || !strings.HasPrefix(stdout+stderr, c.want) {
			t.Errorf("%s: exit %d\n%s%s", c.line, exit, stdout, stderr)
		}
	}
}
