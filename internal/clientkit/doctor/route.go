package doctor

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

// addressRoute sends requests to one address. Each has the exam's timeout.
type addressRoute struct {
	exam *exam
	opts []kgo.Opt

	mu     sync.Mutex
	client *kgo.Client // guarded by mu; nil until a request needs it
}

// connect returns a route to one address. It has the user's credentials, or if anonymous none.
func (e *exam) connect(address string, anonymous bool) kmsg.Requestor {
	var opts []kgo.Opt
	if !anonymous {
		opts = slices.Clone(e.engine.Opts())
	}
	return &addressRoute{exam: e, opts: append(opts, kgo.SeedBrokers(address))}
}

// Request implements kmsg.Requestor.
func (r *addressRoute) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	client, err := r.open()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.exam.Timeout)
	defer cancel()
	resp, err := client.SeedBrokers()[0].Request(ctx, req)
	if ctx.Err() != nil {
		r.abandon(client)
	}
	return resp, adminconn.Unsupported(req, err)
}

// open returns the current client, which the exam closes at its end.
func (r *addressRoute) open() (*kgo.Client, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.client != nil {
		return r.client, nil
	}
	client, err := kgo.NewClient(r.opts...)
	if err != nil {
		return nil, err
	}
	r.client = client
	r.exam.mu.Lock()
	defer r.exam.mu.Unlock()
	r.exam.clients = append(r.exam.clients, client)
	return client, nil
}

// abandon gives later requests another client. A broker serves a connection in order, so on this one they
// could wait behind the request that has timed out, or fail with it.
func (r *addressRoute) abandon(client *kgo.Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.client == client {
		r.client = nil
	}
}
