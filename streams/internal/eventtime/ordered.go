package eventtime

import (
	"math"
	"slices"

	"barnabas/client"
)

// orderLinks tells the readers of each Immediate link from which offset the link is in time order. With one writer it
// always is. With several, it is from the ends that it had when this thread began to merge all of them. From that
// offset on, each record raises the watermark itself, without a check, and is late exactly if it would be without the
// repartition; see mayHaveOvertaken for the exception.
//
// Process calls orderLinks whenever the thread's tasks have changed, before they process anything.
func (t *Thread) orderLinks() {
	for _, l := range t.config.Layout.Links {
		if !l.Immediate {
			continue
		}
		writers := int(t.config.Layout.Subtopologies[l.Writer].Tasks)
		if writers > 1 && t.merge.merged[l.Writer] && len(t.tasksOf(l.Writer)) == writers {
			t.listOrderedFrom(l)
		} else {
			delete(t.orderedFrom, l)
		}
		for _, in := range inputsOf(l, t.tasksOf(l.Reader)) {
			from, known := t.orderedFrom[l][in.partition()]
			if !known && writers > 1 {
				from = math.MaxInt64
			}
			in.upstream.orderedFrom = from
			in.upstream.immediate = true
		}
	}
}

// inputsOf returns the inputs of some tasks that read a link.
func inputsOf(l *Link, tasks []*Task) (inputs []*Input) {
	for _, task := range tasks {
		for _, in := range task.awaited {
			if in.Topic == l.Topic {
				inputs = append(inputs, in)
			}
		}
	}
	return inputs
}

// mayOutrunWriters reports whether the tasks of reader can get far ahead of an upstream task. They can if a link
// upstream of them is on a cycle, or has several writers that are not all merged in this thread.
func (t *Thread) mayOutrunWriters(reader int) bool {
	return slices.ContainsFunc(t.config.Layout.into(reader), func(l *Link) bool {
		writers := int(t.config.Layout.Subtopologies[l.Writer].Tasks)
		apart := t.assigned[l.Writer] < writers || !t.merge.merged[l.Writer]
		unmerged := writers > 1 && apart
		return l.Cyclic || unmerged || t.mayOutrunWriters(l.Writer)
	})
}

// listOrderedFrom notes the ends of a link's partitions, unless they are known. After a failure they
// stay unknown, and the readers go by checks alone.
func (t *Thread) listOrderedFrom(l *Link) {
	if t.orderedFrom[l] != nil {
		return
	}
	var partitions []client.TopicPartition
	for p := range l.Partitions {
		partitions = append(partitions, client.TopicPartition{Topic: l.Topic, Partition: p})
	}
	// Records that the thread sent while it ran only some of the writers are not in time order, and may still be in the
	// producer's buffer. The flush puts them before the ends that are listed.
	if err := t.host.Flush(listTimeout); err != nil {
		return
	}
	if ends, err := listAll(t.host.Blocking(listTimeout), client.LatestOffset, partitions); err == nil {
		t.orderedFrom[l] = ends
	}
}
