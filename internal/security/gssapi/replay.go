package gssapi

import (
	"errors"
	"maps"
	"sync"
	"time"

	"barnabas/internal/base/sorting"
)

const (
	// maxRemembered bounds the tokens in a replay cache, and maxPrincipals their owners.
	maxRemembered = 1 << 18
	maxPrincipals = 1 << 15
	// sweepInterval is how often tokens are dropped that the clock skew refuses anyway.
	sweepInterval = 10 * time.Second
)

var (
	errReplay    = errors.New("the token is a replay")
	errForgotten = errors.New("the token is older than the replay cache reaches back, so it may be a replay")
	errFull      = errors.New("the replay cache is full; too many principals have logged in within the clock skew")
)

// ReplayCache remembers the tokens that a node has accepted. It is safe for concurrent use.
//
// Whatever it forgets, it refuses by its time. When it is full, the principal with the most tokens
// loses its older half, so a client that logs in too often does not lock out the others.
type ReplayCache struct {
	skew                     time.Duration
	maxTokens, maxPrincipals int

	mu         sync.Mutex
	principals map[string]*history // guarded by mu
	tokens     int                 // guarded by mu; of all principals
	floor      int64               // guarded by mu; as in history, for all principals
	sweepAt    time.Time           // guarded by mu
}

// history is the tokens of one principal. Times are the client's, in microseconds.
type history struct {
	times map[[16]byte]int64
	floor int64 // Tokens up to this time are refused.
}

// NewReplayCache returns a cache for tokens whose time is within skew of the node's clock.
func NewReplayCache(skew time.Duration) *ReplayCache {
	return &ReplayCache{skew: skew, maxTokens: maxRemembered, maxPrincipals: maxPrincipals, principals: map[string]*history{}}
}

// add remembers a token that was made at a time, unless it may have been seen before.
func (c *ReplayCache) add(principal string, digest [16]byte, made, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !now.Before(c.sweepAt) {
		c.sweep(now)
	}
	h := c.principals[principal]
	if h == nil {
		if len(c.principals) >= c.maxPrincipals {
			return errFull
		}
		h = &history{times: map[[16]byte]int64{}}
		c.principals[principal] = h
	}
	if _, seen := h.times[digest]; seen {
		return errReplay
	}
	if made.UnixMicro() <= max(h.floor, c.floor) {
		return errForgotten
	}
	h.times[digest] = made.UnixMicro()
	c.tokens++
	if c.tokens > c.maxTokens {
		c.halveLargest()
	}
	return nil
}

// sweep raises the common floor only to the newest token that it drops. That suffices if the node's
// clock is set back, and a clock that was far ahead does not lock everybody out afterwards.
func (c *ReplayCache) sweep(now time.Time) {
	c.sweepAt = now.Add(sweepInterval)
	horizon := now.Add(-c.skew).UnixMicro() - 1
	for principal, h := range c.principals {
		c.floor = max(c.floor, c.forget(h, horizon))
		if len(h.times) == 0 && h.floor <= horizon {
			c.floor = max(c.floor, h.floor)
			delete(c.principals, principal)
		}
	}
}

func (c *ReplayCache) halveLargest() {
	var largest *history
	for _, h := range c.principals {
		if largest == nil || len(h.times) > len(largest.times) {
			largest = h
		}
	}
	times := sorting.Sorted(maps.Values(largest.times))
	largest.floor = max(largest.floor, c.forget(largest, times[(len(times)-1)/2]))
}

// forget drops the tokens up to a time, and returns the time of the newest of them, or zero.
func (c *ReplayCache) forget(h *history, upTo int64) (newest int64) {
	before := len(h.times)
	for digest, made := range h.times {
		if made <= upTo {
			newest = max(newest, made)
			delete(h.times, digest)
		}
	}
	c.tokens -= before - len(h.times)
	if len(h.times) <= before/2 { // A map keeps the memory of deleted entries.
		h.times = maps.Collect(maps.All(h.times))
	}
	return newest
}
