package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/kafka"
)

// reassignment is a running reassignment. replicas includes adding and removing.
type reassignment struct{ replicas, adding, removing []int32 }

// original returns the replicas from before the reassignment.
func (r reassignment) original() []int32 { return withoutIDs(r.replicas, r.adding) }

func withoutIDs(ids, excluded []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(excluded, id) })
}

func (d *door) listReassignments(ctx context.Context) (map[kafka.TopicPartition]reassignment, error) {
	resp, err := d.askActive(ctx, kmsg.NewPtrListPartitionReassignmentsRequest())
	if err != nil {
		return nil, err
	}
	r := resp.(*kmsg.ListPartitionReassignmentsResponse)
	running := map[kafka.TopicPartition]reassignment{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			running[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = reassignment{p.Replicas, p.AddingReplicas, p.RemovingReplicas}
		}
	}
	return running, codeError(r.ErrorCode, r.ErrorMessage)
}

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
	resp, err := t.admin.askActive(t.ctx, req)
	if err != nil {
		return nil, err
	}
	r := resp.(*kmsg.AlterPartitionAssignmentsResponse)
	results := map[kafka.TopicPartition]error{}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			results[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = codeError(p.ErrorCode, p.ErrorMessage)
		}
	}
	for _, tp := range sortedPartitions(target) {
		err, ok := results[tp]
		if r.ErrorCode != 0 {
			err = codeError(r.ErrorCode, r.ErrorMessage)
		} else if !ok {
			err = plain("The response does not include the partition.")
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
	for _, id := range t.admin.nodes {
		resp, err := t.admin.askNode(t.ctx, id, apiVersionsRequest())
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(resp.(*kmsg.ApiVersionsResponse).ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == kmsg.AlterPartitionAssignments.Int16() && k.MaxVersion >= 1
		}) {
			return codeFailure(kafka.ErrUnsupportedVersion, fmt.Sprintf("Broker %d does not support --disallow-replication-factor-change.", id))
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
	resp, err := req.RequestWith(t.ctx, t.admin.cl)
	if err != nil {
		return nil, nil, err
	}
	current = assignment{}
	for _, topic := range resp.Topics {
		if kafka.ErrorCode(topic.ErrorCode) == kafka.ErrUnknownTopicOrPartition {
			missing = append(missing, *topic.Topic)
		} else if err := codeError(topic.ErrorCode, nil); err != nil {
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
		err = &executionError{codeFailure(kafka.ErrUnknownTopicOrPartition, fmt.Sprintf("Topic %s not found.", slices.Min(missing)))}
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
		return nil, &executionError{codeFailure(kafka.ErrUnknownTopicOrPartition, "Unable to find partition: "+joinAll(missing, ", "))}
	}
	return current, nil
}
