package tool

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/kafka"
)

// Reassignment is a running reassignment. replicas includes adding and removing.
type Reassignment struct{ Replicas, Adding, Removing []int32 }

// Original returns the replicas from before the reassignment.
func (r Reassignment) Original() []int32 { return WithoutIDs(r.Replicas, r.Adding) }

func (d *AdminConn) ListReassignments(ctx context.Context) (map[kafka.TopicPartition]Reassignment, error) {
	resp, err := d.RequestActive(ctx, kmsg.NewPtrListPartitionReassignmentsRequest())
	if err != nil {
		return nil, err
	}
	r := resp.(*kmsg.ListPartitionReassignmentsResponse)
	running := map[kafka.TopicPartition]Reassignment{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			running[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = Reassignment{p.Replicas, p.AddingReplicas, p.RemovingReplicas}
		}
	}
	return running, CodeError(r.ErrorCode, r.ErrorMessage)
}
