package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestSmallLimitThatCannotBeDescribed(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.DescribeConfigs), -1)
	for _, acks := range []string{"all", "1"} {
		node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes=20000"))
		producer, err := client.NewProducer(with(node, "acks", acks), client.EngineOption(kgo.MaxVersions(versions)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = producer.Close() })
		sendNumbered(t, producer, "a", 0, 5000, 200)
	}
}

func TestQueuedRecordsSurviveALeaderChange(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1, "max.message.bytes=5000"))
	leader := cluster.Leader("a", 0)
	producer := newProducer(t, with(cluster.Node(leader%3+1)))
	ctx := testwait.Context(t)
	begun := make(chan struct{})
	for i := range int64(3000) {
		producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 200)}, func(at client.RecordMetadata, err error) {
			if i == 100 {
				close(begun)
			}
			if at.Offset != i && !t.Failed() {
				t.Errorf("record %d at offset %d: %v", i, at.Offset, err)
			}
		})
	}
	<-begun
	if err := errors.Join(cluster.Node(leader).Stop(), producer.Flush(ctx)); err != nil {
		t.Fatal(err)
	}
}

func TestQueuedRecordsEndWithTimeoutOrClose(t *testing.T) {
	t.Parallel() // it mostly waits
	for want, timeout := range map[error]string{client.ErrTimeout: "1500", client.ErrClosed: "100000"} {
		node := testnode.Start(t, kafkatest.Topic("a", 1, "max.message.bytes=1000"))
		ctx := testwait.Context(t)
		producer := newProducer(t, with(node, "delivery.timeout.ms", timeout, "request.timeout.ms", "1000"))
		if _, err := producer.PartitionsFor(ctx, "a"); errors.Join(err, node.Stop()) != nil {
			t.Fatal("the node did not start or stop: ", err)
		}
		ended := 0
		for i := range 1000 {
			producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 200)}, func(_ client.RecordMetadata, err error) {
				ended++
				if (ended != i+1 || !errors.Is(err, want)) && !t.Failed() {
					t.Errorf("record %d is callback %d: %v", i, ended, err)
				}
			})
		}
		limit, cancel := context.WithCancel(ctx)
		if want == client.ErrClosed {
			cancel()
		}
		err := producer.CloseContext(limit)
		cancel()
		if ended != 1000 {
			t.Errorf("%d callbacks: %v", ended, err)
		}
	}
}
