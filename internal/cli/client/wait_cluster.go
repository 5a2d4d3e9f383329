package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/kafka"
)

// clusterPause is between two attempts to reach a node.
const clusterPause = 100 * time.Millisecond

// waitForCluster waits until a node answers, as Kafka's admin client does: a script that
// starts a broker goes on before the broker listens. The first attempt that fails is told,
// so that a wrong address is seen at once.
func waitForCluster(ctx context.Context, cl *kgo.Client, o IO) error {
	var why error // of the last attempt that was not cut short
	for {
		err := reach(ctx, cl)
		if err == nil || !isUnreachable(err) {
			return nil // the tool's own request meets what else is wrong
		}
		if why == nil {
			deadline, _ := ctx.Deadline()
			o.logf("WARN", "barnabas.client", "No node can be reached (%s). Trying again for %s.", err, time.Until(deadline).Round(time.Second))
			o.progressf("waiting for a node")
		}
		if why == nil || ctx.Err() == nil {
			why = err
		}
		select {
		case <-ctx.Done():
			return &failure{kafka.ErrRequestTimedOut.Exception(), fmt.Sprintf("Timed out waiting for a node assignment: %s", why)}
		case <-time.After(clusterPause):
		}
	}
}

// reach asks the nodes that the client was told of, until one answers. Of several errors
// it returns one that may pass.
func reach(ctx context.Context, cl *kgo.Client) error {
	var failed error
	for _, seed := range cl.SeedBrokers() {
		_, err := seed.Request(ctx, kmsg.NewPtrApiVersionsRequest())
		if err == nil {
			return nil
		}
		if failed == nil || isUnreachable(err) {
			failed = err
		}
	}
	return failed
}

// isUnreachable says whether nobody was there to answer. A proxy in front of a broker
// that is starting, as container engines have, takes a connection and closes it. A name
// that can't be resolved is a mistake, as for Kafka's tools.
func isUnreachable(err error) bool {
	var name *net.DNSError
	var network *net.OpError
	switch {
	case errors.As(err, &name):
		return false
	case errors.As(err, &network), errors.Is(err, io.EOF):
		return true
	}
	return errors.Is(err, context.DeadlineExceeded)
}
