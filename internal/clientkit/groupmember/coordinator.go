package groupmember

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
)

// coordinator tracks which broker coordinates the group. The engine's own tracking is not used
// because it keeps a broker that accepts connections and never responds.
type coordinator struct {
	engine  adminconn.Engine
	group   string
	log     *slog.Logger
	backoff time.Duration
	timeout time.Duration // of a lookup or a heartbeat

	mu      sync.Mutex
	known   *broker // guarded by mu; the result of the last lookup
	suspect bool    // guarded by mu; the next request looks the coordinator up first
	failing bool    // guarded by mu; the current outage has been logged
}

// broker is a coordinator for as long as its context lasts.
type broker struct {
	id      int32
	term    context.Context
	endTerm context.CancelFunc
}

// send sends a request once, and returns the response with the error that errorOf finds in it.
// A request that waits at a former coordinator is cancelled as soon as another one is found.
func send[R kmsg.Response](ctx context.Context, c *coordinator, request kmsg.Request, errorOf func(R) error) (response R, err error) {
	defer func() {
		if !errors.Is(ctx.Err(), context.Canceled) {
			c.observe(err)
		}
	}()
	b, err := c.find(ctx)
	if err != nil {
		return response, err
	}
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.term, cancel)()
	r, err := c.engine.Broker(int(b.id)).Request(attempt, request)
	if err != nil {
		if ctx.Err() == nil {
			c.engine.ForceMetadataRefresh() // The broker may have a new address.
		}
		return response, err
	}
	response = r.(R)
	return response, errorOf(response)
}

func (c *coordinator) find(ctx context.Context) (*broker, error) {
	c.mu.Lock()
	known := c.known
	suspect := c.suspect
	c.mu.Unlock()
	if err := ctx.Err(); err != nil || (known != nil && !suspect) {
		return known, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorKey = c.group
	response, err := request.RequestWith(ctx, c.engine)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || c.known.id != response.NodeID {
		if c.known != nil {
			c.known.endTerm()
		}
		c.known = &broker{id: response.NodeID}
		c.known.term, c.known.endTerm = context.WithCancel(context.Background())
	}
	c.suspect = false
	return c.known, nil
}

// observe notes the outcome of a request, and logs the first failed connection of an outage.
func (c *coordinator) observe(err error) {
	code, _ := client.Code(err)
	unreachable := err != nil && code == 0 && isRetriable(err)
	c.mu.Lock()
	first := unreachable && !c.failing
	c.failing = unreachable || (c.failing && isRetriable(err))
	c.suspect = c.suspect || isRetriable(err)
	c.mu.Unlock()
	if first {
		c.log.Warn("the group coordinator is unreachable; retrying", "err", err)
	}
}

// retry repeats an attempt until it succeeds, fails for good or ctx ends.
func (c *coordinator) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if !isRetriable(err) {
			return err
		}
		retry.Sleep(ctx, c.backoff)
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return fmt.Errorf("%w: %w (last attempt: %v)", ctx.Err(), client.ErrTimeout, err)
		} else if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// isRetriable accepts Kafka's retriable codes and every failure of a connection except a
// rejected certificate.
func isRetriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return err != nil && !untrusted && !errors.Is(err, kgo.ErrClientClosed)
}
