package task

import "barnabas/streams/internal/state"

// limitStores keeps the stores from expiring past what is released.
func (t *Task) limitStores() {
	t.eachRetained(func(store state.Retained, level int) { store.Limit(t.time.Released(level), -1) })
}

// advanceStores lets the retention of the stores catch up with what is released.
func (t *Task) advanceStores() {
	t.eachRetained(func(store state.Retained, level int) { store.Limit(t.time.Released(level), t.time.ExpiryTime(level)) })
}

// eachRetained calls f for each store that expires, with the level that needs its entries longest.
func (t *Task) eachRetained(f func(store state.Retained, level int)) {
	for _, s := range t.stores {
		if retained, ok := s.Layout.(state.Retained); ok && !s.spec.Global {
			f(retained, t.config.Timing.Readers[s.spec])
		}
	}
}

// release lets the operators catch up with the watermark. It returns early, with the caches flushed, if a
// backlog remains or the task is interrupted between two calls of punctuators.
func (t *Task) release() error {
	for t.time.Releasing() {
		if err := t.flushCaches(); err != nil || t.Backlogged() {
			return err
		}
		if arrived := t.time.Release(); !arrived {
			continue
		}
		if err := t.punctuate(false, t.time.StreamTime()); err != nil {
			return err
		}
		t.time.EndRelease()
		t.advanceStores() // only now can no result reach an old window, and no punctuator miss it
		if err := t.flushCaches(); err != nil || t.Interrupted() {
			return err
		}
	}
	return nil
}
