package groups

import (
	"context"
	"slices"

	"barnabas/client"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
)

const streamsType = groupadmin.StreamsType

// Tasks are the tasks of a member of a streams group, named SUBTOPOLOGY_PARTITION as in its logs.
type Tasks struct {
	Process string   `json:"process"` // the id of the application instance
	Active  []string `json:"active"`
	Standby []string `json:"standby"`
	Warmup  []string `json:"warmup"`
}

func describeStreamsGroup(ctx context.Context, conn *adminconn.Conn, id string, leaders map[client.TopicPartition]int32) (groupDescription, error) {
	g, err := groupadmin.DescribeStreamsGroup(ctx, conn, id)
	if err != nil {
		return groupDescription{}, err
	}
	return streamsDescription(g, leaders), nil
}

func streamsDescription(g groupadmin.StreamsGroup, leaders map[client.TopicPartition]int32) groupDescription {
	d := groupDescription{GroupDescription: g.Description(leaders), tasks: map[string]*Tasks{}}
	for _, m := range g.Members {
		d.tasks[m.MemberID] = &Tasks{Process: m.ProcessID, Active: groupadmin.TaskNames(m.Assignment.ActiveTasks),
			Standby: groupadmin.TaskNames(m.Assignment.StandbyTasks), Warmup: groupadmin.TaskNames(m.Assignment.WarmupTasks)}
	}
	for _, topic := range slices.Concat(g.InputTopics(), g.InternalTopics()) {
		if _, exists := leaders[client.TopicPartition{Topic: topic}]; !exists {
			d.missingTopics = append(d.missingTopics, topic)
		}
	}
	return d
}
