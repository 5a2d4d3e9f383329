package controller

import (
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestKeysThatApacheKafka4RemovedBlockNoChange(t *testing.T) {
	topic := image.ConfigResource{Type: image.TopicResource, Name: "old"}
	for key, value := range map[string]string{"message.downconversion.enable": "false", "message.timestamp.difference.max.ms": "5", "message.format.version": "2.8"} {
		cl := newCluster(t)
		cl.bootstrap = append(cl.bootstrap, &metarec.TopicRecord{Name: topic.Name, TopicID: id("old")},
			&metarec.ConfigRecord{ResourceType: int8(topic.Type), ResourceName: topic.Name, Name: key, Value: &value})
		cl.lead()
		for _, step := range []struct {
			op    ConfigOp
			want  kafka.ErrorCode
			stays bool
		}{
			{ConfigOp{Name: "retention.ms", Op: opSet, Value: new("7")}, kafka.ErrNone, true},
			{ConfigOp{Name: "retention.ms", Op: opSet, Value: new("x")}, kafka.ErrInvalidConfig, true},
			{ConfigOp{Name: key, Op: opSet, Value: &value}, kafka.ErrInvalidConfig, true},
			{ConfigOp{Name: key, Op: opDelete}, kafka.ErrNone, false},
		} {
			code := alterOne(cl, ConfigChange{Type: kmsg.ConfigResourceTypeTopic, Name: topic.Name, Ops: []ConfigOp{step.op}})[0].Code
			if _, stays := cl.image().Configs.Value(topic, key); code != step.want || stays != step.stays {
				t.Errorf("%s of %s beside %s: %s; the key stays: %v", step.op.Op, step.op.Name, key, code, stays)
			}
		}
		cl.c.Close()
	}
}
