package balance

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tieredBroker has the offsets 100 to 199 on its disk, and has uploaded those of "tiered" up to 174.
type tieredBroker struct {
	setting string
	size    int64
}

func (b tieredBroker) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch q := req.(type) {
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{
			ResourceName: q.Resources[0].ResourceName, Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: lastTieredKey, Value: &b.setting}},
		}}}, nil
	case *kmsg.ListOffsetsRequest:
		resp := &kmsg.ListOffsetsResponse{}
		for _, t := range q.Topics {
			offsets := map[int64]int64{earliestLocalTimestamp: 100, latestTimestamp: 200, latestTieredTimestamp: -1}
			if t.Topic == "tiered" {
				offsets[latestTieredTimestamp] = 174
			}
			resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{
				Topic: t.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offsets[t.Partitions[0].Timestamp]}},
			})
		}
		return resp, nil
	}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{
		{Topic: "tiered", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: b.size}}},
	}}}}, nil
}

func TestAPlanCountsOnlyTheBytesThatNewReplicasCopy(t *testing.T) {
	for setting, want := range map[string]struct{ bytes, backlog int64 }{"true": {bytes: 1250, backlog: 150}, "false": {bytes: 2000, backlog: 900}} {
		brokers := map[int32]tieredBroker{1: {setting: "true", size: 1000}, 2: {setting: setting, size: 100}}
		nodes := func(id int32) kmsg.Requestor { return brokers[id] }
		var s State
		for id := range brokers {
			s.AddBroker(Broker{ID: id, Live: true})
		}
		for _, topic := range []string{"local", "tiered"} {
			s.Partitions = append(s.Partitions, Partition{Topic: topic, Leader: 1, Replicas: []int32{1}, Size: 1000})
		}
		s.ReadSkipped(t.Context(), nodes)
		for _, goal := range []Goal{{Drain: []int32{1}}, {Topics: s.Topics(), ReplicationFactor: 2}} {
			p, err := s.Plan(goal)
			if err != nil {
				t.Fatal(err)
			}
			if moved := bytesOf(p.Moves[0]) + bytesOf(p.Moves[1]); p.Bytes != want.bytes || moved != want.bytes {
				t.Errorf("%s, %+v: the plan has %d bytes and its moves %d, want %d", setting, goal, p.Bytes, moved, want.bytes)
			}
		}
		moving := s.Partitions[1]
		moving.Replicas = []int32{1, 2}
		moving.Adding = []int32{2}
		if got := Backlog(t.Context(), nodes, []Partition{moving})[2]; got != want.backlog {
			t.Errorf("%s: the backlog is %d, want %d", setting, got, want.backlog)
		}
	}
}
