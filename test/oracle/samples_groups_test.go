package oracle

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

// groupsScene plays what the tools for groups say.
var groupsScene = scene{
	name: "groups", files: []string{"groups.txt", "consumer-groups.txt"},
	// Members of KIP-848 groups send no heartbeats once they are settled.
	properties: []string{"group.initial.rebalance.delay.ms=0", "group.consumer.assignment.interval.ms=0",
		"group.consumer.max.session.timeout.ms=3600000", "group.consumer.session.timeout.ms=3600000"},
	prepare: map[string]func(*testing.T, stage){
		"groups.txt 1":           groupsOfTheSamples,
		"consumer-groups.txt 60": writes("off.csv", "gt,0,3\ngt,1,1\n"),
	},
}

// groupsOfTheSamples makes the classic groups that the samples find: gempty, which has
// offsets and no member, and gclassic, whose one member lives until the test ends.
func groupsOfTheSamples(t *testing.T, st stage) {
	t.Helper()
	recordsOfTheSamples(t, st)
	cl, err := kgo.NewClient(kgo.SeedBrokers(st.node.Address()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if _, err := admin.CreateTopic(t.Context(), 3, 1, nil, "gt"); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for partition, count := range []int{16, 23, 21} {
		for range count {
			records = append(records, &kgo.Record{Topic: "gt", Partition: int32(partition), Value: []byte("v")})
		}
	}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var deleted, offsets kadm.Offsets
	deleted.AddOffset("t1", 0, 1, -1)
	deleted.AddOffset("t1", 1, 9, -1)
	if answers, err := admin.DeleteRecords(t.Context(), deleted); err != nil || answers.Error() != nil {
		t.Fatal(err, answers)
	}
	for _, o := range []kadm.Offset{
		{Topic: "gt", Partition: 0, At: 0, LeaderEpoch: -1}, {Topic: "gt", Partition: 1, At: 0, LeaderEpoch: -1}, {Topic: "gt", Partition: 2, At: 5, LeaderEpoch: -1},
		{Topic: "t1", Partition: 0, At: 0, LeaderEpoch: -1}, {Topic: "t1", Partition: 1, At: 1, LeaderEpoch: -1}, {Topic: "t1", Partition: 2, At: 0, LeaderEpoch: -1},
		{Topic: "t1", Partition: 3, At: 1, LeaderEpoch: 0},
	} {
		offsets.Add(o)
	}
	if answers, err := admin.CommitOffsets(t.Context(), "gempty", offsets); err != nil || answers.Error() != nil {
		t.Fatal(err, answers)
	}
	memberOfTheSamples(t, st, len(records))
	consumerGroupsOfTheSamples(t, st)
}

// consumerGroupsOfTheSamples makes the groups of KIP-848: gempty848 has offsets, and its
// member has gone; gconsumer has two members, which have read all.
func consumerGroupsOfTheSamples(t *testing.T, st stage) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(st.node.Address()), kgo.ClientID("console-consumer"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	beat := func(group, member string, epoch int32, owned []kmsg.ConsumerGroupHeartbeatRequestTopic) *kmsg.ConsumerGroupHeartbeatResponse {
		t.Helper()
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch, req.Topics = group, member, epoch, owned
		if epoch == 0 {
			req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 300_000, []string{"gt"}
		}
		resp, err := req.RequestWith(t.Context(), cl)
		if err != nil || resp.ErrorCode != 0 {
			t.Fatalf("%s in %s: %v, %+v", member, group, err, resp)
		}
		return resp
	}
	// settle has members take what they are given until all are at one epoch.
	settle := func(group string, members ...string) {
		t.Helper()
		epochs, owned := make([]int32, len(members)), make([][]kmsg.ConsumerGroupHeartbeatRequestTopic, len(members))
		for i := range members {
			owned[i] = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		}
		for quiet := 0; quiet < 3; quiet++ {
			for i, m := range members {
				resp := beat(group, m, epochs[i], owned[i])
				if resp.Assignment != nil || resp.MemberEpoch != epochs[i] {
					quiet = 0
				}
				if epochs[i] = resp.MemberEpoch; resp.Assignment == nil {
					continue
				}
				owned[i] = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
				for _, topic := range resp.Assignment.Topics {
					owned[i] = append(owned[i], kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic.TopicID, Partitions: topic.Partitions})
				}
			}
		}
	}
	commit := func(group string, leader int32, at ...int64) {
		t.Helper()
		var offsets kadm.Offsets
		for partition, offset := range at {
			offsets.Add(kadm.Offset{Topic: "gt", Partition: int32(partition), At: offset, LeaderEpoch: leader})
		}
		if answers, err := kadm.NewClient(cl).CommitOffsets(t.Context(), group, offsets); err != nil || answers.Error() != nil {
			t.Fatal(group, err, answers)
		}
	}
	settle("gempty848", "AAAAAAAAAAAAAAAAAAAAAQ")
	beat("gempty848", "AAAAAAAAAAAAAAAAAAAAAQ", -1, nil)
	commit("gempty848", -1, 0, 0, 5)
	commit("gconsumer", 0, 16, 23, 21)
	settle("gconsumer", "M9WR1ZxNTfmkZ0ixVfGTWg", "UucepwPfQAuBHL1NXTUmXA")
}

// memberOfTheSamples is the static member of gclassic: it reads and commits all.
func memberOfTheSamples(t *testing.T, st stage, records int) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(st.node.Address()), kgo.ClientID("console-consumer"), kgo.ConsumerGroup("gclassic"), kgo.InstanceID("inst1"),
		kgo.Balancers(kgo.RangeBalancer()), kgo.ConsumeTopics("gt"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	ctx := testwait.Context(t)
	for read := 0; read < records; {
		fetches := cl.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("%d of %d records were read: %v", read, records, err)
		}
		read += fetches.NumRecords()
	}
	if err := cl.CommitUncommittedOffsets(ctx); err != nil {
		t.Fatal(err)
	}
}
