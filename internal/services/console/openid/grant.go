package openid

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

const (
	// assumedLifetime is that of a token whose expiry is not known.
	assumedLifetime = 5 * time.Minute
	// maxRefreshWait is how long callers wait for a refresh, counted from its start, before they use the
	// old token. If the old token expires within this time, they wait until the refresh has ended.
	maxRefreshWait = 2 * time.Second
	// retryPause follows a refresh that failed without a refusal.
	retryPause = 5 * time.Second
)

// ErrEnded is wrapped by the error of a grant that will never have a token again.
var ErrEnded = errors.New("the sign-in has ended")

// Grant holds the tokens of a user. It is safe for concurrent use.
type Grant struct {
	// Subject identifies the user at the provider. Name is for display, and may not be unique.
	Subject, Name string
	provider      *Provider

	mu sync.Mutex
	// guarded by mu
	accessToken, refreshToken string
	refreshAt, expires        time.Time
	refreshing                *refresh // nil unless one is in progress
	failure                   error    // of the last refresh
	ended                     error
}

type refresh struct {
	done chan struct{}
	// prompt ends with done, or after maxRefreshWait.
	prompt context.Context
}

// Refreshable reports whether the grant can outlive its access token.
func (g *Grant) Refreshable() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refreshToken != ""
}

// Token returns a valid access token. In the last quarter of its lifetime it is refreshed, which is
// before a Kafka client authenticates again. An error that does not wrap ErrEnded may pass.
func (g *Grant) Token(ctx context.Context) (string, error) {
	select {
	case <-g.refreshIfDue():
	case <-ctx.Done():
		return "", ctx.Err()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.ended != nil:
		return "", g.ended
	case g.provider.config.Now().Before(g.expires):
		return g.accessToken, nil
	case g.refreshToken == "":
		return "", fmt.Errorf("%w: the access token has expired, and the provider has sent no refresh token", ErrEnded)
	}
	return "", cmp.Or(g.failure, errors.New("the access token has expired before it was refreshed"))
}

// refreshIfDue returns a channel that is closed when the caller should stop waiting for a new token.
func (g *Grant) refreshIfDue() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.provider.config.Now()
	if g.refreshing == nil && g.ended == nil && g.refreshToken != "" && !now.Before(g.refreshAt) {
		g.startRefreshLocked()
	}
	switch {
	case g.refreshing == nil:
		ready := make(chan struct{})
		close(ready)
		return ready
	case g.expires.Sub(now) > maxRefreshWait:
		return g.refreshing.prompt.Done()
	}
	return g.refreshing.done
}

func (g *Grant) startRefreshLocked() {
	prompt, endPrompt := context.WithTimeout(context.Background(), maxRefreshWait)
	r := &refresh{done: make(chan struct{}), prompt: prompt}
	g.refreshing = r
	refreshToken := g.refreshToken
	g.provider.background.Go(func() {
		defer endPrompt()
		defer close(r.done)
		requested := g.provider.config.Now()
		token, err := g.requestRefresh(refreshToken)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.refreshing = nil
		g.failure = err
		switch {
		case err == nil:
			g.storeLocked(token, requested)
		case errors.Is(err, ErrEnded):
			g.ended = err
		default:
			if token != nil && token.RefreshToken != "" { // The old one may be used up.
				g.refreshToken = token.RefreshToken
			}
			g.refreshAt = g.provider.config.Now().Add(retryPause)
		}
	})
}

// requestRefresh returns both tokens and an error if the provider's keys cannot be read. The access
// token must not be used then.
func (g *Grant) requestRefresh(refreshToken string) (*oauth2.Token, error) {
	p := g.provider
	ctx := oidc.ClientContext(p.closed, p.http)
	token, err := p.refresh(ctx, refreshToken)
	switch {
	case isRefusal(err):
		return nil, fmt.Errorf("%w: the provider has refused to refresh the access token: %s", ErrEnded, p.describe(err, refreshToken))
	case err != nil:
		return nil, fmt.Errorf("the access token could not be refreshed: %s", p.describe(err, refreshToken))
	}
	if raw, _ := token.Extra("id_token").(string); raw == "" {
		return token, nil // a refresh need not bring an ID token
	}
	switch id, _, err := p.verifyIDToken(ctx, token); {
	case errors.Is(err, errKeysUnavailable):
		return token, fmt.Errorf("after a refresh, %w", err)
	case err != nil:
		return nil, fmt.Errorf("%w: after a refresh, %w", ErrEnded, err)
	case id.Subject != g.Subject:
		return nil, fmt.Errorf("%w: a refresh has returned the tokens of another user", ErrEnded)
	}
	return token, nil
}

// refresh names the scopes of the sign-in, from which Entra ID takes the API. If a provider refuses
// them, as Salesforce does and one may that has granted fewer, it asks again without them.
func (p *Provider) refresh(ctx context.Context, refreshToken string) (*oauth2.Token, error) {
	// This is the package for client credentials, because oauth2.Config cannot add parameters to a refresh.
	endpoint := p.endpoints.Load().oauth.Endpoint
	request := clientcredentials.Config{ClientID: p.config.ClientID, ClientSecret: p.config.ClientSecret, TokenURL: endpoint.TokenURL, AuthStyle: endpoint.AuthStyle,
		Scopes: p.config.Scopes, EndpointParams: url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}}
	if p.config.Resource != "" {
		request.EndpointParams.Set("resource", p.config.Resource)
	}
	token, err := request.Token(ctx)
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || (refusal.ErrorCode != "invalid_scope" && refusal.ErrorCode != "invalid_request") {
		return token, err
	}
	request.Scopes = nil
	token, err = request.Token(ctx)
	if isRefusal(err) {
		return nil, refusal // The second one may only be about the missing scopes.
	}
	return token, err
}

// isRefusal tells the provider's decision from its being unavailable or overloaded.
func isRefusal(err error) bool {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || refusal.ErrorCode == "temporarily_unavailable" || refusal.ErrorCode == "server_error" {
		return false
	}
	status := refusal.Response.StatusCode
	return status == http.StatusBadRequest || status == http.StatusUnauthorized ||
		(refusal.ErrorCode != "" && status < 500 && status != http.StatusTooManyRequests)
}

// storeLocked prefers expires_in to the claim exp, because it does not depend on the provider's clock.
func (g *Grant) storeLocked(token *oauth2.Token, requested time.Time) {
	lifetime := assumedLifetime
	if !token.Expiry.IsZero() {
		lifetime = time.Until(token.Expiry) // x/oauth2 has just added expires_in to the real time
	} else if claims, _ := PeekClaims(token.AccessToken); claims.Expiry != nil {
		lifetime = claims.Expiry.Time().Sub(requested)
	}
	g.accessToken = token.AccessToken
	g.refreshToken = cmp.Or(token.RefreshToken, g.refreshToken)
	g.expires = requested.Add(lifetime)
	g.refreshAt = requested.Add(max(lifetime/4*3, time.Second))
}

// Revoke ends the grant, and asks the provider to invalidate its tokens if it offers that (RFC 7009).
func (g *Grant) Revoke(ctx context.Context) error {
	g.mu.Lock()
	g.ended = fmt.Errorf("%w: the user has signed out", ErrEnded)
	running := g.refreshing
	g.mu.Unlock()
	if running != nil { // it may bring another refresh token
		select {
		case <-running.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	g.mu.Lock()
	token := cmp.Or(g.refreshToken, g.accessToken)
	g.mu.Unlock()
	return g.provider.revoke(ctx, token)
}

func (p *Provider) revoke(ctx context.Context, token string) error {
	e := p.endpoints.Load()
	if e.revocation == "" {
		return nil
	}
	form := url.Values{"token": {token}}
	inHeader := e.oauth.Endpoint.AuthStyle == oauth2.AuthStyleInHeader
	if !inHeader {
		form.Set("client_id", p.config.ClientID)
		if p.config.ClientSecret != "" {
			form.Set("client_secret", p.config.ClientSecret)
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.revocation, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if inHeader {
		request.SetBasicAuth(url.QueryEscape(p.config.ClientID), url.QueryEscape(p.config.ClientSecret))
	}
	response, err := p.http.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode >= 300 {
		err = fmt.Errorf("the revocation endpoint has responded with status %d", response.StatusCode)
	}
	return errors.Join(err, response.Body.Close())
}
