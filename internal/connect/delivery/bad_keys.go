package delivery

import (
	"slices"
	"time"
)

// badKeyMemory is how long after a skipped record a refusal for its key is taken to have the same cause.
const badKeyMemory = time.Minute

// badKeys holds the bad keys, each with the time of the last skip that made it bad.
//
// Suppose that a row lacks its parent, and that a thousand updates of the row wait behind it. They will fail for the
// same cause, and a period of retries for each would block the key for hours. So a record with a bad key is skipped at
// its next refusal, if that refusal needs no later write. If it needs one, the record has one required retry, which is
// made without a back-off, and the record then stays pending until invariant 1 allows the skip.
//
// A key stops being bad when a record with it is written, or badKeyMemory after the last skip. The skip of a record
// with a bad key counts too, so the key stays bad for as long as such skips are less than badKeyMemory apart.
//
// The set is emptied when it reaches maxPending keys.
type badKeys struct {
	skippedAt map[key]time.Time
	latest    time.Time
}

func (b *badKeys) isEmpty() bool { return len(b.skippedAt) == 0 }

func (b *badKeys) hasAny(keys []key, now time.Time) bool {
	return slices.ContainsFunc(keys, func(k key) bool {
		at, found := b.skippedAt[k]
		return found && now.Sub(at) < badKeyMemory
	})
}

func (b *badKeys) add(keys []key, now time.Time) {
	if b.skippedAt == nil || len(b.skippedAt) >= maxPending {
		b.skippedAt = map[key]time.Time{}
	}
	for _, k := range keys {
		b.skippedAt[k] = now
	}
	b.latest = now
}

func (b *badKeys) remove(keys []key) {
	for _, k := range keys {
		delete(b.skippedAt, k)
	}
}

// expire forgets all keys once none is bad any more, so that selectBatch need not compute the keys of new records.
func (b *badKeys) expire(now time.Time) {
	if now.Sub(b.latest) >= badKeyMemory {
		b.skippedAt = nil
	}
}
