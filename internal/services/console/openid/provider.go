package openid

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"barnabas/internal/base/httpclient"
)

const (
	// requestTimeout bounds a request to the provider, and maxResponseBytes its response.
	requestTimeout   = 10 * time.Second
	maxResponseBytes = 1 << 20
)

// Config describes the console as a client of a provider.
type Config struct {
	Issuer, ClientID string
	// ClientSecret is empty for a public client.
	ClientSecret string
	RedirectURL  string
	// Scopes need not include openid.
	Scopes []string
	// Audience and Resource (RFC 8707), if set, say for whom the access token is meant.
	Audience, Resource string
	// TLS may be nil for the system's authorities.
	TLS *tls.Config
	// Now may be nil for time.Now.
	Now func() time.Time
}

// Provider is an OpenID Connect provider. It is safe for concurrent use.
type Provider struct {
	config    Config
	http      *http.Client
	pending   *pendingCodec
	endpoints atomic.Pointer[endpoints] // nil until discovery has succeeded

	closed     context.Context
	close      context.CancelFunc
	background sync.WaitGroup
}

// endpoints is the result of discovery.
type endpoints struct {
	oauth    oauth2.Config
	verifier *oidc.IDTokenVerifier
	// revocation is empty if the provider has no such endpoint.
	revocation string
	// namesIssuer is true if each callback has the parameter iss (RFC 9207).
	namesIssuer bool
}

// New returns a Provider. It sends no request, so the provider may be down.
func New(c Config) (*Provider, error) {
	if c.Now == nil {
		c.Now = time.Now
	}
	if !slices.Contains(c.Scopes, oidc.ScopeOpenID) {
		c.Scopes = append([]string{oidc.ScopeOpenID}, c.Scopes...)
	}
	pending, err := newPendingCodec()
	if err != nil {
		return nil, err
	}
	p := &Provider{config: c, pending: pending, http: httpclient.New(httpclient.Options{
		Timeout: requestTimeout, TLS: c.TLS, Proxy: http.ProxyFromEnvironment, MaxHeaderBytes: 64 << 10,
	})}
	p.http.Transport = limitResponses{p.http.Transport}
	p.closed, p.close = context.WithCancel(context.Background())
	return p, nil
}

// Close ends the requests that run in the background. No other call may be in progress or follow.
func (p *Provider) Close() {
	p.close()
	p.background.Wait()
}

// limitResponses bounds the bodies that go-oidc reads whole.
type limitResponses struct{ next http.RoundTripper }

func (l limitResponses) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}

// IsProtected reports whether tokens that are sent to a URL cannot be read on the network: it uses
// HTTPS, or HTTP on this machine.
func IsProtected(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return false
	}
	address, _ := netip.ParseAddr(u.Hostname()) // a name is no loopback address
	return u.Scheme == "https" || (u.Scheme == "http" && (address.IsLoopback() || u.Hostname() == "localhost"))
}

// Probe runs discovery in the background, and passes report the error if it fails.
func (p *Provider) Probe(report func(error)) {
	p.background.Go(func() {
		if _, err := p.discover(p.closed); err != nil && p.closed.Err() == nil {
			report(err)
		}
	})
}

// discover reads the provider's metadata, unless an earlier call has done so.
func (p *Provider) discover(ctx context.Context) (*endpoints, error) {
	if known := p.endpoints.Load(); known != nil {
		return known, nil
	}
	provider, err := oidc.NewProvider(oidc.ClientContext(ctx, p.http), p.config.Issuer)
	var metadata struct {
		Keys        string   `json:"jwks_uri"`
		Revocation  string   `json:"revocation_endpoint"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
		NamesIssuer bool     `json:"authorization_response_iss_parameter_supported"`
	}
	if err == nil {
		err = provider.Claims(&metadata)
	}
	if err != nil {
		return nil, fmt.Errorf("the provider's metadata cannot be read: %.400s", err.Error())
	}
	endpoint := provider.Endpoint()
	urls := []string{endpoint.AuthURL, endpoint.TokenURL, metadata.Keys}
	if metadata.Revocation != "" {
		urls = append(urls, metadata.Revocation)
	}
	for _, u := range urls {
		if !IsProtected(u) {
			return nil, fmt.Errorf("the provider's metadata names the endpoint %.200q, which is not an https URL", u)
		}
	}
	// Without a style, x/oauth2 would send a refused code or refresh token a second time.
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	onlyPost := slices.Contains(metadata.AuthMethods, "client_secret_post") && !slices.Contains(metadata.AuthMethods, "client_secret_basic")
	if p.config.ClientSecret == "" || onlyPost {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	p.endpoints.CompareAndSwap(nil, &endpoints{
		oauth: oauth2.Config{ClientID: p.config.ClientID, ClientSecret: p.config.ClientSecret, Endpoint: endpoint,
			RedirectURL: p.config.RedirectURL, Scopes: p.config.Scopes},
		verifier:    provider.Verifier(&oidc.Config{ClientID: p.config.ClientID, Now: p.config.Now}),
		revocation:  metadata.Revocation,
		namesIssuer: metadata.NamesIssuer,
	})
	return p.endpoints.Load(), nil
}

// describe returns an error of the token endpoint as text. Some providers quote what they refuse,
// so the secrets of the request are taken out (invariant 3).
func (p *Provider) describe(err error, secret string) string {
	text := err.Error()
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		text = strings.TrimSpace(fmt.Sprintf("status %d %s %s", refusal.Response.StatusCode, refusal.ErrorCode, refusal.ErrorDescription))
	}
	for _, hidden := range []string{secret, p.config.ClientSecret} {
		if hidden != "" {
			text = strings.ReplaceAll(text, hidden, "[hidden]")
		}
	}
	return fmt.Sprintf("%.400s", text)
}
