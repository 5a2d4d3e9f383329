package group

import (
	"slices"
	"strings"

	"barnabas/internal/broker/coordinator/streamsgroup"
	"barnabas/internal/broker/coordinator/streamsgroup/topology"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of streams groups that Apache Kafka does not have. Package topology has those of a
// topology, and maxHeldBytes bounds all streams groups of a core.
const (
	// maxStreamsMembers applies where group.streams.max.size is larger.
	maxStreamsMembers = 10_000
	// maxStreamsMemberBytes bounds what a member says about itself.
	maxStreamsMemberBytes = 64 << 10
)

func newStreamsResponse() *kmsg.StreamsGroupHeartbeatResponse {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return resp
}

// streamsHeartbeat is the response that refuses a StreamsGroupHeartbeat.
func (r *refusal) streamsHeartbeat() *kmsg.StreamsGroupHeartbeatResponse {
	resp := newStreamsResponse()
	resp.ErrorCode = int16(r.code)
	if r.text != "" {
		resp.ErrorMessage = &r.text
	}
	return resp
}

func invalidf(format string, args ...any) *refusal {
	return refusef(kafka.ErrInvalidRequest, format, args...)
}

func refusalOf(r *topology.Refusal) *refusal {
	if r == nil {
		return nil
	}
	return &refusal{code: r.Code, text: r.Message}
}

// CheckStreamsHeartbeat returns the response to a StreamsGroupHeartbeat that no coordinator
// would accept, or nil.
func CheckStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	if r := checkStreamsHeartbeat(req); r != nil {
		return r.streamsHeartbeat()
	}
	return nil
}

func checkStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	var ofTopology *refusal
	if req.Topology != nil {
		ofTopology = refusalOf(topology.Check(topology.FromRequest(req.Topology)))
	}
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	joins := req.MemberEpoch == streamsgroup.EpochJoining
	switch {
	case ofTopology != nil && ofTopology.code == kafka.ErrInvalidRequest:
		return ofTopology
	case blank(&req.MemberID):
		return invalidf("MemberId can't be empty.")
	case blank(&req.Group):
		return invalidf("GroupId can't be empty.")
	case blank(req.InstanceID):
		return invalidf("InstanceId can't be empty.")
	case blank(req.RackID):
		return invalidf("RackId can't be empty.")
	case joins:
		if r := checkStreamsJoin(req); r != nil {
			return r
		}
		return ofTopology
	case req.MemberEpoch == streamsgroup.EpochStaticLeave && req.InstanceID == nil:
		return invalidf("InstanceId can't be null.")
	case req.MemberEpoch < streamsgroup.EpochStaticLeave:
		return invalidf("MemberEpoch is %d, but must be greater than or equal to -2.", req.MemberEpoch)
	case (req.ActiveTasks == nil) != (req.StandbyTasks == nil), (req.ActiveTasks == nil) != (req.WarmupTasks == nil):
		return invalidf("If one task-type is non-null, all must be non-null.")
	case req.Topology != nil:
		return invalidf("Topology can only be provided when (re-)joining.")
	}
	return nil
}

func checkStreamsJoin(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	empty := func(tasks []kmsg.TaskIDs) bool { return tasks != nil && len(tasks) == 0 }
	switch {
	case req.RebalanceTimeoutMillis == -1:
		return invalidf("RebalanceTimeoutMs must be provided in first request.")
	case !empty(req.ActiveTasks):
		return invalidf("ActiveTasks must be empty when (re-)joining.")
	case !empty(req.StandbyTasks):
		return invalidf("StandbyTasks must be empty when (re-)joining.")
	case !empty(req.WarmupTasks):
		return invalidf("WarmupTasks must be empty when (re-)joining.")
	case req.Topology == nil:
		return invalidf("Topology must be non-null when (re-)joining.")
	}
	return nil
}

// checkReportSize bounds the lists of a heartbeat, before any of them is sorted.
func checkReportSize(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	sizes := []int{len(req.TaskOffsets), len(req.TaskEndOffsets)}
	for _, list := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		n := 0
		for _, ids := range list {
			n += len(ids.Partitions)
		}
		sizes = append(sizes, n)
	}
	if n := slices.Max(sizes); n > topology.MaxTasks {
		return invalidf("The heartbeat lists %d tasks, but the limit is %d.", n, topology.MaxTasks)
	}
	return nil
}

// checkOwnedTasks refuses tasks that the topology does not have.
func checkOwnedTasks(req *kmsg.StreamsGroupHeartbeatRequest, t *topology.Configured) *refusal {
	if !t.Ready() {
		return nil
	}
	for _, ids := range slices.Concat(req.ActiveTasks, req.StandbyTasks, req.WarmupTasks) {
		s, ok := t.Subtopology(ids.SubtopologyID)
		if !ok {
			return invalidf("Subtopology %s does not exist in the topology.", short(ids.SubtopologyID))
		}
		for _, p := range ids.Partitions {
			if p < 0 || p >= s.Tasks {
				return invalidf("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", p, short(s.ID), s.Tasks)
			}
		}
	}
	return nil
}

// checkTaskOffsets refuses a list that has a task twice.
func checkTaskOffsets(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	for _, list := range [][]kmsg.TaskOffset{req.TaskOffsets, req.TaskEndOffsets} {
		seen := make(map[streamsgroup.Task]bool, len(list))
		for _, o := range list {
			t := streamsgroup.Task{Subtopology: o.SubtopologyID, Partition: o.Partition}
			if seen[t] {
				return invalidf("Task offsets contain a duplicate entry for subtopology %s and partition %d.", short(t.Subtopology), t.Partition)
			}
			seen[t] = true
		}
	}
	return nil
}

// ownedTasks returns what a member reports to hold, or nil if it does not say.
func ownedTasks(req *kmsg.StreamsGroupHeartbeatRequest) *streamsgroup.Assignment {
	if req.ActiveTasks == nil {
		return nil
	}
	return &streamsgroup.Assignment{streamsgroup.TasksOf(req.ActiveTasks), streamsgroup.TasksOf(req.StandbyTasks), streamsgroup.TasksOf(req.WarmupTasks)}
}
