package confine

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
)

// The check is called as a dialer would call it, so nothing is sent to these addresses.
func TestAnOwnerDialsNoMetadataService(t *testing.T) {
	check := new(Limits).Dialer(net.Dialer{}).ControlContext
	for _, host := range []string{
		"169.254.169.254", "169.254.170.2", "::ffff:169.254.169.254", "64:ff9b::169.254.169.254", "fe80::1", "fe80::1%eth0",
		"fd00:ec2::254", "fd00:ec2::23", "fd20:ce::254", "168.63.129.16", "100.100.100.200", "192.0.0.192",
		"fd00:c1::a9fe:a9fe", "fd00:a9fe:a9fe::1", "fd00:42::42", "unresolved.invalid",
	} {
		if err := check(t.Context(), "tcp", net.JoinHostPort(host, "80"), nil); !errors.Is(err, ErrAddress) || !connect.IsFatal(err) {
			t.Errorf("%s: %v", host, err)
		}
	}
	for _, host := range []string{"127.0.0.1", "::1", "10.0.0.1", "169.253.255.255", "169.255.0.0", "100.100.100.201", "fd00:1::1", "64:ff9b::10.0.0.1"} {
		if err := check(t.Context(), "tcp6", net.JoinHostPort(host, "80"), nil); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
	if err := check(t.Context(), "unix", "10.0.0.1:80", nil); !errors.Is(err, ErrAddress) {
		t.Errorf("a Unix socket with the name of an address: %v", err)
	}
	if (*Limits)(nil).Dialer(net.Dialer{}).ControlContext != nil {
		t.Error("a connector without an owner is checked")
	}
}

func TestAnHTTPClientChecksTheResolvedAddress(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	wrapped := 0
	get := func(limits *Limits) error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost:"+port, nil)
		if err != nil {
			return err
		}
		response, err := limits.HTTPClient(httpclient.Options{Wrap: func(conn *net.TCPConn) (net.Conn, error) {
			wrapped++
			return conn, nil
		}}).Do(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	if err := get(&Limits{Forbidden: loopback}); !errors.Is(err, ErrAddress) || wrapped != 0 {
		t.Errorf("a forbidden address: %v, after %d connections", err, wrapped)
	}
	if err := get(new(Limits)); err != nil || wrapped != 1 {
		t.Errorf("an allowed address: %v, after %d connections", err, wrapped)
	}
}

// Only the choice of the proxy is called, so nothing is sent.
func TestNoProxyIsAskedForAMetadataService(t *testing.T) {
	proxy := http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.invalid"})
	to := func(scheme, host string) *http.Request {
		return &http.Request{URL: &url.URL{Scheme: scheme, Host: host}}
	}
	owned := new(Limits)
	choose := owned.HTTPClient(httpclient.Options{Proxy: proxy}).Transport.(*http.Transport).Proxy
	if _, err := choose(to("http", "169.254.169.254")); !errors.Is(err, ErrAddress) {
		t.Errorf("a link-local address: %v", err)
	}
	if got, err := choose(to("http", "10.0.0.1")); got == nil || err != nil {
		t.Errorf("another address: %v, %v", got, err)
	}
	for _, c := range []struct {
		limits *Limits
		scheme string
		want   bool
	}{{limits: owned, scheme: "http"}, {limits: owned, scheme: "https", want: true}, {scheme: "http", want: true}} {
		if got, err := c.limits.proxyFor(to(c.scheme, "store.invalid"), proxy); (got != nil) != c.want || err != nil {
			t.Errorf("the worker's proxy for %+v: %v, %v", c, got, err)
		}
	}
}
