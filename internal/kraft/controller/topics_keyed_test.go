package controller

import "testing"

func TestCoordinatorTopicsGrowOnlyToTheNumberThatIsConfigured(t *testing.T) {
	for topic, key := range map[string]string{
		"__consumer_offsets":  "offsets.topic.num.partitions",
		"__transaction_state": "transaction.state.log.num.partitions",
		"__share_group_state": "share.coordinator.state.topic.num.partitions",
	} {
		refused := topic + " POLICY_VIOLATION: Adding partitions to " + topic + " is refused"
		c := newTieredCluster(t)
		c.want("NONE", "create", topic+" assign=1\nplain assign=1")
		c.want(refused, "grow validate", topic+" 2")
		c.want(refused, "grow", topic+" 2 assign=2")
		c.want(key+"=50 ", "grow", topic+" 50") // a default expresses no intent
		c.want("plain NONE", "grow", topic+" 3\nplain 3")
		c.want("already has 3 partition", "grow", "plain 3")
		c.want("already has 1 partition", "grow", topic+" 1")

		c = newTieredCluster(t, key+"=4")
		c.want("NONE", "create", topic+" assign=1")
		c.want(refused, "grow", topic+" 3")
		c.want(refused, "grow", topic+" 5")
		c.want(topic+" NONE", "grow", topic+" 4")
	}
}
