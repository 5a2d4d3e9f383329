package tool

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

// ClusterPause is between two attempts to reach a node.
const ClusterPause = 100 * time.Millisecond

// slowSeedWait is how long the other bootstrap nodes are awaited once one has reported an
// election. They may be frozen, and the first may know the winner by then.
const slowSeedWait = 300 * time.Millisecond

// waitForCluster waits until a node answers, as Kafka's admin client does: a script that
// starts a broker goes on before the broker listens. The first attempt that fails is told,
// so that a wrong address is seen at once.
func waitForCluster(ctx context.Context, cl *kgo.Client, o IO) error {
	var why error // of the last attempt that was not cut short
	for {
		_, err := Reach(ctx, cl)
		if err == nil || !isUnreachable(err) {
			return nil // the tool's own request meets what else is wrong
		}
		if why == nil {
			deadline, _ := ctx.Deadline()
			o.Logf("WARN", "barnabas.client", "No node can be reached (%s). Trying again for %s.", err, time.Until(deadline).Round(time.Second))
			o.Progressf("waiting for a node")
		}
		if why == nil || ctx.Err() == nil {
			why = err
		}
		if !Sleep(ctx, ClusterPause) {
			return &Failure{kafka.ErrRequestTimedOut.Exception(), fmt.Sprintf("Timed out waiting for a node assignment: %s", why)}
		}
	}
}

// Sleep waits for d, and returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Reach returns a bootstrap node that responds.
func Reach(ctx context.Context, cl *kgo.Client) (*kgo.Broker, error) {
	return firstSeed(ctx, cl, func(ctx context.Context, seed *kgo.Broker) (*kgo.Broker, error) {
		_, err := seed.Request(ctx, kmsg.NewPtrApiVersionsRequest())
		return seed, err
	})
}

// firstSeed calls ask for all bootstrap nodes in parallel, so that a frozen one delays
// nothing, and returns the first success. If all fail it prefers an error that may pass.
func firstSeed[T any](ctx context.Context, cl *kgo.Client, ask func(context.Context, *kgo.Broker) (T, error)) (value T, failed error) {
	type result struct {
		value T
		err   error
	}
	seeds := cl.SeedBrokers()
	results := make(chan result, len(seeds))
	for _, seed := range seeds {
		// The slower requests are left to end with ctx or the client. Cancelling one would
		// close a connection that the next request may already be using.
		go func() {
			value, err := ask(ctx, seed)
			results <- result{value, err}
		}()
	}
	var giveUp <-chan time.Time
	for range seeds {
		var r result
		select {
		case r = <-results:
		case <-giveUp:
			return value, failed
		}
		if r.err == nil {
			return r.value, nil
		}
		if giveUp == nil && errors.Is(r.err, errNoActiveController) {
			giveUp = time.After(slowSeedWait)
		}
		if failed == nil || errors.Is(r.err, errNoActiveController) || isUnreachable(r.err) && !errors.Is(failed, errNoActiveController) {
			failed = r.err
		}
	}
	return value, failed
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
