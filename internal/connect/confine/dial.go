package confine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
)

// ErrAddress is within the Fatal error for an address that a connector with an owner may not dial.
var ErrAddress = errors.New("a connector that has an owner cannot use a Unix socket, a link-local address or a cloud's metadata service")

// metadataNetworks give the credentials of a machine to whoever asks from it. The list is read-only.
var metadataNetworks = []netip.Prefix{
	netip.MustParsePrefix("169.254.0.0/16"),         // link-local, which most clouds use
	netip.MustParsePrefix("64:ff9b::a9fe:0/112"),    // the same through NAT64
	netip.MustParsePrefix("fe80::/10"),              // link-local
	netip.MustParsePrefix("fd00:ec2::/32"),          // AWS
	netip.MustParsePrefix("fd20:ce::254/128"),       // Google Cloud
	netip.MustParsePrefix("168.63.129.16/32"),       // Azure
	netip.MustParsePrefix("100.100.100.200/32"),     // Alibaba Cloud
	netip.MustParsePrefix("192.0.0.192/32"),         // Oracle Cloud
	netip.MustParsePrefix("fd00:c1::a9fe:a9fe/128"), // Oracle Cloud
	netip.MustParsePrefix("fd00:a9fe:a9fe::1/128"),  // Akamai
	netip.MustParsePrefix("fd00:42::42/128"),        // Scaleway
}

// Dialer returns a dialer like base that refuses all but TCP, link-local addresses and those of metadata services.
// It checks each address after the name is resolved and before a packet is sent, so no DNS record evades it.
func (l *Limits) Dialer(base net.Dialer) *net.Dialer {
	if l != nil {
		base.ControlContext = func(_ context.Context, network, address string, _ syscall.RawConn) error {
			return l.checkSocket(network, address)
		}
	}
	return &base
}

func (l *Limits) checkSocket(network, address string) error {
	resolved, err := netip.ParseAddrPort(address)
	if err != nil || !strings.HasPrefix(network, "tcp") || l.forbids(resolved.Addr()) {
		return connect.Fatal(ErrAddress)
	}
	return nil
}

func (l *Limits) forbids(address netip.Addr) bool {
	address = address.Unmap().WithZone("") // No prefix contains an address with a zone.
	contains := func(network netip.Prefix) bool { return network.Contains(address) }
	return slices.ContainsFunc(metadataNetworks, contains) || slices.ContainsFunc(l.Forbidden, contains)
}

// HTTPClient is httpclient.New with Dialer. It does not ask a proxy for an address that Dialer refuses either,
// but a proxy resolves names itself.
func (l *Limits) HTTPClient(o httpclient.Options) *http.Client {
	client := httpclient.New(o)
	if l == nil {
		return client
	}
	dialer := l.Dialer(net.Dialer{Timeout: o.ConnectTimeout})
	transport := client.Transport.(*http.Transport)
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil || o.Wrap == nil {
			return conn, err
		}
		return o.Wrap(conn.(*net.TCPConn))
	}
	transport.Proxy = func(r *http.Request) (*url.URL, error) {
		if address, err := netip.ParseAddr(r.URL.Hostname()); err == nil && l.forbids(address) {
			return nil, connect.Fatal(fmt.Errorf("%s: %w", address, ErrAddress))
		}
		if o.Proxy == nil {
			return nil, nil
		}
		return o.Proxy(r)
	}
	return client
}

// WorkerProxy is http.ProxyFromEnvironment, which a connector with an owner gets only for TLS. A metadata service
// has no TLS, and the proxy would reach its own under any name that resolves to it.
func (l *Limits) WorkerProxy(r *http.Request) (*url.URL, error) {
	return l.proxyFor(r, http.ProxyFromEnvironment)
}

func (l *Limits) proxyFor(r *http.Request, workerProxy func(*http.Request) (*url.URL, error)) (*url.URL, error) {
	if l != nil && r.URL.Scheme != "https" {
		return nil, nil
	}
	return workerProxy(r)
}
