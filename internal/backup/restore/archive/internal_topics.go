package archive

import (
	"cmp"
	"regexp"

	"barnabas/internal/backup/state"
)

// InternalTopics returns a function that reports whether a topic of a point holds the state of a program: it is one
// of the registry or Connect, or an internal topic of a Streams application that has positions in the point.
func InternalTopics(p state.Point) func(state.Topic) bool {
	groups := map[string]bool{}
	for key := range UserPositions(p) {
		groups[key.Group] = true
	}
	ofConnect := emptyConnectTopics(p)
	return func(t state.Topic) bool { return t.Role != "" || ofConnect[t.Name] || belongsToStreams(t.Name, groups) }
}

// configWord is the part in which the name of Connect's configuration topic usually differs from its two others.
var configWord = regexp.MustCompile(`configs?`)

// emptyConnectTopics returns the offset and status topics of workers that have run no connector. No record shows their
// role, so they count if they are compacted, empty, and named like a topic with Connect's configurations.
func emptyConnectTopics(p state.Point) map[string]bool {
	names := map[string]bool{}
	for _, t := range p.Topics {
		if t.Role != state.ConnectConfigs {
			continue
		}
		for _, at := range configWord.FindAllStringIndex(t.Name, -1) {
			for _, word := range []string{"offset", "offsets", "status", "statuses"} {
				name := t.Name[:at[0]] + word + t.Name[at[1]:]
				id, sibling, exists := p.TopicNamed(name)
				names[name] = exists && isOnlyCompacted(sibling) && isEmpty(p, id)
			}
		}
	}
	return names
}

// isOnlyCompacted reports whether a topic has the cleanup.policy that Connect requires.
func isOnlyCompacted(t state.Topic) bool {
	return cmp.Or(t.Configs["cleanup.policy"], t.Inherited["cleanup.policy"]) == "compact"
}

func isEmpty(p state.Point, topic state.ID) bool {
	for number := range p.Topics[topic].Partitions {
		if saved := p.Partitions[state.PartitionID{Topic: topic, Partition: number}]; max(saved.End, saved.Wanted) > saved.Start {
			return false
		}
	}
	return true
}

// belongsToStreams reports whether a topic is an internal topic of one of some groups.
func belongsToStreams(topic string, groups map[string]bool) bool {
	for i := range len(topic) {
		if groups[topic[:i]] && IsStreamsTopic(topic[:i], topic) {
			return true
		}
	}
	return false
}
