package client_test

import (
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The coordinator gives a static member that restarts the assignment of its predecessor.
func TestStaticMemberRestartsWithAnotherSubscription(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1), kafkatest.Topic("c", 1))
	for _, assignor := range []string{"RangeAssignor", "CooperativeStickyAssignor"} {
		for _, role := range []string{"leader", "follower"} {
			t.Run(assignor+" "+role, func(t *testing.T) {
				start := func(id string, topics ...string) *client.Consumer {
					c := openConsumer(t, with(node, "group.id", t.Name(), "group.instance.id", id, "heartbeat.interval.ms", "20", "retry.backoff.ms", "5",
						"fetch.max.wait.ms", "5", "partition.assignment.strategy", "org.apache.kafka.clients.consumer."+assignor))
					noFailure(t, c.Subscribe(topics, client.RebalanceListener{}))
					return c
				}
				var others []*client.Consumer
				if role == "follower" {
					others = append(others, start("other", "c"))
					pollUntil(t, "the leader has joined", owns(others[0], 1), others...)
				}
				run := func(topics ...string) int32 {
					c := start("one", topics...)
					pollUntil(t, "all subscribed topics are assigned", func() bool {
						assigned := c.Assignment()
						for _, p := range assigned {
							if !slices.Contains(topics, p.Topic) {
								t.Fatalf("a subscription to %v was assigned %v", topics, p)
							}
						}
						return len(assigned) == len(topics)
					}, append(others, c)...)
					pollUntil(t, "the group is stable", func() bool {
						return len(others) == 0 || others[0].GroupMetadata().GenerationID == c.GroupMetadata().GenerationID
					}, append(others, c)...)
					generation := c.GroupMetadata().GenerationID
					noFailure(t, c.Close())
					return generation
				}
				run("a")
				run("b")
				before := run("a", "b")
				if after := run("a", "b"); after != before {
					t.Errorf("a restart with the same subscription moved the group from generation %d to %d", before, after)
				}
			})
		}
	}
}
