package dumplog

import (
	"fmt"
	"strings"

	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/remoterec"
)

// remoteLogRecord decodes a record of __remote_log_metadata, which has no key.
func remoteLogRecord(r *record.Record) (key, value *string, err error) {
	text, err := remoteLogText(r.Value)
	if err != nil {
		text = fmt.Sprintf("Error at offset %d, skipping. %s", r.Offset, err)
	}
	return nil, &text, nil
}

// remoteLogText returns what toString of Apache Kafka's classes returns.
func remoteLogText(value []byte) (string, error) {
	m, err := remoterec.Decode(value)
	if err != nil {
		return "", err
	}
	switch m := m.(type) {
	case *remoterec.RemoteLogSegmentMetadataRecord:
		return fmt.Sprintf("RemoteLogSegmentMetadata{remoteLogSegmentId=%s, startOffset=%d, endOffset=%d, brokerId=%d, "+
			"maxTimestampMs=%d, eventTimestampMs=%d, segmentLeaderEpochs=%s, segmentSizeInBytes=%d, customMetadata=%s, state=%s, txnIdxEmpty=%t}",
			segmentIDText(m.RemoteLogSegmentID), m.StartOffset, m.EndOffset, m.BrokerID,
			m.MaxTimestampMs, m.EventTimestampMs, segmentEpochsText(m.SegmentLeaderEpochs), m.SegmentSizeInBytes,
			customMetadataText(m.CustomMetadata), segmentStateText(m.RemoteLogSegmentState), m.TxnIndexEmpty), nil
	case *remoterec.RemoteLogSegmentMetadataUpdateRecord:
		return fmt.Sprintf("RemoteLogSegmentMetadataUpdate{remoteLogSegmentId=%s, customMetadata=%s, state=%s, eventTimestampMs=%d, brokerId=%d}",
			segmentIDText(m.RemoteLogSegmentID), customMetadataText(m.CustomMetadata),
			segmentStateText(m.RemoteLogSegmentState), m.EventTimestampMs, m.BrokerID), nil
	case *remoterec.RemotePartitionDeleteMetadataRecord:
		state := stateText(m.RemotePartitionDeleteState, "DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED", "DELETE_PARTITION_FINISHED")
		return fmt.Sprintf("RemotePartitionDeleteMetadata{topicPartition=%s, state=%s, eventTimestampMs=%d, brokerId=%d}",
			remotePartitionText(m.TopicIDPartition), state, m.EventTimestampMs, m.BrokerID), nil
	default:
		return "", fmt.Errorf("a %s does not belong in the topic", m.Type())
	}
}

func remotePartitionText(p remoterec.TopicIDPartition) string {
	return fmt.Sprintf("%s:%s-%d", p.ID, p.Name, p.Partition)
}

func segmentIDText(id remoterec.SegmentID) string {
	return fmt.Sprintf("RemoteLogSegmentId{topicIdPartition=%s, id=%s}", remotePartitionText(id.TopicIDPartition), id.ID)
}

func segmentEpochsText(epochs []remoterec.SegmentEpoch) string {
	entries := make([]string, len(epochs))
	for i, epoch := range epochs {
		entries[i] = fmt.Sprintf("%d=%d", epoch.LeaderEpoch, epoch.Offset)
	}
	return "{" + strings.Join(entries, ", ") + "}"
}

func customMetadataText(custom []byte) string {
	if custom == nil {
		return "Optional.empty"
	}
	return fmt.Sprintf("Optional[CustomMetadata{%d bytes}]", len(custom))
}

func segmentStateText(state int8) string {
	return stateText(state, "COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED", "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED")
}

func stateText(state int8, names ...string) string {
	if state < 0 || int(state) >= len(names) {
		return fmt.Sprintf("UNKNOWN(%d)", state)
	}
	return names[state]
}
