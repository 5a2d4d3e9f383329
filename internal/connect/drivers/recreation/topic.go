package recreation

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// Topic is a topic as a broker has described it.
type Topic struct {
	Name string
	// ID is empty if the broker has no topic ids.
	ID         string
	Partitions int32
	// Restored is set if its leader epochs are those that a restore gives.
	Restored bool
}

// Describe returns the topics of some partitions, without those that do not exist.
func Describe(ctx context.Context, conn kmsg.Requestor, partitions ...client.TopicPartition) (map[string]Topic, error) {
	request := kmsg.NewPtrMetadataRequest()
	asked := map[string]bool{}
	for _, p := range partitions {
		if !asked[p.Topic] {
			asked[p.Topic] = true
			request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &p.Topic})
		}
	}
	response, err := request.RequestWith(ctx, conn)
	if err != nil {
		return nil, fmt.Errorf("reading the topics' ids: %w", err)
	}
	topics := map[string]Topic{}
	for _, described := range response.Topics {
		err := kerr.ErrorForCode(described.ErrorCode)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("reading the topics' ids: %w", err)
		}
		topic := Topic{Name: ptr.Value(described.Topic), Partitions: int32(len(described.Partitions)), Restored: adminops.IsRestored(described)}
		if id := kafka.UUID(described.TopicID); !id.IsZero() {
			topic.ID = id.String()
		}
		topics[topic.Name] = topic
	}
	return topics, nil
}

// ErrRestoring means that a topic has no origin yet, because its restore records that at its end.
var ErrRestoring = errors.New("its restore or promotion has not finished")

// errFollowed is ErrRestoring for a topic that clients may already read.
var errFollowed = fmt.Errorf("%w: the topic belongs to a standby, so which records it shares with the source's topic is known only after barnabas cluster promote", ErrRestoring)

// ReadOrigin returns the origin of a topic. It sends a request only for a restored one.
func (t Topic) ReadOrigin(ctx context.Context, conn kmsg.Requestor) (Origin, error) {
	if !t.Restored {
		return Origin{}, nil
	}
	configs, err := t.readRestoreConfigs(ctx, conn)
	if errors.Is(err, client.ErrTopicAuthorization) {
		return Origin{Restored: true, Hidden: true}, nil
	}
	if err == nil && configs[kafka.RestoreInProgressKey] == "true" {
		err = ErrRestoring
		if configs[kafka.RestoreFollowsKey] != "" {
			err = errFollowed
		}
	}
	id, idErr := kafka.ParseUUID(t.ID)
	if err := errors.Join(err, idErr); err != nil {
		return Origin{}, fmt.Errorf("reading the origin of the restored topic %s: %w", t.Name, err)
	}
	return Origin{Restored: true, Details: offsetgap.Decode(id, configs[kafka.RestoreGapsKey])}, nil
}

// readRestoreConfigs names the keys, since brokers do not list them otherwise.
func (t Topic) readRestoreConfigs(ctx context.Context, conn kmsg.Requestor) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name,
		ConfigNames: []string{kafka.RestoreGapsKey, kafka.RestoreInProgressKey, kafka.RestoreFollowsKey}}}
	response, err := request.RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	configs := map[string]string{}
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, entry := range resource.Configs {
			configs[entry.Name] = ptr.Value(entry.Value)
		}
	}
	return configs, nil
}
