package restproxy

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/services/logincheck"
	"barnabas/internal/services/restproxy/backend"
)

const (
	// maxAuthorizationBytes keeps a login within a broker's limit for a SASL message. A broker
	// closes the connection of a longer one, and the client would try again until the check times out.
	maxAuthorizationBytes = 15 << 10
	// maxUserBytes does the same for SCRAM, whose escapes can triple a name.
	maxUserBytes = 1 << 10
)

// callerConfig is the configuration of authentication.method=KAFKA.
type callerConfig struct {
	mechanism string // for a user name and a password
	limit     int
	// lifetime is how long a login is trusted, and how long an unused session is kept.
	lifetime time.Duration
}

// callerKey is a keyed hash of credentials.
type callerKey [sha256.Size]byte

// caller is the session of one set of credentials. callers.mu guards its other fields.
type caller struct {
	*session
	verified, lastUse time.Time
	requests          int
}

func (c *caller) idle() bool { return c.requests == 0 && !c.v2.HasInstances() }

// callers gives each set of credentials a session of its own, whose clients log in to Kafka with
// them. Sessions share no metadata and no consumer instances. Only credentials that a broker has
// accepted get one.
type callers struct {
	config  config
	secret  []byte
	logins  logincheck.Checker
	closing sync.WaitGroup

	mu    sync.Mutex
	byKey map[callerKey]*caller
}

func newCallers(c config) *callers {
	return &callers{config: c, secret: []byte(rand.Text()), byKey: map[callerKey]*caller{}, logins: logincheck.Checker{
		Slots:       make(chan struct{}, logincheck.MaxLogins),
		Busy:        httpd.Errorf(503, "Too many logins are in progress; try again."),
		Unsupported: httpd.Errorf(backend.CodeNotAuthenticated, "Kafka does not accept this kind of credentials."),
		Rejected:    httpd.Errorf(backend.CodeNotAuthenticated, "Kafka has rejected the credentials."),
	}}
}

// serve makes each of the routes run in its caller's session.
func (cs *callers) serve(routes []httpd.Route) []httpd.Route {
	routes = slices.Clone(routes)
	for i := range routes {
		routes[i].Handle = func(r *httpd.Request) (any, error) {
			c, err := cs.acquire(r)
			if err != nil {
				return nil, err
			}
			defer cs.release(c)
			return c.routes[i].Handle(r)
		}
	}
	return routes
}

// authenticate is Service.Authenticate.
func (cs *callers) authenticate(r *httpd.Request) error {
	c, err := cs.acquire(r)
	if err == nil {
		cs.release(c)
	}
	return err
}

func (cs *callers) release(c *caller) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.requests--
	c.lastUse = time.Now()
}

// acquire returns the session of a request's credentials, which the caller must release.
func (cs *callers) acquire(r *httpd.Request) (*caller, error) {
	given, err := credentialsOf(r)
	if err != nil {
		return nil, err
	}
	hash := hmac.New(sha256.New, cs.secret)
	hash.Write([]byte(given.user + "\x00" + given.secret))
	key := callerKey(hash.Sum(nil))
	cs.mu.Lock()
	if c := cs.byKey[key]; c != nil && time.Since(c.verified) < cs.config.callers.lifetime {
		defer cs.mu.Unlock()
		c.requests++
		return c, nil
	}
	cs.mu.Unlock()

	clients := cs.config.backend
	mechanism, err := cs.mechanism(given)
	if err != nil {
		return nil, err
	}
	clients.Login = clientopt.SASL(mechanism)
	newAdmin := func() (*client.Admin, error) { return cloudclient.NewAdmin(clients.Admin, clients.Options()...) }
	if err := cs.logins.Check(r.Context(), newAdmin); err != nil {
		return nil, err
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.byKey[key]
	if c == nil {
		if len(cs.byKey) >= cs.config.callers.limit && !cs.evictOldest() {
			return nil, httpd.Errorf(429, "The proxy is serving %d callers, which is authentication.callers.max.", len(cs.byKey))
		}
		s, err := openSession(cs.config, clients)
		if err != nil {
			return nil, err
		}
		c = &caller{session: s}
		cs.byKey[key] = c
	}
	c.verified = time.Now()
	c.requests++
	return c, nil
}

// credentials are a user and a password, or a token without a user.
type credentials struct{ user, secret string }

// credentialsOf decodes the Authorization header, which has many spellings for the same credentials.
func credentialsOf(r *httpd.Request) (credentials, error) {
	header := r.Header.Get("Authorization")
	if len(header) > maxAuthorizationBytes {
		return credentials{}, httpd.Errorf(backend.CodeNotAuthenticated, "The Authorization header is longer than %d bytes.", maxAuthorizationBytes)
	}
	// Control characters separate the fields of PLAIN and OAUTHBEARER.
	usable := func(s string) bool { return s != "" && !strings.ContainsFunc(s, func(c rune) bool { return c < ' ' }) }
	if user, password, _ := r.BasicAuth(); usable(user) && usable(password) && len(user) <= maxUserBytes {
		return credentials{user: user, secret: password}, nil
	}
	if scheme, token, _ := strings.Cut(header, " "); strings.EqualFold(scheme, "Bearer") && usable(token) {
		return credentials{secret: strings.TrimSpace(token)}, nil
	}
	return credentials{}, httpd.Errorf(backend.CodeNotAuthenticated, "The request needs the credentials of a Kafka user: HTTP Basic or a Bearer token.")
}

// mechanism turns credentials into a SASL login.
func (cs *callers) mechanism(c credentials) (sasl.Mechanism, error) {
	if c.user == "" {
		return oauth.Auth{Token: c.secret}.AsMechanism(), nil
	}
	return login.New(cs.config.callers.mechanism, nil, props.Map{"username": c.user, "password": c.secret})
}

// evictOldest closes the idle session that was used least recently. The caller holds mu.
func (cs *callers) evictOldest() (found bool) {
	var oldest callerKey
	for key, c := range cs.byKey {
		if c.idle() && (!found || c.lastUse.Before(cs.byKey[oldest].lastUse)) {
			oldest = key
			found = true
		}
	}
	if found {
		cs.evict(oldest)
	}
	return found
}

// evict closes a session in the background. The caller holds mu.
func (cs *callers) evict(key callerKey) {
	c := cs.byKey[key]
	delete(cs.byKey, key)
	cs.closing.Go(func() {
		if err := c.close(); err != nil {
			cs.config.backend.Log.Warn("a caller's clients did not close cleanly", "error", err)
		}
	})
}

// expire closes unused sessions until ctx ends.
func (cs *callers) expire(ctx context.Context) {
	lifetime := cs.config.callers.lifetime
	ticker := time.NewTicker(max(lifetime/2, time.Second))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		cs.mu.Lock()
		for key, c := range cs.byKey {
			if c.idle() && time.Since(c.lastUse) > lifetime {
				cs.evict(key)
			}
		}
		cs.mu.Unlock()
	}
}

// close closes all sessions. No request may be in progress, and expire must have returned.
func (cs *callers) close() {
	cs.mu.Lock()
	for key := range cs.byKey {
		cs.evict(key)
	}
	cs.mu.Unlock()
	cs.closing.Wait()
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
	c := callerConfig{mechanism: props.Map(clients.Admin).Text("sasl.mechanism", "SCRAM-SHA-512"),
		limit: int(s.Int("authentication.callers.max", 256, 1, 1<<16)), lifetime: s.Millis("authentication.cache.ms", time.Minute)}
	var err error
	for _, p := range []client.Properties{clients.Admin, clients.Producer, clients.Consumer} {
		transport, isSASL := strings.CutPrefix(strings.ToUpper(strings.TrimSpace(p["security.protocol"])), "SASL_")
		switch {
		case !isSASL:
			err = errors.New("authentication.method=KAFKA needs client.security.protocol=SASL_SSL or SASL_PLAINTEXT")
		case p["sasl.jaas.config"] != "":
			err = errors.New("authentication.method=KAFKA logs in as the caller; remove sasl.jaas.config")
		case !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}, c.mechanism):
			err = errors.New("with authentication.method=KAFKA, client.sasl.mechanism is that for passwords: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		p["security.protocol"] = transport
		delete(p, "sasl.mechanism")
	}
	s.Fail(err)
	return c
}
