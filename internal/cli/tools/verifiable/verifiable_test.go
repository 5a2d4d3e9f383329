package verifiable

import (
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// TestVerifiableProducerWritesOldTimes: a record's time says nothing of how long it has
// been on its way.
func TestVerifiableProducerWritesOldTimes(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	stdout, stderr, exit := tooltest.Call(Producer, "--bootstrap-server", node.Addr(), "--topic", "a", "--max-messages", "2", "--message-create-time", "1000")
	if exit != 0 || strings.Count(stdout, `"name":"producer_send_success"`) != 2 || !strings.Contains(stdout, `"sent":2,"acked":2`) {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
}

func TestUndeliveredRecordsAreEventsAndFailTheTool(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Config("log.message.timestamp.before.max.ms", "1000"))
	stdout, stderr, exit := tooltest.CallLine(Producer, "--topic a --max-messages 2 --message-create-time 1000 --bootstrap-server "+node.Addr())
	if exit != 1 || strings.Count(stdout, `"name":"producer_send_error"`) != 2 || !strings.Contains(stdout, `"sent":2,"acked":0`) || !strings.Contains(stderr, "2 of 2 records were not delivered") {
		t.Errorf("exit %d\n%s%s", exit, stdout, stderr)
	}
}

// failsOn fails the write that contains a text.
type failsOn struct {
	text string
	err  error
}

func (w failsOn) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		return 0, w.err
	}
	return len(p), nil
}

func TestConsumerCommitsOnlyWhatItPrinted(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Config("offsets.topic.num.partitions", "1"))
	common := "--topic a --bootstrap-server " + node.Addr()
	if _, stderr, exit := tooltest.CallLine(Producer, common+" --max-messages 5"); exit != 0 {
		t.Fatal(stderr)
	}
	for group, line := range map[string]string{"sync": "", "auto": " --enable-autocommit"} {
		line += " --group-id " + group + " " + common
		for err, want := range map[error]int{syscall.ENOSPC: 1, syscall.EPIPE: 0} {
			if exit := Consumer(strings.Fields(line), tool.IO{Context: t.Context(), Stdout: failsOn{text: "records_consumed", err: err}, Stderr: t.Output()}); exit != want {
				t.Errorf("%s, %v: exit %d", group, err, exit)
			}
		}
		for _, want := range []string{`"minOffset":0`, `"minOffset":1`} {
			var stdout strings.Builder
			exit := Consumer(strings.Fields(line+" --max-messages 1"), tool.IO{Context: testwait.Context(t), Stdout: &stdout, Stderr: t.Output()})
			if exit != 0 || !strings.Contains(stdout.String(), want) {
				t.Fatalf("%s: exit %d, want %s\n%s", group, exit, want, &stdout)
			}
		}
	}
}
