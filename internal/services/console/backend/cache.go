package backend

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"barnabas/client"
)

// maxCacheEntries bounds the cache of one session.
const maxCacheEntries = 64

type cacheEntry struct {
	loaded chan struct{} // closed once value and err are set
	value  any
	err    error
	expiry *time.Timer // guarded by Session.mu
}

// Cached returns the result of load, which is shared by the session's requests for the same key
// while it runs and for maxAge afterwards. Errors are not kept. Callers must not change the result.
func Cached[T any](r *Request, key string, maxAge time.Duration, load func(context.Context) (T, error)) (value T, err error) {
	return CachedUntil(r.Context(), r.Session, key, maxAge, load)
}

// CachedUntil is Cached that stops waiting when ctx ends. The load goes on.
func CachedUntil[T any](ctx context.Context, s *Session, key string, maxAge time.Duration, load func(context.Context) (T, error)) (value T, err error) {
	s.mu.Lock()
	e := s.cache[key]
	switch {
	case s.ended.Err() != nil:
		s.mu.Unlock()
		return value, client.ErrClosed
	case e == nil && len(s.cache) >= maxCacheEntries:
		s.mu.Unlock()
		return load(ctx)
	case e == nil:
		e = &cacheEntry{loaded: make(chan struct{})}
		s.cache[key] = e
		s.loads.Go(func() {
			defer s.finishLoad(key, e, maxAge)
			defer func() {
				if p := recover(); p != nil { // as the HTTP server does for a handler
					e.err = fmt.Errorf("BUG: loading %s: %v", key, p)
				}
			}()
			ctx, cancel := context.WithTimeout(s.ended, Timeout)
			defer cancel()
			e.value, e.err = load(ctx)
		})
	}
	s.mu.Unlock()
	select {
	case <-e.loaded:
		value, _ = e.value.(T)
		return value, e.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

func (s *Session) finishLoad(key string, e *cacheEntry, maxAge time.Duration) {
	defer close(e.loaded)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.cache[key] != e:
	case e.err != nil:
		delete(s.cache, key)
	default:
		e.expiry = time.AfterFunc(maxAge, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.cache[key] == e {
				delete(s.cache, key)
			}
		})
	}
}

// DropCache forgets all results of Cached.
func (s *Session) DropCache() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.cache {
		if e.expiry != nil {
			e.expiry.Stop()
		}
	}
	clear(s.cache)
}

// State returns the session's one value of a type, which starts as the zero value. The type
// synchronizes and bounds itself.
func State[T any](s *Session) *T {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := reflect.TypeFor[T]()
	if s.states[key] == nil {
		s.states[key] = new(T)
	}
	return s.states[key].(*T)
}
