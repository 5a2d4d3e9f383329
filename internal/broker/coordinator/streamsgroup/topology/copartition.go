package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/protocol/grouprec"
)

// fixedTopics are the repartition topics whose partition count the topology sets.
type fixedTopics struct {
	names  map[string]bool
	common int32 // the count of all of them, or 0
}

// copartition gives the topics of each copartition group the same partition count. Only
// repartition topics without a fixed count can be adjusted.
func (p *plan) copartition() *Status {
	fixed := fixedTopics{names: map[string]bool{}}
	for _, s := range p.subtopologies {
		for _, topic := range s.RepartitionSourceTopics {
			if topic.Partitions > 0 {
				fixed.names[topic.Name] = true
			}
		}
	}
	fixed.common = p.common(slices.Collect(maps.Keys(fixed.names)))
	for _, s := range p.subtopologies {
		for _, g := range s.CopartitionGroups {
			if status := p.align(copartitioned(s, g), fixed); status != nil {
				return status
			}
		}
	}
	return nil
}

func copartitioned(s *grouprec.Subtopology, g grouprec.CopartitionGroup) []string {
	var topics []string
	for _, i := range g.SourceTopics {
		topics = append(topics, s.SourceTopics[i])
	}
	for _, i := range g.RepartitionSourceTopics {
		topics = append(topics, s.RepartitionSourceTopics[i].Name)
	}
	return namesInHashOrder(topics)
}

// align gives the repartition topics of a group the count of its source topics. A group
// without source topics takes the count of its largest topic, unless the topology has topics
// with a fixed count. Apache Kafka then consults all of those, also outside the group.
func (p *plan) align(group []string, fixed fixedTopics) *Status {
	var sources, repartition []string
	for _, topic := range group {
		if _, ok := p.decided[topic]; ok {
			repartition = append(repartition, topic)
		} else {
			sources = append(sources, topic)
		}
	}
	var count int32
	switch {
	case len(sources) > 0:
		count = p.common(sources)
		if count == 0 {
			return p.unequal(sources)
		}
	case len(fixed.names) > 0 && len(repartition) > 0:
		count = fixed.common
		if count == 0 {
			return p.unequal(repartition)
		}
	default:
		count = p.largest(repartition)
	}
	for _, topic := range repartition {
		if n := p.partitions(topic); fixed.names[topic] && n != count {
			return misPartitioned("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.",
				n, topic, count)
		}
		if !fixed.names[topic] {
			p.decided[topic] = count
		}
	}
	return nil
}

// common returns the partition count that all the topics have, or 0 if they differ.
func (p *plan) common(topics []string) int32 {
	count := p.largest(topics)
	if slices.ContainsFunc(topics, func(topic string) bool { return p.partitions(topic) != count }) {
		return 0
	}
	return count
}

func (p *plan) unequal(topics []string) *Status {
	counts := sortedSet(topics)
	for i, topic := range counts {
		counts[i] = fmt.Sprintf("%s=%d", topic, p.partitions(topic))
	}
	return misPartitioned("Following topics do not have the same number of partitions: [{%s}]", strings.Join(counts, ", "))
}
