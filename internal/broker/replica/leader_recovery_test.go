package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// electEmpty has three records committed on all brokers, and then elects broker 1 with an empty disk.
func (c *cluster) electEmpty() {
	c.produce(1, -1, batch(3, nil))
	c.change(kafka.NoBroker, 1)
	c.publish()
	disk := vfs.NewMem(time.Now)
	c.must(disk.MkdirAll("/data"))
	c.crash(1, disk)
	c.start(1)
	c.setRecovery(1, kafka.Recovering)
}

func (c *cluster) setRecovery(leader kafka.BrokerID, state kafka.LeaderRecoveryState) {
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID("a")
	r.PartitionID = 0
	r.Leader = leader
	r.LeaderRecoveryState = state
	if leader != keepLeader {
		r.Isr = []kafka.BrokerID{leader}
	}
	c.commit(r)
}

// proposalAfter lets time pass, rejects the proposal that is waiting then, and returns it.
func (c *cluster) proposalAfter(d time.Duration) *kmsg.AlterPartitionRequestTopicPartition {
	time.Sleep(d)
	synctest.Wait()
	c.mu.Lock()
	alters := c.alters
	c.alters = nil
	c.mu.Unlock()
	if len(alters) == 0 {
		return nil
	}
	alters[0].done(alteredAs(alters[0].q, kafka.ErrInvalidRequest), nil)
	return &alters[0].q.Topics[0].Partitions[0]
}

func (c *cluster) expectProposal(after time.Duration, member int32, state kafka.LeaderRecoveryState) {
	c.t.Helper()
	p := c.proposalAfter(after)
	if p == nil || len(p.NewEpochISR) != 1 || p.NewEpochISR[0].BrokerID != member || p.LeaderRecoveryState != int8(state) {
		c.t.Fatalf("the proposal is %+v, want the ISR [%d] in the state %d", p, member, state)
	}
}

func TestRecoveringLeaderServesNobody(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.electEmpty()
		c.publish()
		c.expectProposal(time.Second, 2, kafka.Recovering)
		c.expectProposal(time.Minute, 2, kafka.Recovering)
		c.expectLogged(1, 1, "it hands the leadership over")
		c.expectLogged(1, 1, "the controller does not accept the handover")
		if end := c.snapshot(2).LogEnd(); end != 3 {
			t.Errorf("the follower's log ends at %d", end)
		}
		if code := c.send(1, 1, put{topic: "a", partition: 0, records: batch(1, nil)}).code(0); code != kafka.ErrNotLeaderOrFollower {
			t.Errorf("a producer got %v", code)
		}
		// OFFSET_OUT_OF_RANGE would reset the consumer's position.
		f := fetchAt(c.member(1).m, newFetch(fetchOptions{}, from{topic: "a", partition: 0, offset: 3}).Request)
		f.wait(t)
		if code := kafka.ErrorCode(f.answer.Response.Topics[0].Partitions[0].ErrorCode); code != kafka.ErrNotLeaderOrFollower {
			t.Errorf("a consumer got %v", code)
		}
	})
}

func TestCoordinatorWaitsForTheComparison(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, -1, batch(3, nil))
		c.setRecovery(2, kafka.Recovering)
		c.publish()
		led := c.member(2).m.Led("a", 0, c.registration().LeaderEpoch)
		if _, code := led.State(); code != kafka.ErrReplicaNotAvailable {
			t.Fatalf("the coordinator got %v", code)
		}
		ended := make(chan kafka.ErrorCode, 1)
		led.Await(0, func(code kafka.ErrorCode) { ended <- code })
		c.expectProposal(time.Second, 2, kafka.Recovered)
		if len(ended) > 0 {
			t.Fatal("the coordinator goes on before the controller has agreed")
		}
		c.setRecovery(keepLeader, kafka.Recovered)
		c.publish()
		if code := <-ended; code != kafka.ErrNone {
			t.Errorf("the wait ended with %v", code)
		}
	})
}

func TestRecoveringLeaderWaitsForALiveReplicaThatItCannotReach(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.electEmpty()
		c.stop(2)
		c.publish()
		if p := c.proposalAfter(45 * time.Second); p != nil {
			t.Fatalf("it proposed %+v", p)
		}
		c.expectLogged(1, 1, "a-0 (no response from brokers [2]")
		c.start(2)
		c.publish()
		c.expectProposal(time.Second, 2, kafka.Recovering)
	})
}

func TestUncleanElectionsLimitTheWaitForAReplica(t *testing.T) {
	inRunningCluster(t, 2, []string{"unclean.leader.election.enable=true"}, func(c *cluster) {
		c.electEmpty()
		c.stop(2)
		c.publish()
		if p := c.proposalAfter(uncleanReportTimeout - time.Second); p != nil {
			t.Fatalf("it proposed %+v", p)
		}
		c.expectProposal(2*time.Second, 1, kafka.Recovered)
	})
}
