package node

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/remotelog"
)

func TestAnAbsentBrokerDelaysTheRemoteMetadataTopicOnlyUntilATopicIsTiered(t *testing.T) {
	t.Parallel()
	c := newTieredCluster(newPlan(t, 1, "controller", "broker", "broker", "broker"), nil)
	c.up(1)
	c.up(4, "rlmm.config.remote.log.metadata.topic.replication.factor=2") // too many for now
	c.down(4)
	c.up(2)
	c.up(3)
	exists := func() bool { return c.nodes[2].Image().Topics.ByName(remotelog.MetadataTopic) != nil }
	if exists() {
		t.Fatal("the topic was created without broker 4")
	}
	c.createTopic()
	testwait.Until(t, "the metadata topic exists", exists)
}
