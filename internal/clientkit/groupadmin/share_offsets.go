package groupadmin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// ShareOffset is the progress of a share group in one partition. A number that is unknown is -1.
type ShareOffset struct {
	Partition client.TopicPartition
	// StartOffset is the first offset that the stored state does not show as finished. It is unknown
	// until the first fetch, and it can trail while Lag is 0.
	StartOffset int64
	LeaderEpoch int32
	// Lag counts the offsets that are neither acknowledged nor archived (KIP-1226).
	Lag int64
	// Err is why the partition could not be described.
	Err error
}

// DescribeShareOffsets returns, in sorted order, the partitions that a share group has state for.
// Brokers report none for a group that does not exist.
func DescribeShareOffsets(ctx context.Context, conn *adminconn.Conn, group string) ([]ShareOffset, error) {
	return callCoordinator(ctx, conn, group, func(ctx context.Context, c coordinator) ([]ShareOffset, error) {
		request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		if len(response.Groups) != 1 {
			return nil, errOmitted
		}
		g := response.Groups[0]
		return shareOffsets(g.Topics), adminconn.ResponseError(g.ErrorCode, g.ErrorMessage)
	})
}

// ExcludeGaps takes the offsets that restores have left unused out of the lags, in place. It lists the
// ends only of the partitions that have a lag and a gap above their start offset. One whose end is not
// listed before ctx is done keeps the lag that the coordinator has reported.
func ExcludeGaps(ctx context.Context, admin *client.Admin, gaps adminops.Gaps, offsets []ShareOffset) {
	var affected []client.TopicPartition
	for _, o := range offsets {
		if o.Lag > 0 && len(gaps.Of(o.Partition).From(kafka.Offset(o.StartOffset))) > 0 {
			affected = append(affected, o.Partition)
		}
	}
	if len(affected) == 0 {
		return
	}
	ends, _ := admin.ListOffsets(ctx, client.LatestOffset, affected...) // A partial result is still right.
	for i, o := range offsets {
		if end, known := ends[o.Partition]; known {
			offsets[i].Lag = gaps.Of(o.Partition).ShareLag(o.Lag, kafka.Offset(o.StartOffset), kafka.Offset(end))
		}
	}
}

func shareOffsets(topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) []ShareOffset {
	var offsets []ShareOffset
	for _, t := range topics {
		for _, p := range t.Partitions {
			offset := ShareOffset{
				Partition:   client.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				StartOffset: -1,
				LeaderEpoch: -1,
				Lag:         -1,
				Err:         adminconn.ResponseError(p.ErrorCode, p.ErrorMessage),
			}
			if offset.Err == nil && p.StartOffset >= 0 {
				offset.StartOffset = p.StartOffset
				offset.LeaderEpoch = max(p.LeaderEpoch, -1)
				offset.Lag = max(p.Lag, -1)
			}
			offsets = append(offsets, offset)
		}
	}
	sorting.SortFunc(offsets, func(a, b ShareOffset) int { return adminops.ComparePartitions(a.Partition, b.Partition) })
	return offsets
}

// AlterShareOffsets sets start offsets of a share group that has no members, and creates the group
// if it does not exist. The delivery counts and acknowledgements of those partitions are dropped.
// The error joins a client.ResourceError for each partition that was refused.
func AlterShareOffsets(ctx context.Context, conn *adminconn.Conn, group string, offsets map[client.TopicPartition]int64) error {
	partitions := adminops.SortedPartitions(offsets)
	request := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	request.GroupID = group
	for i, p := range partitions {
		if i == 0 || p.Topic != partitions[i-1].Topic {
			request.Topics = append(request.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: p.Topic})
		}
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p.Partition, StartOffset: offsets[p]})
	}
	results, err := callCoordinator(ctx, conn, group, func(ctx context.Context, c coordinator) (map[string]error, error) {
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		results := map[string]error{}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				partition := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				results[partition.String()] = adminconn.ResponseError(p.ErrorCode, p.ErrorMessage)
			}
		}
		return results, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
	})
	if err != nil {
		return err
	}
	var names []string
	for _, p := range partitions {
		names = append(names, p.String())
	}
	return joinRefusals("partition ", names, results)
}

// DeleteShareOffsets deletes the state of topics from a share group that has no members. The error
// joins a client.ResourceError for each topic that was refused.
func DeleteShareOffsets(ctx context.Context, conn *adminconn.Conn, group string, topics ...string) error {
	request := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	request.GroupID = group
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	results, err := callCoordinator(ctx, conn, group, func(ctx context.Context, c coordinator) (map[string]error, error) {
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		results := map[string]error{}
		for _, t := range response.Topics {
			results[t.Topic] = adminconn.ResponseError(t.ErrorCode, t.ErrorMessage)
		}
		return results, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
	})
	if err != nil {
		return err
	}
	return joinRefusals("topic ", topics, results)
}

// joinRefusals joins the errors of the named resources. One without a result has failed.
func joinRefusals(kind string, names []string, results map[string]error) error {
	var refusals []error
	for _, name := range names {
		err, listed := results[name]
		if !listed {
			err = errOmitted
		}
		if err != nil {
			refusals = append(refusals, &client.ResourceError{Resource: kind + name, Err: err})
		}
	}
	return errors.Join(refusals...)
}
