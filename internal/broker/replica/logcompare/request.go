package logcompare

import (
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

const (
	// debuggingReplicaID is Kafka's replica id for tools. With it, followers serve a request too.
	debuggingReplicaID = -2
	// BatchFetchReplicaID is the replica id in the Fetch of the last common batch. With it, followers also
	// serve records above their high watermark. Apache Kafka has it for future replicas.
	BatchFetchReplicaID = -3
	// BeyondEnd is a fetch offset that no log reaches.
	BeyondEnd = math.MaxInt64
	// maxBatchBytes limits the records of one response, except for its first batch.
	maxBatchBytes = 8 << 20
	// The versions are those of Apache Kafka 3.1, so every broker of a KRaft cluster has them.
	listOffsetsVersion = 7
	fetchVersion       = 13
	epochEndVersion    = 4
)

// errIncompleteResponse says that a response lacks the partition, or has it without an error code but with a
// negative offset or epoch.
var errIncompleteResponse = errors.New("the response lacks the partition")

// IsListOffsets reports whether a request may be that of an Exchange for log end offsets. It checks only the
// replica id, so it is true of a tool's request with that id too.
func IsListOffsets(req *kmsg.ListOffsetsRequest) bool { return req.ReplicaID == debuggingReplicaID }

// IsEpochEndFetch reports whether a request is that of an Exchange for the ends of epochs. Such a request
// cannot return records, so a broker serves it to another broker that lacks READ on the topic. The result is
// false for the Fetch of the last common batch, which does return records.
func IsEpochEndFetch(req *kmsg.FetchRequest) bool {
	if req.ReplicaID != debuggingReplicaID || req.SessionEpoch != -1 {
		return false
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if p.FetchOffset != BeyondEnd {
				return false
			}
		}
	}
	return true
}

// checkServing returns a request that only a serving leader responds to without an error.
func checkServing(subjects []*subjectState) *kmsg.OffsetForLeaderEpochRequest {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version = epochEndVersion
	for _, s := range subjects {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != s.Partition.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: s.Partition.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: s.Partition.Partition, CurrentLeaderEpoch: int32(s.LeaderEpoch), LeaderEpoch: int32(s.LeaderEpoch),
		})
	}
	return req
}

func leaderErrors(response *kmsg.OffsetForLeaderEpochResponse) map[kafka.TopicPartition]kafka.ErrorCode {
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			codes[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = kafka.ErrorCode(p.ErrorCode)
		}
	}
	return codes
}

func listEnds(subjects []*subjectState) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = listOffsetsVersion
	req.ReplicaID = debuggingReplicaID
	for _, s := range subjects {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != s.Partition.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: s.Partition.Topic})
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = s.Partition.Partition
		p.CurrentLeaderEpoch = int32(s.LeaderEpoch)
		p.Timestamp = kafka.TimestampLatest
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return req
}

func fetchEpochEnds(subjects []*subjectState) *kmsg.FetchRequest {
	return newFetch(debuggingReplicaID, 0, subjects, func(s *subjectState, p *kmsg.FetchRequestTopicPartition) {
		p.FetchOffset = BeyondEnd
		p.LastFetchedEpoch = int32(s.epoch)
	})
}

func fetchBatches(subjects []*subjectState) *kmsg.FetchRequest {
	return newFetch(BatchFetchReplicaID, maxBatchBytes, subjects, func(s *subjectState, p *kmsg.FetchRequestTopicPartition) {
		p.FetchOffset = int64(s.Report.CommonEnd - 1)
		p.PartitionMaxBytes = int32(s.batchSize)
	})
}

func newFetch(replica, maxBytes int32, subjects []*subjectState, fill func(*subjectState, *kmsg.FetchRequestTopicPartition)) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = fetchVersion
	req.ReplicaID = replica
	req.SessionEpoch = -1
	req.MaxBytes = maxBytes
	for _, s := range subjects {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != s.Partition.ID {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: s.Partition.ID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = s.Partition.Partition
		p.CurrentLeaderEpoch = int32(s.LeaderEpoch)
		fill(s, &p)
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return req
}

func listedPartitions(listed *kmsg.ListOffsetsResponse) map[kafka.TopicPartition]*kmsg.ListOffsetsResponseTopicPartition {
	ends := map[kafka.TopicPartition]*kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range listed.Topics {
		for i, p := range t.Partitions {
			ends[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = &t.Partitions[i]
		}
	}
	return ends
}

// fetchedPartitions names each partition by its topic id, as the response does.
func fetchedPartitions(fetched *kmsg.FetchResponse) map[kafka.TopicIDPartition]*kmsg.FetchResponseTopicPartition {
	partitions := map[kafka.TopicIDPartition]*kmsg.FetchResponseTopicPartition{}
	for _, t := range fetched.Topics {
		for i, p := range t.Partitions {
			partitions[kafka.TopicIDPartition{ID: t.TopicID, Partition: p.Partition}] = &t.Partitions[i]
		}
	}
	return partitions
}

func endOf(p *kmsg.ListOffsetsResponseTopicPartition) (kafka.Offset, error) {
	switch {
	case p != nil && p.ErrorCode != 0:
		return 0, kafka.ErrorCode(p.ErrorCode)
	case p == nil || p.Offset < 0:
		return 0, errIncompleteResponse
	}
	return kafka.Offset(p.Offset), nil
}

// epochEndOf returns the replica's latest epoch that is not above the requested one, and where it ends.
//
// A broker responds with an earlier epoch only if it also has a later one. Suppose that epoch 3 is requested.
// A replica with the epochs 2 and 4 responds with the end of epoch 2. A replica whose latest epoch is 2, or that
// has no epochs, responds with OFFSET_OUT_OF_RANGE. That is information about its log and not a failure, so
// epochEndOf returns NoLeaderEpoch and no error.
func epochEndOf(p *kmsg.FetchResponseTopicPartition) (kafka.LeaderEpoch, kafka.Offset, error) {
	switch {
	case p != nil && kafka.ErrorCode(p.ErrorCode) == kafka.ErrOffsetOutOfRange:
		return kafka.NoLeaderEpoch, kafka.NoOffset, nil
	case p != nil && p.ErrorCode != 0:
		return 0, 0, kafka.ErrorCode(p.ErrorCode)
	case p == nil || p.DivergingEpoch.Epoch < 0 || p.DivergingEpoch.EndOffset < 0:
		return 0, 0, errIncompleteResponse
	}
	return kafka.LeaderEpoch(p.DivergingEpoch.Epoch), kafka.Offset(p.DivergingEpoch.EndOffset), nil
}
