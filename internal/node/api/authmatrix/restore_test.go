package authmatrix

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// checkRestoreKeys is the row for CreateTopics with a chosen topic id. It has no recording.
func checkRestoreKeys(t *testing.T, c *cluster, m *mutator) {
	request := createTopic("t-new")
	request.ValidateOnly = true
	request.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: kafka.RestoreTopicIDKey, Value: new("npRIs8SrQSeJeDnISxusFA")}}
	p := probe{row: row{key: kmsg.CreateTopics, request: func(*cluster) kmsg.Request { return request }}, listener: broker, version: 2}
	for user, want := range map[string]string{
		"all":                   "ok",
		"only-topic-create":     "CLUSTER_AUTHORIZATION_FAILED",
		"all-but-cluster-alter": "CLUSTER_AUTHORIZATION_FAILED",
	} {
		got := c.outcome(p, user)
		m.attribute(attempt{probe: p, user: user, outcome: got})
		if got != want {
			t.Errorf("%s creates a topic with a chosen id: %s, want %s", user, got, want)
		}
	}
}
