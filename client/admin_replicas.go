package client

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

// ReassignmentOptions are the options of AlterPartitionReassignments.
type ReassignmentOptions struct {
	// KeepReplicationFactor rejects, with INVALID_REPLICATION_FACTOR, a partition whose
	// number of replicas would change (KIP-860).
	KeepReplicationFactor bool
}

// AlterPartitionReassignments starts moving each partition to a list of brokers, preferred
// leader first (alterPartitionReassignments). It does not wait for the data to be copied.
// An empty list or an unknown broker is INVALID_REPLICA_ASSIGNMENT.
func (a *Admin) AlterPartitionReassignments(ctx context.Context, targets map[TopicPartition][]int32, options ReassignmentOptions) error {
	return a.reassign(ctx, slices.Collect(maps.Keys(targets)), options, func(tp TopicPartition) []int32 {
		return append([]int32{}, targets[tp]...) // nil would cancel
	})
}

// CancelPartitionReassignments returns partitions to the replicas that they had before
// their reassignment. One that has none running is NO_REASSIGNMENT_IN_PROGRESS.
func (a *Admin) CancelPartitionReassignments(ctx context.Context, partitions ...TopicPartition) error {
	return a.reassign(ctx, partitions, ReassignmentOptions{}, func(TopicPartition) []int32 { return nil })
}

func (a *Admin) reassign(ctx context.Context, partitions []TopicPartition, options ReassignmentOptions, target func(TopicPartition) []int32) error {
	if len(partitions) == 0 {
		return nil
	}
	partitions = sortedPartitionSet(partitions)
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	route := a.controller()
	request.TimeoutMillis = a.timeoutMs()
	request.AllowReplicationFactorChange = !options.KeepReplicationFactor
	if options.KeepReplicationFactor {
		route = a.controllerAtLeast(1, "disallowing a change of the replication factor")
	}
	for topic, numbers := range byTopic(partitions) {
		t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
		for _, n := range numbers {
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: n, Replicas: target(TopicPartition{Topic: topic, Partition: n})})
		}
		request.Topics = append(request.Topics, t)
	}
	return a.callAnyEndpoint(ctx, "alterPartitionReassignments", func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, route)
		if err != nil {
			return err
		}
		results := outcomes[TopicPartition, struct{}]{}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				setOutcome(results, TopicPartition{Topic: t.Topic, Partition: p.Partition}, struct{}{}, adminconn.ResponseError(p.ErrorCode, p.ErrorMessage))
			}
		}
		var all refusals
		for _, tp := range partitions {
			_, err := getOutcome(results, tp, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage))
			all.add("partition "+tp.String(), err, "")
		}
		return all.join()
	})
}

// PartitionReassignment is a running reassignment. Replicas includes Adding and Removing.
type PartitionReassignment struct{ Replicas, Adding, Removing []int32 }

// ListPartitionReassignments returns all running reassignments (listPartitionReassignments).
func (a *Admin) ListPartitionReassignments(ctx context.Context) (running map[TopicPartition]PartitionReassignment, err error) {
	err = a.callAnyEndpoint(ctx, "listPartitionReassignments", func(ctx context.Context) error {
		request := kmsg.NewPtrListPartitionReassignmentsRequest()
		request.TimeoutMillis = a.timeoutMs()
		response, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		running = map[TopicPartition]PartitionReassignment{}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				running[TopicPartition{Topic: t.Topic, Partition: p.Partition}] = PartitionReassignment{
					Replicas: p.Replicas,
					Adding:   p.AddingReplicas,
					Removing: p.RemovingReplicas,
				}
			}
		}
		return adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
	})
	return running, err
}

// ElectionType is the kind of a leader election (ElectionType).
type ElectionType int8

// The types of elections.
const (
	// PreferredElection makes the first replica the leader, if it is in sync.
	PreferredElection ElectionType = iota
	// UncleanElection gives a partition without a leader any live replica as its leader.
	// It can lose committed records.
	UncleanElection
)

// ElectLeaders holds elections for partitions (electLeaders). The result is true for a
// partition that got a new leader and false for one that needed no election. Errors:
// PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE, ErrUnknownTopic.
func (a *Admin) ElectLeaders(ctx context.Context, how ElectionType, partitions ...TopicPartition) (elected map[TopicPartition]bool, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	return a.elect(ctx, how, sortedPartitionSet(partitions))
}

// ElectAllLeaders is ElectLeaders for all partitions that need an election.
func (a *Admin) ElectAllLeaders(ctx context.Context, how ElectionType) (elected map[TopicPartition]bool, err error) {
	return a.elect(ctx, how, nil)
}

// elect takes nil for all partitions.
func (a *Admin) elect(ctx context.Context, how ElectionType, partitions []TopicPartition) (elected map[TopicPartition]bool, err error) {
	request := kmsg.NewPtrElectLeadersRequest()
	route := a.controller()
	request.TimeoutMillis = a.timeoutMs()
	request.ElectionType = int8(how)
	if how != PreferredElection {
		route = a.controllerAtLeast(1, "unclean elections")
	}
	for topic, numbers := range byTopic(partitions) {
		request.Topics = append(request.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: numbers})
	}
	err = a.call(ctx, "electLeaders", func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, route)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		results := outcomes[TopicPartition, bool]{}
		reported := slices.Clone(partitions)
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				tp := TopicPartition{Topic: t.Topic, Partition: p.Partition}
				err := adminconn.ResponseError(p.ErrorCode, p.ErrorMessage)
				if p.ErrorCode == kerr.ElectionNotNeeded.Code {
					err = nil
				}
				setOutcome(results, tp, p.ErrorCode == 0, err)
				reported = append(reported, tp)
			}
		}
		elected = map[TopicPartition]bool{}
		var all refusals
		for _, tp := range sortedPartitionSet(reported) {
			changed, err := getOutcome(results, tp, nil)
			all.add("partition "+tp.String(), err, "")
			if err == nil {
				elected[tp] = changed
			}
		}
		return all.join()
	})
	return elected, err
}
