package topology

import (
	"fmt"
	"slices"

	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/kafka"
)

// The limits of one topology. They bound the memory of a group, and the time for which
// configuring it or assigning its tasks occupies the coordinator.
const (
	MaxSubtopologies = 1000
	// MaxTopics counts each mention of a topic, including those in copartition groups.
	MaxTopics = 20_000
	// MaxBytes is the size of the topology's record.
	MaxBytes = 1 << 20
	// MaxTasks counts active tasks.
	MaxTasks = 100_000
)

// Refusal is the error of the heartbeat that carries or needs the topology.
type Refusal struct {
	Code    kafka.ErrorCode
	Message string
}

func invalid(format string, args ...any) *Refusal {
	return &Refusal{Code: kafka.ErrStreamsInvalidTopology, Message: fmt.Sprintf(format, args...)}
}

// Check returns why a member cannot join with this topology, or nil.
func Check(t *grouprec.StreamsGroupTopologyValue) *Refusal {
	for _, s := range listed(t) {
		if len(s.SourceTopicRegex) > 0 {
			return &Refusal{Code: kafka.ErrInvalidRequest, Message: "Regular expressions for source topics are not supported yet."}
		}
	}
	for _, s := range listed(t) {
		for _, topic := range s.StateChangelogTopics {
			if topic.Partitions != 0 {
				return invalid("Changelog topic %s must have an undefined partition count, but it is set to %d.", topic.Name, topic.Partitions)
			}
		}
	}
	if refusal := checkSize(t); refusal != nil {
		return refusal
	}
	return checkStructure(t)
}

func checkSize(t *grouprec.StreamsGroupTopologyValue) *Refusal {
	if n := len(t.Subtopologies); n > MaxSubtopologies {
		return invalid("The topology has %d subtopologies, but the limit is %d.", n, MaxSubtopologies)
	}
	topics := 0
	for _, s := range listed(t) {
		topics += len(s.SourceTopics) + len(s.StateChangelogTopics) + len(s.RepartitionSinkTopics) + len(s.RepartitionSourceTopics)
		for _, g := range s.CopartitionGroups {
			topics += max(1, len(g.SourceTopics)+len(g.RepartitionSourceTopics))
		}
	}
	if topics > MaxTopics {
		return invalid("The topology mentions topics %d times, but the limit is %d.", topics, MaxTopics)
	}
	encoded, err := t.AppendTo(nil, 0)
	if err != nil {
		return invalid("The topology cannot be stored: %v.", err)
	}
	if len(encoded) > MaxBytes {
		return invalid("The topology takes %d bytes, but the limit is %d.", len(encoded), MaxBytes)
	}
	return nil
}

// checkStructure checks what Configure relies on.
func checkStructure(t *grouprec.StreamsGroupTopologyValue) *Refusal {
	if t.Epoch < 0 {
		return invalid("Topology epoch must be non-negative.")
	}
	seen := make(map[string]bool, len(t.Subtopologies))
	for _, s := range listed(t) {
		if seen[s.SubtopologyID] {
			return invalid("Subtopology %s is defined twice.", s.SubtopologyID)
		}
		seen[s.SubtopologyID] = true
		if refusal := checkSubtopology(s); refusal != nil {
			return refusal
		}
	}
	return nil
}

func checkSubtopology(s *grouprec.Subtopology) *Refusal {
	for _, topics := range [][]grouprec.TopologyTopic{s.RepartitionSourceTopics, s.StateChangelogTopics} {
		seen := make(map[string]bool, len(topics))
		for _, topic := range topics {
			if seen[topic.Name] {
				return invalid("Subtopology %s defines topic %s twice.", s.SubtopologyID, topic.Name)
			}
			seen[topic.Name] = true
			if topic.Partitions < 0 {
				return invalid("Topic %s has a negative partition count.", topic.Name)
			}
		}
	}
	for _, g := range s.CopartitionGroups {
		if outside(g.SourceTopics, len(s.SourceTopics)) || outside(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) {
			return invalid("A copartition group of subtopology %s refers to a topic that the subtopology does not read.", s.SubtopologyID)
		}
	}
	return nil
}

func outside(indexes []int16, length int) bool {
	return slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= length })
}
