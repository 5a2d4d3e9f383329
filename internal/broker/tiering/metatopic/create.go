package metatopic

import (
	"strconv"

	"barnabas/internal/config"
	"barnabas/internal/remotelog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateRequest returns the request that creates the topic. It overrides every default of the
// brokers that would discard records.
func CreateRequest(c config.RemoteMetadataTopic) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: remotelog.MetadataTopic, NumPartitions: int32(c.Partitions), ReplicationFactor: int16(c.ReplicationFactor),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("delete")},
			{Name: "min.insync.replicas", Value: new(strconv.Itoa(c.MinInsyncReplicas))},
			{Name: "remote.storage.enable", Value: new("false")},
			{Name: "retention.bytes", Value: new("-1")},
			{Name: "retention.ms", Value: new("-1")},
			{Name: "unclean.leader.election.enable", Value: new("false")},
		},
	}}
	return req
}
