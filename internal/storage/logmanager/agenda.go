package logmanager

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// Job is periodic work on the replicas of a directory. A run of a job visits only the replicas
// that have changed since its last run, and those that it has asked to visit again.
type Job int

// The jobs. The unexported ones are the directory's own chores.
const (
	jobRecoveryPoints Job = iota
	jobLogStarts
	jobHighWatermarks
	jobFlush
	jobRetention
	jobProducers
	JobCompaction   // the choice of the next log to compact
	JobTransactions // the search for open transactions
	jobRoll         // of idle tiered segments
	jobCount
)

// never is the time of a visit that is not scheduled.
const never kafka.TimestampMs = math.MaxInt64

// Slot is where a replica keeps its number in a directory, which spares the directory a map of all
// its replicas. The zero value is free. The two Replicas of a partition that moves may share one.
type Slot struct{ number atomic.Int32 } // the slot plus one

// agenda numbers the replicas of a directory and keeps one bit for each replica and job. It is
// guarded by Dir.mu, except for the words of changed.
type agenda struct {
	replicas []Replica // by slot; nil: free
	// displaced has the slots of the replicas whose Slot another directory held when they came.
	displaced map[Replica]int32
	free      []int32
	// changed has the bits that the logs set. Each word is allocated alone, so that it never moves.
	changed []*atomic.Uint64
	jobs    [jobCount]jobAgenda
	visits  [jobCount]int64
}

// jobAgenda says which slots a job has to visit.
type jobAgenda struct {
	next []uint64            // bits of the slots for the next run
	at   []kafka.TimestampMs // scheduled visits by slot; it may be shorter than the slots
	// earliest is at or before each time in at, and the least of them unless inexact is set.
	earliest kafka.TimestampMs
	inexact  bool
}

func newAgenda() agenda {
	a := agenda{displaced: map[Replica]int32{}}
	for job := range a.jobs {
		a.jobs[job].earliest = never
	}
	return a
}

// slotOf returns the slot of a replica that is in the directory.
func (a *agenda) slotOf(p Replica) (slot int32, ok bool) {
	slot = p.Slot().number.Load() - 1
	if slot >= 0 && int(slot) < len(a.replicas) && a.replicas[slot] == p {
		return slot, true
	}
	slot, ok = a.displaced[p]
	return slot, ok
}

func (a *agenda) has(p Replica) bool {
	_, ok := a.slotOf(p)
	return ok
}

func (a *agenda) add(p Replica) {
	if a.has(p) {
		return
	}
	slot := a.takeSlot()
	a.replicas[slot] = p
	if !p.Slot().number.CompareAndSwap(0, slot+1) {
		a.displaced[p] = slot
	}
}

func (a *agenda) takeSlot() (slot int32) {
	if n := len(a.free); n > 0 {
		slot = a.free[n-1]
		a.free = a.free[:n-1]
		return slot
	}
	if len(a.replicas)%64 == 0 {
		a.changed = append(a.changed, new(atomic.Uint64))
		for job := range a.jobs {
			a.jobs[job].next = append(a.jobs[job].next, 0)
		}
	}
	a.replicas = append(a.replicas, nil)
	return int32(len(a.replicas) - 1)
}

// remove frees a replica's slot. Its bits may stay set, which costs the next owner one visit.
func (a *agenda) remove(p Replica) {
	slot, ok := a.slotOf(p)
	if !ok {
		return
	}
	if _, displaced := a.displaced[p]; displaced {
		delete(a.displaced, p)
	} else {
		p.Slot().number.Store(0)
	}
	a.replicas[slot] = nil
	a.free = append(a.free, slot)
	for job := range a.jobs {
		a.jobs[job].unschedule(int(slot))
	}
}

func (a *agenda) revisit(job Job, p Replica) {
	if slot, ok := a.slotOf(p); ok {
		a.jobs[job].next[slot/64] |= 1 << (slot % 64)
	}
}

func (a *agenda) schedule(job Job, p Replica, at kafka.TimestampMs) {
	slot, ok := a.slotOf(p)
	if !ok || at == never {
		return
	}
	j := &a.jobs[job]
	j.at = slices.Grow(j.at, len(a.replicas)-len(j.at))
	for len(j.at) < len(a.replicas) {
		j.at = append(j.at, never)
	}
	j.unschedule(int(slot))
	j.at[slot] = at
	j.earliest = min(j.earliest, at)
}

func (j *jobAgenda) unschedule(slot int) {
	if slot < len(j.at) && j.at[slot] != never {
		j.inexact = j.inexact || j.at[slot] == j.earliest
		j.at[slot] = never
	}
}

// nextVisit is the time of the earliest scheduled visit, or never.
func (j *jobAgenda) nextVisit() kafka.TimestampMs {
	if j.inexact {
		j.earliest = slices.Min(j.at)
		j.inexact = false
	}
	return j.earliest
}

// take returns the replicas for a run of a job, and cancels their scheduled visits.
func (a *agenda) take(job Job, now kafka.TimestampMs) []Replica {
	for i, word := range a.changed {
		if word.Load() != 0 {
			changed := word.Swap(0)
			for job := range a.jobs {
				a.jobs[job].next[i] |= changed
			}
		}
	}
	j := &a.jobs[job]
	if j.earliest <= now && j.nextVisit() <= now {
		for slot, at := range j.at {
			if at <= now {
				j.next[slot/64] |= 1 << (slot % 64)
			}
		}
	}
	count := 0
	for _, word := range j.next {
		count += bits.OnesCount64(word)
	}
	due := make([]Replica, 0, count)
	for i, word := range j.next {
		for ; word != 0; word &= word - 1 {
			if slot := i*64 + bits.TrailingZeros64(word); a.replicas[slot] != nil {
				j.unschedule(slot)
				due = append(due, a.replicas[slot])
			}
		}
	}
	clear(j.next)
	a.visits[job] += int64(len(due))
	return due
}

// Watch makes the jobs visit a replica now and after each change of its log. The caller holds the
// append lock. It calls Log.MarkChanged after it has changed what the Replica's methods return.
func (d *Dir) Watch(p Replica, log *commitlog.Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slot, ok := d.agenda.slotOf(p); ok {
		log.ReportChanges(d.agenda.changed[slot/64], uint8(slot%64))
	}
}

// Due begins a run of a job and returns the replicas to visit, in order. Runs of one job must not
// overlap.
func (d *Dir) Due(job Job) []Replica { return d.dueAt(job, math.MinInt64) }

// dueAt is Due for a job that schedules visits.
func (d *Dir) dueAt(job Job, now kafka.TimestampMs) []Replica {
	d.mu.Lock()
	due := d.agenda.take(job, now)
	d.mu.Unlock()
	sorting.SortFunc(due, byPartition)
	return due
}

func byPartition(a, b Replica) int { return a.TopicPartition().Compare(b.TopicPartition()) }

// Revisit makes the next run of a job visit replicas even if they do not change.
func (d *Dir) Revisit(job Job, replicas ...Replica) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range replicas {
		d.agenda.revisit(job, p)
	}
}

// revisitAt makes the first run of a job from a time on visit a replica. An earlier visit cancels it.
func (d *Dir) revisitAt(job Job, p Replica, at kafka.TimestampMs) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.agenda.schedule(job, p, at)
}

// Visits returns how many replicas each job has been given to visit since the start, by Job.
func (d *Dir) Visits() []int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.opts.Covered == nil {
		return slices.Clone(d.agenda.visits[:jobRoll]) // that job runs only with tiered storage
	}
	return slices.Clone(d.agenda.visits[:])
}
