// Package httpclient builds the product's HTTP clients. No client follows a redirect, which could
// take credentials or data to another host, or turn a POST into a GET.
package httpclient

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"
)

// Options describe a client. The zero value has no timeout, uses no proxy, and opens an HTTP/1.1
// connection for each request.
type Options struct {
	// Timeout bounds a whole request of Client.Do. The others bound the TCP connect, the TLS
	// handshake and the wait for the response's headers, also for Client.Transport alone.
	Timeout, ConnectTimeout, HandshakeTimeout, HeaderTimeout time.Duration
	// IdleConnections are kept for each host, for up to IdleTimeout.
	IdleConnections int
	IdleTimeout     time.Duration
	// Proxy is nil, http.ProxyFromEnvironment or a result of http.ProxyURL.
	Proxy func(*http.Request) (*url.URL, error)
	TLS   *tls.Config
	// MaxHeaderBytes bounds the headers of a response. Zero means net/http's default.
	MaxHeaderBytes int64
	// HTTP2 offers HTTP/2 over TLS. NoCompression does not ask for compressed responses.
	HTTP2, NoCompression bool
	// LargeUploads writes 64 KiB at a time, and waits a second for a requested "100 Continue".
	LargeUploads bool
	// Wrap, if set, configures or replaces each new connection. It owns the connection, also if it fails.
	Wrap func(*net.TCPConn) (net.Conn, error)
}

// New returns a client with connections of its own.
func New(o Options) *http.Client {
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: o.ConnectTimeout}).DialContext,
		TLSHandshakeTimeout: o.HandshakeTimeout, ResponseHeaderTimeout: o.HeaderTimeout,
		DisableKeepAlives: o.IdleConnections == 0, MaxIdleConnsPerHost: o.IdleConnections, IdleConnTimeout: o.IdleTimeout,
		Proxy: o.Proxy, TLSClientConfig: o.TLS, MaxResponseHeaderBytes: o.MaxHeaderBytes,
		ForceAttemptHTTP2: o.HTTP2, DisableCompression: o.NoCompression, OnProxyConnectResponse: refusedByProxy,
	}
	if o.Wrap != nil {
		dial := transport.DialContext
		transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return o.Wrap(conn.(*net.TCPConn))
		}
	}
	if o.LargeUploads {
		transport.WriteBufferSize = 64 << 10
		transport.ExpectContinueTimeout = time.Second
	}
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: transport, Timeout: o.Timeout, CheckRedirect: noRedirect}
}

// refusedByProxy names the proxy and its status. net/http would report only the proxy's reason phrase.
func refusedByProxy(_ context.Context, proxy *url.URL, _ *http.Request, response *http.Response) error {
	if response.StatusCode == http.StatusOK {
		return nil
	}
	return fmt.Errorf("the proxy %s responded with %d %s", proxy.Host, response.StatusCode, http.StatusText(response.StatusCode))
}
