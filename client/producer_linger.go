package client

import (
	"context"
	"sync/atomic"
	"time"
)

// lingerBreaker makes franz-go send batches before linger.ms has passed.
//
// One request to send is not always enough: franz-go starts to linger again if a batch
// could not be sent at that moment, for example before it has the topic's metadata. With
// a long linger.ms the request is therefore repeated for as long as anything waits.
type lingerBreaker struct {
	engine  producerEngine
	long    bool         // linger.ms is above lingerRepeat
	waiters atomic.Int32 // calls and partition queues that wait for deliveries
	armed   atomic.Bool  // a timer is pending
}

const lingerRepeat = 10 * time.Millisecond

// cancelled is a context that has already ended.
var cancelled = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// sendNow sends all buffered batches and does not wait for them.
func (b *lingerBreaker) sendNow() {
	_ = b.engine.Flush(cancelled) // the only error is that of the context
}

// sendSoon sends all buffered batches within lingerRepeat.
func (b *lingerBreaker) sendSoon() {
	if !b.long || b.armed.Swap(true) {
		return
	}
	time.AfterFunc(lingerRepeat, func() {
		b.armed.Store(false)
		b.sendNow()
		if b.waiters.Load() > 0 {
			b.sendSoon()
		}
	})
}

// beginWait sends buffered batches now, and without a long delay until endWait.
func (b *lingerBreaker) beginWait() {
	b.waiters.Add(1)
	b.sendNow()
	b.sendSoon()
}

func (b *lingerBreaker) endWait() { b.waiters.Add(-1) }
