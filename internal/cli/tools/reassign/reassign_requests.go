package reassign

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

// alterReassignments starts reassignments, and cancels those whose replicas are nil. It
// returns one line for each partition that the controller rejected.
func (t *reassignTool) alterReassignments(target assignment) (failed []string, err error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.AllowReplicationFactorChange = !t.set.Has("disallow-replication-factor-change")
	if !req.AllowReplicationFactorChange {
		if err := t.checkReplicationFactorGuard(); err != nil {
			return nil, err
		}
	}
	for _, tp := range sortedPartitions(target) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: tp.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: tp.Partition, Replicas: target[tp]})
	}
	resp, err := t.admin.RequestActive(t.ctx, req)
	if err != nil {
		return nil, err
	}
	r := resp.(*kmsg.AlterPartitionAssignmentsResponse)
	results := map[kafka.TopicPartition]error{}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			results[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = tool.CodeError(p.ErrorCode, p.ErrorMessage)
		}
	}
	for _, tp := range sortedPartitions(target) {
		err, ok := results[tp]
		if r.ErrorCode != 0 {
			err = tool.CodeError(r.ErrorCode, r.ErrorMessage)
		} else if !ok {
			err = tool.Plain("The response does not include the partition.")
		}
		if err != nil {
			failed = append(failed, fmt.Sprintf("%s: %s", tp, err))
		}
	}
	return failed, nil
}

// checkReplicationFactorGuard fails unless every broker serves AlterPartitionReassignments
// version 1. Version 0 has no field for the guard, and would drop it silently.
func (t *reassignTool) checkReplicationFactorGuard() error {
	for _, id := range t.admin.Nodes {
		resp, err := t.admin.RequestNode(t.ctx, id, tool.APIVersionsRequest())
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(resp.(*kmsg.ApiVersionsResponse).ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == kmsg.AlterPartitionAssignments.Int16() && k.MaxVersion >= 1
		}) {
			return tool.CodeFailure(kafka.ErrUnsupportedVersion, fmt.Sprintf("Broker %d does not support --disallow-replication-factor-change.", id))
		}
	}
	return nil
}

// describeAssignment returns the replicas of all partitions of the topics, and the topics
// that do not exist.
func (t *reassignTool) describeAssignment(topics []string) (current assignment, missing []string, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{}, false
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(t.ctx, t.admin.Client)
	if err != nil {
		return nil, nil, err
	}
	current = assignment{}
	for _, topic := range resp.Topics {
		if kafka.ErrorCode(topic.ErrorCode) == kafka.ErrUnknownTopicOrPartition {
			missing = append(missing, *topic.Topic)
		} else if err := tool.CodeError(topic.ErrorCode, nil); err != nil {
			return nil, nil, fmt.Errorf("topic %q: %w", *topic.Topic, err)
		}
		for _, p := range topic.Partitions {
			current[kafka.TopicPartition{Topic: *topic.Topic, Partition: p.Partition}] = p.Replicas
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
		if current[tp] = all[tp]; current[tp] == nil {
			missing = append(missing, tp)
		}
	}
	if len(missing) > 0 {
		return nil, &tool.ExecutionError{Err: tool.CodeFailure(kafka.ErrUnknownTopicOrPartition, "Unable to find partition: "+tool.JoinAll(missing, ", "))}
	}
	return current, nil
}
