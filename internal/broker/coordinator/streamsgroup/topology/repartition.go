package topology

import "slices"

// stage is a subtopology in the graph that repartition topics form.
type stage struct {
	sinks []*link
	// largest is the highest partition count of the inputs that are decided so far, or 0.
	largest int32
}

// link is a repartition topic in that graph.
type link struct {
	readers []*stage
	// partitions is 0 until it is decided.
	partitions int32
}

// decide sets the partition count, unless it is set already.
func (l *link) decide(partitions int32) {
	if l.partitions > 0 {
		return
	}
	l.partitions = partitions
	for _, reader := range l.readers {
		reader.largest = max(reader.largest, partitions)
	}
}

// decideRepartitionTopics passes partition counts from the source topics, and from the
// repartition topics with a fixed count, down the graph. As in Apache Kafka, the first writer
// with a decided input decides a topic, which also resolves most cycles.
func (p *plan) decideRepartitionTopics() *Refusal {
	stages, links := p.graph()
	for before := -1; len(stages) != before; {
		before = len(stages)
		stages = decideSinks(stages)
	}
	for _, s := range stages {
		if slices.ContainsFunc(s.sinks, func(l *link) bool { return l.partitions == 0 }) {
			return invalid("Failed to compute number of partitions for all repartition topics. " +
				"There may be loops in the topology that cannot be resolved.")
		}
	}
	for _, s := range p.subtopologies {
		for _, topic := range s.RepartitionSourceTopics {
			n := links[topic.Name].partitions
			if n == 0 {
				return invalid("Failed to compute number of partitions for all repartition topics, " +
					"because a repartition source topic is never used as a sink topic.")
			}
			p.decided[topic.Name] = n
		}
	}
	return nil
}

// decideSinks decides the sinks of the stages that have a decided input. It returns the other
// stages in the same slice.
func decideSinks(stages []*stage) []*stage {
	rest := stages[:0]
	for _, s := range stages {
		if s.largest == 0 {
			rest = append(rest, s)
			continue
		}
		for _, sink := range s.sinks {
			sink.decide(s.largest)
		}
	}
	return rest
}

// graph returns the stages, and the repartition topics by name. The counts of source topics
// and the fixed counts are filled in.
func (p *plan) graph() (stages []*stage, links map[string]*link) {
	links = map[string]*link{}
	named := func(topic string) *link {
		if links[topic] == nil {
			links[topic] = &link{}
		}
		return links[topic]
	}
	for _, s := range p.subtopologies {
		st := &stage{largest: p.largest(s.SourceTopics)}
		for _, topic := range s.RepartitionSinkTopics {
			st.sinks = append(st.sinks, named(topic))
		}
		for _, topic := range s.RepartitionSourceTopics {
			l := named(topic.Name)
			l.readers = append(l.readers, st)
		}
		stages = append(stages, st)
	}
	// If subtopologies fix different counts for one topic, the last one counts.
	for _, s := range slices.Backward(p.subtopologies) {
		for _, topic := range s.RepartitionSourceTopics {
			if topic.Partitions > 0 {
				links[topic.Name].decide(topic.Partitions)
			}
		}
	}
	return stages, links
}
