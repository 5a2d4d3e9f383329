package workers

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestEachVisitsEveryIndexOnceWithinItsLimit(t *testing.T) {
	const limit = 3
	var calls [100]atomic.Int32
	var running atomic.Int32
	var started sync.WaitGroup
	started.Add(limit)
	Each(len(calls), limit, func(i int) {
		if n := running.Add(1); n > limit {
			t.Errorf("%d calls run at once", n)
		}
		defer running.Add(-1)
		if i < limit { // These return only if they run side by side.
			started.Done()
			started.Wait()
		}
		calls[i].Add(1)
	})
	for i := range calls {
		if n := calls[i].Load(); n != 1 {
			t.Errorf("index %d was visited %d times", i, n)
		}
	}
}
