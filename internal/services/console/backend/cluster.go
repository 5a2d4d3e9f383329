package backend

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
)

// brokerTimeout bounds a request to one broker, whose part of a result is then left out.
const brokerTimeout = 4 * time.Second

// askBrokers sends each broker its request in parallel, and does not wait for one that is down. It
// calls handle for one response at a time.
func askBrokers[R kmsg.Request](ctx context.Context, s *Session, requests map[int32]R, handle func(broker int32, response kmsg.Response)) (err error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	var (
		mu      sync.Mutex
		running sync.WaitGroup
	)
	for id, request := range requests {
		running.Go(func() {
			broker := s.Conn.Engine.Broker(int(id))
			response, failure := broker.Request(ctx, request)
			if failure != nil && ctx.Err() == nil { // cancelling any request closes the connection that all share
				response, failure = broker.Request(ctx, request)
			}
			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, failure)
			if failure == nil {
				handle(id, response)
			}
		})
	}
	running.Wait()
	return err
}

// LeaderOffsets returns an offset of each partition whose leader responds. timestamp is that of
// ListOffsets.
func (s *Session) LeaderOffsets(ctx context.Context, topics []kmsg.MetadataResponseTopic, timestamp int64) map[client.TopicPartition]int64 {
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				continue
			}
			if requests[p.Leader] == nil {
				requests[p.Leader] = kmsg.NewPtrListOffsetsRequest()
			}
			list := &requests[p.Leader].Topics
			if len(*list) == 0 || (*list)[len(*list)-1].Topic != *t.Topic {
				*list = append(*list, kmsg.ListOffsetsRequestTopic{Topic: *t.Topic})
			}
			wanted := kmsg.NewListOffsetsRequestTopicPartition()
			last := &(*list)[len(*list)-1]
			wanted.Partition = p.Partition
			wanted.Timestamp = timestamp
			last.Partitions = append(last.Partitions, wanted)
		}
	}
	offsets := map[client.TopicPartition]int64{}
	// A partition that is missing from the result shows the failure.
	_ = askBrokers(ctx, s, requests, func(_ int32, response kmsg.Response) {
		for _, t := range response.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.Offset >= 0 {
					offsets[client.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.Offset
				}
			}
		}
	})
	return offsets
}

// LogDirs returns the log directories of the brokers that respond, with the replicas of the given
// topics. The error is that of the other brokers.
func (s *Session) LogDirs(ctx context.Context, topics []kmsg.MetadataResponseTopic, brokers ...int32) (map[int32][]kmsg.DescribeLogDirsResponseDir, error) {
	wanted := make([]kmsg.DescribeLogDirsRequestTopic, len(topics))
	for i, t := range topics {
		wanted[i].Topic = *t.Topic
		for _, p := range t.Partitions {
			wanted[i].Partitions = append(wanted[i].Partitions, p.Partition)
		}
	}
	requests := map[int32]*kmsg.DescribeLogDirsRequest{}
	for _, id := range brokers {
		requests[id] = &kmsg.DescribeLogDirsRequest{Topics: wanted}
	}
	dirs := map[int32][]kmsg.DescribeLogDirsResponseDir{}
	var refusal error
	err := askBrokers(ctx, s, requests, func(broker int32, response kmsg.Response) {
		if described := response.(*kmsg.DescribeLogDirsResponse); described.ErrorCode != 0 {
			refusal = kerr.ErrorForCode(described.ErrorCode)
		} else {
			dirs[broker] = described.Dirs
		}
	})
	return dirs, errors.Join(err, refusal)
}

// LeaderSizes returns the bytes of each partition on its leader. It leaves out those that are not
// reported, which is all of them for a user who may not describe the cluster.
func (s *Session) LeaderSizes(ctx context.Context, topics []kmsg.MetadataResponseTopic) map[client.TopicPartition]int64 {
	leaders := map[client.TopicPartition]int32{}
	seen := map[int32]bool{-1: true}
	var brokers []int32
	for _, t := range topics {
		for _, p := range t.Partitions {
			leaders[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader
			if !seen[p.Leader] {
				seen[p.Leader] = true
				brokers = append(brokers, p.Leader)
			}
		}
	}
	byBroker, _ := s.LogDirs(ctx, topics, brokers...)
	sizes := make(map[client.TopicPartition]int64, len(leaders))
	for broker, dirs := range byBroker {
		for _, dir := range dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					key := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					if leader, ok := leaders[key]; ok && leader == broker && !p.IsFuture {
						sizes[key] = p.Size
					}
				}
			}
		}
	}
	return sizes
}

// Optional returns the offset or size of a partition, or nil (null in a response) if it is unknown.
func Optional(values map[client.TopicPartition]int64, p client.TopicPartition) *int64 {
	if value, ok := values[p]; ok {
		return &value
	}
	return nil
}
