package kafkatest

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

const earliestLocal = -4

func localStart(t *testing.T, cl *kgo.Client, topic string) int64 {
	t.Helper()
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = earliestLocal
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	response, err := request.RequestWith(testwait.Context(t), cl)
	if err != nil {
		t.Fatal(err)
	}
	return response.Topics[0].Partitions[0].Offset
}

func TestTieredRecordsAreReadFromTheStoreAfterARestart(t *testing.T) {
	t.Parallel()
	const records = 5
	node := Start(t, Tiered(t.TempDir()), Topic("a", 1, "remote.storage.enable=true", "local.retention.ms=1"))
	producer := newClient(t, node, kgo.DefaultProduceTopic("a"))
	ctx := testwait.Context(t)
	for i := range records {
		if err := producer.ProduceSync(ctx, kgo.SliceRecord([]byte{byte(i)})).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "the records to leave the node", func() bool { return localStart(t, producer, "a") >= records })
	if err := node.Restart(); err != nil {
		t.Fatal(err)
	}
	consumer := newClient(t, node, kgo.ConsumeTopics("a"))
	var got []byte
	for len(got) < records && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, r.Value...) })
	}
	if !bytes.Equal(got, []byte{0, 1, 2, 3, 4}) {
		t.Errorf("read %v", got)
	}
}
