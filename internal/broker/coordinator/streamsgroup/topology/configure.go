package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/grouprec"
)

// StatusCode is the code of a status in a heartbeat response.
type StatusCode int8

// The reasons why a topology is not ready.
const (
	MissingSourceTopics          StatusCode = 1
	IncorrectlyPartitionedTopics StatusCode = 2
	MissingInternalTopics        StatusCode = 3
)

// Status tells the members why their topology is not ready.
type Status struct {
	Code   StatusCode
	Detail string
}

// Configured is a topology with the partition counts that follow from the cluster's topics.
type Configured struct {
	// Subtopologies is sorted by ID. It is nil if source topics are missing or topics are
	// partitioned incorrectly.
	Subtopologies []Subtopology
	// Create has the internal topics that do not exist yet.
	Create []InternalTopic
	// Status is nil if tasks can be assigned.
	Status *Status
}

// Subtopology is a configured subtopology. Its lists are sorted by name, without duplicates.
type Subtopology struct {
	ID                      string
	Tasks                   int32
	SourceTopics            []string
	RepartitionSourceTopics []InternalTopic
	ChangelogTopics         []InternalTopic
}

// InternalTopic is a repartition or changelog topic.
type InternalTopic struct {
	Name       string
	Partitions int32
	// ReplicationFactor is 0 or -1 for the cluster's default.
	ReplicationFactor int16
	Configs           []grouprec.TopicConfig
}

// Ready reports whether tasks can be assigned.
func (c *Configured) Ready() bool { return c.Status == nil }

// Subtopology finds a subtopology by its ID.
func (c *Configured) Subtopology(id string) (*Subtopology, bool) {
	i, ok := slices.BinarySearchFunc(c.Subtopologies, id, func(s Subtopology, id string) int { return strings.Compare(s.ID, id) })
	if !ok {
		return nil, false
	}
	return &c.Subtopologies[i], true
}

// Stateful reports whether the subtopology's tasks can have standbys.
func (s *Subtopology) Stateful() bool { return len(s.ChangelogTopics) > 0 }

// plan is the state of one call of Configure.
type plan struct {
	subtopologies []*grouprec.Subtopology // in hash order
	existing      func(topic string) (int32, bool)
	decided       map[string]int32 // partition counts of internal topics
}

// Configure derives the partition counts of a topology. partitions returns the partition
// count of a topic of the cluster. The topology need not have passed Check, since Apache
// Kafka may have written it.
func Configure(t *grouprec.StreamsGroupTopologyValue, partitions func(topic string) (count int32, ok bool)) (*Configured, *Refusal) {
	if refusal := checkStructure(t); refusal != nil {
		return nil, refusal
	}
	p := &plan{subtopologies: inHashOrder(t), existing: partitions, decided: map[string]int32{}}
	if status := p.checkSources(); status != nil {
		return &Configured{Status: status}, nil
	}
	if refusal := p.decideRepartitionTopics(); refusal != nil {
		return nil, refusal
	}
	if status := p.copartition(); status != nil {
		return &Configured{Status: status}, nil
	}
	if refusal := p.decideChangelogTopics(); refusal != nil {
		return nil, refusal
	}
	if status := p.checkExisting(); status != nil {
		return &Configured{Status: status}, nil
	}
	c := &Configured{Subtopologies: make([]Subtopology, 0, len(t.Subtopologies))}
	var tasks int64
	for _, s := range sortedByID(t) {
		sub := p.configured(s)
		tasks += int64(sub.Tasks)
		c.Subtopologies = append(c.Subtopologies, sub)
	}
	if tasks > MaxTasks {
		return nil, invalid("The topology has %d tasks, but the limit is %d.", tasks, MaxTasks)
	}
	c.Create, c.Status = p.missing(sortedByID(t))
	return c, nil
}

// partitions returns the count of a topic that exists, and otherwise the decided one.
func (p *plan) partitions(topic string) int32 {
	if n, ok := p.existing(topic); ok {
		return n
	}
	return p.decided[topic]
}

// largest returns the highest partition count of the topics, or 0.
func (p *plan) largest(topics []string) int32 {
	var most int32
	for _, topic := range topics {
		most = max(most, p.partitions(topic))
	}
	return most
}

func (p *plan) checkSources() *Status {
	var missing []string
	for _, s := range p.subtopologies {
		for _, topic := range s.SourceTopics {
			if _, ok := p.existing(topic); !ok {
				missing = append(missing, topic)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return &Status{Code: MissingSourceTopics, Detail: "Source topics " + summary(sortedSet(missing)) + " are missing."}
}

// decideChangelogTopics gives a changelog topic a partition for each task. If subtopologies
// share one, the last one counts.
func (p *plan) decideChangelogTopics() *Refusal {
	counts := map[string]int32{}
	for _, s := range p.subtopologies {
		tasks := p.largest(inputs(s))
		if tasks == 0 {
			return invalid("No source topics found for subtopology %s", s.SubtopologyID)
		}
		for _, topic := range s.StateChangelogTopics {
			if _, ok := p.decided[topic.Name]; ok {
				return invalid("Topic %s is both a changelog topic and a repartition topic.", topic.Name)
			}
			counts[topic.Name] = tasks
		}
	}
	maps.Copy(p.decided, counts)
	return nil
}

// checkExisting compares the internal topics that exist with the decided counts.
func (p *plan) checkExisting() *Status {
	for _, topic := range namesInHashOrder(mentionedTopics(p.subtopologies)) {
		want, internal := p.decided[topic]
		if found, ok := p.existing(topic); ok && internal && found != want {
			return misPartitioned("Existing topic %s has different number of partitions: expected %d, found %d", topic, want, found)
		}
	}
	return nil
}

func (p *plan) configured(s *grouprec.Subtopology) Subtopology {
	return Subtopology{
		ID:                      s.SubtopologyID,
		Tasks:                   p.largest(inputs(s)),
		SourceTopics:            sortedSet(s.SourceTopics),
		RepartitionSourceTopics: p.internalTopics(s.RepartitionSourceTopics),
		ChangelogTopics:         p.internalTopics(s.StateChangelogTopics),
	}
}

func (p *plan) internalTopics(topics []grouprec.TopologyTopic) []InternalTopic {
	var out []InternalTopic
	for _, topic := range topics {
		out = append(out, p.internalTopic(topic))
	}
	sorting.SortFunc(out, func(a, b InternalTopic) int { return strings.Compare(a.Name, b.Name) })
	return out
}

func (p *plan) internalTopic(topic grouprec.TopologyTopic) InternalTopic {
	return InternalTopic{
		Name:              topic.Name,
		Partitions:        p.decided[topic.Name],
		ReplicationFactor: topic.ReplicationFactor,
		Configs:           topic.TopicConfigs,
	}
}

// missing returns the internal topics that do not exist. If several subtopologies define a
// topic, the last definition counts.
func (p *plan) missing(subs []*grouprec.Subtopology) ([]InternalTopic, *Status) {
	var names []string
	byName := map[string]InternalTopic{}
	for _, s := range subs {
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			names = append(names, topic.Name)
			byName[topic.Name] = p.internalTopic(topic)
		}
	}
	names = slices.DeleteFunc(namesInHashOrder(names), func(name string) bool {
		_, ok := p.existing(name)
		return ok
	})
	if len(names) == 0 {
		return nil, nil
	}
	create := make([]InternalTopic, len(names))
	for i, name := range names {
		create[i] = byName[name]
	}
	return create, &Status{Code: MissingInternalTopics, Detail: "Internal topics are missing: " + summary(names)}
}

func misPartitioned(format string, args ...any) *Status {
	return &Status{Code: IncorrectlyPartitionedTopics, Detail: fmt.Sprintf(format, args...)}
}

// summary names the first topics and counts the rest.
func summary(topics []string) string {
	const shown = 3
	if len(topics) <= shown {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:shown], ", "), len(topics)-shown)
}

func sortedSet(names []string) []string { return slices.Compact(sorting.Sorted(slices.Values(names))) }
