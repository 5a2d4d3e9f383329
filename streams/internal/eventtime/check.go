package eventtime

import (
	"maps"
	"math"
	"slices"

	"barnabas/client"
)

// check follows the tasks upstream of some links until they have processed the input that they had when the check
// began.
//
// Timestamps alone cannot give a watermark. A writer that sends nothing may have no input, or it may be hours behind.
// The reader must not wait for the first kind and must wait for the second. So a check lists the ends of the writers'
// inputs, and then reads the group's committed offsets until they have reached those ends. It uses nothing else, so the
// writers may run in any instance, and in any release.
type check struct {
	layout     *Layout
	links      []*Link // into one level of a sub-topology
	endOfInput client.OffsetSpec
	// stages has the upstream stages, each after those that it awaits.
	stages []*stage
}

// offsetRange is the offsets of a partition that a task may have to read.
type offsetRange struct {
	start, end int64
	// startsAtEnd is true if a task without a valid committed offset starts at the end.
	startsAtEnd bool
}

// stage is the part of an upstream sub-topology that the writer of a link depends on: the writer's level and
// the higher ones.
type stage struct {
	subtopology int
	level       int
	awaited     []*stage
	// ranges has the offsets that the writers must process. It is nil until the awaited stages are done, because until
	// then those can still add to this stage's input.
	ranges map[client.TopicPartition]offsetRange
	// writers has the tasks that are not done.
	writers []*writer
}

// writer is an upstream task.
type writer struct {
	// inputs has all partitions of the task, and stageInputs those of the stage.
	inputs, stageInputs []client.TopicPartition
	level               int
	// rangesProcessed is set once the task has committed the ends of its ranges, and targetTime is its event time at
	// that point. The task may itself keep results back for a watermark, so it is done only when it has also released
	// them up to targetTime.
	rangesProcessed bool
	targetTime      int64
}

// checkResult is the result of one step of a check.
type checkResult struct {
	done bool
	// time is the least event time that any unfinished writer of the links has sent, that is, any for which writer.done
	// is still false. It is -1 if one of them has committed no sent time, and math.MaxInt64 if no such writer is left.
	time int64
	// lags has the offsets that each upstream partition still lacks.
	lags map[client.TopicPartition]int64
}

func newCheck(layout *Layout, read []*Link, endOfInput client.OffsetSpec) *check {
	c := &check{layout: layout, links: read, endOfInput: endOfInput}
	for _, l := range read {
		c.addStage(l)
	}
	return c
}

// addStage returns the stage that writes a link, and adds it after those that it awaits if it is new.
func (c *check) addStage(l *Link) *stage {
	if known := c.stageOf(l); known != nil {
		return known
	}
	added := &stage{subtopology: l.Writer, level: l.WriterLevel, writers: c.writersOf(l)}
	for _, before := range c.layout.into(l.Writer) {
		if before.ReaderLevel >= l.WriterLevel {
			added.awaited = append(added.awaited, c.addStage(before))
		}
	}
	c.stages = append(c.stages, added)
	return added
}

// writersOf returns the tasks that write a link.
func (c *check) writersOf(l *Link) (writers []*writer) {
	sub := c.layout.Subtopologies[l.Writer]
	for partition := range sub.Tasks {
		w := &writer{level: l.WriterLevel}
		for _, source := range sub.Sources {
			if partition >= source.Partitions {
				continue
			}
			p := client.TopicPartition{Topic: source.Topic, Partition: partition}
			w.inputs = append(w.inputs, p)
			if source.Level >= l.WriterLevel {
				w.stageInputs = append(w.stageInputs, p)
			}
		}
		writers = append(writers, w)
	}
	return writers
}

// stageOf returns the stage that writes a link, or nil.
func (c *check) stageOf(l *Link) *stage {
	if i := slices.IndexFunc(c.stages, func(st *stage) bool { return st.subtopology == l.Writer && st.level == l.WriterLevel }); i >= 0 {
		return c.stages[i]
	}
	return nil
}

// step compares the group's committed offsets with the ranges.
func (c *check) step(cluster Cluster, committed client.Offsets) (checkResult, error) {
	result := checkResult{done: true, time: math.MaxInt64, lags: map[client.TopicPartition]int64{}}
	for _, st := range c.stages {
		if st.ranges == nil && !slices.ContainsFunc(st.awaited, (*stage).unfinished) {
			ranges, err := c.listRanges(cluster, st)
			if err != nil {
				return checkResult{}, err
			}
			st.ranges = ranges
		}
		if st.ranges != nil {
			st.writers = slices.DeleteFunc(st.writers, func(w *writer) bool { return w.done(committed, st.ranges, result.lags) })
		}
	}
	// A writer that is done does not limit the time. Any input that it gets is newer than the check, so in a live
	// application that input would also have come after the records that the other writers are still working on.
	for _, l := range c.links {
		for _, w := range c.stageOf(l).writers {
			result.done = false
			result.time = min(result.time, ProgressOf(committed, w.inputs).sent(l.Name))
		}
	}
	return result, nil
}

func (st *stage) unfinished() bool { return len(st.writers) > 0 }

// done reports whether the writer has processed its ranges and released their results. It notes the writer's progress,
// and adds the offsets that the writer still has to process to lags.
func (w *writer) done(committed client.Offsets, ranges map[client.TopicPartition]offsetRange, lags map[client.TopicPartition]int64) bool {
	progress := ProgressOf(committed, w.inputs)
	if !w.rangesProcessed {
		// While any lag remains, each step comes here again and overwrites targetTime. The value that stays is that of
		// the first step without lag.
		w.rangesProcessed = true
		w.targetTime = progress.EventTime
		for _, p := range w.stageInputs {
			if lag := ranges[p].lag(committed, p); lag > 0 {
				lags[p] = lag
				w.rangesProcessed = false
			}
		}
	}
	return w.rangesProcessed && progress.Released(w.level) >= w.targetTime
}

func (r offsetRange) lag(committed client.Offsets, p client.TopicPartition) int64 {
	at, exists := committed[p]
	if r.startsAtEnd && (!exists || at.Offset < r.start) {
		return 0
	}
	return r.end - max(at.Offset, r.start)
}

// listRanges lists the starts and ends of a stage's input partitions.
//
// An external topic ends where the consumer stops reading, but a repartition topic ends at the high watermark. Suppose
// that an upstream task has committed a transaction, and its marker has not reached the partition yet. The last stable
// offset is then still before that transaction's records, and a check that stopped there would end before they are
// processed.
func (c *check) listRanges(cluster Cluster, st *stage) (map[client.TopicPartition]offsetRange, error) {
	sources := map[string]Source{}
	for _, source := range c.layout.Subtopologies[st.subtopology].Sources {
		sources[source.Topic] = source
	}
	var internal, external []client.TopicPartition
	for _, w := range st.writers {
		for _, p := range w.stageInputs {
			if sources[p.Topic].Internal {
				internal = append(internal, p)
			} else {
				external = append(external, p)
			}
		}
	}
	starts, err := listAll(cluster, client.EarliestOffset, slices.Concat(internal, external))
	if err != nil {
		return nil, err
	}
	ends, err := listAll(cluster, client.LatestOffset, internal)
	if err != nil {
		return nil, err
	}
	externalEnds, err := listAll(cluster, c.endOfInput, external)
	if err != nil {
		return nil, err
	}
	maps.Copy(ends, externalEnds)
	ranges := map[client.TopicPartition]offsetRange{}
	for p, end := range ends {
		ranges[p] = offsetRange{start: starts[p], end: end, startsAtEnd: sources[p.Topic].StartsAtEnd}
	}
	return ranges, nil
}
