package runtime

import (
	"context"
	"errors"
	"sync"
	"time"

	"barnabas/client"
)

// waker lets other goroutines interrupt a goroutine that waits for records.
type waker struct {
	mu      sync.Mutex
	pending bool
	cancel  context.CancelFunc // of the wait in progress
}

// wake ends the wait in progress, or else the next one.
func (w *waker) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending = true
	if w.cancel != nil {
		w.cancel()
	}
}

// poll waits for records until the timeout, a wake-up or the end of ctx; none of these is an
// error. With a nil consumer it only waits.
func (w *waker) poll(ctx context.Context, consumer *client.Consumer, timeout time.Duration) (records client.Records, err error) {
	if consumer != nil && timeout <= 0 {
		records, err = consumer.TryPoll()
		return records, fromCluster("fetch", err)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	w.mu.Lock()
	w.cancel = cancel
	if w.pending {
		cancel()
	}
	w.mu.Unlock()
	if consumer == nil {
		<-ctx.Done()
	} else {
		records, err = consumer.Poll(ctx)
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			records, err = consumer.TryPoll()
		}
	}
	w.mu.Lock()
	w.cancel = nil
	w.pending = false
	w.mu.Unlock()
	return records, fromCluster("fetch", err)
}
