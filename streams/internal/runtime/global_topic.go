package runtime

import (
	"barnabas/client"
	"barnabas/internal/clientopt"
)

// watchTopic returns the option that restarts the membership when the table's consumer learns that the
// topic was created again or has more partitions. The consumer would otherwise keep its positions in
// the new topic, and the store would mix the rows of both.
func (g *globalTable) watchTopic() client.Option {
	topic := g.sub.Sources[0].Topic
	known := g.topics.sourceIDs[topic.Name]
	compare := func(_ string, id [16]byte, partitions int) {
		var none [16]byte
		if (id != known && id != none && known != none) || partitions > int(g.topics.sizes[topic]) {
			g.fail(errSourcesChanged)
		}
	}
	return client.Option(func(s *clientopt.Settings) { s.OnTopic = compare })
}
