package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/streamsgroup"
	"barnabas/internal/broker/coordinator/streamsgroup/topology"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func defaultStreamsConfig() StreamsConfig {
	return StreamsConfig{
		SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, TaskOffsetInterval: time.Minute, AcceptableRecoveryLag: 10_000,
	}
}

// streamsHeartbeat is a heartbeat to the group g that reports nothing.
func streamsHeartbeat(member string, epoch int32) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Version = 1
	req.Group = "g"
	req.MemberID = member
	req.MemberEpoch = epoch
	return req
}

// sendStreams sends a heartbeat, whose response may come later.
func (r *rig) sendStreams(req *kmsg.StreamsGroupHeartbeatRequest, reply func(*kmsg.StreamsGroupHeartbeatResponse)) {
	if resp := CheckStreamsHeartbeat(req); resp != nil {
		reply(resp)
		return
	}
	r.Do(r.StreamsHeartbeat(r.Now, Client{ID: "oracle", Host: "/127.0.0.1"}, req,
		func(resp *kmsg.StreamsGroupHeartbeatResponse, _ []topology.InternalTopic) { reply(resp) }))
}

func (r *rig) streamsBeat(req *kmsg.StreamsGroupHeartbeatRequest) (response *kmsg.StreamsGroupHeartbeatResponse) {
	r.sendStreams(req, func(resp *kmsg.StreamsGroupHeartbeatResponse) { response = resp })
	return response
}

// compacted keeps the last record of each key.
func compacted(log []machine.Replayed) []machine.Replayed {
	var kept []machine.Replayed
	seen := map[string]bool{}
	for _, r := range slices.Backward(log) {
		if !seen[string(r.Key)] {
			seen[string(r.Key)] = true
			kept = append(kept, r)
		}
	}
	slices.Reverse(kept)
	return kept
}

// newStreamsRig has a topic t and its changelog, with that many partitions.
func newStreamsRig(partitions int32) *rig {
	r := newRig(defaults())
	r.cluster.set("t", kafka.UUID{1}, partitions)
	r.cluster.set("changelog", kafka.UUID{2}, partitions)
	return r
}

// streamsJoin joins with a topology that reads t into a store.
func streamsJoin(member, process string) *kmsg.StreamsGroupHeartbeatRequest {
	req := reporting(streamsHeartbeat(member, 0), streamsgroup.Assignment{})
	req.RebalanceTimeoutMillis = 30_000
	req.ProcessID = &process
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"t"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog"}}},
	}}
	return req
}

func reporting(req *kmsg.StreamsGroupHeartbeatRequest, owned streamsgroup.Assignment) *kmsg.StreamsGroupHeartbeatRequest {
	req.ActiveTasks = owned[streamsgroup.Active].IDs()
	req.StandbyTasks = owned[streamsgroup.Standby].IDs()
	req.WarmupTasks = owned[streamsgroup.Warmup].IDs()
	return req
}

func (r *rig) streamsMember(id string) *streamsgroup.Member { return r.streams("g").Member(id) }

// acknowledge has each member report that it holds what it was assigned.
func (r *rig) acknowledge(members ...string) (last *kmsg.StreamsGroupHeartbeatResponse) {
	for _, id := range members {
		m := r.streamsMember(id)
		last = r.streamsBeat(reporting(streamsHeartbeat(id, m.Epoch), m.Assigned))
	}
	return last
}

// activeOf returns the partitions of a member's active tasks.
func (r *rig) activeOf(member string) (partitions []int32) {
	for _, t := range r.streamsMember(member).Assigned[streamsgroup.Active] {
		partitions = append(partitions, t.Partition)
	}
	return partitions
}

func streamsCommit(member string, epoch, partition int32) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Version: 9, Group: "g", MemberID: member, Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: 7}}},
	}}
}

func commitCode(resp *kmsg.OffsetCommitResponse) kafka.ErrorCode {
	return kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (r *rig) commitStreams(member string, epoch, partition int32) kafka.ErrorCode {
	return commitCode(r.serve(streamsCommit(member, epoch, partition)).(*kmsg.OffsetCommitResponse))
}

func (r *rig) hasOffset(partition int32) bool {
	return r.offsets.get(offsetKey{group: "g", Topic: "t", Partition: partition}) != nil
}

// expect compares two values as they are printed.
func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func withoutTombstones(log []machine.Replayed) []machine.Replayed {
	return slices.DeleteFunc(slices.Clone(log), func(r machine.Replayed) bool { return r.Value == nil })
}
