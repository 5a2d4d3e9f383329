package groups

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/adminconn"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/groupadmin"
)

const streamsType = "Streams"

// Tasks are the tasks of a member of a streams group, named SUBTOPOLOGY_PARTITION as in its logs.
type Tasks struct {
	Process string   `json:"process"` // the id of the application instance
	Active  []string `json:"active"`
	Standby []string `json:"standby"`
	Warmup  []string `json:"warmup"`
}

// describeStreamsGroup gives each member the partitions that its active tasks read.
func describeStreamsGroup(ctx context.Context, conn *adminconn.Conn, id string, leaders map[client.TopicPartition]int32) (groupDescription, error) {
	g, err := groupadmin.DescribeStreamsGroup(ctx, conn, id)
	if err != nil {
		return groupDescription{}, err
	}
	d := groupDescription{tasks: map[string]*Tasks{}}
	d.GroupDescription = client.GroupDescription{GroupID: id, Type: streamsType, Protocol: "streams", State: g.State,
		Assignor: ptr.Value(g.AssignorName), Epoch: g.Epoch, Coordinator: g.Coordinator.ID}
	for _, m := range g.Members {
		d.Members = append(d.Members, client.MemberDescription{MemberID: m.MemberID, InstanceID: ptr.Value(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost,
			Assignment: activePartitions(g, m.Assignment, leaders), TargetAssignment: activePartitions(g, m.TargetAssignment, leaders)})
		d.tasks[m.MemberID] = &Tasks{Process: m.ProcessID, Active: taskNames(m.Assignment.ActiveTasks),
			Standby: taskNames(m.Assignment.StandbyTasks), Warmup: taskNames(m.Assignment.WarmupTasks)}
	}
	for _, topic := range slices.Concat(g.InputTopics(), g.InternalTopics()) {
		if _, exists := leaders[client.TopicPartition{Topic: topic}]; !exists {
			d.missingTopics = append(d.missingTopics, topic)
		}
	}
	return d, nil
}

// activePartitions returns the existing partitions that the active tasks of one assignment read.
func activePartitions(g groupadmin.StreamsGroup, a kmsg.StreamsAssignment, leaders map[client.TopicPartition]int32) []client.TopicPartition {
	g.Members = []kmsg.StreamsGroupDescribeResponseGroupMember{{Assignment: a}}
	return slices.DeleteFunc(g.ActivePartitions(), func(p client.TopicPartition) bool {
		_, exists := leaders[p]
		return !exists
	})
}

func taskNames(tasks []kmsg.TaskIDs) []string {
	names := []string{}
	for _, t := range tasks {
		for _, p := range slices.Sorted(slices.Values(t.Partitions)) {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, p))
		}
	}
	return names
}
