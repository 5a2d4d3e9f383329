package catalog

import (
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/remoterec"
)

// PartitionState is Apache Kafka's RemotePartitionDeleteState.
type PartitionState int8

// The states of a partition, with the values of the records. PartitionLive is never written.
const (
	PartitionLive PartitionState = iota - 1
	PartitionDeleteMarked
	PartitionDeleteStarted
	PartitionDeleteFinished
)

// EncodeSegment returns the value of the record that begins an upload. As in Apache Kafka, s must
// be in the state CopyStarted, and the record has no key.
func EncodeSegment(s remotelog.Segment) ([]byte, error) {
	m := &remoterec.RemoteLogSegmentMetadataRecord{
		RemoteLogSegmentID:    segmentID(s),
		StartOffset:           s.Start,
		EndOffset:             s.Last,
		BrokerID:              s.Broker,
		MaxTimestampMs:        s.MaxTimestamp,
		EventTimestampMs:      s.EventTimestamp,
		SegmentLeaderEpochs:   make([]remoterec.SegmentEpoch, len(s.Epochs)),
		SegmentSizeInBytes:    s.Size,
		CustomMetadata:        s.Custom,
		RemoteLogSegmentState: int8(s.State),
		TxnIndexEmpty:         s.TxnIndexEmpty,
	}
	for i, epoch := range s.Epochs {
		m.SegmentLeaderEpochs[i] = remoterec.SegmentEpoch{LeaderEpoch: epoch.Epoch, Offset: epoch.Start}
	}
	if err := checkSegment(m); err != nil {
		return nil, fmt.Errorf("segment %s of %s: %w", s.ID, s.Partition.TopicPartition(), err)
	}
	return remoterec.Encode(m)
}

// EncodeUpdate returns the value of the record that moves a segment to s.State. The record replaces
// the segment's broker, event timestamp and custom metadata with those of s.
func EncodeUpdate(s remotelog.Segment) ([]byte, error) {
	if err := checkUpdate(s.State); err != nil {
		return nil, err
	}
	return remoterec.Encode(&remoterec.RemoteLogSegmentMetadataUpdateRecord{
		RemoteLogSegmentID:    segmentID(s),
		BrokerID:              s.Broker,
		EventTimestampMs:      s.EventTimestamp,
		CustomMetadata:        s.Custom,
		RemoteLogSegmentState: int8(s.State),
	})
}

// EncodePartitionDeletion returns the value of the record that moves a partition to a state. It is
// for partitions of deleted topics only: every later segment with that topic id is swept too.
func EncodePartitionDeletion(p kafka.TopicIDPartition, state PartitionState, broker kafka.BrokerID, now kafka.TimestampMs) ([]byte, error) {
	if err := checkPartitionState(state); err != nil {
		return nil, err
	}
	return remoterec.Encode(&remoterec.RemotePartitionDeleteMetadataRecord{
		TopicIDPartition:           partitionField(p),
		BrokerID:                   broker,
		EventTimestampMs:           now,
		RemotePartitionDeleteState: int8(state),
	})
}

func segmentID(s remotelog.Segment) remoterec.SegmentID {
	return remoterec.SegmentID{TopicIDPartition: partitionField(s.Partition), ID: s.ID}
}

func partitionField(p kafka.TopicIDPartition) remoterec.TopicIDPartition {
	return remoterec.TopicIDPartition{Name: p.Topic, ID: p.ID, Partition: p.Partition}
}

// checkSegment is used for writing and for replay, so Barnabas writes no record that it would doubt.
func checkSegment(m *remoterec.RemoteLogSegmentMetadataRecord) error {
	switch {
	case remotelog.State(m.RemoteLogSegmentState) != remotelog.CopyStarted:
		return fmt.Errorf("a new segment has the state %d", m.RemoteLogSegmentState)
	case m.StartOffset < 0 || m.EndOffset < m.StartOffset || m.EndOffset+1 < 0:
		return fmt.Errorf("invalid offsets %d to %d", m.StartOffset, m.EndOffset)
	case m.SegmentSizeInBytes < 0:
		return fmt.Errorf("invalid size %d", m.SegmentSizeInBytes)
	case len(m.SegmentLeaderEpochs) == 0:
		return errors.New("the segment has no leader epoch")
	}
	for i, epoch := range m.SegmentLeaderEpochs[1:] {
		previous := m.SegmentLeaderEpochs[i]
		if epoch.LeaderEpoch <= previous.LeaderEpoch || epoch.Offset < previous.Offset {
			return errors.New("the leader epochs of the segment are not in ascending order")
		}
	}
	return nil
}

func checkUpdate(state remotelog.State) error {
	if state <= remotelog.CopyStarted || state > remotelog.DeleteFinished {
		return fmt.Errorf("a segment cannot be updated to the state %d", state)
	}
	return nil
}

func checkPartitionState(state PartitionState) error {
	if state < PartitionDeleteMarked || state > PartitionDeleteFinished {
		return fmt.Errorf("unknown state %d of a partition's deletion", state)
	}
	return nil
}
