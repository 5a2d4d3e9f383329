package rig

import (
	"errors"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"sync"
)

// HTTPFault is what a proxy does to a request.
type HTTPFault int

// The faults of an HTTP proxy. Those that hang end when their rule is removed.
const (
	_            HTTPFault = iota
	HangRequest            // forwards the request late, if its client still waits
	HangResponse           // forwards the request, and returns the response late
	Unavailable            // responds with 503
	Forbidden              // responds with 403
	DropRequest            // closes the connection instead of forwarding the request
	DropResponse           // forwards the request, and closes the connection instead of responding
	CutResponse            // closes the connection within the body of the response
)

// HTTPRule disturbs a share of the requests of some hosts, each with one of the faults.
type HTTPRule struct {
	From   []int
	Share  float64
	Faults []HTTPFault

	removed  chan struct{}
	requests int // guarded by HTTPProxy.mu; how many the rule has disturbed
}

// HTTPProxy forwards the requests of all hosts to a server. It keeps the Host header, so
// signatures stay valid.
type HTTPProxy struct {
	// URL is where hosts reach the proxy.
	URL string

	target    *url.URL
	transport *http.Transport
	server    *http.Server
	served    chan error

	mu    sync.Mutex
	rng   *rand.Rand  // guarded by mu
	rules []*HTTPRule // guarded by mu
}

// NewHTTPProxy starts a proxy on host 0 for a server on that host's loopback. It needs a Router.
func NewHTTPProxy(target string, seed uint64) (*HTTPProxy, error) {
	parsed, err := url.Parse(target)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", Address(0, 0)+":0")
	if err != nil {
		return nil, err
	}
	p := &HTTPProxy{URL: "http://" + listener.Addr().String(), target: parsed, served: make(chan error, 1), rng: rand.New(rand.NewPCG(seed, 3)),
		transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}}
	p.server = &http.Server{Handler: http.HandlerFunc(p.serve)}
	go func() { p.served <- p.server.Serve(listener) }()
	return p, nil
}

// Close ends all connections.
func (p *HTTPProxy) Close() error {
	err := p.server.Close()
	if served := <-p.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	p.transport.CloseIdleConnections()
	return err
}

// Add applies a rule until remove is called, which returns the number of disturbed requests.
func (p *HTTPProxy) Add(rule HTTPRule) (remove func() int) {
	rule.removed = make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rules = append(p.rules, &rule)
	return func() int {
		close(rule.removed)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.rules = slices.DeleteFunc(p.rules, func(other *HTTPRule) bool { return other == &rule })
		return rule.requests
	}
}

// httpAction is what the rules do to one request. The zero value forwards it.
type httpAction struct {
	fault   HTTPFault
	removed <-chan struct{}
	kept    float64 // the share of the body before a cut
}

func (p *HTTPProxy) judge(r *http.Request) httpAction {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return httpAction{}
	}
	host := int(from.Addr().As4()[3]) - addressOffset
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, rule := range p.rules {
		if slices.Contains(rule.From, host) && p.rng.Float64() < rule.Share {
			rule.requests++
			return httpAction{fault: rule.Faults[p.rng.IntN(len(rule.Faults))], removed: rule.removed, kept: p.rng.Float64()}
		}
	}
	return httpAction{}
}

func (a httpAction) hang(r *http.Request) {
	select {
	case <-a.removed:
	case <-r.Context().Done():
	}
}

// serve closes a connection by the panic that net/http provides for it.
func (p *HTTPProxy) serve(w http.ResponseWriter, r *http.Request) {
	v := p.judge(r)
	switch v.fault {
	case HangRequest:
		v.hang(r)
	case Unavailable:
		http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
		return
	case Forbidden:
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		return
	case DropRequest:
		panic(http.ErrAbortHandler)
	}
	forwarder := &httputil.ReverseProxy{
		Transport:      p.transport,
		FlushInterval:  -1,
		ErrorLog:       log.New(io.Discard, "", 0),
		ErrorHandler:   func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		ModifyResponse: v.disturbResponse,
		Rewrite: func(forwarded *httputil.ProxyRequest) {
			forwarded.SetURL(p.target)
			forwarded.Out.Host = r.Host
		},
	}
	forwarder.ServeHTTP(w, r)
}

func (a httpAction) disturbResponse(resp *http.Response) error {
	switch {
	case a.fault == HangResponse:
		a.hang(resp.Request)
	case a.fault == CutResponse && resp.ContentLength > 0:
		resp.Body = &cutBody{ReadCloser: resp.Body, left: int(a.kept * float64(resp.ContentLength))}
	case a.fault == CutResponse, a.fault == DropResponse:
		return io.ErrUnexpectedEOF
	}
	return nil
}

// cutBody fails after some bytes.
type cutBody struct {
	io.ReadCloser
	left int
}

func (b *cutBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := b.ReadCloser.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}
