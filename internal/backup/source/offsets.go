package source

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	// offsetsTimeout is the time for one broker, after which its partitions' leaders are looked up again.
	offsetsTimeout    = 10 * time.Second
	offsetsPerRequest = 10_000
)

// Query asks for the first offset from a time on, or with kafka.TimestampEarliest and
// kafka.TimestampLatest for the log start and the high watermark.
type Query struct {
	Partition state.PartitionID
	Time      kafka.TimestampMs
}

// Offset is the response to a Query.
type Offset struct {
	Offset kafka.Offset
	// LeaderEpoch is that of the leader that has responded.
	LeaderEpoch kafka.LeaderEpoch
	Err         error
}

// Offsets returns a response for each query. It repeats failed ones for at most the timeout.
func (s *Source) Offsets(ctx context.Context, queries []Query, timeout time.Duration) ([]Offset, error) {
	offsets := make([]Offset, len(queries))
	tasks := make([]*task, len(queries))
	for i, q := range queries {
		tasks[i] = &task{index: i, id: q.Partition}
	}
	send := func(ctx context.Context, broker kmsg.Requestor, tasks []*task) error {
		request := listOffsetsRequest(tasks, queries)
		request.ReplicaID = s.replica
		response, err := request.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		index := byName(tasks)
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if t := index[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}]; t != nil {
					t.finish(p.ErrorCode)
					offsets[t.index] = Offset{Offset: kafka.Offset(p.Offset), LeaderEpoch: t.epoch}
				}
			}
		}
		return nil
	}
	err := s.run(ctx, call{key: kmsg.ListOffsets, timeout: timeout, requestTimeout: offsetsTimeout, size: offsetsPerRequest, send: send}, tasks)
	for i, t := range tasks {
		offsets[i].Err = t.err
	}
	return offsets, err
}

func (t *task) finish(code int16) {
	t.err = adminconn.ResponseError(code, nil)
	t.done = t.err == nil
}

func listOffsetsRequest(tasks []*task, queries []Query) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	for _, group := range byTopic(tasks) {
		topic := kmsg.ListOffsetsRequestTopic{Topic: group[0].name, Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, len(group))}
		for i, t := range group {
			p := &topic.Partitions[i]
			p.Default()
			p.Partition = t.id.Partition
			p.CurrentLeaderEpoch = int32(t.epoch)
			p.Timestamp = queries[t.index].Time
		}
		request.Topics = append(request.Topics, topic)
	}
	return request
}

// EpochQuery asks the leader of LeaderEpoch where an earlier epoch ends in its log.
type EpochQuery struct {
	Partition          state.PartitionID
	LeaderEpoch, Epoch kafka.LeaderEpoch
}

// EpochEnd is the highest epoch of a log up to the one that was asked for, and its end.
type EpochEnd struct {
	Epoch kafka.LeaderEpoch
	End   kafka.Offset
	Err   error
}

// EpochEnds returns a response for each query. It repeats failed ones for at most the timeout.
func (s *Source) EpochEnds(ctx context.Context, queries []EpochQuery, timeout time.Duration) ([]EpochEnd, error) {
	ends := make([]EpochEnd, len(queries))
	tasks := make([]*task, len(queries))
	for i, q := range queries {
		tasks[i] = &task{index: i, id: q.Partition, epoch: q.LeaderEpoch, pinned: true}
	}
	send := func(ctx context.Context, broker kmsg.Requestor, tasks []*task) error {
		response, err := epochsRequest(tasks, queries).RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		index := byName(tasks)
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if t := index[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}]; t != nil {
					t.finish(p.ErrorCode)
					ends[t.index] = EpochEnd{Epoch: kafka.LeaderEpoch(p.LeaderEpoch), End: kafka.Offset(p.EndOffset)}
				}
			}
		}
		return nil
	}
	err := s.run(ctx, call{key: kmsg.OffsetForLeaderEpoch, timeout: timeout, requestTimeout: offsetsTimeout, size: offsetsPerRequest, send: send}, tasks)
	for i, t := range tasks {
		ends[i].Err = t.err
	}
	return ends, err
}

func epochsRequest(tasks []*task, queries []EpochQuery) *kmsg.OffsetForLeaderEpochRequest {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	for _, group := range byTopic(tasks) {
		topic := kmsg.OffsetForLeaderEpochRequestTopic{Topic: group[0].name}
		for _, t := range group {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
				Partition: t.id.Partition, CurrentLeaderEpoch: int32(t.epoch), LeaderEpoch: int32(queries[t.index].Epoch)})
		}
		request.Topics = append(request.Topics, topic)
	}
	return request
}
