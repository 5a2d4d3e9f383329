package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// OffsetSpec selects an offset of a partition. The zero value is EarliestOffset.
type OffsetSpec struct {
	timestamp     int64 // as on the wire; valid if explicit
	explicit      bool
	readCommitted bool
}

// The offsets that have a name (OffsetSpec). TimestampOffset selects the others.
var (
	EarliestOffset = OffsetSpec{}
	LatestOffset   = OffsetSpec{timestamp: kafka.TimestampLatest, explicit: true}
	// MaxTimestampOffset is the record with the largest timestamp (KIP-734).
	MaxTimestampOffset = OffsetSpec{timestamp: kafka.TimestampMax, explicit: true}
)

// TimestampOffset selects the first record whose timestamp is t or later, to the
// millisecond. As in Java, the milliseconds -1 to -6 are the protocol's special values.
func TimestampOffset(t time.Time) OffsetSpec {
	return OffsetSpec{timestamp: t.UnixMilli(), explicit: true}
}

// ReadCommitted returns the same selection at isolation level read_committed, where a
// partition ends at its last stable offset and not at its high watermark.
func (s OffsetSpec) ReadCommitted() OffsetSpec {
	s.readCommitted = true
	return s
}

func (s OffsetSpec) wireTimestamp() int64 {
	if !s.explicit {
		return kafka.TimestampEarliest
	}
	return s.timestamp
}

// minVersion is the first version of ListOffsets that understands s. An older broker would
// take a special timestamp for a time, and ignore the isolation level.
func (s OffsetSpec) minVersion() int16 {
	switch s.wireTimestamp() {
	case kafka.TimestampMax:
		return 7
	case kafka.TimestampEarliestLocal:
		return 8
	case kafka.TimestampLatestTiered:
		return 9
	case kafka.TimestampEarliestPendingUpload:
		return 11
	}
	if s.readCommitted {
		return 2
	}
	return 1
}

// ListOffsets returns an offset of each partition (listOffsets). A partition that has no
// such offset is left out. A partition without a leader is awaited and then fails with
// ErrTimeout; one that does not exist is ErrUnknownTopic.
func (a *Admin) ListOffsets(ctx context.Context, spec OffsetSpec, partitions ...TopicPartition) (offsets map[TopicPartition]int64, err error) {
	offsets = make(map[TopicPartition]int64)
	err = a.call(ctx, "listOffsets", func(ctx context.Context) error {
		offsets, err = askLeaders(ctx, a.engine, partitions, spec.listAtLeader)
		maps.DeleteFunc(offsets, func(_ TopicPartition, offset int64) bool { return offset < 0 })
		return err
	})
	return offsets, err
}

func (s OffsetSpec) listAtLeader(ctx context.Context, leader kmsg.Requestor, partitions []TopicPartition) (outcomes[TopicPartition, int64], error) {
	request := kmsg.NewPtrListOffsetsRequest()
	if s.readCommitted {
		request.IsolationLevel = 1
	}
	for topic, numbers := range byTopic(partitions) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, n := range numbers {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = n
			p.Timestamp = s.wireTimestamp()
			t.Partitions = append(t.Partitions, p)
		}
		request.Topics = append(request.Topics, t)
	}
	response, err := request.RequestWith(ctx, leader)
	if err != nil {
		return nil, adminconn.Unsupported(request, err)
	}
	if response.Version < s.minVersion() {
		return nil, &adminconn.Error{Err: kerr.UnsupportedVersion, Message: fmt.Sprintf("The broker does not support this kind of offset, which needs version %d of ListOffsets.", s.minVersion())}
	}
	results := outcomes[TopicPartition, int64]{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			setOutcome(results, TopicPartition{Topic: t.Topic, Partition: p.Partition}, p.Offset, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return results, nil
}

// DeleteRecords deletes the records of each partition below an offset, or all of them for
// -1, and returns the new log start offsets (deleteRecords). An offset above the high
// watermark is ErrOffsetOutOfRange. Other errors are those of ListOffsets.
func (a *Admin) DeleteRecords(ctx context.Context, before map[TopicPartition]int64) (first map[TopicPartition]int64, err error) {
	send := func(ctx context.Context, leader kmsg.Requestor, partitions []TopicPartition) (outcomes[TopicPartition, int64], error) {
		request := kmsg.NewPtrDeleteRecordsRequest()
		// The leader responds only when all partitions are done. Half of the time is kept
		// back so that a slow follower of one does not hide the results of the others.
		request.TimeoutMillis = min(request.TimeoutMillis, a.timeoutMs()/2)
		for topic, numbers := range byTopic(partitions) {
			t := kmsg.DeleteRecordsRequestTopic{Topic: topic}
			for _, n := range numbers {
				t.Partitions = append(t.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: n, Offset: before[TopicPartition{Topic: topic, Partition: n}]})
			}
			request.Topics = append(request.Topics, t)
		}
		response, err := request.RequestWith(ctx, leader)
		if err != nil {
			return nil, adminconn.Unsupported(request, err)
		}
		results := outcomes[TopicPartition, int64]{}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				setOutcome(results, TopicPartition{Topic: t.Topic, Partition: p.Partition}, p.LowWatermark, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return results, nil
	}
	err = a.call(ctx, "deleteRecords", func(ctx context.Context) error {
		first, err = askLeaders(ctx, a.engine, slices.Collect(maps.Keys(before)), send)
		return err
	})
	return first, err
}
