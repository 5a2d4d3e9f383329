package purgatory

import (
	"sync"
	"sync/atomic"

	"barnabas/internal/protocol/kafka"
)

// Waiter is told once how its wait ended: ErrNone when the offset was reached.
type Waiter interface {
	Waited(w *OffsetWait, code kafka.ErrorCode)
}

// OffsetWait is one wait for an offset. It is a part of its waiter's own object,
// so that waiting costs no allocation; it may be used again when it is over.
type OffsetWait struct {
	// Connection, unless it is 0, identifies the connection that the waiter responds on. See Waits.Complete.
	Connection uint64

	waiter     Waiter
	offset     kafka.Offset
	queue      *offsetList // guarded by queue's mu; nil: not waiting
	next, prev *OffsetWait
}

// Offsets is a queue of waits, ordered by offset. The zero value is ready. It takes one word
// until its first wait, because most queues of most partitions never have one.
type Offsets struct{ list atomic.Pointer[offsetList] }

// loadOrCreate returns what p points to, after making it if p is nil.
func loadOrCreate[T any](p *atomic.Pointer[T]) *T {
	if p.Load() == nil {
		p.CompareAndSwap(nil, new(T))
	}
	return p.Load()
}

type offsetList struct {
	mu         sync.Mutex
	head, tail *OffsetWait
}

// Add queues w until offset is reached. The caller looks at the offset once more
// afterwards, and completes w itself if Remove still gives it back (P3).
func (o *Offsets) Add(w *OffsetWait, waiter Waiter, offset kafka.Offset) {
	q := loadOrCreate(&o.list)
	q.mu.Lock()
	defer q.mu.Unlock()
	w.waiter, w.offset, w.queue = waiter, offset, q
	// Appenders come nearly in order of their offsets, so the place is at or
	// close to the end.
	after := q.tail
	for after != nil && after.offset > offset {
		after = after.prev
	}
	w.prev = after
	if after == nil {
		w.next, q.head = q.head, w
	} else {
		w.next, after.next = after.next, w
	}
	if w.next == nil {
		q.tail = w
	} else {
		w.next.prev = w
	}
}

// Remove takes w out and says whether it still waited: then it is the caller's
// to complete (P1).
func (o *Offsets) Remove(w *OffsetWait) bool {
	q := o.list.Load()
	if q == nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.queue != q {
		return false
	}
	if w.prev == nil {
		q.head = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		q.tail = w.prev
	} else {
		w.next.prev = w.prev
	}
	w.queue, w.next, w.prev = nil, nil, nil
	return true
}

// Reached takes out every wait for an offset up to and including the given one.
func (o *Offsets) Reached(offset kafka.Offset) Waits {
	q := o.list.Load()
	if q == nil {
		return Waits{}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	var out Waits
	for w := q.head; w != nil && w.offset <= offset; w = q.head {
		out.push(q.pop())
	}
	return out
}

// Drain takes out all waits.
func (o *Offsets) Drain() Waits {
	q := o.list.Load()
	if q == nil {
		return Waits{}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	var out Waits
	for q.head != nil {
		out.push(q.pop())
	}
	return out
}

// Empty says whether nothing waits, without a promise for the next moment.
func (o *Offsets) Empty() bool {
	q := o.list.Load()
	if q == nil {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.head == nil
}

func (q *offsetList) pop() *OffsetWait {
	w := q.head
	q.head = w.next
	if q.head == nil {
		q.tail = nil
	} else {
		q.head.prev = nil
	}
	w.queue, w.next, w.prev = nil, nil, nil
	return w
}

// Waits are waits that were taken out together, in order.
type Waits struct{ first, last *OffsetWait }

func (l *Waits) push(w *OffsetWait) {
	if l.first == nil {
		l.first = w
	} else {
		l.last.next = w
	}
	l.last = w
}

// Complete tells each waiter. It is called with no lock held.
//
// The order is that of the offsets, but adjacent waits of one connection are completed last first.
// A connection sends its responses in the order of the requests, so it sends nothing until the first
// one is ready, and then all of them with one write instead of one each.
func (l Waits) Complete(code kafka.ErrorCode) {
	for rest := l.first; rest != nil; {
		var w *OffsetWait
		w, rest = cutReversed(rest)
		for w != nil {
			next, waiter := w.next, w.waiter
			w.next, w.waiter = nil, nil // before the waiter may use w again
			waiter.Waited(w, code)
			w = next
		}
	}
}

// cutReversed takes first, and the waits of its connection that directly follow it, off their list.
// It returns them in reverse order.
func cutReversed(first *OffsetWait) (reversed, rest *OffsetWait) {
	rest = first.next
	first.next = nil
	reversed = first
	for rest != nil && first.Connection != 0 && rest.Connection == first.Connection {
		w := rest
		rest = w.next
		w.next = reversed
		reversed = w
	}
	return reversed, rest
}
