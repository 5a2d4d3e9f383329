package task

import "slices"

// A cache passes its updates on at the next commit. In a backlog that is hours of event time later, and the
// task's other inputs would get to a join or a window long before them.

// Flush names a cache whose updates the records of a source must not overtake.
type Flush struct {
	Store *StoreSpec
	// AtOnce is true if no later record may overtake them, because a window would close. Otherwise a
	// record may be later by a commit interval, as in live input.
	AtOnce bool
	// Always is true if no record at all may overtake them, because it looks up a store that they have not reached.
	Always bool
}

// overtakenCache returns the first cache that must be flushed before the head of q is processed, or nil.
func (t *Task) overtakenCache(q *queue, headTime int64) *cacheHandle {
	if len(q.source.Flushes) == 0 || t.config.CommitInterval == 0 {
		return nil
	}
	for i, cache := range t.caches {
		if cache == nil || cache.account.dirty == 0 {
			continue
		}
		later := headTime > cache.since
		old := headTime-cache.since > t.config.CommitInterval.Milliseconds()
		due := func(f Flush) bool { return f.Store == t.plan.Stores[i] && (f.Always || (f.AtOnce && later) || old) }
		if slices.ContainsFunc(q.source.Flushes, due) {
			return cache
		}
	}
	return nil
}

// noteCacheTimes is called with the time of each record that is about to be processed.
func (t *Task) noteCacheTimes(timeMs int64) {
	for _, cache := range t.caches {
		if cache != nil && (cache.account.dirty == 0 || timeMs < cache.since) {
			cache.since = timeMs
		}
	}
}

// flushEarly flushes one cache before the commit. The caches after it take over the age of its updates.
func (t *Task) flushEarly(cache *cacheHandle) error {
	for _, other := range t.caches {
		if other != nil && other.account.dirty == 0 {
			other.since = cache.since
		}
	}
	t.changed = true
	return cache.Flush()
}
