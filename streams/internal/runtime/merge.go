package runtime

import (
	"math"
	"slices"

	"barnabas/streams/internal/config"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// mergedSubtopologies returns, by id, whether a sub-topology's records reach an operator that
// depends on time through repartition topics. There the records of all its tasks meet, and those of
// a task that has fallen behind would be late.
func mergedSubtopologies(c *config.Config, topology *graph.Topology) []bool {
	subs := topology.Subtopologies
	merged := make([]bool, len(subs))
	needsOrder := func(sub *graph.Subtopology) bool { return merged[sub.ID] || dependsOnTime(sub) }
	feeds := func(from, to *graph.Subtopology) bool {
		return slices.ContainsFunc(from.Sinks, func(sink *graph.Sink) bool {
			return slices.ContainsFunc(to.Sources, func(source *task.Source) bool { return source.Topic == sink.Topic })
		})
	}
	for changed := c.MaxTaskIdle >= 0; changed; {
		changed = false
		for _, from := range subs {
			for _, to := range subs {
				if !merged[from.ID] && from != to && feeds(from, to) && needsOrder(to) {
					merged[from.ID] = true
					changed = true
				}
			}
		}
	}
	return merged
}

// mergeGroup is a thread's tasks of one sub-topology, which process their records in one time order.
type mergeGroup struct {
	tasks []*activeTask
	// complete is false while a task that the thread was granted has not started.
	complete bool
	times    []int64 // of each task's next record
}

// groupTasks sorts the running tasks into alone and merged.
func (t *thread) groupTasks() {
	t.alone = nil
	t.merged = nil
	t.watermarks.grouped = false
	groups := map[int]*mergeGroup{}
	for _, a := range t.tasks {
		sub := a.id.Subtopology
		if !t.merges[sub] {
			t.alone = append(t.alone, a)
			continue
		}
		if groups[sub] == nil {
			groups[sub] = new(mergeGroup)
			t.merged = append(t.merged, groups[sub])
		}
		groups[sub].tasks = append(groups[sub].tasks, a)
		groups[sub].times = append(groups[sub].times, 0)
	}
	granted := map[int]int{}
	for id, g := range t.current.active {
		if g.thread == t.index {
			granted[id.Subtopology]++
		}
	}
	for sub, g := range groups {
		g.complete = len(g.tasks) >= granted[sub]
	}
}

// process processes the oldest records of the tasks, and returns how many. It stops as soon as the
// time of a task's next record is unknown, or the tasks are interrupted.
func (g *mergeGroup) process() (total int, err error) {
	known := g.complete
	for i, a := range g.tasks {
		n, err := a.ProcessUntil(batchRecords, -1) // only decodes, and works off a backlog
		if err != nil {
			return total, err
		}
		next, ok := a.NextTime()
		g.times[i] = next
		known = known && ok
		total = total + n
	}
	for limit := batchRecords * len(g.tasks); known && total < limit; {
		oldest := 0
		until := int64(math.MaxInt64)
		for i := 1; i < len(g.times); i++ {
			if g.times[i] < g.times[oldest] {
				until = g.times[oldest]
				oldest = i
			} else {
				until = min(until, g.times[i])
			}
		}
		n, err := g.tasks[oldest].ProcessUntil(limit-total, until)
		total += n
		if err != nil || n == 0 || g.tasks[oldest].Interrupted() {
			return total, err
		}
		g.times[oldest], known = g.tasks[oldest].NextTime()
	}
	return total, nil
}
