// Package retry provides what loops that repeat a failed step have in common: a pause that a
// context can end, delays that double, and a limit on the log lines that the failures cause.
package retry

import (
	"context"
	"sync"
	"time"

	"barnabas/internal/base/chans"
)

// Sleep waits for d or until ctx is done. It returns false if ctx is done.
func Sleep(ctx context.Context, d time.Duration) bool {
	chans.Sleep(ctx.Done(), d)
	return ctx.Err() == nil
}

// LogLimiter remembers when each kind of event was last logged. The zero value is ready for
// concurrent use.
type LogLimiter[K comparable] struct {
	mu     sync.Mutex
	logged map[K]time.Time // guarded by mu
}

// Allow reports whether to log an event, which it does once in an interval for each kind. When it
// remembers maxKinds it forgets them all, so a new kind of event is never hidden.
func (l *LogLimiter[K]) Allow(kind K, now time.Time, interval time.Duration, maxKinds int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, found := l.logged[kind]; found && now.Sub(last) < interval {
		return false
	}
	if l.logged == nil || len(l.logged) >= maxKinds {
		l.logged = map[K]time.Time{}
	}
	l.logged[kind] = now
	return true
}
