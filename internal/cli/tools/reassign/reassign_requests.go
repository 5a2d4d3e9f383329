package reassign

import (
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// startReassignments returns one line for each partition that the controller rejected.
func (t *reassignTool) startReassignments(target assignment) (failed []string, err error) {
	targets := map[client.TopicPartition][]int32{}
	for tp, replicas := range target {
		targets[client.TopicPartition(tp)] = replicas
	}
	guard := client.ReassignmentOptions{KeepReplicationFactor: t.set.Has("disallow-replication-factor-change")}
	return failureLines(sortedPartitions(target), t.admin.AlterPartitionReassignments(t.ctx, targets, guard))
}

// cancelReassignments returns one line for each partition that the controller rejected.
func (t *reassignTool) cancelReassignments(partitions []kafka.TopicPartition) (failed []string, err error) {
	return failureLines(partitions, t.admin.CancelPartitionReassignments(t.ctx, clientPartitions(partitions)...))
}

func failureLines(partitions []kafka.TopicPartition, callErr error) (lines []string, err error) {
	failed, err := tool.ResourceErrors(callErr, "partition ")
	for _, tp := range partitions {
		if cause := failed[tp.String()]; cause != nil {
			lines = append(lines, fmt.Sprintf("%s: %s", tp, cause))
		}
	}
	return lines, err
}

func clientPartitions(partitions []kafka.TopicPartition) []client.TopicPartition {
	out := make([]client.TopicPartition, len(partitions))
	for i, tp := range partitions {
		out[i] = client.TopicPartition(tp)
	}
	return out
}

// describeAssignment returns the replicas of all partitions of the topics, and the topics
// that do not exist.
func (t *reassignTool) describeAssignment(topics []string) (current assignment, missing []string, err error) {
	described, err := t.admin.DescribeTopics(t.ctx, topics...)
	failed, err := tool.ResourceErrors(err, "")
	if err != nil {
		return nil, nil, err
	}
	current = assignment{}
	for _, name := range topics {
		if cause := failed["topic "+name]; tool.CodeOf(cause) == kafka.ErrUnknownTopicOrPartition {
			missing = append(missing, name)
		} else if cause != nil {
			return nil, nil, fmt.Errorf("topic %q: %w", name, cause)
		}
		for _, p := range described[name].Partitions {
			current[kafka.TopicPartition(p.TopicPartition)] = p.Replicas
		}
	}
	return current, missing, nil
}

// existingAssignment is describeAssignment for topics that must exist.
func (t *reassignTool) existingAssignment(topics []string) (assignment, error) {
	current, missing, err := t.describeAssignment(topics)
	if err == nil && len(missing) > 0 {
		err = &tool.ExecutionError{Err: tool.CodeFailure(kafka.ErrUnknownTopicOrPartition, fmt.Sprintf("Topic %s not found.", slices.Min(missing)))}
	}
	return current, err
}

// currentAssignmentOf returns the current replicas of the partitions in target.
func (t *reassignTool) currentAssignmentOf(target assignment) (assignment, error) {
	all, err := t.existingAssignment(target.topics())
	if err != nil {
		return nil, err
	}
	current := assignment{}
	var missing []kafka.TopicPartition
	for _, tp := range sortedPartitions(target) {
		current[tp] = all[tp]
		if current[tp] == nil {
			missing = append(missing, tp)
		}
	}
	if len(missing) > 0 {
		return nil, &tool.ExecutionError{Err: tool.CodeFailure(kafka.ErrUnknownTopicOrPartition, "Unable to find partition: "+tool.JoinAll(missing, ", "))}
	}
	return current, nil
}
