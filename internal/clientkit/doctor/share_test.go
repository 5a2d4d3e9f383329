package doctor

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// joinStreamsGroup creates a streams group with one member on a single node.
func (p *examinedCluster) joinStreamsGroup() {
	_, err := p.admin.ListConsumerGroupOffsets(p.t.Context(), "app") // It waits for the coordinator.
	must(p.t, err)
	request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	request.Group = "app"
	request.MemberID = "m"
	request.ProcessID = new("p")
	request.RebalanceTimeoutMillis = 60_000
	request.ActiveTasks = []kmsg.TaskIDs{}
	request.StandbyTasks = []kmsg.TaskIDs{}
	request.WarmupTasks = []kmsg.TaskIDs{}
	request.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"jobs"}},
	}}
	response, err := request.RequestWith(p.t.Context(), p.conn.Engine.SeedBrokers()[0])
	must(p.t, err)
	must(p.t, kerr.ErrorForCode(response.ErrorCode))
}

func TestAShareStateTopicThatCannotBeCreated(t *testing.T) {
	t.Parallel()
	n := testnode.Start(t, kafkatest.Config(shareFactorKey, "3"), kafkatest.Topic("jobs", 1))
	p := connect(t, nil, n.Addr())
	p.joinStreamsGroup()
	if r := p.expect(OK); strings.Contains(lines(r), "group") {
		t.Errorf("without a share group:\n%s", lines(r))
	}
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID = "workers"
	join.MemberID = "m"
	join.SubscribedTopicNames = []string{"jobs"}
	response, err := join.RequestWith(t.Context(), p.conn.Engine.SeedBrokers()[0])
	must(t, err)
	must(t, kerr.ErrorForCode(response.ErrorCode))
	p.expect(Critical, "Share groups cannot work: __share_group_state needs 3 brokers", "lower "+shareFactorKey)
}

// A minimum ISR above the replication factor blocks nothing, so it is no finding.
func TestWorkingShareAndStreamsGroupsAreHealthy(t *testing.T) {
	t.Parallel()
	n := testnode.Start(t, kafkatest.Topic("jobs", 1), kafkatest.Config(shareFactorKey, "1"),
		kafkatest.Config("share.coordinator.state.topic.min.isr", "2"), kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"))
	p := connect(t, nil, n.Addr())
	before := lines(p.expect(OK))
	p.joinStreamsGroup()
	must(t, groupadmin.AlterShareOffsets(t.Context(), p.conn, "workers", map[client.TopicPartition]int64{{Topic: "jobs"}: 0}))
	if after := lines(p.expect(OK)); after != before {
		t.Errorf("the findings were:\n%sand with the groups they are:\n%s", before, after)
	}
}

func TestAShareStateTopicThatCannotBeWritten(t *testing.T) {
	for level, want := range map[int16][]string{
		0: nil,
		1: {"store acknowledgements: 2. [__share_group_state-1 (1 in sync, 2 needed) __share_group_state-2 (no leader)]"},
	} {
		e := &exam{state: brokersInRacks("", "", ""), topics: map[string]balance.Settings{kafka.ShareGroupStateTopic: {minISRKey: {Value: "2"}}}}
		e.bootstrap = adminconn.Route(func(context.Context, kmsg.Request) (kmsg.Response, error) {
			return &kmsg.ApiVersionsResponse{FinalizedFeatures: []kmsg.ApiVersionsResponseFinalizedFeature{{Name: kafka.FeatureShare, MaxVersionLevel: level}}}, nil
		})
		for i, isr := range [][]int32{{1, 2}, {1}, nil} {
			var p balance.Partition
			p.TopicPartition = client.TopicPartition{Topic: kafka.ShareGroupStateTopic, Partition: int32(i)}
			p.Replicas = []int32{1, 2, 3}
			p.ISR = isr
			p.Leader = -1
			if len(isr) > 0 {
				p.Leader = isr[0]
			}
			e.state.Partitions = append(e.state.Partitions, p)
		}
		e.checkShareStateWrites(t.Context())
		expectFindings(t, e, want...)
	}
}
