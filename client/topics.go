package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataAgain is how long to wait before metadata is asked for again.
const metadataAgain = 100 * time.Millisecond

// awaitEnginePartition waits until franz-go knows a partition. Its metadata may be older
// than the partition, and it rejects records for partitions it does not know. It loads
// the metadata of a topic that is new to it by itself.
func awaitEnginePartition(ctx context.Context, engine *kgo.Client, topic string, partition int) error {
	knows := func(partition int) bool {
		leader, epoch, err := engine.PartitionLeader(topic, int32(partition))
		return leader != -1 || epoch != -1 || err != nil
	}
	return persist(ctx, metadataAgain/10, retriableMetadata, func() error {
		if knows(partition) || !knows(0) {
			return nil
		}
		engine.ForceMetadataRefresh()
		return kerr.UnknownTopicOrPartition
	})
}

// retriableMetadata says whether asking again may help. What isn't one of Kafka's
// codes is the network's.
func retriableMetadata(err error) bool {
	_, isCode := errors.AsType[*kerr.Error](err)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return false
	}
	return !errors.Is(told(err), ErrClosed) && !errors.Is(err, ErrNoOffset) && (!isCode || IsRetriable(err))
}

// topicMetadataOf returns a metadata response with exactly this topic, free of errors.
func topicMetadataOf(ctx context.Context, engine *kgo.Client, topic string) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = engine.OptValue(kgo.AllowAutoTopicCreation).(bool)
	name := kmsg.NewMetadataRequestTopic()
	name.Topic = &topic
	request.Topics = append(request.Topics, name)
	response, err := request.RequestWith(ctx, engine)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 {
		return nil, fmt.Errorf("metadata of %d topics, asked for topic %s", len(response.Topics), topic)
	}
	if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); err != nil {
		return nil, err
	}
	return response, nil
}

func partitionInfos(topic string, partitions []kmsg.MetadataResponseTopicPartition) []PartitionInfo {
	infos := make([]PartitionInfo, len(partitions))
	for i, p := range partitions {
		infos[i] = PartitionInfo{TopicPartition{topic, p.Partition}, p.Leader, p.Replicas, p.ISR, p.OfflineReplicas}
	}
	slices.SortFunc(infos, func(a, b PartitionInfo) int { return compareTopicPartitions(a.TopicPartition, b.TopicPartition) })
	return infos
}
