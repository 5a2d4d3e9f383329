package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// In these tests something resembles evidence about a log, but belongs to another epoch, topic or copy.

func TestComparisonOfAnEarlierLeaderEpochProposesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		p := n.m.Partition("a", 0)
		p.mu.Lock()
		c := newComparisonLocked(p, p.role.Load())
		p.mu.Unlock()
		n.registerFollower(2, 202, true)
		n.registerFollower(3, 203, true)
		n.changePartition(func(r *metarec.PartitionChangeRecord) {
			r.Leader = self
			r.Isr = []kafka.BrokerID{self}
			r.LeaderRecoveryState = kafka.Recovering
		})
		expect(t, "a proposal in the earlier epoch", c.planAsLeader(n.img, time.Now()).propose, false)
		c.LeaderEpoch++
		expect(t, "a proposal in the current epoch", c.planAsLeader(n.img, time.Now()).propose, true)
	})
}

// The controller checks the broker epoch of each proposed member.
func TestFollowerThatRegistersAgainInItsSessionIsProposedWithItsNewEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.changePartition(func(r *metarec.PartitionChangeRecord) { r.Isr = []kafka.BrokerID{1, 2} })
		follower := n.puller(2)
		follower.pull(a0(0))
		follower.pull()
		follower.brokerEpoch = 202
		follower.pull()
		n.puller(3).pull(a0(0))
		time.Sleep(time.Second)
		requests := n.asked()
		if len(requests) == 0 {
			t.Fatal("no proposal")
		}
		epochs := map[int32]int64{}
		for _, m := range requests[0].Topics[0].Partitions[0].NewEpochISR {
			epochs[m.BrokerID] = m.BrokerEpoch
		}
		expect(t, "the proposed epoch of broker 2", epochs[2], 202)
	})
}

// A withdrawn follower fetches nothing, so a response does not show that its log matches the leader's.
func TestWithdrawnReplicaIsKeptWhenItIsRemovedAfterAnUncleanElection(t *testing.T) {
	inManualFollower(t, func(c *cluster, _ *following) {
		c.appendAsFollower(2, 2)
		c.setRecovery(1, kafka.Recovering)
		c.publish()
		c.setRecovery(keepLeader, kafka.Recovered)
		c.publish()
		m := c.member(2).m
		repairPartition{m: m, p: c.partition(2)}.Withdraw()
		_, err := c.partition(2).following.Append(fetcher.Fetched{})
		c.must(err)
		c.assign(keepLeader, []kafka.BrokerID{1}, []kafka.BrokerID{1}, []kafka.BrokerID{})
		c.publish()
		expect(c.t, "a stray is kept", m.StrayBytes()["/data"][partitionA] > 0, true)
	})
}
