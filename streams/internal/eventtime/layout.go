package eventtime

import "slices"

// Sub-topologies have a cycle if a repartition leads back to the one that writes it, and in every foreign-key join.
// But the graph of the operators has no cycle, so each operator gets a level: the greatest number of repartition
// topics on a cycle that its records can still pass. In a foreign-key join, the left table has level 2, the right
// table 1, and the responses 0.
//
// An operator waits only for the inputs of its own level and the higher ones. These include all that reach it and
// none that it feeds, so no wait is circular (invariant 2).

// Layout is the sub-topologies of an application, with the sizes of their topics. It does not change.
type Layout struct {
	Subtopologies []Subtopology
	Links         []*Link
}

// Subtopology describes the tasks of one sub-topology.
type Subtopology struct {
	Tasks   int32
	Sources []Source
	// Merged is true if a thread processes its tasks in one time order, because their records meet again behind
	// a repartition topic. Those of a task that has fallen behind would be late there.
	Merged bool
	// Processors, if set, lists the sub-topologies that are the only reason for that. Their processors have no
	// store, so the tasks are merged only if one of them turns out to use stream time.
	Processors []int
}

// Source is a topic that a sub-topology reads.
type Source struct {
	Topic      string
	Partitions int32
	Level      int
	Internal   bool
	// StartsAtEnd is true if a task without a valid committed offset skips what the topic has.
	StartsAtEnd bool
}

// Link is a repartition topic whose reader awaits its writers: the reader's event time does not pass
// what they may still send.
type Link struct {
	// Topic is the name in the cluster, and Name the one that SentClock gets.
	Topic, Name string
	Partitions  int32
	// Writer and Reader are sub-topologies.
	Writer, Reader int
	// WriterLevel and ReaderLevel are the levels of the sink and of the source.
	WriterLevel, ReaderLevel int
	// Cyclic is true if the reader is the writer, or if its records reach the writer.
	Cyclic bool
	// Immediate is true if the writer sends each record while it processes the cause, and awaits nothing
	// itself. Its output then has the order of its input.
	Immediate bool
	// Joined is true if the records reach a task with other inputs, whose records can wait for the writer.
	Joined bool
}

// into returns the links that a sub-topology reads.
func (l *Layout) into(reader int) []*Link {
	return slices.DeleteFunc(slices.Clone(l.Links), func(link *Link) bool { return link.Reader != reader })
}

// depth returns the greatest number of links that a record can pass on its way to a level of a sub-topology.
func (l *Layout) depth(reader, level int) (links int) {
	for _, link := range l.into(reader) {
		if link.ReaderLevel >= level {
			links = max(links, 1+l.depth(link.Writer, link.WriterLevel))
		}
	}
	return links
}
