package graph

import (
	"slices"

	"barnabas/streams/internal/eventtime"
	"barnabas/streams/internal/task"
)

// Timing is what event time needs to know about a topology.
type Timing struct {
	topology *Topology
	waits    bool
	links    links
}

// Timing returns the topology's Timing. waits is false if max.task.idle.ms is negative, so that nothing waits.
func (t *Topology) Timing(waits bool) *Timing {
	timing := &Timing{topology: t, waits: waits}
	if waits {
		timing.links = findLinks(t)
	}
	return timing
}

// Awaits reports whether the tasks of a sub-topology have a watermark.
func (t *Timing) Awaits(sub *Subtopology) bool { return len(t.links.into(sub)) > 0 }

// merging reports whether the records of a sub-topology reach another one that depends on time. processors has
// the ids of those, if all of them only may depend on it: they have one input and no store.
func (t *Timing) merging(sub *Subtopology) (merged bool, processors []int) {
	if !t.waits {
		return false, nil
	}
	for _, reader := range t.topology.downstream(sub) {
		switch {
		case !dependsOnTime(reader):
		case len(reader.Sources) == 1 && len(reader.Stores) == 0:
			processors = append(processors, reader.ID)
		default:
			return true, nil
		}
	}
	return processors != nil, processors
}

// downstream returns the sub-topologies that the records of one reach, also through the user's topics. It reaches
// itself only through another.
func (t *Topology) downstream(first *Subtopology) (reached []*Subtopology) {
	for next := []*Subtopology{first}; len(next) > 0; next = next[1:] {
		written := func(source *task.Source) bool {
			return slices.ContainsFunc(next[0].Sinks, func(sink *Sink) bool { return sink.Topic == source.Topic })
		}
		for _, reader := range t.Subtopologies {
			if reader != next[0] && !slices.Contains(reached, reader) && slices.ContainsFunc(reader.Sources, written) {
				reached = append(reached, reader)
				next = append(next, reader)
			}
		}
	}
	return reached
}

// ForTasks returns the timing of the tasks of a sub-topology. The topics that match a pattern have that of its source.
func (t *Timing) ForTasks(sub *Subtopology, matches Matches) task.Timing {
	timing := task.Timing{Awaited: map[task.Topic]bool{}, Tables: sub.tables(matches), Leading: sub.leading(matches), Nodes: t.links.nodeLevels(sub),
		Sources: map[task.Topic]int{}, Sinks: map[task.Topic]int{}, Writers: map[*task.StoreSpec]int{}, Readers: map[*task.StoreSpec]int{}}
	merged, _ := t.merging(sub)
	timing.Ordered = merged || len(sub.Sources) > 1 || len(sub.Patterns) > 0
	for _, l := range t.links {
		timing.Awaited[l.topic] = true
	}
	for _, n := range sub.Nodes {
		level := timing.Nodes[n]
		for _, topic := range n.topics(matches) {
			timing.Sources[topic] = level
		}
		if n.Sink != nil {
			timing.Sinks[n.Sink.Topic] = level
		}
		for _, store := range n.Stores {
			timing.Writers[store] = max(timing.Writers[store], level)
			if lowest, used := timing.Readers[store]; !used || level < lowest {
				timing.Readers[store] = level
			}
		}
	}
	return timing
}

// topics returns the topic of a source, and those that match its pattern. Other nodes have none.
func (n *Node) topics(matches Matches) (topics []task.Topic) {
	if n.Source == nil {
		return nil
	}
	for _, name := range matches[n.Source.Topic] {
		topics = append(topics, task.Topic{Name: name})
	}
	return append(topics, n.Source.Topic)
}

// tables returns, for each source, the other sources that fill the stores that a lookup or a processor reads for its records.
func (s *Subtopology) tables(matches Matches) map[task.Topic][]task.Topic {
	tables := map[task.Topic][]task.Topic{}
	filling := map[*Node][]*Node{}
	for _, m := range s.Meetings() {
		for _, in := range m.Inputs {
			if m.Node.LooksUp || m.Node.Kind == "process" {
				filling[in] = union(filling[in], m.Tables)
			}
		}
	}
	for in, sources := range filling {
		for _, topic := range in.topics(matches) {
			for _, source := range sources {
				if source != in {
					tables[topic] = append(tables[topic], source.topics(matches)...)
				}
			}
		}
	}
	return tables
}

// Layout returns the sub-topologies for topics of some sizes. startsAtEnd reports whether a task without a
// valid offset skips what a topic has.
func (t *Timing) Layout(applicationID string, sizes Sizes, matches Matches, startsAtEnd func(topic string) bool) *eventtime.Layout {
	layout := new(eventtime.Layout)
	for _, sub := range t.topology.Subtopologies {
		described := eventtime.Subtopology{Tasks: sizes.Tasks(sub)}
		described.Merged, described.Processors = t.merging(sub)
		levels := t.ForTasks(sub, matches).Sources
		for _, source := range sub.PlanFor(matches).Sources {
			if name := source.Topic.Resolve(applicationID); !sub.IsPattern(source) {
				described.Sources = append(described.Sources, eventtime.Source{Topic: name, Partitions: sizes[source.Topic],
					Level: levels[source.Topic], Internal: source.Topic.Internal, StartsAtEnd: startsAtEnd(name)})
			}
		}
		layout.Subtopologies = append(layout.Subtopologies, described)
	}
	for _, l := range t.links {
		layout.Links = append(layout.Links, &eventtime.Link{Topic: l.topic.Resolve(applicationID), Name: l.topic.Name, Partitions: sizes[l.topic],
			Writer: l.writer.ID, Reader: l.reader.ID, WriterLevel: l.sinkLevel, ReaderLevel: l.sourceLevel,
			Cyclic: l.cyclic, Immediate: l.immediate, Joined: l.joined})
	}
	return layout
}
