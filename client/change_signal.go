package client

import (
	"context"
	"sync"
	"time"
)

// changeSignal is a condition variable whose wait can also end by a context or a time. The mutex
// of its owner guards it. The zero value is ready to use.
type changeSignal struct {
	changed chan struct{} // closed by notify; nil if nobody waits
}

// notify wakes every goroutine in wait.
func (s *changeSignal) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// wait releases mu until notify is called, until ctx or stop ends, or until a time if that is
// not zero. stop may be nil.
func (s *changeSignal) wait(ctx context.Context, mu *sync.Mutex, stop <-chan struct{}, until time.Time) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	mu.Unlock()
	defer mu.Lock()
	var due <-chan time.Time
	if !until.IsZero() {
		timer := time.NewTimer(time.Until(until))
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-changed:
	case <-due:
	case <-stop:
	case <-ctx.Done():
	}
}
