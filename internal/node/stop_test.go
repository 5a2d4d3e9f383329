package node

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestWhoWaitsIsAnsweredWhenTheNodeStops: a stop waits until answers have left, and none of
// them waits for something that cannot come any more. One that did would be cut off after
// answersTimeout.
func TestWhoWaitsIsAnsweredWhenTheNodeStops(t *testing.T) {
	t.Parallel()
	for _, leaves := range []string{"true", "false"} {
		t.Run("controlled shutdown "+leaves, func(t *testing.T) {
			f := start(t, t.TempDir(), "group.initial.rebalance.delay.ms=600000", "offsets.topic.num.partitions=1", "controlled.shutdown.enable="+leaves)
			f.create("t", 1, nil)
			c, _ := f.client()
			f.findGroup(c, "g")
			testwait.Until(t, "groups are served", func() bool { return f.groupCode(0) == kafka.ErrNone })
			type answer struct {
				resp kmsg.Response
				err  error
			}
			answers := map[kmsg.Request]chan answer{f.longPoll("t"): make(chan answer, 1), joinRequest("g"): make(chan answer, 1)}
			for r, got := range answers {
				waiting, _ := f.client()
				go func() {
					resp, err := waiting.Broker(1).Request(t.Context(), r)
					got <- answer{resp, err}
				}()
			}
			testwait.Until(t, "both wait", func() bool {
				groups, _, _ := f.broker.groupCensus()
				return f.broker.replicas.Stats().FetchesWaiting == 1 && groups[group.CensusKey{Type: "classic", State: "PreparingRebalance"}] == 1
			})
			f.stop()
			for r, got := range answers {
				a := <-got
				if a.err != nil {
					t.Errorf("%s: %v", kmsg.NameForKey(r.Key()), a.err)
					continue
				}
				switch resp := a.resp.(type) {
				case *kmsg.FetchResponse:
					if code := resp.Topics[0].Partitions[0].ErrorCode; kafka.ErrorCode(code) != kafka.ErrNotLeaderOrFollower {
						t.Errorf("Fetch: %v", kerr.ErrorForCode(code))
					}
				case *kmsg.JoinGroupResponse:
					if kafka.ErrorCode(resp.ErrorCode) != kafka.ErrNotCoordinator {
						t.Errorf("JoinGroup: %v", kerr.ErrorForCode(resp.ErrorCode))
					}
				}
			}
		})
	}
}

// longPoll is a fetch of partition 0 of an empty topic that waits for ten minutes.
func (f *fixture) longPoll(topic string) kmsg.Request {
	r := kmsg.NewPtrFetchRequest()
	r.ReplicaID, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.SessionEpoch = -1, 600_000, 1, 1<<20, -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 20
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: f.Image().Topics.ByName(topic).ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

// joinRequest is that of a new member of a classic group. As a static one it waits with its
// first request.
func joinRequest(id string) kmsg.Request {
	r := kmsg.NewPtrJoinGroupRequest()
	r.InstanceID = kmsg.StringPtr("one")
	r.Group, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis, r.ProtocolType = id, 300_000, 300_000, "consumer"
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	return r
}
