package node

import (
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRequestsOfStaleOrUnknownBrokersAreLoggedOnce(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir())
	c := peer.NewClient(n.Address("CONTROLLER").String(), peer.Options{})
	defer c.Close()
	for _, broker := range []int32{1, 7, 1, 7} {
		req := kmsg.NewPtrAlterPartitionRequest()
		req.BrokerID = broker
		req.BrokerEpoch = int64(n.broker.brokerEpoch()) - 1
		req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: [16]byte{1}}}
		resp, err := c.Do(testwait.Context(t), req)
		if err != nil || kafka.ErrorCode(resp.(*kmsg.AlterPartitionResponse).ErrorCode) != kafka.ErrStaleBrokerEpoch {
			t.Fatalf("broker %d: %+v, %v", broker, resp, err)
		}
	}
	testwait.Equal(t, "one log line for each sender", 2, func() int { return strings.Count(n.log.String(), "not the registered incarnation") })
}
