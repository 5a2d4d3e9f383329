package eventtime

import (
	"math"
	"slices"
)

// merge divides a thread's tasks into groups that take turns.
type merge struct {
	groups []*mergeGroup
	next   int // the group that begins the next turn
	// merged is true for the sub-topologies whose tasks are in one group.
	merged []bool
}

// mergeGroup is one task, or a thread's tasks of one sub-topology, which process their records in one time order.
type mergeGroup struct {
	runners []Runner
	merged  bool
	// complete is false while a task that the thread was given has not started, for example because it is restoring.
	// That task may have the oldest record, so the other tasks of a merged group wait for it.
	complete bool
	times    []int64 // of each task's next record
}

// merges reports whether the tasks of a sub-topology must be merged. If the only reason is processors without a store
// downstream, that depends on whether one of those has used stream time. A thread that runs no task of such a processor
// cannot know, and assumes that it has.
func (t *Thread) merges(subtopology int) bool {
	sub := &t.config.Layout.Subtopologies[subtopology]
	mayUseTime := func(reader int) bool {
		running := false
		for _, task := range t.tasks {
			if task.config.Subtopology == reader && task.usesTime {
				return true
			}
			running = running || task.config.Subtopology == reader
		}
		return !running
	}
	return sub.Merged && (sub.Processors == nil || slices.ContainsFunc(sub.Processors, mayUseTime))
}

func (t *Thread) mergesChanged() bool {
	for sub, merged := range t.merge.merged {
		if merged != t.merges(sub) {
			return true
		}
	}
	return false
}

func (t *Thread) groupTasks() {
	m := &t.merge
	m.groups = nil
	m.merged = nil
	for sub := range t.config.Layout.Subtopologies {
		m.merged = append(m.merged, t.merges(sub))
	}
	bySubtopology := map[int]*mergeGroup{}
	for _, r := range t.runners {
		sub := r.Time().config.Subtopology
		g := bySubtopology[sub]
		if g == nil || !g.merged {
			g = &mergeGroup{merged: m.merged[sub]}
			bySubtopology[sub] = g
			m.groups = append(m.groups, g)
		}
		g.runners = append(g.runners, r)
		g.times = append(g.times, 0)
		g.complete = len(g.runners) >= t.assigned[sub]
	}
}

func (m *merge) process(batch int) (busy bool, err error) {
	for range m.groups {
		m.next %= len(m.groups)
		g := m.groups[m.next]
		m.next++
		n, err := g.process(batch)
		if err != nil {
			return false, err
		}
		if g.runners[0].Interrupted() { // the same for all tasks of a thread
			return true, nil
		}
		busy = busy || n > 0
	}
	return busy, nil
}

// process processes the oldest records of the tasks, and returns how many. It stops as soon as the
// time of a task's next record is unknown, or the tasks are interrupted.
func (g *mergeGroup) process(batch int) (total int, err error) {
	if !g.merged {
		return g.runners[0].ProcessUntil(batch, math.MaxInt64)
	}
	known := g.complete
	for i, r := range g.runners {
		n, err := r.ProcessUntil(batch, -1) // only decodes, and does work that is due
		if err != nil {
			return total, err
		}
		next, ok := r.Time().NextTime()
		g.times[i] = next
		known = known && ok
		total += n
	}
	for limit := batch * len(g.runners); known && total < limit; {
		oldest, until := g.oldest()
		r := g.runners[oldest]
		n, err := r.ProcessUntil(limit-total, until)
		total += n
		if err != nil || n == 0 || r.Interrupted() {
			return total, err
		}
		g.times[oldest], known = r.Time().NextTime()
	}
	return total, nil
}

// oldest returns the task with the oldest next record, and the time of the oldest one among the other tasks.
func (g *mergeGroup) oldest() (oldest int, until int64) {
	until = math.MaxInt64
	for i := 1; i < len(g.times); i++ {
		if g.times[i] < g.times[oldest] {
			until = g.times[oldest]
			oldest = i
		} else {
			until = min(until, g.times[i])
		}
	}
	return oldest, until
}
