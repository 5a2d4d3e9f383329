package reader

import (
	"container/list"
	"context"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"barnabas/internal/base/bufpool"
	"barnabas/internal/base/clock"
	"barnabas/internal/base/retry"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// The default budget for records is a share of the process's memory limit, up to a fixed size.
const (
	defaultMemory = 256 << 20
	memoryShare   = 8
)

const (
	// lease is how long unread data is safe from eviction after its last use.
	lease = 5 * time.Second
	// idleTime is how long an unused block or segment is kept if nobody needs its memory.
	idleTime = time.Minute
	// cleanupInterval is the time between cleanups while there are segments.
	cleanupInterval = time.Second
)

// Options are what a Reader is made of.
type Options struct {
	Catalog remotelog.Catalog
	Bucket  *bucket.Bucket
	Limits  Limits
	Log     *slog.Logger
	// MemoryBytes is the budget for records. Zero means 256 MiB, or an eighth of Go's memory limit
	// if that is less.
	MemoryBytes int64
	// Clock is the system's if it is nil.
	Clock Clock
	// Go, if set, runs each download in place of a goroutine, for simulations. Close does not wait
	// for those.
	Go func(download func())
}

// Limits are the settings that may change while a Reader runs.
type Limits struct {
	// Threads is the number of concurrent downloads. MaxPending is the number of downloads that may
	// wait for a thread with their memory reserved. Both are at least 1.
	Threads, MaxPending int
	// IndexBytes limits the cache of manifests and indexes, which never exceeds half of MemoryBytes.
	IndexBytes int64
	// IndexTTL is how long an unused entry stays in that cache. Unless positive, there is no limit.
	IndexTTL time.Duration
}

// Clock is the time and its timers.
type Clock interface {
	Now() time.Time
	AfterFunc(d time.Duration, f func()) (stop func() bool)
}

// Reader reads remote segments. Any goroutine may call its methods.
type Reader struct {
	catalog    remotelog.Catalog
	bucket     *bucket.Bucket
	log        *slog.Logger
	clock      Clock
	spawn      func(func())
	ctx        context.Context
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	buffers    bufpool.Pool
	logged     retry.LogLimiter[string]

	mu sync.Mutex
	// guarded by mu
	limits     Limits
	closed     bool
	now        time.Time // when mu was taken
	segments   map[segmentKey]*segment
	recent     list.List // of *segment, the least recently used first
	memory     memory
	downloads  downloads
	cache      cache
	counters   counters
	unreadable unreadable
	cleanup    timer
	after      []func() // run once mu is released
}

// timer is the next cleanup. stop is nil if there is none.
type timer struct {
	due  time.Time
	stop func() bool
}

// New returns a Reader. It has no goroutine and no timer while nothing is read.
func New(o Options) *Reader {
	r := &Reader{catalog: o.Catalog, bucket: o.Bucket, log: o.Log, clock: o.Clock, spawn: o.Go, segments: map[segmentKey]*segment{}}
	if r.clock == nil {
		r.clock = clock.System{}
	}
	r.memory.budget = o.MemoryBytes
	if o.MemoryBytes <= 0 {
		r.memory.budget = min(defaultMemory, debug.SetMemoryLimit(-1)/memoryShare)
	}
	r.cache.entries = map[cacheKey]*cacheEntry{}
	r.unreadable = unreadable{}
	r.counters.topics = map[string]*topicCounters{}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.SetLimits(o.Limits)
	return r
}

// SetLimits changes the limits. Downloads that run are not interrupted.
func (r *Reader) SetLimits(l Limits) {
	l.Threads = max(l.Threads, 1)
	l.MaxPending = max(l.MaxPending, 1)
	l.IndexBytes = min(l.IndexBytes, r.memory.budget/indexShare)
	r.lock()
	defer r.unlock()
	r.limits = l
	r.cache.trim(l, r.now)
}

// Close cancels the downloads, waits for them and wakes all waiters. Records that have been
// returned stay valid until they are released.
func (r *Reader) Close() {
	r.lock()
	r.closed = true
	if r.cleanup.stop != nil {
		r.cleanup.stop()
	}
	r.abandonAllLocked()
	r.unlock()
	r.cancel()
	r.goroutines.Wait()

	r.lock()
	defer r.unlock()
	r.evictUnusedLocked(r.now)
}

func (r *Reader) lock() {
	r.mu.Lock()
	r.now = r.clock.Now()
}

// unlock starts the downloads that have become possible, releases mu, and runs what had to wait
// for that.
func (r *Reader) unlock() {
	if !r.closed {
		r.admitLocked()
		r.startLocked()
		r.scheduleCleanupLocked()
	}
	after := r.after
	r.after = nil
	r.mu.Unlock()
	for _, f := range after {
		f()
	}
}

func (r *Reader) scheduleCleanupLocked() {
	wait := cleanupInterval
	if r.recent.Len() == 0 && r.memory.used == 0 {
		if r.cache.order.Len() == 0 || r.limits.IndexTTL <= 0 {
			return
		}
		wait = idleTime
	}
	due := r.now.Add(wait)
	if r.cleanup.stop != nil && (!due.Before(r.cleanup.due) || !r.cleanup.stop()) {
		return
	}
	r.cleanup = timer{due: due, stop: r.clock.AfterFunc(wait, r.clean)}
}

// clean ends leases, and frees what has not been used for long.
func (r *Reader) clean() {
	r.lock()
	defer r.unlock()
	r.cleanup = timer{}
	r.endLeasesLocked()
	r.evictUnusedLocked(r.now.Add(-idleTime))
	r.recallLocked()
	r.forgetSegmentsLocked()
	r.cache.trim(r.limits, r.now)
}
