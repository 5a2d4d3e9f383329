package kerberos

import (
	"context"
	"sync"
	"time"
)

const (
	// failureBackoff is how long a failure is returned again, so that callers who retry do not flood a KDC.
	failureBackoff = time.Second
	// doubtAfter is how long a ticket may go unaccepted before it is replaced: its service may have a new key.
	doubtAfter = 5 * time.Second
	// defaultReplacementWait is how long connections wait for the replacement of a ticket that is still
	// valid, counted from the start of the fetch. After that they use the old ticket while the fetch
	// continues.
	defaultReplacementWait = 500 * time.Millisecond
)

// slot keeps one ticket. At most one fetch at a time replaces it.
type slot struct {
	mu         sync.Mutex
	ticket     *credential // guarded by mu
	renewAt    time.Time   // guarded by mu
	retryAt    time.Time   // guarded by mu
	last       *fetch      // guarded by mu; nil before the first
	fetching   bool        // guarded by mu; last has not ended
	unaccepted time.Time   // guarded by mu; since when the ticket is presented without success
}

// fetch is one attempt to get a ticket. Its result may be read once done is closed.
type fetch struct {
	overdue time.Time // on the real clock; from then on, a valid ticket is used without waiting
	done    chan struct{}
	ticket  *credential
	err     error
}

type fetchFunc func(context.Context) (*credential, error)

// get returns the slot's ticket, and replaces it first if that is due. The replacement goes on when
// ctx is done (invariant 5).
func (c *Client) get(ctx context.Context, s *slot, replace fetchFunc) (*credential, error) {
	ticket, f := c.startFetchIfDue(s, replace)
	if f == nil {
		return ticket, nil
	}
	var overdue <-chan time.Time
	if ticket != nil {
		overdue = time.After(time.Until(f.overdue))
	}
	for {
		select {
		case <-f.done:
			if f.err != nil && ticket.validAt(c.opts.Now()) {
				return ticket, nil
			}
			return f.ticket, f.err
		case <-overdue:
			if ticket.validAt(c.opts.Now()) {
				return ticket, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// startFetchIfDue returns the slot's ticket and the fetch to wait for. One of them may be nil.
func (c *Client) startFetchIfDue(s *slot, replace fetchFunc) (*credential, *fetch) {
	now := c.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	doubted := !s.unaccepted.IsZero() && now.Sub(s.unaccepted) >= doubtAfter
	valid := s.ticket.validAt(now)
	switch {
	case valid && !doubted && now.Before(s.renewAt):
		return s.ticket, nil
	case s.fetching, !valid && now.Before(s.retryAt):
		return s.ticket, s.last
	}
	s.unaccepted = time.Time{}
	s.fetching = true
	s.last = &fetch{overdue: time.Now().Add(c.replacementWait), done: make(chan struct{})}
	go c.runFetch(s, s.last, replace)
	return s.ticket, s.last
}

func (c *Client) runFetch(s *slot, f *fetch, replace fetchFunc) {
	defer close(f.done)
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	defer cancel()
	f.ticket, f.err = replace(ctx)
	if kept := c.storeFetch(s, f); kept != nil {
		c.opts.Log.Warn("a Kerberos ticket cannot be replaced; it stays in use until it expires", "service", kept.service.String(), "expires", kept.end, "error", f.err)
	}
}

// storeFetch ends a fetch. If that has failed, it returns the valid ticket that remains, or nil.
func (c *Client) storeFetch(s *slot, f *fetch) (kept *credential) {
	now := c.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fetching = false
	switch {
	case f.err == nil:
		s.ticket = f.ticket
		s.renewAt = now.Add(time.Duration(float64(f.ticket.end.Sub(now)) * c.opts.RenewFactor))
		s.retryAt = time.Time{}
	case s.ticket.validAt(now):
		s.renewAt = now.Add(c.opts.RenewBackoff)
		return s.ticket
	default:
		s.retryAt = now.Add(failureBackoff)
	}
	return nil
}

// current returns the slot's ticket, which may be nil or have expired.
func (s *slot) current() *credential {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ticket
}

func (s *slot) notePresented(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unaccepted.IsZero() {
		s.unaccepted = now
	}
}

func (s *slot) noteAccepted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unaccepted = time.Time{}
}
