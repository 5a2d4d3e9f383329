package replica

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokenPeers passes on so many requests, and fails all after them.
type brokenPeers struct {
	Peers
	left atomic.Int32
}

func (p *brokenPeers) Send(to kafka.BrokerID, request kmsg.Request, done func(kmsg.Response, error)) {
	if p.left.Add(-1) < 0 {
		done(nil, errors.New("broken"))
		return
	}
	p.Peers.Send(to, request, done)
}

func TestRecoveringLeaderConcludesNothingFromAPartialComparison(t *testing.T) {
	const requests = 3
	for served := range int32(requests + 1) {
		inRunningCluster(t, 2, nil, func(c *cluster) {
			c.produce(1, AcksAll, batch(3, nil))
			recoveries := c.member(2).m.env.comparisons
			peers := &brokenPeers{Peers: recoveries.peers}
			peers.left.Store(served)
			recoveries.peers = peers
			c.setRecovery(2, kafka.Recovering)
			c.publish()
			expect(c.t, fmt.Sprint("a proposal after ", served, " responses"), c.proposalAfter(time.Second) != nil, served == requests)
		})
	}
}

func TestRecoveringLeaderDoesNotTakeAnErrorForAnEmptyLog(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.electEmpty()
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				topic.Partitions[0].ErrorCode = int16(kafka.ErrKafkaStorageError)
			}
		})
		c.publish()
		expect(c.t, "proposal", c.proposalAfter(2*time.Second), nil)
	})
}

func TestLeaderThatLacksRecordsNeverStopsHandingOver(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.electEmpty()
		c.publish()
		c.setRecovery(1, kafka.Recovering) // a second election, before the first comparison has ended
		c.publish()
		c.expectProposal(3*uncleanReportTimeout, 2, kafka.Recovering)
		for range 2 { // the first may have been queued for long
			c.expectProposal(time.Second, 2, kafka.Recovering)
		}
	})
}

// The metadata of the previous process does not say which replicas are alive.
func TestRecoveringLeaderConcludesNothingBeforeItHasRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk())
		n.unregistered.Store(true)
		n.createReplicated("a", 1)
		n.changePartition(func(r *metarec.PartitionChangeRecord) { r.LeaderRecoveryState = kafka.Recovering })
		defer n.start().close()
		time.Sleep(time.Second)
		expect(t, "proposals", n.proposals(), "")
	})
}
