package workers

import (
	"sync"
	"sync/atomic"
)

// Each calls do for 0 to n-1 on at most limit goroutines, and waits for all calls.
func Each(n, limit int, do func(i int)) {
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(n, limit) {
		running.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				do(int(i))
			}
		})
	}
	running.Wait()
}
