package httpstore

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"barnabas/internal/base/httpclient"
)

// NewClient returns a client that keeps a number of idle connections. A nil proxy is the environment's.
func NewClient(idle int, proxy *url.URL) *http.Client {
	return httpclient.New(ClientOptions(idle, proxy))
}

// ClientOptions are those of NewClient.
func ClientOptions(idle int, proxy *url.URL) httpclient.Options {
	choose := http.ProxyFromEnvironment
	if proxy != nil {
		choose = http.ProxyURL(proxy)
	}
	return httpclient.Options{
		ConnectTimeout: 10 * time.Second, HandshakeTimeout: 10 * time.Second, Proxy: choose,
		IdleConnections: idle, IdleTimeout: 15 * time.Second, NoCompression: true, LargeUploads: true,
		Wrap: wrapConn,
	}
}

// sendBuffer is the number of bytes that an upload without TLS reads and writes at a time.
const sendBuffer = 256 << 10

// wrapConn makes closing a connection reset it, which discards what it has not sent yet. Otherwise a
// PUT that has timed out could create its object after the caller has deleted that key.
func wrapConn(conn *net.TCPConn) (net.Conn, error) {
	if err := conn.SetLinger(0); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return bulkConn{Conn: conn}, nil
}

// bulkConn sends bodies with fewer system calls than the 32 KiB of io.Copy would take.
type bulkConn struct{ net.Conn }

func (c bulkConn) ReadFrom(r io.Reader) (int64, error) {
	size := int64(sendBuffer)
	if limited, ok := r.(*io.LimitedReader); ok {
		size = max(1, min(size, limited.N))
	}
	return io.CopyBuffer(struct{ io.Writer }{c.Conn}, r, make([]byte, size))
}
