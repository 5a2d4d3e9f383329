package restore

import (
	"maps"
	"slices"
	"strings"

	"barnabas/internal/clientkit/backup/generation"
)

// warnOfStreamsApplications names the groups that get offsets and have internal topics of Kafka Streams.
// A backup reads offsets and topics at different moments, and lacks the records of repartition topics.
func (p *Plan) warnOfStreamsApplications() {
	inputs := map[string][]string{}
	for _, t := range p.Topics {
		for group := range t.offsets {
			if !isStreamsTopic(group, t.Source) {
				inputs[group] = append(inputs[group], t.Name)
			}
		}
	}
	for _, group := range slices.Sorted(maps.Keys(inputs)) {
		if !slices.ContainsFunc(p.index.Topics, func(t generation.Topic) bool { return isStreamsTopic(group, t.Name) }) {
			continue
		}
		p.warn("Group %s is a Streams application, and its offsets and state are not of one moment. If it continues from them, its results can "+
			"lack records or count them twice. To compute them again from the restored input, run streams-application-reset before you start it; "+
			"its input topics are %s.", group, strings.Join(inputs[group], ", "))
	}
}

// isStreamsTopic reports whether a name is that of a changelog or repartition topic of an application.
func isStreamsTopic(application, topic string) bool {
	rest, found := strings.CutPrefix(topic, application+"-")
	return found && (strings.HasSuffix(rest, "-changelog") || strings.HasSuffix(rest, "-repartition"))
}
