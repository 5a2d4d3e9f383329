package standby

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
)

// askForTopic sends a Metadata request that allows the creation of a topic.
func (p *pair) askForTopic(name string) {
	request := adminconn.MetadataRequest([]string{name})
	request.AllowAutoTopicCreation = true
	must(request.RequestWith(p.t.Context(), adminconn.Route(p.options.Cluster.Conn.Any)))
}

func TestAStandbyCreatesNoTopicAutomaticallyUntilAllIsPromoted(t *testing.T) {
	t.Parallel()
	for name, last := range map[string]Selection{"the cluster": {}, "the last topics": {Topics: []string{"audit", "later"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, testnode.AutoCreateTopics())
			p.backUp()
			p.followWithStatus()
			p.askForTopic("orders")
			p.source.CreateTopic("orders", 1)
			p.source.CreateTopic("audit", 1)
			p.source.Other.Cluster.Defaults = map[string]string{"log.retention.ms": "-1"}
			p.backUp()
			must(Promote(t.Context(), p.promotionOptions(Selection{Topics: []string{"orders"}})))
			p.askForTopic("later")
			p.followWithStatus()
			p.askForTopic("later")
			p.source.CreateTopic("later", 1)
			p.backUp()
			wantText(t, "failures", p.followWithStatus().Failures, "")
			must(Promote(t.Context(), p.promotionOptions(last)))
			check(t, p.follow())
			p.askForTopic("new")
			testwait.NoError(t, "the topic", func() error {
				_, err := p.options.Cluster.Topic(t.Context(), "new")
				return err
			})
		})
	}
}
