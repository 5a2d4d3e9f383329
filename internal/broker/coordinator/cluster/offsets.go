package cluster

import (
	"context"
	"slices"
	"sync"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxOffsetsPerRequest bounds the partitions of one ListOffsets request.
const maxOffsetsPerRequest = 2000

// latestTimestamp makes ListOffsets return the high watermark to a consumer that reads
// uncommitted records.
const latestTimestamp = -1

// earliestTimestamp makes ListOffsets return the log start offset.
const earliestTimestamp = -2

// HighWatermarks fetches the high watermarks of the given partitions from their leaders.
// The result omits partitions that no other broker leads, or whose leader fails to
// respond before ctx is done.
func (v *View) HighWatermarks(ctx context.Context, partitions []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	return v.listOffsets(ctx, partitions, latestTimestamp)
}

// LogStarts is HighWatermarks for the log start offsets.
func (v *View) LogStarts(ctx context.Context, partitions []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	return v.listOffsets(ctx, partitions, earliestTimestamp)
}

func (v *View) listOffsets(ctx context.Context, partitions []kafka.TopicPartition, timestamp int64) map[kafka.TopicPartition]kafka.Offset {
	work := map[kafka.BrokerID][]kafka.TopicPartition{}
	for _, tp := range partitions {
		if leader, _ := v.Leader(tp); leader.Remote {
			work[leader.ID] = append(work[leader.ID], tp)
		}
	}
	var mu sync.Mutex // guards ends
	ends := map[kafka.TopicPartition]kafka.Offset{}
	queryEach(ctx, v, work, func(list []kafka.TopicPartition, do roundTrip) {
		sorting.SortFunc(list, kafka.TopicPartition.Compare)
		for chunk := range slices.Chunk(slices.Compact(list), maxOffsetsPerRequest) {
			resp, ok := do(listOffsetsRequest(chunk, timestamp)).(*kmsg.ListOffsetsResponse)
			if !ok {
				return
			}
			mu.Lock()
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					if _, asked := slices.BinarySearchFunc(chunk, tp, kafka.TopicPartition.Compare); asked && p.ErrorCode == 0 && p.Offset >= 0 {
						ends[tp] = kafka.Offset(p.Offset)
					}
				}
			}
			mu.Unlock()
		}
	})
	return ends
}

// Fetch sends a request to a broker, which may be this one. It returns nil if there is no response
// before ctx is done.
func (v *View) Fetch(ctx context.Context, broker kafka.BrokerID, req *kmsg.FetchRequest) (resp *kmsg.FetchResponse) {
	queryEach(ctx, v, map[kafka.BrokerID]kmsg.Request{broker: req}, func(req kmsg.Request, do roundTrip) {
		resp, _ = do(req).(*kmsg.FetchResponse)
	})
	return resp
}

// listOffsetsRequest takes partitions that are sorted by topic.
func listOffsetsRequest(partitions []kafka.TopicPartition, timestamp int64) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.TimeoutMillis = int32(queryTimeout.Milliseconds())
	for i, tp := range partitions {
		if i == 0 || tp.Topic != partitions[i-1].Topic {
			t := kmsg.NewListOffsetsRequestTopic()
			t.Topic = tp.Topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = tp.Partition
		p.Timestamp = timestamp
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	return req
}
