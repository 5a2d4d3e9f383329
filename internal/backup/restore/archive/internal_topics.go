package archive

import "barnabas/internal/backup/state"

// InternalTopics returns a function that reports whether a topic of a point holds the state of a program: it is one
// of the registry or Connect, or an internal topic of a Streams application that has positions in the point.
func InternalTopics(p state.Point) func(state.Topic) bool {
	groups := map[string]bool{}
	for key := range UserPositions(p) {
		groups[key.Group] = true
	}
	return func(t state.Topic) bool { return t.Role != "" || belongsToStreams(t.Name, groups) }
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
