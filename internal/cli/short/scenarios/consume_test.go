package scenarios

import (
	"context"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAMemberWithoutPartitionsEndsIfAnotherHasThem(t *testing.T) {
	t.Parallel()
	address := testnode.Start(t, kafkatest.Topic("input", 1)).Addr()
	// The range assignor gives the only partition to the member whose id sorts first.
	other, err := client.NewConsumer(client.Properties{"bootstrap.servers": address, "group.id": "g", "client.id": "a",
		"group.protocol": "classic", "heartbeat.interval.ms": "50", "fetch.max.wait.ms": "20"})
	stopOnError(t, err)
	stopOnError(t, other.Subscribe([]string{"input"}, client.RebalanceListener{}))
	ctx, stop := context.WithCancel(testwait.Context(t))
	var polling sync.WaitGroup
	polling.Go(func() {
		for ctx.Err() == nil {
			_, _ = other.Poll(ctx) // The member only has to take part in rebalances.
		}
	})
	defer func() {
		stop()
		polling.Wait()
		stopOnError(t, other.Close())
	}()
	testwait.Until(t, "the other member's partition", func() bool { return len(other.Assignment()) == 1 })

	var output testwait.Log
	o := tool.IO{Context: testwait.Context(t), Stdin: strings.NewReader(""), Stdout: &output, Stderr: &output}
	if exit := short.Run(consume.Command(), []string{"input", "--group", "g", "-b", address}, o); exit != 0 {
		t.Errorf("exit code %d:\n%s", exit, &output)
	}
}
