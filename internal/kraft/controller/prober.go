package controller

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"

	"barnabas/internal/base/progress"
	"barnabas/internal/kraft/controller/failover"
	"barnabas/internal/protocol/peer"
)

// probeTimeout bounds one probe. It decides nothing: package failover judges how long probes were unanswered.
const probeTimeout = 2 * progress.Timeout

// Prober asks brokers for a sign of life, for fast failover.
type Prober interface {
	// Probe must not block. It calls done once, from any goroutine, and gives up after a few seconds.
	// The result is Reached only if the broker's process ran after the probe arrived.
	Probe(address string, done func(failover.Result))
}

// DialProber is the Prober of a real network. It connects, closes its sending side without a byte,
// and waits for the broker to close the other. A kernel accepts connections for a frozen process,
// but only the process closes them. Brokers of either kind treat this as an ordinary disconnect and
// do not log it, whatever their security protocol.
type DialProber struct {
	dial   peer.Dialer
	clock  Clock
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex // orders running.Add before running.Wait
	running sync.WaitGroup
}

// NewDialProber returns a prober that uses dial; nil is TCP. The caller must close it.
func NewDialProber(dial peer.Dialer, clock Clock) *DialProber {
	if dial == nil {
		dial = peer.DialTCP
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &DialProber{dial: dial, clock: clock, ctx: ctx, cancel: cancel}
}

// Probe dials the address on a new goroutine. After Close every probe is inconclusive.
func (p *DialProber) Probe(address string, done func(failover.Result)) {
	p.mu.Lock()
	closed := p.ctx.Err() != nil
	if !closed {
		p.running.Go(func() { done(p.probe(address)) })
	}
	p.mu.Unlock()
	if closed {
		done(failover.Inconclusive)
	}
}

func (p *DialProber) probe(address string) failover.Result {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	defer p.clock.AfterFunc(probeTimeout, cancel)()
	conn, err := p.dial(ctx, address)
	switch {
	case err == nil:
		return awaitClose(ctx, conn)
	case peer.Refused(err):
		return failover.Refused
	}
	return failover.Inconclusive
}

// awaitClose ends a connection and reports whether the other side reacted before ctx ended.
func awaitClose(ctx context.Context, conn net.Conn) failover.Result {
	closeConn := func() { _ = conn.Close() } // nothing was written
	defer closeConn()
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok {
		return failover.Reached // a dialer that is not TCP can show no more
	}
	defer context.AfterFunc(ctx, closeConn)()
	_ = half.CloseWrite() // it fails on a connection that has ended, and the read says how
	_, err := conn.Read(make([]byte, 1))
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return failover.Reached
	}
	return failover.Inconclusive
}

// Close cancels the probes in flight and waits for them.
func (p *DialProber) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.running.Wait()
}
