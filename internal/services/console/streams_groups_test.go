package console_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/services/console/groups"
	"barnabas/kafkatest"
)

func TestAStreamsGroupShowsItsMissingTopicsTasksAndLag(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("group.streams.initial.rebalance.delay.ms", "0"), kafkatest.Config("group.streams.assignment.interval.ms", "0"))
	const query = "?group=app"
	r.refuses(404, "There is no group", "GET", "/api/groups/describe"+query, nil)
	engine := r.engine(kgo.MaxVersions(nil))
	request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	request.Group = "app"
	request.MemberID = "m"
	request.ProcessID = new("process")
	request.RebalanceTimeoutMillis = 60_000
	request.ActiveTasks = []kmsg.TaskIDs{}
	request.StandbyTasks = []kmsg.TaskIDs{}
	request.WarmupTasks = []kmsg.TaskIDs{}
	request.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"input"}},
	}}
	heartbeat := func() {
		response, err := request.RequestWith(t.Context(), engine.SeedBrokers()[0])
		r.check(err)
		r.check(kerr.ErrorForCode(response.ErrorCode))
		request.MemberEpoch = response.MemberEpoch
		request.Topology = nil
	}
	heartbeat()
	g := r.awaitGroup(query, "the member", func(g groups.Group) bool { return len(g.Members) == 1 })
	if g.Type != "Streams" || g.State != "NotReady" || len(g.Findings) != 1 || !strings.Contains(g.Findings[0].Text, "without input.") {
		t.Errorf("%s", r.Body)
	}

	r.check(r.admin.CreateTopics(t.Context(), client.NewTopic{Name: "input", Partitions: 2}))
	r.write(engine, "input", 10, nil)
	r.awaitGroup(query, "the tasks", func(g groups.Group) bool {
		heartbeat()
		return g.State == "Stable" && len(g.Partitions) == 2
	})
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = "app"
	commit.MemberID = "m"
	commit.Generation = request.MemberEpoch
	input, err := r.admin.DescribeTopics(t.Context(), "input")
	r.check(err)
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "input", TopicID: input["input"].ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 4, LeaderEpoch: -1}}}}
	committed, err := commit.RequestWith(t.Context(), engine)
	r.check(err)
	r.check(kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode))
	g = r.awaitGroup(query, "the lag", func(g groups.Group) bool { return ptr.Value(g.Lag) == 6 })
	m := g.Members[0]
	if !slices.Equal(m.Tasks.Active, []string{"0_0", "0_1"}) || m.Tasks.Process != "process" || m.Lag != 6 || m.Revoking != 0 || len(g.Findings) != 0 {
		t.Errorf("%s", r.Body)
	}
	if row := r.listedGroup("input", 6); row.Type != "Streams" || ptr.Value(row.Members) != 1 {
		t.Errorf("%s", r.Body)
	}
	var why groups.Why
	r.Must("GET", "/api/groups/why"+query, nil, &why)
	if len(why.Rebalances) == 0 {
		t.Errorf("%s", r.Body)
	}

	var shown groups.Preview
	r.Must("POST", "/api/groups/reset-preview"+query, groups.Reset{To: "earliest"}, &shown)
	changes := shown.Changes
	r.refuses(409, "Stop its consumers", "PUT", "/api/groups/offsets"+query, changes)
	r.refuses(409, "subscribes", "DELETE", "/api/groups/offsets"+query+"&topic=input", nil)
	request.MemberEpoch = -1
	heartbeat()
	r.Must("PUT", "/api/groups/offsets"+query, changes, nil)
	r.awaitGroup(query, "the reset", func(g groups.Group) bool { return ptr.Value(g.Lag) == 10 })
	r.Must("DELETE", "/api/groups/offsets"+query+"&topic=input", nil, nil)
	r.Must("DELETE", "/api/groups"+query, nil, nil)
}
