package controller

import (
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestImportEndChangesOnlyWhileTheTopicIsHeld(t *testing.T) {
	topic := image.ConfigResource{Type: image.TopicResource, Name: "t"}
	cl := newCluster(t)
	p := metarec.NewPartitionRecord()
	p.TopicID = id("t")
	p.PartitionID = 0
	p.Replicas = []kafka.BrokerID{1}
	p.Isr = p.Replicas
	p.Directories = []kafka.UUID{kafka.DirectoryUnassigned}
	p.Leader = kafka.NoBroker
	cl.bootstrap = append(cl.bootstrap, &metarec.TopicRecord{Name: topic.Name, TopicID: id("t")}, p)
	for _, key := range []string{kafka.RestoreInProgressKey, kafka.RestoreGapsKey} {
		cl.bootstrap = append(cl.bootstrap, &metarec.ConfigRecord{ResourceType: int8(topic.Type), ResourceName: topic.Name, Name: key, Value: new("true")})
	}
	cl.lead()
	defer cl.c.Close()
	key := kafka.RestoreEndKey(0)
	set := func(name, value string) ConfigOp { return ConfigOp{Name: name, Op: opSet, Value: &value} }
	for _, step := range []struct {
		name   string
		change ConfigChange
		want   kafka.ErrorCode
	}{
		{"a first and a second value", ConfigChange{Ops: []ConfigOp{set(key, "1 4 4"), set(key, "1 5 9")}}, kafka.ErrNone},
		{"a malformed value", ConfigChange{Ops: []ConfigOp{set(key, "1 9 5")}}, kafka.ErrInvalidConfig},
		{"another spelling", ConfigChange{Ops: []ConfigOp{set(kafka.RestoreEndPrefix+"00", "1 6 9")}}, kafka.ErrInvalidConfig},
		{"no such partition", ConfigChange{Ops: []ConfigOp{set(kafka.RestoreEndKey(1), "1 6 9")}}, kafka.ErrUnknownTopicOrPartition},
		{"a deletion", ConfigChange{Ops: []ConfigOp{{Name: key, Op: opDelete}}}, kafka.ErrInvalidConfig},
		{"as a replacement", ConfigChange{Ops: []ConfigOp{set(key, "1 6 9")}, Replace: true}, kafka.ErrInvalidConfig},
		{"a replacement of all keys", ConfigChange{Ops: []ConfigOp{set("retention.ms", "7")}, Replace: true}, kafka.ErrNone},
		{"after the release", ConfigChange{Ops: []ConfigOp{set(key, "1 6 9")}}, kafka.ErrPolicyViolation},
	} {
		step.change.Type = kmsg.ConfigResourceTypeTopic
		step.change.Name = topic.Name
		code := alterOne(cl, step.change)[0].Code
		end, _ := cl.image().Configs.Value(topic, key)
		_, hasGaps := cl.image().Configs.Value(topic, kafka.RestoreGapsKey)
		if code != step.want || end != "1 5 9" || !hasGaps {
			t.Errorf("%s: %s, the end is %q, and the gaps are kept: %t", step.name, code, end, hasGaps)
		}
	}
}

func TestANewTopicTakesOnlyValidEndsOfItsPartitions(t *testing.T) {
	for _, c := range []struct {
		key, value string
		valid      bool
	}{
		{key: kafka.RestoreEndKey(1), value: "1 5 9", valid: true},
		{key: kafka.RestoreEndKey(1), value: "1 9 5"},
		{key: kafka.RestoreEndKey(2), value: "1 5 9"},
		{key: kafka.RestoreEndPrefix + "01", value: "1 5 9"},
	} {
		var keys restoreKeys
		var records []metarec.Message
		refused := keys.set(c.key, &c.value)
		if refused == nil {
			records, refused = keys.endRecords("t", 2)
		}
		if (refused == nil) != c.valid || (len(records) == 1) != c.valid {
			t.Errorf("%s=%s: %d records, and the refusal %v", c.key, c.value, len(records), refused)
		}
	}
}
