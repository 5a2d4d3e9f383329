package retry

import (
	"context"
	"time"
)

// Backoff is a series of delays that double. The zero value is at its start, so assigning it starts a new series.
// It reads no clock, so its owner may wait with any timer.
type Backoff struct{ last time.Duration }

// Next returns the next delay: first at the start, and then twice the last one. It is never above limit.
func (b *Backoff) Next(first, limit time.Duration) time.Duration {
	if b.last > limit/2 {
		b.last = limit
	} else {
		b.last = min(max(2*b.last, first), limit)
	}
	return b.last
}

// Last returns the delay that Next returned last, or zero at the start.
func (b *Backoff) Last() time.Duration { return b.last }

// Sleep waits for the next delay or until ctx is done. It returns false if ctx is done.
func (b *Backoff) Sleep(ctx context.Context, first, limit time.Duration) bool {
	return Sleep(ctx, b.Next(first, limit))
}

// Delay returns the nth delay of a Backoff, counted from 1, for a caller that counts its failures anyway.
func Delay(n int, first, limit time.Duration) time.Duration {
	var b Backoff
	for range min(n, 64) { // any duration has reached its limit by then
		b.Next(first, limit)
	}
	return b.last
}
