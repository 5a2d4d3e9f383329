package streams

import (
	"math"

	"barnabas/streams/internal/task"
)

const (
	// never is later than every update.
	never = math.MaxInt64
	// maxLaterVersions bounds the versions of a key that a lookup tries one by one. A filter can reject each update
	// of a busy key.
	maxLaterVersions = 16
)

// lookupTime is the time as of which the tables of a task are read in the view rewound.
type lookupTime struct {
	timestampMs int64
	// nextUpdateMs is the time of the first update that a read has left out, or never.
	nextUpdateMs int64
}

func lookupTimeOf(t *task.Task) *lookupTime {
	return task.Shared(t, rewound, func() *lookupTime { return new(lookupTime) })
}

// rowAsOf returns a function that gives a key's row at a time, or if it had none, its first later row within the
// tolerance. get must have the view rewound. It is asked again for each later version, because a table that is derived
// from stores, as by a filter, can lack a key that they have.
func rowAsOf[K, V any](t *task.Task, get getter[K, V]) func(key K, timestampMs int64) (V, bool) {
	at := lookupTimeOf(t)
	return func(key K, timestampMs int64) (V, bool) {
		*at = lookupTime{timestampMs: timestampMs, nextUpdateMs: never}
		row, _, found := get(key)
		if found || at.nextUpdateMs == never {
			return row, found
		}
		last := min(t.Time().LastTolerated(timestampMs), never-1)
		for version := 0; !found && at.nextUpdateMs <= last; version++ {
			*at = lookupTime{timestampMs: at.nextUpdateMs, nextUpdateMs: never}
			if version == maxLaterVersions {
				at.timestampMs = last
			}
			row, _, found = get(key)
		}
		return row, found
	}
}

// reader returns the function that gives the value of an entry in a view, if it differs from the latest.
func (c *tableCache) reader(v view) func(*entryHeader) (stored storedValue, differs bool) {
	switch v {
	case forwarded:
		c.keepsStored = true
		return c.forwardedValue
	case rewound:
		at := lookupTimeOf(c.task)
		return func(e *entryHeader) (storedValue, bool) { return c.valueAt(e, at) }
	}
	return func(*entryHeader) (storedValue, bool) { return storedValue{}, false }
}

func (c *tableCache) forwardedValue(e *entryHeader) (stored storedValue, differs bool) {
	if e.update == 0 {
		return stored, false
	}
	return c.load(e), true
}

func (c *tableCache) valueAt(e *entryHeader, at *lookupTime) (stored storedValue, differs bool) {
	after, rewinds := c.store.Rewinds(at.timestampMs)
	if !rewinds || (e.present && e.timestamp <= after) {
		return stored, false
	}
	local, until, replaced := c.store.Earlier(c.keyBytes(e), after)
	if replaced {
		at.nextUpdateMs = min(at.nextUpdateMs, until)
	}
	if local != nil {
		var err error
		stored.timestamp, stored.encoded, err = task.SplitTimestamped(local)
		c.store.Check(err)
	}
	return stored, replaced
}
