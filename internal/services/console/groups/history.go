package groups

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// The bounds of a session's history, which takes at most 3 MB.
const (
	maxTracked     = 1000 // groups
	maxSamples     = 120  // of each group
	sampleInterval = 2 * time.Second
	// maxGap is the longest time between two samples that a chart draws a line across. A group
	// that was not sampled for that long gives way to another.
	maxGap = 2 * time.Minute
	// stuckAfter is how long the offsets of a group with members and lag may stand still.
	stuckAfter = time.Minute
)

// progress is the position of a group, summed over its partitions.
type progress struct {
	committed, lag int64
	active         bool // see owesProgress
}

type sample struct {
	unixMs, lag int64
	afterGap    bool
}

type track struct {
	samples    []sample
	last       progress
	seen       time.Time
	stillSince time.Time
}

// history holds the lag that a session has seen. Nothing samples in the background: a session
// reads with its user's rights, and only while that user looks.
type history struct {
	mu     sync.Mutex
	tracks map[string]*track
	swept  time.Time
}

// record adds a sample if there is capacity, and returns how long the group has been stuck, or 0.
func (h *history) record(group string, now time.Time, p progress) (stuck time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.tracks[group]
	if t == nil {
		h.sweepLocked(now)
		if len(h.tracks) >= maxTracked {
			return 0
		}
		t = &track{}
		h.tracks[group] = t
	}
	if p.committed != t.last.committed || !p.active || !t.last.active || p.lag == 0 || t.last.lag == 0 {
		t.stillSince = now
	}
	if n := len(t.samples); n == 0 || now.UnixMilli()-t.samples[n-1].unixMs >= sampleInterval.Milliseconds() {
		t.add(sample{unixMs: now.UnixMilli(), lag: p.lag, afterGap: n > 0 && now.Sub(t.seen) > maxGap})
	}
	t.last = p
	t.seen = now
	if still := now.Sub(t.stillSince); still >= stuckAfter {
		return still
	}
	return 0
}

// sweepLocked frees a full history of the groups that nobody looks at.
func (h *history) sweepLocked(now time.Time) {
	if h.tracks == nil {
		h.tracks = map[string]*track{}
	}
	if len(h.tracks) < maxTracked || now.Sub(h.swept) < sampleInterval {
		return
	}
	h.swept = now
	maps.DeleteFunc(h.tracks, func(_ string, t *track) bool { return now.Sub(t.seen) > maxGap })
}

// reserve makes sure that the next record tracks a group, at the cost of another.
func (h *history) reserve(group string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tracks[group] != nil || len(h.tracks) < maxTracked {
		return
	}
	var oldest string
	for name, t := range h.tracks {
		if other := h.tracks[oldest]; other == nil || t.seen.Before(other.seen) {
			oldest = name
		}
	}
	delete(h.tracks, oldest)
	h.tracks[group] = &track{}
}

// add appends a sample. A full track first drops the sample whose neighbors are closest to each
// other, so that the samples stay evenly spread over the whole time.
func (t *track) add(s sample) {
	if len(t.samples) == maxSamples {
		span := func(i int) int64 { return t.samples[i+1].unixMs - t.samples[i-1].unixMs }
		drop := 1
		for i := 2; i < maxSamples-1; i++ {
			if span(i) < span(drop) {
				drop = i
			}
		}
		t.samples[drop+1].afterGap = t.samples[drop+1].afterGap || t.samples[drop].afterGap
		t.samples = slices.Delete(t.samples, drop, drop+1)
	}
	t.samples = append(t.samples, s)
}

// Series is lag over time. A null value interrupts the line.
type Series struct {
	Times []float64 `json:"times"` // Unix seconds
	Lag   []*int64  `json:"lag"`
}

func (h *history) series(group string) Series {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := Series{Times: []float64{}, Lag: []*int64{}}
	if t := h.tracks[group]; t != nil {
		for _, one := range t.samples {
			if one.afterGap {
				s.Times = append(s.Times, float64(one.unixMs-1)/1000)
				s.Lag = append(s.Lag, nil)
			}
			s.Times = append(s.Times, float64(one.unixMs)/1000)
			s.Lag = append(s.Lag, &one.lag)
		}
	}
	return s
}

func (h *history) forget(group string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.tracks, group)
}
