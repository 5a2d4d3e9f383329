package verifiable

import (
	"strings"
	"testing"

	"barnabas/internal/cli/tooltest"
	"barnabas/kafkatest"
)

// TestVerifiableProducerWritesOldTimes: a record's time says nothing of how long it has
// been on its way.
func TestVerifiableProducerWritesOldTimes(t *testing.T) {
	node := kafkatest.Start(t, kafkatest.Topic("a", 1))
	stdout, stderr, exit := tooltest.Call(Producer, "--bootstrap-server", node.Addr(), "--topic", "a", "--max-messages", "2", "--message-create-time", "1000")
	if exit != 0 || strings.Count(stdout, `"name":"producer_send_success"`) != 2 || !strings.Contains(stdout, `"sent":2,"acked":2`) {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
}
