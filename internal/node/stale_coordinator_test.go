package node

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

// A power cut can take the completion of a transaction from the coordinator's log. If the
// restarted broker loaded that log under its predecessor's leader epoch, it would send the
// markers again, unfenced, into a later transaction of the same producer.
func TestRestartedBrokerCoordinatesNoTransactionsBeforeItIsRegistered(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker", "broker")
	launchNode := func(id int) *fixture {
		n := p.launch(id, "barnabas.fast.failover.enable=false", "broker.session.timeout.ms=600000",
			"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=2")
		t.Cleanup(func() { _ = n.Kill() })
		return n
	}
	nodes := map[int]*fixture{1: launchNode(1), 2: launchNode(2), 3: launchNode(3)}
	for _, n := range nodes {
		n.awaitServing()
	}
	c, closeClient := nodes[2].client()
	(&producer{f: nodes[2], c: c, id: "id"}).init()
	closeClient()

	coordinatorSeenBy := func(n *fixture) int {
		testwait.Until(t, "the topic of transactions", func() bool { return n.Image().Topics.ByName(kafka.TransactionStateTopic) != nil })
		return int(n.Image().Topics.ByName(kafka.TransactionStateTopic).Partition(0).Leader)
	}
	id := coordinatorSeenBy(nodes[2])
	if err := nodes[id].Kill(); err != nil {
		t.Fatal(err)
	}
	restarted := launchNode(id) // the session of its predecessor keeps it from registering
	if now := coordinatorSeenBy(restarted); now != id {
		t.Fatalf("the metadata names node %d as the coordinator, want %d", now, id)
	}
	if n := restarted.broker.transactions.Partitions(); n != 0 {
		t.Errorf("the unregistered broker coordinates %d partitions", n)
	}
}
