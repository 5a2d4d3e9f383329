package reader

import (
	"maps"
	"sync/atomic"
	"time"
)

// topicIdleTime is how long the counters of a topic outlast its last read.
const topicIdleTime = 24 * time.Hour

// Traffic counts the reads that returned records, their bytes, and the downloads that failed.
type Traffic struct{ Requests, Bytes, Errors int64 }

// Stats are a Reader's counters and gauges.
type Stats struct {
	Total  Traffic
	Topics map[string]Traffic
	// Downloads have ended, and took DownloadTime together.
	Downloads       int64
	DownloadTime    time.Duration
	DownloadedBytes int64
	// Pending downloads wait for memory or for one of the Threads. Running ones have a thread.
	Pending, Running, Threads int
	// MemoryBytes is the part of the budget that is in use. IndexBytes is the size of the cache.
	MemoryBytes, IndexBytes int64
	// Unreadable segments had a damaged or missing object at their last read, within an hour.
	Unreadable int
}

// counters are guarded by Reader.mu, but for the atomic one.
type counters struct {
	total           Traffic
	topics          map[string]*topicCounters
	pruned          time.Time
	downloads       int64
	downloadTime    time.Duration
	downloadedBytes atomic.Int64
}

type topicCounters struct {
	Traffic
	used time.Time
}

// Stats returns the current numbers.
func (r *Reader) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unreadable.expire(r.clock.Now())
	c := &r.counters
	s := Stats{
		Total: c.total, Topics: make(map[string]Traffic, len(c.topics)),
		Downloads: c.downloads, DownloadTime: c.downloadTime, DownloadedBytes: c.downloadedBytes.Load(),
		Pending: r.downloads.pending() + r.downloads.inLine(), Running: r.downloads.running, Threads: r.limits.Threads,
		MemoryBytes: r.memory.used, IndexBytes: r.cache.bytes, Unreadable: len(r.unreadable),
	}
	for name, t := range c.topics {
		s.Topics[name] = t.Traffic
	}
	return s
}

func (t *Traffic) add(more Traffic) {
	t.Requests += more.Requests
	t.Bytes += more.Bytes
	t.Errors += more.Errors
}

func (r *Reader) countRead(topic string, bytes int64) {
	r.lock()
	defer r.unlock()
	r.countLocked(topic, Traffic{Requests: 1, Bytes: bytes})
}

func (r *Reader) countLocked(topic string, more Traffic) {
	c := &r.counters
	t := c.topics[topic]
	if t == nil {
		c.prune(r.now)
		t = new(topicCounters)
		c.topics[topic] = t
	}
	t.used = r.now
	t.add(more)
	c.total.add(more)
}

// prune forgets idle topics, among which are the deleted ones. It looks at most once an hour.
func (c *counters) prune(now time.Time) {
	if now.Sub(c.pruned) < time.Hour {
		return
	}
	c.pruned = now
	maps.DeleteFunc(c.topics, func(_ string, t *topicCounters) bool { return now.Sub(t.used) >= topicIdleTime })
}
