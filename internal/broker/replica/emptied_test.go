package replica

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// restartEmptied restarts a broker whose records have all been deleted, which ends its epoch history.
func (c *cluster) restartEmptied(id kafka.BrokerID) {
	for range 2 {
		c.stop(id)
		c.start(id)
		c.publish()
		c.run(10 * time.Second)
	}
	expect(c.t, "the latest epoch", c.snapshot(id).LatestEpoch(), kafka.NoLeaderEpoch)
}

// Consumers have committed offset 5, and would skip the records that a leader wrote at 2 to 4.
func TestEmptiedReplicaIsAheadOfALeaderThatLostItsEnd(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, AcksAll, batch(2, nil))
		c.stop(1)
		disk := c.member(1).disk
		old := disk.Crash()
		c.start(1)
		c.change(1, 1, 2)
		c.publish()
		c.produce(1, AcksAll, batch(3, nil))
		c.deleteRecords(1, 5)
		c.run(10 * time.Second)
		c.change(kafka.NoBroker, 1)
		c.publish()
		c.restartEmptied(2)

		c.crash(1, old)
		c.start(1)
		c.setRecovery(1, kafka.Recovering)
		c.publish()
		expect(t, "the leader's log end", c.snapshot(1).LogEnd(), kafka.Offset(2))
		c.expectProposal(time.Second, 2, kafka.Recovering)
	})
}

// A handover would discard the records that were acknowledged after the unclean election.
func TestEmptiedReplicaThatMissedAnUncleanElectionIsNotAhead(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, AcksAll, batch(1, nil))
		c.stop(1)
		c.change(2, 2)
		c.fence(1)
		c.publish()
		c.produce(2, AcksAll, batch(5, nil))
		c.deleteRecords(2, 6)
		c.run(10 * time.Second)
		c.stop(2)

		c.change(1, 1)
		c.start(1)
		c.publish()
		c.produce(1, AcksAll, batch(2, nil))
		c.change(kafka.NoBroker, 1)
		c.start(2)
		c.publish()
		c.restartEmptied(2)
		c.setRecovery(1, kafka.Recovering)
		c.publish()
		c.expectProposal(time.Second, 1, kafka.Recovered)
	})
}
