package quorum

import (
	"context"
	"errors"
	"sync"
	"time"

	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Transport carries the quorum's requests to other nodes.
type Transport interface {
	// Send must not block, and requests must not wait for each other. It may call done
	// from any goroutine, late, twice or never: the quorum has its own timeouts. An error
	// for which peer.Refused is true starts an early election. A request that the node cannot
	// be sent in its peer.LowestVersion ends with peer.ErrUnsupportedVersion.
	Send(address string, req kmsg.Request, timeout time.Duration, done func(kmsg.Response, error))
	// Close ends the requests in flight.
	Close()
}

// Limits of the connections that are kept open between requests.
const (
	maxIdlePerAddress = 2 // one for fetches, one for the rest
	maxIdleAddresses  = 128
)

// peerTransport gives each request in flight a connection of its own, so that a vote
// never waits behind a fetch that the leader holds.
type peerTransport struct {
	opts   peer.Options
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu   sync.Mutex // guards idle
	idle map[string][]*peer.Client
}

func newPeerTransport(o peer.Options) *peerTransport {
	t := &peerTransport{opts: o, idle: map[string][]*peer.Client{}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

func (t *peerTransport) Send(address string, req kmsg.Request, timeout time.Duration, done func(kmsg.Response, error)) {
	t.wg.Go(func() {
		ctx, cancel := context.WithTimeout(t.ctx, timeout)
		defer cancel()
		c := t.take(address)
		resp, err := c.Do(ctx, req)
		broken := err != nil && !errors.Is(err, peer.ErrUnsupportedVersion)
		if broken || !t.keep(c) {
			c.Close()
		}
		if broken {
			// The other connections are probably broken too, and the retry should dial.
			t.closeIdle(address)
		}
		done(resp, err)
	})
}

func (t *peerTransport) take(address string) *peer.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.idle[address]
	if len(idle) == 0 {
		return peer.NewClient(address, t.opts)
	}
	t.idle[address] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

func (t *peerTransport) keep(c *peer.Client) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	idle, known := t.idle[c.Address()]
	if len(idle) >= maxIdlePerAddress || (!known && len(t.idle) >= maxIdleAddresses) {
		return false
	}
	t.idle[c.Address()] = append(idle, c)
	return true
}

func (t *peerTransport) closeIdle(address string) {
	t.mu.Lock()
	idle := t.idle[address]
	delete(t.idle, address)
	t.mu.Unlock()
	for _, c := range idle {
		c.Close()
	}
}

// Close is called after the last Send.
func (t *peerTransport) Close() {
	t.cancel()
	t.wg.Wait()
	for address := range t.idle {
		t.closeIdle(address)
	}
}
