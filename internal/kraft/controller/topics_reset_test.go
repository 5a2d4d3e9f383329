package controller

import (
	"fmt"
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFirstEpochChangesOnlyWithTheLeaderEpoch(t *testing.T) {
	topic := image.ConfigResource{Type: image.TopicResource, Name: "t"}
	cl := newCluster(t)
	cl.bootstrap = append(cl.bootstrap, &metarec.TopicRecord{Name: topic.Name, TopicID: id("t")})
	for number := range int32(2) {
		p := metarec.NewPartitionRecord()
		p.TopicID = id("t")
		p.PartitionID = number
		p.Replicas = []kafka.BrokerID{1}
		p.Isr = p.Replicas
		p.Directories = []kafka.UUID{kafka.DirectoryUnassigned}
		p.Leader = kafka.NoBroker
		p.LeaderEpoch = 4
		cl.bootstrap = append(cl.bootstrap, p)
	}
	for _, key := range []string{kafka.RestoreInProgressKey, kafka.RestoreFollowsKey, kafka.RestoreReadableKey} {
		cl.bootstrap = append(cl.bootstrap, &metarec.ConfigRecord{ResourceType: int8(topic.Type), ResourceName: topic.Name, Name: key, Value: new("true")})
	}
	cl.lead()
	defer cl.c.Close()
	key := kafka.RestoreFirstEpochKey(1)
	set := func(name, value string) ConfigOp { return ConfigOp{Name: name, Op: opSet, Value: &value} }
	for _, step := range []struct {
		name   string
		change ConfigChange
		want   kafka.ErrorCode
	}{
		{"a reset", ConfigChange{Ops: []ConfigOp{set(key, "5")}}, kafka.ErrNone},
		{"its repetition", ConfigChange{Ops: []ConfigOp{set(key, "5")}}, kafka.ErrFencedLeaderEpoch},
		{"a later epoch", ConfigChange{Ops: []ConfigOp{set(kafka.RestoreFirstEpochKey(0), "5"), set(key, "7")}}, kafka.ErrFencedLeaderEpoch},
		{"twice", ConfigChange{Ops: []ConfigOp{set(key, "6"), set(key, "6")}}, kafka.ErrInvalidConfig},
		{"another spelling", ConfigChange{Ops: []ConfigOp{set(kafka.RestoreFirstEpochPrefix+"01", "6")}}, kafka.ErrInvalidConfig},
		{"no such partition", ConfigChange{Ops: []ConfigOp{set(kafka.RestoreFirstEpochKey(2), "1")}}, kafka.ErrUnknownTopicOrPartition},
		{"with the release", ConfigChange{Ops: []ConfigOp{set(key, "6"), {Name: kafka.RestoreInProgressKey, Op: opDelete}}}, kafka.ErrInvalidConfig},
		{"a deletion", ConfigChange{Ops: []ConfigOp{{Name: key, Op: opDelete}}}, kafka.ErrInvalidConfig},
		{"a replacement of all keys", ConfigChange{Ops: []ConfigOp{set("retention.ms", "7")}, Replace: true}, kafka.ErrNone},
		{"after the release", ConfigChange{Ops: []ConfigOp{set(key, "6")}}, kafka.ErrPolicyViolation},
	} {
		step.change.Type = kmsg.ConfigResourceTypeTopic
		step.change.Name = topic.Name
		code := alterOne(cl, step.change)[0].Code
		first, _ := cl.image().Configs.Value(topic, key)
		epochs := fmt.Sprint(cl.image().Topics.Partition(id("t"), 0).LeaderEpoch, cl.image().Topics.Partition(id("t"), 1).LeaderEpoch)
		if _, readable := cl.image().Configs.Value(topic, kafka.RestoreReadableKey); readable {
			t.Errorf("%s: the topic is still readable", step.name)
		}
		if code != step.want || first != "5" || epochs != "4 5" {
			t.Errorf("%s: %s, the first epoch is %q, and the leader epochs are %s", step.name, code, first, epochs)
		}
	}
}
