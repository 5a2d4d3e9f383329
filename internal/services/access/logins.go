package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"

	"barnabas/internal/httpd"
)

const (
	// A request starts a new check of a result that is older than recheckAge, and waits for it from maxLoginAge on.
	recheckAge  = 2 * time.Second
	maxLoginAge = 4 * time.Second
	// recheckWait is how long a repeated check may take before its caller counts as unconfirmed.
	recheckWait = 3 * time.Second
	// maxOutage is how long a caller can go on without Kafka's confirmation.
	maxOutage = time.Hour
	// checkTimeout bounds a check, including its wait for a slot.
	checkTimeout = 10 * time.Second
	// maxChecks bounds the first checks in progress, and separately the repeated ones.
	maxChecks = 16
	// maxLogins bounds the results that are kept.
	maxLogins = 10_000
)

// Check asks Kafka about credentials. An error with status 401 rejects them, and any other says nothing about them.
type Check func(context.Context, Credentials) (Login, error)

// Key is a keyed hash of credentials.
type Key [sha256.Size]byte

// Logins remembers which credentials Kafka has accepted, and asks again while they are in use.
// It is safe for concurrent use.
type Logins struct {
	check  Check
	secret string
	// Failed logins fill only firstSlots, so they cannot keep a revoked caller alive.
	firstSlots, repeatSlots chan struct{}
	stopping                context.Context
	stop                    context.CancelFunc
	checks                  sync.WaitGroup

	mu       sync.Mutex
	accepted map[Key]*accepted
	running  map[Key]*attempt
	// responded is when Kafka last accepted or rejected any credentials.
	responded time.Time
}

// accepted is the last good result of some credentials.
type accepted struct {
	login Login
	// confirmed is when the check that gave the result began.
	confirmed time.Time
	// at is the same or, for an unconfirmed login, when the last check gave up.
	at time.Time
	// revoked is true if Kafka has since rejected the credentials. Their checks still count as repeated
	// ones, so that a stream that missed the rejection does not wait behind failed logins.
	revoked bool
}

// attempt is a check in progress. Its result may be read once done is closed.
type attempt struct {
	began time.Time
	done  chan struct{}
	login Login
	err   error
}

// NewLogins returns Logins without results. The caller must close it.
func NewLogins(check Check) *Logins {
	stopping, stop := context.WithCancel(context.Background())
	return &Logins{
		check: check, secret: rand.Text(), stopping: stopping, stop: stop,
		firstSlots: make(chan struct{}, maxChecks), repeatSlots: make(chan struct{}, maxChecks),
		accepted: map[Key]*accepted{}, running: map[Key]*attempt{},
	}
}

// Close ends the checks in progress. No call of Verify may follow.
func (l *Logins) Close() {
	l.stop()
	l.checks.Wait()
}

// KeyOf returns the key under which a service may keep what belongs to credentials.
func (l *Logins) KeyOf(c Credentials) Key {
	text := make([]byte, 0, 256)
	text = append(text, l.secret...)
	text = append(text, c.User...)
	text = append(text, 0)
	text = append(text, c.Secret...)
	return sha256.Sum256(text)
}

// Verify returns the login of credentials. The error has status 401 if Kafka rejects them, and 503 if
// it has never accepted them and cannot be asked.
func (l *Logins) Verify(ctx context.Context, c Credentials) (Login, error) {
	last, known, check := l.lookUp(c)
	if known && time.Since(last.at) < maxLoginAge {
		return last.login, nil
	}
	var tooSlow <-chan time.Time
	if known {
		tooSlow = time.After(recheckWait - time.Since(check.began))
	}
	for {
		select {
		case <-check.done:
			return check.login, check.err
		case <-ctx.Done():
			return Login{}, ctx.Err()
		case <-tooSlow:
		}
		l.mu.Lock()
		excused := l.isOutageLocked(&last, check)
		l.mu.Unlock()
		if excused {
			last.login.Unconfirmed = true
			return last.login, nil
		}
	}
}

// isOutageLocked reports whether a caller may go on although its check has no result. A check that
// only waits behind others is no excuse, or a flood of logins would keep a deleted user reading.
func (l *Logins) isOutageLocked(last *accepted, check *attempt) bool {
	return !l.responded.After(check.began) && time.Since(last.confirmed) < maxOutage
}

// lookUp returns the last good result of credentials and, unless that is recent, a check in progress.
func (l *Logins) lookUp(c Credentials) (last accepted, known bool, check *attempt) {
	key := l.KeyOf(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	slots := l.firstSlots
	if found := l.accepted[key]; found != nil {
		last = *found
		known = !found.revoked
		slots = l.repeatSlots
	}
	if known && time.Since(last.at) < recheckAge {
		return last, true, nil
	}
	check = l.running[key]
	if check == nil {
		check = &attempt{began: time.Now(), done: make(chan struct{})}
		l.running[key] = check
		// The check outlives its request, so a client cannot avoid it by disconnecting.
		l.checks.Go(func() { l.run(key, c, slots, check) })
	}
	return last, known, check
}

func (l *Logins) run(key Key, c Credentials, slots chan struct{}, check *attempt) {
	defer close(check.done)
	login, err := l.checkInSlot(c, slots)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.running, key)
	switch last := l.accepted[key]; {
	case err == nil:
		l.responded = time.Now()
		l.rememberLocked(key, &accepted{login: login, confirmed: check.began, at: check.began})
		check.login = login
	case httpd.HasStatus(err, 401):
		l.responded = time.Now()
		if last != nil {
			last.revoked = true
		}
		check.err = err
	case last != nil && !last.revoked && l.isOutageLocked(last, check):
		last.login.Unconfirmed = true
		last.at = time.Now()
		check.login = last.login
	default:
		check.err = httpd.Errorf(503, "The credentials could not be checked: %v", err)
	}
}

func (l *Logins) checkInSlot(c Credentials, slots chan struct{}) (Login, error) {
	ctx, cancel := context.WithTimeout(l.stopping, checkTimeout)
	defer cancel()
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
		return l.check(ctx, c)
	case <-ctx.Done():
		return Login{}, httpd.Errorf(503, "too many logins are in progress; try again")
	}
}

// rememberLocked stores a result. In a full table it replaces the oldest, whose caller is then checked like a new one.
func (l *Logins) rememberLocked(key Key, result *accepted) {
	l.accepted[key] = result
	if len(l.accepted) <= maxLogins {
		return
	}
	oldest := key
	for other, a := range l.accepted {
		if a.at.Before(l.accepted[oldest].at) {
			oldest = other
		}
	}
	delete(l.accepted, oldest)
}
