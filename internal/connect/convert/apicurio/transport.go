package apicurio

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/confine"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/security/credentials/oauth"
)

const (
	// requestTimeout bounds one request, and maxResponseBytes its response.
	requestTimeout   = 30 * time.Second
	maxResponseBytes = 16 << 20
	// A request is sent up to attempts times, with a pause that starts at firstPause and doubles.
	attempts   = 3
	firstPause = 100 * time.Millisecond
)

// Config says how to reach a registry.
type Config struct {
	// URL ends in /apis/registry/v2 or /apis/registry/v3, as API says.
	URL string
	API int
	TLS *tls.Config
	// Limits are nil unless a connector's owner has chosen the URLs.
	Limits *confine.Limits
	// With a TokenURL, the client uses OAuth's client credentials. Otherwise it uses Basic
	// authentication if there is a User.
	TokenURL, ClientID, ClientSecret, Scope string
	User, Password                          string
}

// Client is a client of one registry. It follows no redirect, so credentials go only to the
// configured URLs.
type Client struct {
	config Config
	http   *http.Client
	tokens *oauth.ClientCredentials // nil without OAuth
}

// New returns a Client. It opens no connection yet.
func New(config Config) *Client {
	c := &Client{config: config}
	c.http = config.Limits.HTTPClient(httpclient.Options{Timeout: requestTimeout, TLS: config.TLS, IdleConnections: 1, IdleTimeout: 20 * time.Second})
	if config.TokenURL != "" {
		c.tokens = &oauth.ClientCredentials{RefreshFactor: 0.8, Transport: c.http.Transport, Timeout: requestTimeout, URL: config.TokenURL,
			ClientID: config.ClientID, Secret: config.ClientSecret, Scope: config.Scope}
	}
	return c
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

var (
	// ErrNotFound means that the registry has no such schema. A 404 from anything else, such as
	// a proxy or a wrong path, is ErrRefused.
	ErrNotFound = errors.New("the registry has no such schema")
	// ErrRefused means that a request failed and would fail again. An error that a later attempt
	// may not have wraps registryclient.ErrUnavailable.
	ErrRefused = errors.New("the registry refused the request")
)

// request has a body if its method is POST.
type request struct {
	method, path string
	header       http.Header
	body         []byte
}

// call sends a request, and again if it fails. Every request of this package can be repeated safely.
func (c *Client) call(ctx context.Context, r request) (data []byte, err error) {
	for attempt := range attempts {
		if attempt > 0 {
			retry.Sleep(ctx, firstPause<<(attempt-1))
		}
		data, err = c.send(ctx, r)
		if err == nil || errors.Is(err, ErrNotFound) || errors.Is(err, ErrRefused) {
			return data, err
		}
	}
	return nil, fmt.Errorf("%w: %w", registryclient.ErrUnavailable, err)
}

func (c *Client) callJSON(ctx context.Context, r request, response any) error {
	data, err := c.call(ctx, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, response); err != nil {
		return fmt.Errorf("%w: the response is not one of Apicurio Registry: %w", ErrRefused, err)
	}
	return nil
}

func (c *Client) send(ctx context.Context, r request) ([]byte, error) {
	out, err := http.NewRequestWithContext(ctx, cmp.Or(r.method, http.MethodGet), c.config.URL+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	maps.Copy(out.Header, r.header)
	if r.body != nil {
		out.Header.Set("Content-Type", "application/json")
	}
	if err := c.authorize(out); err != nil {
		return nil, err
	}
	response, err := c.http.Do(out)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	err = errors.Join(err, response.Body.Close())
	switch {
	case err != nil:
		return nil, err
	case len(data) > maxResponseBytes:
		return nil, fmt.Errorf("%w: the response has more than %d bytes", ErrRefused, maxResponseBytes)
	case response.StatusCode != http.StatusOK:
		return nil, statusError(response.StatusCode, data)
	case strings.HasPrefix(response.Header.Get("Content-Type"), "text/html"):
		return nil, errors.New("the response is a web page; check the registry's URL and any proxy")
	}
	return data, nil
}

func (c *Client) authorize(r *http.Request) error {
	if c.tokens == nil {
		if c.config.User != "" {
			r.SetBasicAuth(c.config.User, c.config.Password)
		}
		return nil
	}
	token, err := c.tokens.Token(r.Context(), time.Now())
	if errors.Is(err, oauth.ErrRejected) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	return err
}

func statusError(status int, body []byte) error {
	var problem struct{ Name, Message, Title string }
	_ = json.Unmarshal(body, &problem) // without a body, the status says enough
	text := fmt.Sprintf("HTTP status %d: %.500s", status, cmp.Or(problem.Message, problem.Title, http.StatusText(status)))
	missing := []string{"ArtifactNotFoundException", "ContentNotFoundException", "VersionNotFoundException", "GroupNotFoundException"}
	switch {
	case status >= 500, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return errors.New(text)
	case status == http.StatusNotFound && slices.Contains(missing, problem.Name):
		return fmt.Errorf("%w: %s", ErrNotFound, text)
	}
	return fmt.Errorf("%w: %s", ErrRefused, text)
}
