package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/openid"
)

// cluster is one Kafka cluster with its registry, its Connect workers and its users. Clusters share
// no state.
type cluster struct {
	config clusterConfig
	public publicURL
	// own is the session of every request if there is no sign-in. Otherwise sessions is set.
	own      *backend.Session
	sessions *sessions
	provider *openid.Provider // nil without OpenID Connect
	// basic is the zero value, to which all paths are open, unless the method is BASIC.
	basic httpd.Authentication
	turns turns
}

// openCluster does not wait for the cluster.
func openCluster(config clusterConfig, public publicURL) (*cluster, error) {
	// With sign-in, this session only checks the clients' properties.
	own, err := backend.Open(config.backend, backend.Login{})
	if err != nil {
		if config.name != "" {
			err = fmt.Errorf("cluster.%s.client.*: %w", config.name, err)
		}
		return nil, err
	}
	c := &cluster{config: config, public: public, own: own}
	if config.openID != nil {
		c.provider, err = openid.New(config.openID.provider)
		if err != nil {
			return nil, errors.Join(err, own.Close())
		}
		config.log.Info("users sign in by OpenID Connect", "issuer", config.openID.provider.Issuer, "redirect_uri", config.openID.provider.RedirectURL)
		c.provider.Probe(func(err error) { config.log.Warn("nobody can sign in until the provider is available", "error", err) })
	}
	if config.signIn.mechanism != "" {
		c.sessions = newSessions(config)
	}
	return c, nil
}

// close closes all clients. No request may be in progress.
func (c *cluster) close() error {
	if c.sessions != nil {
		c.sessions.close()
	}
	if c.provider != nil {
		c.provider.Close()
	}
	return c.own.Close()
}

// logFor returns the log for what a user does.
func (c *cluster) logFor(r *httpd.Request, user identity) *slog.Logger {
	log := user.describe(c.config.log).With("client", r.RemoteAddr)
	if forwarded := c.forwardedFor(r); forwarded != "" {
		log = log.With("forwarded_for", forwarded)
	}
	return log
}

// forwardedFor returns X-Forwarded-For if the console has a proxy. It is only what the client or the proxy
// claims, so it is logged beside the peer's address.
func (c *cluster) forwardedFor(r *httpd.Request) string {
	if c.public.origin == "" {
		return ""
	}
	const maxBytes = 200 // proxies append, so the end is what they wrote
	forwarded := strings.Join(r.Header.Values("X-Forwarded-For"), ", ")
	return forwarded[max(0, len(forwarded)-maxBytes):]
}

// describeChange fills in the line of a change. A query holds only names and numbers.
func (c *cluster) describeChange(r *httpd.Request) {
	r.SetDetail("cluster", c.config.name)
	r.SetDetail("forwarded_for", c.forwardedFor(r))
	r.SetDetail("query", r.URL.RawQuery)
	if topic := r.PathValue("topic"); topic != "" {
		r.Resource = "TOPIC:" + topic
	}
}

// cookie returns a cookie that scripts cannot read, and that the browser sends only to this cluster.
func (c *cluster) cookie(r *httpd.Request, name, value string) *http.Cookie {
	// The Origin, or else public.url, shows HTTPS also when a proxy in front of the console ends it. A
	// page that was opened at a plain listener would lose a Secure cookie.
	secure := r.TLS != nil || strings.HasPrefix(cmp.Or(r.Header.Get("Origin"), c.public.origin), "https:")
	cookie := &http.Cookie{Name: name, Value: value, Path: c.public.base(c.config.name) + "/", HttpOnly: true, Secure: secure, SameSite: http.SameSiteStrictMode}
	if value == "" {
		cookie.MaxAge = -1
	}
	return cookie
}

// cookieValue returns "" if the request has no such cookie.
func cookieValue(r *httpd.Request, name string) string {
	if cookie, err := r.Cookie(name); err == nil {
		return cookie.Value
	}
	return ""
}

// serve runs a handler in the session of its user.
func (c *cluster) serve(route backend.Route, r *httpd.Request) (any, error) {
	if route.Changes() {
		c.describeChange(r)
	}
	session := c.own
	if c.sessions != nil {
		found, err := c.sessions.find(r)
		if err != nil {
			return nil, err
		}
		session = found.session
	}
	if route.Streams {
		r.SetHeader("X-Accel-Buffering", "no") // nginx would hold records back
	}
	r.SetHeader(markHeader, backend.State[outcomes](session).mark())
	request := &backend.Request{Request: r, Session: session}
	switch {
	case !route.Changes():
		return c.handle(r.Context(), route, request)
	case session.ReadOnly:
		return nil, httpd.Errorf(403, "The console is in read-only mode.")
	}
	return c.change(route, request)
}

// handle calls a handler with a context that ends with parent, the session or the route's limit.
func (c *cluster) handle(parent context.Context, route backend.Route, request *backend.Request) (any, error) {
	r := request.Request
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	defer context.AfterFunc(request.Ended(), cancel)()
	if !route.Changes() {
		defer context.AfterFunc(r.Stopping(), cancel)()
	}
	ctx, stop := c.limit(ctx, route, r)
	defer stop()
	original := r.Request
	r.Request = original.WithContext(ctx)
	result, err := route.Handle(request)
	r.Request = original
	if errors.Is(err, context.Canceled) && parent.Err() == nil {
		err = httpd.Errorf(503, "The session has ended, or the console is stopping.")
	}
	return result, backend.HTTPError(err)
}

// limit ends a request after backend.Timeout, and a stream when its user is no longer accepted.
func (c *cluster) limit(ctx context.Context, route backend.Route, r *httpd.Request) (limited context.Context, stop func()) {
	switch {
	case !route.Streams:
		return context.WithTimeout(ctx, backend.Timeout)
	case !c.basic.IsOpen(r.URL):
		return c.basic.Users.Watch(ctx, r.Request)
	case c.sessions != nil:
		c.sessions.watch(ctx, keyOf(r), route)
	}
	return ctx, func() {}
}
