package node

import (
	"net/http"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestReplicasCountUntilTheyAreFirstInSync(t *testing.T) {
	type ids = []kafka.BrokerID
	imageOf := func(partitions ...metarec.PartitionRecord) *image.Image {
		b := image.NewBuilder(image.Empty())
		records := []metarec.Message{&metarec.TopicRecord{Name: "t", TopicID: kafka.UUID{9}}}
		for i, p := range partitions {
			p.TopicID = kafka.UUID{9}
			p.PartitionID = int32(i)
			records = append(records, &p)
		}
		for _, r := range records {
			if err := b.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		return b.Current()
	}
	in := metarec.PartitionRecord{Replicas: ids{1, 2, 3}, Isr: ids{1, 2}, Leader: 2}
	out := metarec.PartitionRecord{Replicas: ids{1, 2}, Isr: ids{2}, Leader: 2}
	offline := metarec.PartitionRecord{Replicas: ids{1, 2}, Isr: ids{2}, Leader: kafka.NoBroker}
	added := metarec.PartitionRecord{Replicas: ids{1, 2}, Isr: ids{2}, Leader: 2, AddingReplicas: ids{1}}
	alone := metarec.PartitionRecord{Replicas: ids{1}, Isr: ids{1}, Leader: 1}
	elsewhere := metarec.PartitionRecord{Replicas: ids{2}, Isr: ids{2}, Leader: 2}
	var c catchUp
	for _, step := range []struct {
		name  string
		image *image.Image
		want  string
	}{
		{"start", imageOf(out, out, offline, added, alone, elsewhere, in), "2"},
		{"one joins, one is moved away", imageOf(in, elsewhere, offline, added, alone, elsewhere, in), ""},
		{"replicas fall behind", imageOf(out, out, offline, added, alone, elsewhere, out), ""},
		{"the offline partition gets a leader", imageOf(in, in, out, added, alone, elsewhere, in), "1"},
		{"the topic is deleted", image.Empty(), ""},
	} {
		lack := c.replicasLack(step.image, 1)
		if count, _, _ := strings.Cut(lack, " "); count != step.want {
			t.Errorf("%s: waits for %q, want %q replicas", step.name, lack, step.want)
		}
	}
}

func TestVoterCatchesUp(t *testing.T) {
	observer := func(s *quorum.Status) {
		s.IsVoter = false
		s.Voters = nil
	}
	for _, c := range []struct {
		change   func(*quorum.Status)
		autoJoin bool
		want     string
	}{
		{func(*quorum.Status) {}, true, ""},
		{func(s *quorum.Status) { s.LeaderID = kafka.NoBroker }, false, "a leader"},
		{func(s *quorum.Status) { s.HighWatermark = 9 }, false, "offset 9 of 10"},
		{func(s *quorum.Status) { s.Recovering = true }, false, "recovery"},
		{func(s *quorum.Status) { s.IsVoter = false }, false, "become a voter"},
		{func(s *quorum.Status) { s.ChangingVoters = true }, true, "become a voter"},
		{observer, true, "become a voter"},
		{observer, false, ""},
	} {
		s := quorum.Status{LeaderID: 2, HighWatermark: 10, LeaderHighWatermark: 10, IsVoter: true, Voters: raft.VoterSet{quorum.NewVoter(1, kafka.UUID{1}, raft.Endpoint{})}}
		c.change(&s)
		if got := voterLacks(s, 1, c.autoJoin); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: waits for %q, want %q", s, got, c.want)
		}
	}
}

func TestReadyzCanWaitForARestartedBrokerToCatchUp(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	nodes := p.start(1, 2)
	admin := nodes[1].adminClient()
	status := func(n *fixture, query string) int {
		code, _ := n.get("/readyz" + query)
		return code
	}
	throttle := func(rate string) {
		if _, err := admin.AlterBrokerConfigs(testwait.Context(t), []kadm.AlterConfig{{Name: "leader.replication.throttled.rate", Value: &rate}}, 1); err != nil {
			t.Fatal(err)
		}
	}
	configs := map[string]*string{"leader.replication.throttled.replicas": new("*")}
	if _, err := admin.CreateTopic(testwait.Context(t), 1, 2, configs, "t"); err != nil {
		t.Fatal(err)
	}
	throttle("1")
	nodes[2].stop()
	// The throttle lets the first fetch pass, so the backlog has to be larger than one fetch.
	producer, done := nodes[1].client(kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer done()
	for range 6 {
		if err := producer.ProduceSync(testwait.Context(t), kgo.SliceRecord(make([]byte, 512<<10))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	restarted := p.start(2)[2]
	testwait.Until(t, "the broker is ready", func() bool { return status(restarted, "") == http.StatusOK })
	if code, body := restarted.get("/readyz?caught-up=true"); code != http.StatusServiceUnavailable || !strings.Contains(body, "1 of this broker's replicas") {
		t.Errorf("outside the ISR: %d %s", code, body)
	}
	if off, bad := status(restarted, "?caught-up=false"), status(restarted, "?caught-up"); off != http.StatusOK || bad != http.StatusBadRequest {
		t.Errorf("caught-up=false gives %d, and no value %d", off, bad)
	}
	testwait.Until(t, "its peer has caught up", func() bool { return status(nodes[1], "?caught-up=true") == http.StatusOK })
	throttle("1000000000")
	testwait.Until(t, "the broker has caught up", func() bool { return status(restarted, "?caught-up=true") == http.StatusOK })
	if isr := restarted.partition("t").ISR; len(isr) != 2 {
		t.Errorf("caught up with the ISR %v", isr)
	}
	testwait.Until(t, "the broker is in sync", func() bool { return status(restarted, "?in-sync=true") == http.StatusOK })

	// Without a controller, the broker cannot know whether it still is.
	nodes[1].stop()
	testwait.Until(t, "the broker is out of sync", func() bool { return status(restarted, "?in-sync=true") == http.StatusServiceUnavailable })
	if code := status(restarted, "?caught-up=true"); code != http.StatusOK {
		t.Errorf("the broker has caught up before, but responds with %d", code)
	}
}
