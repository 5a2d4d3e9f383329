package adminconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RetryPause is the time between two attempts.
const RetryPause = 100 * time.Millisecond

// slowNodeWait is how long the other bootstrap nodes are awaited once one has reported an
// election. They may be frozen, and the first may know the winner by then.
const slowNodeWait = 300 * time.Millisecond

// Conn is the connection of an Admin to a cluster. Set its fields before the first request.
type Conn struct {
	// Engine is connected to the bootstrap nodes. Close closes it.
	Engine Engine
	// Controllers is set if the bootstrap nodes are controllers.
	Controllers bool
	// Timeout is default.api.timeout.ms.
	Timeout time.Duration
	// PartitionsPerResponse is the page size of DescribeTopicPartitions; 0 means 2000.
	PartitionsPerResponse int32

	mu     sync.Mutex
	direct map[string]Engine // guarded by mu; clients of single controllers, by address
	active kmsg.Requestor    // guarded by mu; the active controller, nil if unknown
	closed bool              // guarded by mu
}

// Close closes all connections. Running requests fail with kgo.ErrClientClosed.
func (c *Conn) Close() {
	c.mu.Lock()
	direct := c.direct
	c.direct = nil
	c.active = nil
	c.closed = true
	c.mu.Unlock()
	for _, cl := range direct {
		cl.Close()
	}
	c.Engine.Close()
}

// Await waits until a bootstrap node responds, since a script that starts a broker goes on
// before the broker listens. It calls waiting after the first failed attempt. It fails at
// once if no name resolves, if the node rejects the connection, or if a controller responds
// where a broker is expected.
func (c *Conn) Await(ctx context.Context, waiting func(cause error)) error {
	var unresolved error
	versions, err := retry(ctx, c, "a node assignment", func(ctx context.Context) (*kmsg.ApiVersionsResponse, error) {
		versions, err := firstOf(ctx, c.Engine.SeedBrokers(), func(ctx context.Context, seed kmsg.Requestor) (*kmsg.ApiVersionsResponse, error) {
			return APIVersionsRequest().RequestWith(ctx, seed)
		})
		switch {
		case ctx.Err() != nil:
		case isUnresolved(err):
			unresolved = err
			err = nil // ends the retries
		case IsUnreachable(err) && waiting != nil:
			waiting(err)
			waiting = nil
		}
		return versions, err
	})
	switch {
	case err != nil || unresolved != nil:
		return cmp.Or(err, unresolved)
	case !c.Controllers && versions.ErrorCode == 0 && maxVersion(versions, kmsg.Metadata.Int16()) < 0:
		return &Error{Err: kerr.MismatchedEndpointType, Message: "The bootstrap address belongs to a controller, not to a broker."}
	}
	return nil
}

func isUnresolved(err error) bool {
	_, ok := errors.AsType[*net.DNSError](err)
	return ok
}

// Any sends a request to any node. Through brokers, franz-go routes the requests that
// belong to a coordinator, a leader or the controller.
func (c *Conn) Any(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := retry(ctx, c, "a node assignment", func(ctx context.Context) (kmsg.Response, error) {
		if !c.Controllers {
			return c.Engine.Request(ctx, req)
		}
		seed, err := reach(ctx, c.Engine.SeedBrokers())
		if err != nil {
			return nil, err
		}
		return sendIfServed(ctx, seed, req, 0, "")
	})
	return resp, Unsupported(req, err)
}

// Node sends a request to the broker or controller with an id. It waits for a node that
// the cluster does not list, because that is how a restart looks.
func (c *Conn) Node(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	resp, err := retry(ctx, c, fmt.Sprintf("node %d", id), func(ctx context.Context) (kmsg.Response, error) {
		if c.Controllers {
			node, err := c.controllerByID(ctx, id)
			if err != nil {
				return nil, err
			}
			return sendIfServed(ctx, node, req, 0, "")
		}
		resp, err := c.Engine.Broker(int(id)).Request(ctx, req)
		if isUnknownBroker(err) {
			return nil, errUnknownNode
		}
		if IsUnreachable(err) {
			_, _ = c.Metadata(ctx, []string{}) // the broker may have a new address; err is the one to report
		}
		return resp, err
	})
	return resp, Unsupported(req, err)
}

// retry repeats an attempt while its node is unreachable or no controller is active. When
// c.Timeout or the deadline of ctx passes, the error is REQUEST_TIMED_OUT.
func retry[T any](ctx context.Context, c *Conn, awaited string, attempt func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var last error
	for {
		value, err := attempt(ctx)
		if err == nil || (!IsUnreachable(err) && !errors.Is(err, errNoActiveController)) {
			return value, err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(RetryPause):
		case <-c.Engine.Context().Done():
			return value, kgo.ErrClientClosed
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return value, ctx.Err()
			}
			return value, TimedOut(awaited, last)
		}
	}
}

// reach returns a node that responds.
func reach(ctx context.Context, nodes []kmsg.Requestor) (kmsg.Requestor, error) {
	return firstOf(ctx, nodes, func(ctx context.Context, node kmsg.Requestor) (kmsg.Requestor, error) {
		_, err := node.Request(ctx, APIVersionsRequest())
		return node, err
	})
}

// firstOf calls ask for all nodes in parallel, so that a frozen one delays nothing, and
// returns the first success. If all fail it prefers an error that may pass.
func firstOf[T any](ctx context.Context, nodes []kmsg.Requestor, ask func(context.Context, kmsg.Requestor) (T, error)) (value T, err error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result, len(nodes))
	for _, node := range nodes {
		// The slower requests end with ctx or the client. Cancelling one here would close a
		// connection that the next request may already be using.
		go func() {
			value, err := ask(ctx, node)
			results <- result{value: value, err: err}
		}()
	}
	var failures []error
	var giveUp <-chan time.Time
	for range nodes {
		select {
		case <-giveUp:
			return value, errNoActiveController
		case r := <-results:
			if r.err == nil {
				return r.value, nil
			}
			if giveUp == nil && errors.Is(r.err, errNoActiveController) {
				giveUp = time.After(slowNodeWait)
			}
			failures = append(failures, r.err)
		}
	}
	if giveUp != nil {
		return value, errNoActiveController
	}
	mayPass := slices.IndexFunc(failures, func(err error) bool { return IsUnreachable(err) && !isUnresolved(err) })
	return value, failures[max(mayPass, 0)]
}
