package authmatrix

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// importRequest is sent with the client id of imports.
type importRequest struct{ kmsg.Request }

// checkRestoreKeys has the rows for CreateTopics with the keys of a restore, for its import, and for an importer's change
// of offsets. They have no recording.
func checkRestoreKeys(t *testing.T, c *cluster, m *mutator) {
	expect := func(p probe, outcomes map[string]string) {
		for user, want := range outcomes {
			got := c.outcome(p, user)
			m.attribute(attempt{probe: p, user: user, outcome: got})
			if got != want {
				t.Errorf("%s as %s: %s, want %s", p, user, got, want)
			}
		}
	}
	for key, value := range map[string]string{kafka.RestoreTopicIDKey: "npRIs8SrQSeJeDnISxusFA", kafka.RestoreInProgressKey: "true"} {
		request := createTopic("t-new")
		request.ValidateOnly = true
		request.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: key, Value: &value}}
		p := probe{key: kmsg.CreateTopics, name: key, request: func(*cluster) kmsg.Request { return request }, listener: broker, version: 2}
		expect(p, map[string]string{
			"all":                   "ok",
			"only-topic-create":     "CLUSTER_AUTHORIZATION_FAILED",
			"all-but-cluster-alter": "CLUSTER_AUTHORIZATION_FAILED",
		})
	}
	request := importRequest{&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{TopicID: c.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}}}
	p := probe{key: kmsg.Produce, name: "import", request: func(*cluster) kmsg.Request { return request }, listener: broker, version: 13}
	expect(p, map[string]string{
		"all":                   "POLICY_VIOLATION", // The topic is not held.
		"all-but-cluster-alter": "CLUSTER_AUTHORIZATION_FAILED",
		"all-but-topic-write":   "TOPIC_AUTHORIZATION_FAILED",
	})
	deletion := importRequest{&kmsg.OffsetDeleteRequest{Group: "g-none", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "t"}}}}
	p = probe{key: kmsg.OffsetDelete, name: "import", request: func(*cluster) kmsg.Request { return deletion }, listener: broker}
	expect(p, map[string]string{
		"all":                   "POLICY_VIOLATION",   // The topic is not held.
		"all-but-cluster-alter": "GROUP_ID_NOT_FOUND", // It counts as an ordinary request.
	})
}
