package repair

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/scrub"
)

// queue holds the partitions that need a check or a repair, at most one job for each.
type queue struct {
	wake chan struct{}

	bytes, passes atomic.Int64
	done          [kinds]atomic.Int64

	mu      sync.Mutex
	jobs    map[Partition]*job         // guarded by mu
	created uint64                     // jobs so far; guarded by mu
	damaged map[Partition]kafka.Offset // the last damaged offsets; guarded by mu
}

// noteDamage records the marks of a partition for Stats.
func (q *queue) noteDamage(p Partition, damage []scrub.Damage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(damage) == 0 {
		delete(q.damaged, p)
		return
	}
	if q.damaged == nil {
		q.damaged = map[Partition]kafka.Offset{}
	}
	q.damaged[p] = damage[len(damage)-1].LastLost
}

// work is what was asked of a job. Marked damage needs no entry.
type work struct {
	near      []kafka.Offset      // check the segments of these offsets
	whole     bool                // check the whole log
	found     *commitlog.Findings // rebuild these files
	snapshots bool                // rebuild damaged producer snapshots
	gaps      []scrub.Damage      // ask the other replicas for these offsets
}

// maxSuspects is how many offsets of one log wait for a check. A read that fails asks again.
const maxSuspects = 4

// job is the repair of one partition. Only Run uses the fields without a comment
// on the lock.
type job struct {
	p         Partition
	number    uint64 // in the order of creation
	asked     work   // guarded by queue.mu
	requested bool   // guarded by queue.mu

	work    work
	due     time.Time
	backoff retry.Backoff

	damagedSince time.Time // zero: no damage is marked
	alerted      bool
	handoverEnd  time.Time // zero: no handover is under way
	handedOver   bool
	triedHistory bool
	refills      int            // attempts to replace a whole compacted log
	trustEpochs  bool           // for the next check of the whole log
	confirmed    []scrub.Damage // whose epochs another replica has too
}

// request adds to the work for a partition. It does not block, and may be called under the append lock.
func (q *queue) request(p Partition, add func(*work)) {
	q.mu.Lock()
	j := q.jobs[p]
	if j == nil {
		q.created++
		j = &job{p: p, number: q.created}
		q.jobs[p] = j
	}
	add(&j.asked)
	first := !j.requested
	j.requested = true
	q.mu.Unlock()
	if first {
		chans.Wake(q.wake)
	}
}

func (w *work) suspect(near kafka.Offset) {
	if near < 0 {
		w.whole = true
	} else if len(w.near) < maxSuspects && !slices.Contains(w.near, near) {
		w.near = append(w.near, near)
	}
}

// precedes orders jobs by when they are due, and then by age, so that the order of a map decides nothing.
func (j *job) precedes(other *job) bool {
	return j.due.Before(other.due) || (j.due.Equal(other.due) && j.number < other.number)
}

// next returns the job that has been due for longest, or how long to wait for one. It forgets
// finished jobs whose pause is over.
func (q *queue) next(now time.Time) (first *job, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for p, j := range q.jobs {
		if !j.requested && !j.due.After(now) {
			delete(q.jobs, p)
		} else if first == nil || j.precedes(first) {
			first = j
		}
	}
	if first == nil {
		return nil, time.Hour
	}
	if first.due.After(now) {
		return nil, first.due.Sub(now)
	}
	w := &first.work
	asked := first.asked
	first.asked = work{}
	first.requested = false
	for _, o := range asked.near {
		w.suspect(o)
	}
	w.whole = w.whole || asked.whole
	w.snapshots = w.snapshots || asked.snapshots
	if asked.found != nil {
		w.found = asked.found
	}
	if asked.gaps != nil {
		w.gaps = asked.gaps
	}
	return first, 0
}

// Run runs the jobs one at a time, until the broker stops.
func (s *Service) Run() {
	for !s.stopping() {
		j, wait := s.queue.next(s.clock.Now())
		if j != nil {
			s.runRepair(j)
			continue
		}
		s.clock.Sleep(wait, s.queue.wake)
	}
}
