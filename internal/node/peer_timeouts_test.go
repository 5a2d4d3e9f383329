package node

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTimeoutsOfRequestsToOtherNodesFollowTheConfiguration(t *testing.T) {
	p := newPlan(t, 1, "controller", "broker")
	o, log := p.options(2, "socket.connection.setup.timeout.ms=10", "controller.socket.timeout.ms=10", "controller.quorum.request.timeout.ms=600000")
	timedOut := make(chan struct{}, 1)
	o.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
		if deadline, _ := ctx.Deadline(); time.Until(deadline) <= 10*time.Millisecond {
			select {
			case timedOut <- struct{}{}:
			default:
			}
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
	n := launch(t, o, log)
	began := time.Now()
	failed := make(chan error, 1)
	n.broker.toController.AlterPartition(kmsg.NewPtrAlterPartitionRequest(), func(_ *kmsg.AlterPartitionResponse, err error) { failed <- err })
	err := testwait.Receive(t, "controller.socket.timeout.ms to end the request", failed)
	if !errors.Is(err, peer.ErrNoController) && !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v", err)
	}
	// The default of the key is 30 s.
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("controller.socket.timeout.ms has ended the request only after %v", took)
	}
	testwait.Receive(t, "a dial that socket.connection.setup.timeout.ms bounds", timedOut)
}
