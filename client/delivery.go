package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// cohort is a set of records that were accepted at about the same time. They share one
// delivery.timeout.ms deadline, and Flush waits for whole cohorts. A cohort is the
// context of its records in franz-go.
//
// franz-go has a delivery timeout too, but counts it from the record's timestamp, which
// an application may set to any time.
type cohort struct {
	context.Context
	// pending is the number of unfinished records once the cohort is sealed. Before that
	// it counts the finished ones down from zero.
	pending  atomic.Int64
	finished chan struct{} // closed when pending reaches zero
}

// release marks one record as finished.
func (c *cohort) release() {
	if c.pending.Add(-1) == 0 {
		close(c.finished)
	}
}

// cohorts assigns records to cohorts.
type cohorts struct {
	timeout time.Duration
	all     context.Context // cancelling it cancels every deadline

	_        cacheLine
	mu       sync.Mutex
	deadline context.Context // for records accepted before until; guarded by mu
	until    time.Time       // guarded by mu
	current  *cohort         // nil after a Flush; guarded by mu
	joined   int64           // records of current; guarded by mu
	sealed   []*cohort       // may have unfinished records; guarded by mu
	_        cacheLine
}

// slots is the number of deadlines per delivery.timeout.ms. It limits the number of
// timers, and the timeout is late by at most one part in slots.
const slots = 100

// join adds a record that is accepted now. The caller releases the cohort.
func (d *cohorts) join(now time.Time) *cohort {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !now.Before(d.until) {
		d.sealLocked()
		d.until = now.Add(d.timeout / slots)
		ctx, cancel := context.WithDeadline(d.all, d.until.Add(d.timeout))
		_ = context.AfterFunc(ctx, cancel)
		d.deadline = ctx
	}
	if d.current == nil {
		d.current = &cohort{Context: d.deadline, finished: make(chan struct{})}
		d.joined = 0
	}
	d.joined++
	return d.current
}

// seal returns the cohorts of all unfinished records. Later records join other cohorts.
func (d *cohorts) seal() []*cohort {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sealLocked()
	return slices.Clone(d.sealed)
}

func (d *cohorts) sealLocked() {
	if d.current != nil {
		if d.current.pending.Add(d.joined) == 0 {
			close(d.current.finished)
		}
		d.sealed, d.current = append(d.sealed, d.current), nil
	}
	d.sealed = slices.DeleteFunc(d.sealed, func(c *cohort) bool { return c.pending.Load() == 0 })
}
