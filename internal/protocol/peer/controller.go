package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrNoController is the error of a request that reached no active controller in time.
var ErrNoController = errors.New("no active controller was reached")

// Pauses between attempts. A change of the controller ends a pause at once.
const (
	firstPause   = 5 * time.Millisecond
	longestPause = 250 * time.Millisecond
)

// ControllerOptions configure a ControllerChannel.
type ControllerOptions struct {
	Options
	// Find says where the active controller is: in this process, at an address, or, with an
	// empty address, nowhere that is known.
	Find func() (address string, local bool)
	// Local serves a request in this process. It calls done exactly once. It is needed only
	// if Find can report local.
	Local func(req kmsg.Request, done func(kmsg.Response))
	// Connections is the number of requests in flight to a remote controller. With one,
	// requests arrive in order.
	Connections int
	// QueueLimit bounds the requests that wait for a connection.
	QueueLimit int
	// Versions, if not nil, is updated before the callback of each request that a remote active
	// controller has responded to.
	Versions *ControllerVersions
}

// ControllerChannel sends requests to the active controller. It retries a request after
// NOT_CONTROLLER, after a network error and when the controller changes, so the controller
// may receive a request more than once.
type ControllerChannel struct {
	options ControllerOptions
	queue   *queue

	mu      sync.Mutex
	term    context.Context    // guarded by mu; ends when the controller changes
	endTerm context.CancelFunc // guarded by mu
}

// NewControllerChannel returns a channel. It has no connection until one is needed.
func NewControllerChannel(o ControllerOptions) *ControllerChannel {
	c := &ControllerChannel{options: o}
	c.term, c.endTerm = context.WithCancel(context.Background())
	c.queue = newQueue(o.Options, o.Connections, o.QueueLimit, c.deliver)
	return c
}

// Send sends req and does not wait for the network. done runs once, on any goroutine, and
// possibly before Send returns. A controller in this process is called on the caller's
// goroutine, and is then waited for whatever the timeout.
func (c *ControllerChannel) Send(req kmsg.Request, timeout time.Duration, done func(kmsg.Response, error)) {
	p := pending{req: req, deadline: time.Now().Add(timeout), done: done}
	if _, local := c.options.Find(); !local {
		c.queue.add(p)
		return
	}
	c.options.Local(req, func(resp kmsg.Response) {
		if notController(resp) {
			c.queue.add(p)
			return
		}
		done(resp, nil)
	})
}

// ControllerChanged abandons the attempts in flight, which may wait for a node that is
// frozen, and repeats them at the controller that Find now reports.
func (c *ControllerChannel) ControllerChanged() {
	c.mu.Lock()
	end := c.endTerm
	c.term, c.endTerm = context.WithCancel(context.Background())
	c.mu.Unlock()
	end()
}

// Close fails all queued requests with ErrClosed and waits for their callbacks, so a
// callback must not call it.
func (c *ControllerChannel) Close() { c.queue.close() }

// deliver repeats req until the active controller responds or ctx ends.
func (c *ControllerChannel) deliver(ctx context.Context, l *link, req kmsg.Request) (kmsg.Response, error) {
	bound := req.GetVersion()
	var backoff retry.Backoff
	for {
		c.mu.Lock()
		term := c.term
		c.mu.Unlock()
		req.SetVersion(bound)
		resp, err := c.attempt(ctx, term, l, req)
		if err == nil && notController(resp) {
			err = kafka.ErrNotController
		}
		if err == nil || errors.Is(err, ErrUnsupportedVersion) {
			return resp, err
		}
		timer := time.NewTimer(backoff.Next(firstPause, longestPause))
		select {
		case <-timer.C:
		case <-term.Done():
			backoff = retry.Backoff{}
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoController, err)
		}
	}
}

func (c *ControllerChannel) attempt(ctx, term context.Context, l *link, req kmsg.Request) (kmsg.Response, error) {
	address, local := c.options.Find()
	if local {
		responses := make(chan kmsg.Response, 1)
		c.options.Local(req, func(resp kmsg.Response) { responses <- resp })
		select {
		case resp := <-responses:
			return resp, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if address == "" {
		return nil, errors.New("the metadata quorum has no known leader")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(term, cancel)()
	resp, err := l.do(ctx, address, req)
	if err == nil && c.options.Versions != nil && !notController(resp) {
		c.options.Versions.latest.Store(l.client.versions) // no other goroutine uses the link's client
	}
	return resp, err
}

// notController reports whether resp comes from a controller that is not the active one.
func notController(resp kmsg.Response) bool {
	var code int16
	switch r := resp.(type) {
	case *kmsg.EnvelopeResponse:
		code = r.ErrorCode
	case *kmsg.BrokerRegistrationResponse:
		code = r.ErrorCode
	case *kmsg.BrokerHeartbeatResponse:
		code = r.ErrorCode
	case *kmsg.ControllerRegistrationResponse:
		code = r.ErrorCode
	case *kmsg.AlterPartitionResponse:
		code = r.ErrorCode
	case *kmsg.AllocateProducerIDsResponse:
		code = r.ErrorCode
	case *kmsg.AssignReplicasToDirsResponse:
		code = r.ErrorCode
	case *kmsg.CreateTopicsResponse:
		if len(r.Topics) > 0 {
			code = r.Topics[0].ErrorCode
		}
	}
	return kafka.ErrorCode(code) == kafka.ErrNotController
}
