package restproxy

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/services/access"
	"barnabas/internal/services/restproxy/backend"
)

const (
	// callerIdleTime is how long an unused session is kept.
	callerIdleTime = time.Minute
	// callerCheckInterval is how often a session that is in use looks at the result of its login.
	callerCheckInterval = 500 * time.Millisecond
)

// callerConfig is the configuration of authentication.method=KAFKA.
type callerConfig struct {
	brokers access.Brokers
	limit   int
}

// caller is the session of one set of credentials.
type caller struct {
	*session
	key         access.Key
	credentials access.Credentials
	// ended ends when the session is retired. If Kafka has rejected the credentials, that is its cause.
	ended    context.Context
	end      context.CancelCauseFunc
	handlers sync.WaitGroup

	// guarded by callers.mu
	lastUse  time.Time
	requests int
}

func (c *caller) idle() bool { return c.requests == 0 && !c.v2.HasInstances() }

// callers gives each set of credentials a session of its own, whose clients log in to Kafka with
// them. Sessions share no metadata and no consumer instances. Only credentials that a broker has
// accepted get one, and it ends with its requests and instances when a broker rejects them.
type callers struct {
	config    config
	logins    *access.Logins
	attending sync.WaitGroup

	mu    sync.Mutex
	byKey map[access.Key]*caller
}

func newCallers(c config) *callers {
	return &callers{config: c, logins: access.NewLogins(c.callers.brokers.Check()), byKey: map[access.Key]*caller{}}
}

// authenticate is Service.Authenticate. It leaves the credentials in the request.
func (cs *callers) authenticate(r *httpd.Request) error {
	credentials, err := access.CredentialsOf(r.Request)
	if err != nil {
		return err
	}
	login, err := cs.logins.Verify(r.Context(), credentials)
	if err != nil {
		return err
	}
	r.Author.Principal = login.Principal
	r.Caller = credentials
	return login.Permit(r)
}

// serve makes each of the routes run in its caller's session.
func (cs *callers) serve(routes []httpd.Route) []httpd.Route {
	routes = slices.Clone(routes)
	for i := range routes {
		routes[i].Handle = func(r *httpd.Request) (any, error) {
			if r.Caller == nil { // the path is one of authentication.skip.paths
				if err := cs.authenticate(r); err != nil {
					return nil, err
				}
			}
			c, err := cs.acquire(r.Caller.(access.Credentials))
			if err != nil {
				return nil, err
			}
			defer cs.release(c)
			ctx, cancel := context.WithCancelCause(r.Context())
			defer cancel(nil)
			defer context.AfterFunc(c.ended, func() { cancel(context.Cause(c.ended)) })()
			return handleUntilRevoked(ctx, r, c.routes[i].Handle)
		}
	}
	return routes
}

// acquire returns the session of accepted credentials, which the caller must release.
func (cs *callers) acquire(credentials access.Credentials) (c *caller, err error) {
	key := cs.logins.KeyOf(credentials)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c = cs.byKey[key]
	if c == nil {
		c, err = cs.openLocked(key, credentials)
		if err != nil {
			return nil, err
		}
	}
	c.requests++
	c.handlers.Add(1)
	return c, nil
}

func (cs *callers) release(c *caller) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.requests--
	c.lastUse = time.Now()
	c.handlers.Done()
}

func (cs *callers) openLocked(key access.Key, credentials access.Credentials) (*caller, error) {
	if len(cs.byKey) >= cs.config.callers.limit && !cs.retireOldestLocked() {
		return nil, httpd.Errorf(429, "The proxy is serving %d callers, which is authentication.callers.max.", len(cs.byKey))
	}
	mechanism, err := cs.config.callers.brokers.SASL(credentials)
	if err != nil {
		return nil, err
	}
	clients := cs.config.backend
	clients.Login = clientopt.SASL(mechanism)
	clients.Authorization = credentials.Authorization()
	s, err := openSession(cs.config, clients)
	if err != nil {
		return nil, err
	}
	c := &caller{session: s, key: key, credentials: credentials}
	c.ended, c.end = context.WithCancelCause(context.Background())
	cs.byKey[key] = c
	cs.attending.Go(func() { cs.attend(c) })
	return c, nil
}

// attend checks a session until it is retired, and closes it after its last request.
func (cs *callers) attend(c *caller) {
	ticks := time.Tick(callerCheckInterval)
	for c.ended.Err() == nil {
		select {
		case <-c.ended.Done():
		case <-ticks:
			cs.check(c)
		}
	}
	c.handlers.Wait()
	if err := c.close(); err != nil {
		cs.config.backend.Log.Warn("a caller's clients did not close cleanly", "error", err)
	}
}

// check retires a session that is unused or revoked. Streams and consumer instances work without further
// requests, and Apache Kafka's brokers leave the connections of a deleted user open.
func (cs *callers) check(c *caller) {
	cs.mu.Lock()
	idle := c.idle()
	if idle && time.Since(c.lastUse) > callerIdleTime {
		cs.retireLocked(c, nil)
	}
	cs.mu.Unlock()
	if idle {
		return
	}
	if _, err := cs.logins.Verify(c.ended, c.credentials); httpd.HasStatus(err, 401) {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		cs.retireLocked(c, err)
	}
}

// retireOldestLocked retires the idle session that was used least recently, if there is one.
func (cs *callers) retireOldestLocked() (found bool) {
	var oldest *caller
	for _, c := range cs.byKey {
		if c.idle() && (oldest == nil || c.lastUse.Before(oldest.lastUse)) {
			oldest = c
		}
	}
	if oldest != nil {
		cs.retireLocked(oldest, nil)
	}
	return oldest != nil
}

// retireLocked gives a session no further requests, and ends those in progress with cause.
func (cs *callers) retireLocked(c *caller, cause error) {
	if cs.byKey[c.key] == c {
		delete(cs.byKey, c.key)
	}
	c.end(cause)
}

// close closes all sessions. No request may be in progress.
func (cs *callers) close() {
	cs.mu.Lock()
	for _, c := range cs.byKey {
		cs.retireLocked(c, nil)
	}
	cs.mu.Unlock()
	cs.attending.Wait()
	cs.logins.Close()
}

// reachable checks that a bootstrap server accepts connections. The proxy has no login to do more.
func (cs *callers) reachable(ctx context.Context) (err error) {
	for server := range strings.SplitSeq(cs.config.backend.Admin["bootstrap.servers"], ",") {
		if _, address, named := strings.Cut(server, "://"); named {
			server = address
		}
		var conn net.Conn
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", strings.TrimSpace(server))
		if err == nil {
			return conn.Close()
		}
	}
	return err
}

// readCallers reads the keys of authentication.method=KAFKA, and takes SASL out of the clients'
// properties: each session adds its own login.
func readCallers(s *httpd.Settings, clients backend.Config) callerConfig {
	c := callerConfig{limit: int(s.Int("authentication.callers.max", 256, 1, 1<<16)), brokers: access.Brokers{
		Connection: clients.Admin, Mechanism: props.Map(clients.Admin).Text("sasl.mechanism", "SCRAM-SHA-512"), Claim: access.ReadClaim(s),
	}}
	var err error
	for _, p := range []client.Properties{clients.Admin, clients.Producer, clients.Consumer} {
		transport, isSASL := strings.CutPrefix(strings.ToUpper(strings.TrimSpace(p["security.protocol"])), "SASL_")
		switch {
		case !isSASL:
			err = errors.New("authentication.method=KAFKA needs client.security.protocol=SASL_SSL or SASL_PLAINTEXT")
		case p["sasl.jaas.config"] != "":
			err = errors.New("authentication.method=KAFKA logs in as the caller; remove sasl.jaas.config")
		case !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}, c.brokers.Mechanism):
			err = errors.New("with authentication.method=KAFKA, client.sasl.mechanism is that for passwords: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		p["security.protocol"] = transport
		delete(p, "sasl.mechanism")
	}
	s.Fail(err)
	return c
}
