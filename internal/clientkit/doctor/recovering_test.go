package doctor

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

func TestLeaderThatKeepsRefusingIsReported(t *testing.T) {
	refusals := map[string]int{"stuck": 2, "quick": 1}
	leader := adminconn.Route(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		resp := kmsg.NewPtrListOffsetsResponse()
		for _, topic := range req.(*kmsg.ListOffsetsRequest).Topics {
			var p kmsg.ListOffsetsResponseTopicPartition
			if refusals[topic.Topic] > 0 {
				refusals[topic.Topic]--
				p.ErrorCode = int16(kafka.ErrNotLeaderOrFollower)
			}
			resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: topic.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}})
		}
		return resp, nil
	})
	e := &exam{state: brokersInRacks("", ""), nodes: map[int32]*node{1: {Requestor: leader}}}
	for _, topic := range []string{"quick", "serving", "stuck"} {
		e.state.Partitions = append(e.state.Partitions,
			balance.Partition{Topic: topic, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}})
	}
	e.checkRecoveringLeaders(t.Context())
	expectFindings(t, e, "other replicas: 1. [stuck-0 (leader: broker 1)]")
}

func TestOfflinePartitionsAreToldApartByTheirReplicas(t *testing.T) {
	e := &exam{state: brokersInRacks("", "", "")}
	e.state.Brokers[2].Live = false
	e.state.Partitions = []balance.Partition{
		{Topic: "waits", Leader: -1, Replicas: []int32{1, 3}},
		{Topic: "runs", Leader: -1, Replicas: []int32{1, 2}},
	}
	e.judgePartitions()
	expectFindings(t, e, "cannot be read or written: 1. [waits-0", "none is known to have every record: 1. [runs-0")
}
