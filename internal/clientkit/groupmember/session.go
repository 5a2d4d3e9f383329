package groupmember

import (
	"sync/atomic"
	"time"
)

// Session tells by the clock whether the coordinator still counts a member. A process that wakes
// from a suspension can ask it before the Lost event arrives. The zero Session has no lease.
type Session struct{ current atomic.Pointer[Lease] }

// Lease is an unbroken stretch of a membership.
type Lease struct {
	began    time.Time
	duration atomic.Int64
}

// Lease returns the latest lease, which may have ended, or nil before the first join.
func (s *Session) Lease() *Lease { return s.current.Load() }

// Held reports whether the lease lasts. Any goroutine may call it.
func (l *Lease) Held() bool { return time.Since(l.began) < time.Duration(l.duration.Load()) }

// renew makes the membership last from now on. A lease that has ended is replaced, not revived.
func (s *Session) renew(duration time.Duration) {
	l := s.Lease()
	if l == nil || !l.Held() {
		l = &Lease{began: time.Now()}
	}
	l.duration.Store(int64(time.Since(l.began) + duration))
	s.current.Store(l)
}

func (s *Session) end() {
	if l := s.Lease(); l != nil {
		l.duration.Store(0)
	}
}
