package metatopic

import (
	"slices"
	"sync"
	"time"

	"barnabas/internal/protocol/peer"
)

const (
	maxIdleConnections = 32
	// maxIdleTime is far below connections.max.idle.ms, so a connection is rarely found closed.
	maxIdleTime = time.Minute
)

// pool keeps connections between requests. Its callers bound how many are in use.
type pool struct {
	options peer.Options

	mu     sync.Mutex
	idle   []idleClient // guarded by mu; the oldest first
	closed bool         // guarded by mu
}

type idleClient struct {
	*peer.Client
	since time.Time
}

func (p *pool) take(address string) *peer.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trimLocked()
	for i, c := range slices.Backward(p.idle) {
		if c.Address() == address {
			p.idle = slices.Delete(p.idle, i, i+1)
			return c.Client
		}
	}
	return peer.NewClient(address, p.options)
}

func (p *pool) put(c *peer.Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, idleClient{Client: c, since: time.Now()})
	p.trimLocked()
}

func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.trimLocked()
}

func (p *pool) trimLocked() {
	for len(p.idle) > 0 && (p.closed || len(p.idle) > maxIdleConnections || time.Since(p.idle[0].since) > maxIdleTime) {
		p.idle[0].Close()
		p.idle = p.idle[1:]
	}
}
