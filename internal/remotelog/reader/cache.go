package reader

import (
	"container/list"
	"context"
	"errors"
	"time"

	"barnabas/internal/remotelog"
)

const (
	// indexShare limits the cache in proportion to the budget for records, whatever the setting says.
	// Apache Kafka keeps that cache on disk, so the setting's default is too large for memory.
	indexShare = 2
	// entryOverhead is about what an entry takes besides its content.
	entryOverhead = 256
)

// part is one of the things that a segment has in the store.
type part uint8

const (
	logPart part = iota
	manifestPart
	offsetPart
	timePart
	txnPart
	parts
)

type cacheKey struct {
	segment segmentKey
	part    part
}

// cacheEntry is a manifest or an index. Its value never changes.
type cacheEntry struct {
	key     cacheKey
	value   any
	bytes   int64
	used    time.Time
	element *list.Element
	// awaited says that the reader who asked for it has not come back yet. Such an entry stays for a
	// lease, so that reads make progress with a cache of any size.
	awaited bool
}

// cache holds manifests and indexes. It is guarded by Reader.mu.
type cache struct {
	entries map[cacheKey]*cacheEntry
	order   list.List // of *cacheEntry, the least recently used first
	bytes   int64
}

// peek returns a value, or nil. It does not count as a use.
func (c *cache) peek(s *segment, p part) any {
	if e := c.entries[cacheKey{segment: keyOf(&s.meta), part: p}]; e != nil {
		return e.value
	}
	return nil
}

// get returns a value, or nil.
func (c *cache) get(key cacheKey, now time.Time) any {
	e := c.entries[key]
	if e == nil {
		return nil
	}
	e.used = now
	e.awaited = false
	c.order.MoveToBack(e.element)
	return e.value
}

func (c *cache) put(e *cacheEntry) {
	c.remove(e.key)
	e.bytes += entryOverhead
	e.element = c.order.PushBack(e)
	c.entries[e.key] = e
	c.bytes += e.bytes
}

func (c *cache) remove(key cacheKey) {
	if e := c.entries[key]; e != nil {
		c.order.Remove(e.element)
		delete(c.entries, key)
		c.bytes -= e.bytes
	}
}

// trim evicts the entries that exceed the limits.
func (c *cache) trim(l Limits, now time.Time) {
	for next := c.order.Front(); next != nil; {
		e := next.Value.(*cacheEntry)
		next = next.Next()
		age := now.Sub(e.used)
		if c.bytes <= l.IndexBytes && (l.IndexTTL <= 0 || age < l.IndexTTL) {
			return
		}
		if !e.awaited || age >= lease {
			c.remove(e.key)
		}
	}
}

// partLocked returns an index, or has it downloaded.
func (r *Reader) partLocked(s *segment, p part, w remotelog.Waiter) (any, error) {
	if r.closed {
		return nil, remotelog.ErrClosed
	}
	if value := r.cache.get(cacheKey{segment: keyOf(&s.meta), part: p}, r.now); value != nil {
		return value, nil
	}
	f := s.failureAt(place{part: p})
	if s.loading[p] == nil {
		switch {
		case f != nil && r.now.Before(f.retry):
			return nil, f.err
		case r.downloads.inLine() >= maxLine:
			return nil, errBusy
		}
		r.downloads.indexLine = append(r.downloads.indexLine, r.loadLocked(s, p))
	}
	err := r.awaitLocked(s.loading[p], w)
	if f != nil {
		return nil, f.err
	}
	return nil, err
}

// part is partLocked for a caller without the lock.
func (r *Reader) part(meta *remotelog.Segment, p part, w remotelog.Waiter) (any, error) {
	r.lock()
	defer r.unlock()
	return r.partLocked(r.segmentLocked(meta), p, w)
}

// prefetchLocked downloads an index that nobody waits for yet.
func (r *Reader) prefetchLocked(s *segment, p part) {
	if s.loading[p] == nil && s.failureAt(place{part: p}) == nil && r.idleEnoughLocked() {
		r.queueAheadLocked(r.loadLocked(s, p))
	}
}

// loadLocked returns the download of an index, which the caller puts in a line or a queue.
func (r *Reader) loadLocked(s *segment, p part) *download {
	s.loading[p] = &download{
		run:           func(ctx context.Context) func() { return r.downloadIndex(ctx, s, p) },
		abandonLocked: func() { s.loading[p] = nil },
	}
	return s.loading[p]
}

func (r *Reader) downloadIndex(ctx context.Context, s *segment, p part) (finishLocked func()) {
	e := &cacheEntry{key: cacheKey{segment: keyOf(&s.meta), part: p}, awaited: true}
	raw, err := r.readIndex(ctx, &s.meta, p)
	if err == nil {
		e.value, e.bytes, err = parseIndex(&s.meta, p, raw)
		err = r.inObject(&s.meta, p, err)
	}
	return func() {
		s.loading[p] = nil
		switch {
		case errors.Is(err, errUselessIndex):
			r.logLocked(s, "an index of a remote segment is damaged; reading without its bad entries", err)
		case err != nil:
			r.failLocked(s, place{part: p}, err)
			return
		}
		if f := s.failureAt(place{part: p}); f != nil && !errors.Is(f.err, errContradiction) {
			s.recover(place{part: p})
		}
		if !errors.Is(r.unreadable[e.key.segment].Err, errContradiction) {
			r.unreadable.passed(s, place{part: p}, 1)
		}
		e.used = r.now
		r.cache.put(e)
		r.cache.trim(r.limits, r.now)
	}
}
