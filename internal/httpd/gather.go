package httpd

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// net/http writes through a buffer of 4 KiB, so a larger response takes two system calls and
// wakes the client twice. Responses of up to maxGathered bytes are therefore collected below it.
const (
	minGathered = 3 << 10
	maxGathered = 64 << 10
)

var gatherBuffers = sync.Pool{New: func() any { return new([]byte) }}

// gatherListener accepts gatherConns.
type gatherListener struct{ net.Listener }

func (l gatherListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if tcp, ok := c.(*net.TCPConn); ok {
		return &gatherConn{TCPConn: tcp}, err
	}
	return c, err
}

// gatherConn is a socket that can turn several writes into one.
type gatherConn struct {
	*net.TCPConn
	mu   sync.Mutex // TLS may write while it reads
	held *[]byte    // not nil while writes are collected
}

func (c *gatherConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return c.TCPConn.Write(p)
	}
	*c.held = append(*c.held, p...)
	return len(p), nil
}

// gather sends all that write writes at once.
func (c *gatherConn) gather(write func()) {
	held := gatherBuffers.Get().(*[]byte)
	defer gatherBuffers.Put(held)
	c.mu.Lock()
	*held = (*held)[:0]
	c.held = held
	c.mu.Unlock()
	write()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = nil
	if _, err := c.TCPConn.Write(*held); err != nil {
		_ = c.Close() // net/http has not seen the error and would serve the next request
	}
}

type gatherKey struct{}

// withGatherConn adds the socket of a connection to its context.
func withGatherConn(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return context.WithValue(ctx, gatherKey{}, c)
}

// writeWhole writes the complete body of a response. A failed write means that the client is gone.
func (r *Request) writeWhole(body []byte) {
	if len(body) >= minGathered && len(body) <= maxGathered && r.ProtoMajor == 1 {
		if c, ok := r.Context().Value(gatherKey{}).(*gatherConn); ok {
			c.gather(func() {
				if r.write(body) == nil {
					_ = http.NewResponseController(r.writer).Flush()
				}
			})
			return
		}
	}
	_ = r.write(body)
}
