package leaderrecovery

import (
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

const (
	// toolReplica is the replica id with which followers serve a request.
	toolReplica = -2
	// BeyondEnd is a fetch offset that no log reaches.
	BeyondEnd = math.MaxInt64
	// The versions are those of Apache Kafka 3.1, so every broker of a KRaft cluster has them.
	listOffsetsVersion = 7
	fetchVersion       = 13
)

var errMissing = errors.New("the response lacks the partition")

// Subject is a partition whose leader is recovering.
type Subject struct {
	Partition kafka.TopicIDPartition
	// LeaderEpoch is the current one. A replica responds only when it knows that epoch, so it has
	// stopped fetching from earlier leaders.
	LeaderEpoch kafka.LeaderEpoch
	Leader      Log
}

// byID names the partition as a Fetch response does.
func (s Subject) byID() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{ID: s.Partition.ID, Partition: s.Partition.Partition}
}

// Query asks one replica about several partitions. The caller sends both requests, in any order.
type Query struct {
	Replica  kafka.BrokerID
	Subjects []Subject
}

// Result is the report on one subject, or the reason why there is none.
type Result struct {
	Report Report
	Err    error
}

// ListOffsets returns the request for the log end offsets.
func (q Query) ListOffsets() *kmsg.ListOffsetsRequest {
	return q.listOffsets(func(int) kafka.TimestampMs { return kafka.TimestampLatest })
}

func (q Query) listOffsets(timestamp func(subject int) kafka.TimestampMs) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = listOffsetsVersion
	req.ReplicaID = toolReplica
	for i, s := range q.Subjects {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != s.Partition.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: s.Partition.Topic})
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = s.Partition.Partition
		p.CurrentLeaderEpoch = int32(s.LeaderEpoch)
		p.Timestamp = timestamp(i)
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return req
}

// Fetch returns the request for the ends of the leader's last epochs.
func (q Query) Fetch() *kmsg.FetchRequest {
	return q.fetch(func(i int) kafka.LeaderEpoch { return q.Subjects[i].Leader.Epoch })
}

func (q Query) fetch(epoch func(subject int) kafka.LeaderEpoch) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = fetchVersion
	req.ReplicaID = toolReplica
	req.SessionEpoch = -1
	req.MaxBytes = 0
	for i, s := range q.Subjects {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != s.Partition.ID {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: s.Partition.ID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = s.Partition.Partition
		p.CurrentLeaderEpoch = int32(s.LeaderEpoch)
		p.FetchOffset = BeyondEnd
		p.LastFetchedEpoch = int32(epoch(i))
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return req
}

// IsListOffsets reports whether a request may be that of a Query.
func IsListOffsets(req *kmsg.ListOffsetsRequest) bool { return req.ReplicaID == toolReplica }

// IsFetch reports whether a request is that of a Query. It cannot return records.
func IsFetch(req *kmsg.FetchRequest) bool {
	if req.ReplicaID != toolReplica || req.SessionEpoch != -1 {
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

// Results returns one result for each subject, in their order.
func (q Query) Results(listed *kmsg.ListOffsetsResponse, fetched *kmsg.FetchResponse) []Result {
	ends := listedPartitions(listed)
	epochs := fetchedPartitions(fetched)
	results := make([]Result, len(q.Subjects))
	for i, s := range q.Subjects {
		results[i].Report, results[i].Err = q.report(ends[s.Partition.TopicPartition()], epochs[s.byID()])
	}
	return results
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

func fetchedPartitions(fetched *kmsg.FetchResponse) map[kafka.TopicIDPartition]*kmsg.FetchResponseTopicPartition {
	epochs := map[kafka.TopicIDPartition]*kmsg.FetchResponseTopicPartition{}
	for _, t := range fetched.Topics {
		for i, p := range t.Partitions {
			epochs[kafka.TopicIDPartition{ID: t.TopicID, Partition: p.Partition}] = &t.Partitions[i]
		}
	}
	return epochs
}

func (q Query) report(end *kmsg.ListOffsetsResponseTopicPartition, epoch *kmsg.FetchResponseTopicPartition) (Report, error) {
	switch {
	case end == nil:
		return Report{}, errMissing
	case end.ErrorCode != 0:
		return Report{}, kafka.ErrorCode(end.ErrorCode)
	case end.Offset < 0:
		return Report{}, errMissing
	}
	r := Report{Replica: q.Replica, End: kafka.Offset(end.Offset)}
	if err := r.takeEpoch(epoch); err != nil {
		return Report{}, err
	}
	return r, nil
}

// takeEpoch sets the fields that a Fetch response provides.
func (r *Report) takeEpoch(epoch *kmsg.FetchResponseTopicPartition) error {
	r.Epoch = kafka.NoLeaderEpoch
	r.EpochEnd = kafka.NoOffset
	r.HighWatermark = kafka.NoOffset
	if epoch == nil {
		return errMissing
	}
	switch code := kafka.ErrorCode(epoch.ErrorCode); {
	case code == kafka.ErrOffsetOutOfRange:
		// The replica has no epoch as late as the leader's, or the leader has named none.
		return nil
	case code != kafka.ErrNone:
		return code
	case epoch.DivergingEpoch.Epoch < 0 || epoch.DivergingEpoch.EndOffset < 0:
		return errMissing
	}
	r.HighWatermark = kafka.Offset(epoch.HighWatermark)
	r.Start = kafka.Offset(max(0, epoch.LogStartOffset))
	r.Epoch = kafka.LeaderEpoch(epoch.DivergingEpoch.Epoch)
	r.EpochEnd = kafka.Offset(epoch.DivergingEpoch.EndOffset)
	return nil
}
