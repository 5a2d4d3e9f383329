package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/openid"
)

const (
	// maxSessionsPerUser keeps one user from filling the table. The oldest session gives way.
	maxSessionsPerUser = 8
	// idleHeader has the milliseconds since the user's last action in the page that sends a request, which
	// may be only a poll. A request without it is itself an action.
	idleHeader = "Barnabas-Idle-Ms"
	// streamCheckInterval is how often a stream looks at the state of its session.
	streamCheckInterval = 500 * time.Millisecond
	// grantWait is how long a request waits for Kafka to confirm a token that a provider has just issued.
	grantWait = 2 * time.Second
)

// sessionKey is the hash of a cookie, so that the time of a lookup says nothing about cookies.
type sessionKey [sha256.Size]byte

// identity is a user with the means to log in to Kafka.
type identity struct {
	backend.Login
	// grant is nil without OpenID Connect, and credentials are empty with it.
	grant       *openid.Grant
	credentials access.Credentials
}

// current returns the credentials with which the user would log in now.
func (i identity) current(ctx context.Context) (access.Credentials, error) {
	if i.grant == nil {
		return i.credentials, nil
	}
	token, err := i.grant.Token(ctx)
	return access.Credentials{Secret: token}, err
}

// describe adds the user to a log. A provider's names may not be unique, but its subjects are.
func (i identity) describe(log *slog.Logger) *slog.Logger {
	if i.grant != nil {
		return log.With("user", i.User, "subject", i.grant.Subject)
	}
	return log.With("user", i.User)
}

type signedIn struct {
	session *backend.Session
	login   identity
	// principal is empty for a token that does not show its user.
	principal string
	started   time.Time
	lastUse   time.Time // guarded by sessions.mu
}

// sessions holds the users who have signed in. Only credentials that a broker has accepted get in.
type sessions struct {
	config     clusterConfig
	logins     *access.Logins
	stop       context.CancelFunc
	background sync.WaitGroup

	mu    sync.Mutex
	byKey map[sessionKey]*signedIn
}

func newSessions(c clusterConfig) *sessions {
	ctx, stop := context.WithCancel(context.Background())
	brokers := access.Brokers{Connection: c.backend.Client, Mechanism: c.signIn.mechanism, Claim: c.signIn.claim}
	ss := &sessions{config: c, stop: stop, byKey: map[sessionKey]*signedIn{}, logins: access.NewLogins(brokers.Check())}
	ss.background.Go(func() { ss.expire(ctx) })
	return ss
}

// cookieName includes the port, because the consoles of one host share their cookies.
func cookieName(r *httpd.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "barnabas_session" + port
}

func keyOf(r *httpd.Request) (key sessionKey) {
	if cookie, err := r.Cookie(cookieName(r)); err == nil {
		key = sha256.Sum256([]byte(cookie.Value))
	}
	return key
}

// lastAction returns when the user of a request last did something.
func lastAction(r *httpd.Request) time.Time {
	idleMs, err := strconv.ParseUint(r.Header.Get(idleHeader), 10, 40)
	if err != nil {
		return time.Now()
	}
	return time.Now().Add(-time.Duration(idleMs) * time.Millisecond)
}

// find returns the session of a request, or an error with status 401. The status is 503 while the
// user's token has expired and its provider is unavailable, and for a change that Kafka cannot confirm.
func (ss *sessions) find(r *httpd.Request) (*signedIn, error) {
	if s, found := r.Caller.(*signedIn); found {
		return s, nil
	}
	s, login, err := ss.use(r.Context(), keyOf(r), lastAction(r))
	if err != nil {
		return nil, err
	}
	r.Author.Principal = s.principal
	if s.login.grant != nil {
		r.SetDetail("user", s.login.User)
	}
	if err := login.Permit(r); err != nil {
		return nil, err
	}
	r.Caller = s
	return s, nil
}

// use records an action of a session's user, and checks its credentials. It ends a session that it refuses
// with status 401.
func (ss *sessions) use(ctx context.Context, key sessionKey, action time.Time) (*signedIn, access.Login, error) {
	s := ss.touch(key, action)
	if s == nil {
		return nil, access.Login{}, httpd.Errorf(401, "Sign in to use the console.")
	}
	login, err := ss.verify(ctx, s.login)
	if errors.Is(err, openid.ErrEnded) || httpd.HasStatus(err, 401) {
		if _, removed := ss.remove(key); removed {
			s.login.describe(ss.config.log).Info("session ended", "reason", err)
		}
		err = httpd.Errorf(401, "The sign-in has ended. Sign in again.")
	}
	return s, login, err
}

// touch returns a session, or nil if it does not exist or has expired.
func (ss *sessions) touch(key sessionKey, action time.Time) *signedIn {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byKey[key]
	if s == nil || ss.expired(s, time.Now()) {
		ss.removeLocked(key)
		return nil
	}
	if action.After(s.lastUse) {
		s.lastUse = action
	}
	return s
}

// verify keeps the token of a user valid, and asks Kafka about its credentials.
func (ss *sessions) verify(ctx context.Context, user identity) (access.Login, error) {
	credentials, err := user.current(ctx)
	switch {
	case err != nil && (ctx.Err() != nil || errors.Is(err, openid.ErrEnded)):
		return access.Login{}, err
	case err != nil:
		return access.Login{}, httpd.Errorf(503, "The sign-in provider is unavailable: %v", err)
	case user.grant == nil:
		return ss.logins.Verify(ctx, credentials)
	}
	// Kafka has never seen a refreshed token. Its provider vouches for it, so an outage does not close the pages.
	waiting, cancel := context.WithTimeout(ctx, grantWait)
	defer cancel()
	login, err := ss.logins.Verify(waiting, credentials)
	if err != nil && !httpd.HasStatus(err, 401) {
		return access.Login{Unconfirmed: true}, ctx.Err()
	}
	return login, err
}

// watch repeats use until ctx ends, because a stream makes no further request. A refusal ends the
// session, and with it the stream. A stream with an end counts as an action until then.
func (ss *sessions) watch(ctx context.Context, key sessionKey, route backend.Route) {
	ss.background.Go(func() {
		ticks := time.Tick(streamCheckInterval)
		for {
			var action time.Time
			select {
			case <-ctx.Done():
				return
			case now := <-ticks:
				if !route.Endless {
					action = now
				}
			}
			if _, _, err := ss.use(ctx, key, action); httpd.HasStatus(err, 401) {
				return
			}
		}
	})
}

func (ss *sessions) expired(s *signedIn, now time.Time) bool {
	return now.Sub(s.lastUse) > ss.config.signIn.idle || now.Sub(s.started) > ss.config.signIn.lifetime
}

// add opens a session for verified credentials, and returns the value of its cookie.
func (ss *sessions) add(login identity, principal string) (cookie string, err error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	now := time.Now()
	own := 0
	var oldest sessionKey
	for key, s := range ss.byKey {
		if ss.expired(s, now) {
			ss.removeLocked(key)
		} else if sameUser(s.login, login) {
			own++
			if own == 1 || s.lastUse.Before(ss.byKey[oldest].lastUse) {
				oldest = key
			}
		}
	}
	if own >= maxSessionsPerUser {
		ss.removeLocked(oldest)
	}
	if len(ss.byKey) >= ss.config.signIn.limit {
		return "", httpd.Errorf(429, "The console has %d sessions, which is sessions.max. Try again later.", len(ss.byKey))
	}
	session, err := backend.Open(ss.config.backend, login.Login)
	if err != nil {
		return "", err
	}
	cookie = rand.Text()
	ss.byKey[sha256.Sum256([]byte(cookie))] = &signedIn{session: session, login: login, principal: principal, started: now, lastUse: now}
	return cookie, nil
}

// remove ends a session if it exists, and returns its user.
func (ss *sessions) remove(key sessionKey) (user identity, removed bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byKey[key]
	if s == nil {
		return identity{}, false
	}
	ss.removeLocked(key)
	return s.login, true
}

func (ss *sessions) removeLocked(key sessionKey) {
	if s := ss.byKey[key]; s != nil {
		delete(ss.byKey, key)
		ss.background.Go(func() {
			if err := s.session.Close(); err != nil {
				ss.config.backend.Log.Warn("a session's clients did not close cleanly", "error", err)
			}
		})
	}
}

// expire closes the clients of expired sessions until ctx ends, and then those of all.
func (ss *sessions) expire(ctx context.Context) {
	ticker := time.NewTicker(10 * time.Second)
	defer ticker.Stop()
	for stopping := false; !stopping; {
		select {
		case <-ctx.Done():
			stopping = true
		case <-ticker.C:
		}
		ss.mu.Lock()
		for key, s := range ss.byKey {
			if stopping || ss.expired(s, time.Now()) {
				ss.removeLocked(key)
			}
		}
		ss.mu.Unlock()
	}
}

// close closes all sessions. No request may be in progress.
func (ss *sessions) close() {
	ss.stop()
	ss.background.Wait()
	ss.logins.Close()
}
