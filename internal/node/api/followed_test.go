package api_test

import (
	"testing"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyAnImporterDeletesRecordsOfAFollowedTopic(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := start(t, g).conn("PLAINTEXT")
	held := kmsg.CreateTopicsRequestTopicConfig{Name: kafka.RestoreInProgressKey, Value: new("true")}
	follows := kmsg.CreateTopicsRequestTopicConfig{Name: kafka.RestoreFollowsKey, Value: new("source")}
	create := at(7, kmsg.NewPtrCreateTopicsRequest())
	create.TimeoutMillis = limitMillis
	for name, configs := range map[string][]kmsg.CreateTopicsRequestTopicConfig{"followed": {held, follows}, "held": {held}, "released": {follows}} {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1, Configs: configs})
	}
	ask[*kmsg.CreateTopicsResponse](c, create)
	for _, row := range []struct {
		topic, clientID string
		altersCluster   bool
		want            kafka.ErrorCode
	}{
		{"followed", kafka.ImportClientID, true, kafka.ErrNone},
		{"followed", kafka.ImportClientID, false, kafka.ErrPolicyViolation},
		{"followed", "app", true, kafka.ErrPolicyViolation},
		{"held", "app", false, kafka.ErrNone},
		{"released", "app", false, kafka.ErrNone},
	} {
		c.clientID = row.clientID
		g.allow(func(_ kmsg.ACLOperation, resource kmsg.ACLResourceType, _ string) bool {
			return row.altersCluster || resource != kmsg.ACLResourceTypeCluster
		})
		r := at(2, kmsg.NewPtrDeleteRecordsRequest())
		r.TimeoutMillis = limitMillis
		r.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: row.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}
		if got := kafka.ErrorCode(ask[*kmsg.DeleteRecordsResponse](c, r).Topics[0].Partitions[0].ErrorCode); got != row.want {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}
