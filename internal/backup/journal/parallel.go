package journal

import (
	"context"
	"iter"
	"sync"
)

// The numbers of requests that run at the same time.
const (
	smallRequests = 8
	packRequests  = 4
)

// parallelInOrder yields the results of load for 0 to n-1 in order, and computes up to width of them at once.
// It calls load for i only after the caller has finished with i-width, so the two can share a buffer.
// An error ends the sequence.
func parallelInOrder[T any](ctx context.Context, n, width int, load func(context.Context, int) (T, error)) iter.Seq2[T, error] {
	type result struct {
		value T
		err   error
	}
	return func(yield func(T, error) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		slots := make([]chan result, width)
		started := 0
		for i := range n {
			for ; started < min(n, i+width); started++ {
				number := started
				slot := make(chan result, 1)
				slots[number%width] = slot
				running.Go(func() {
					value, err := load(ctx, number)
					slot <- result{value: value, err: err}
				})
			}
			r := <-slots[i%width]
			if !yield(r.value, r.err) || r.err != nil {
				return
			}
		}
	}
}
