package node

import (
	"errors"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRemoteReadsAndSearchesOutlastAnOutage(t *testing.T) {
	t.Parallel()
	c := tieredNode(t, "remote.fetch.max.wait.ms=20")
	c.createTopic()
	c.write(12)
	c.awaitTiered(1)
	c.refuse(errors.New("connection refused"), memstore.Get)

	// The partition that does not exist is answered together with the one that waits.
	search := func(timeoutMs int32) []kmsg.ListOffsetsResponseTopicPartition {
		req := kmsg.NewPtrListOffsetsRequest()
		req.TimeoutMillis = timeoutMs
		req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{
			{Partition: 1, CurrentLeaderEpoch: -1}, {CurrentLeaderEpoch: -1},
		}}}
		client, done := c.broker().client()
		defer done()
		return must(req.RequestWith(testwait.Context(t), client.Broker(1))).Topics[0].Partitions
	}
	got := search(50)
	if kafka.ErrorCode(got[0].ErrorCode) != kafka.ErrUnknownTopicOrPartition || kafka.ErrorCode(got[1].ErrorCode) != kafka.ErrRequestTimedOut {
		t.Fatalf("during the outage: %+v", got)
	}

	var clients sync.WaitGroup
	failed := c.metric(1, "barnabas_remote_read_errors_total")
	clients.Go(func() { c.read(0) })
	clients.Go(func() {
		if got := search(limitMillis)[1]; got.ErrorCode != 0 || got.Offset != 0 || got.Timestamp <= 0 {
			t.Errorf("after the outage: %+v", got)
		}
	})
	testwait.Until(t, "more downloads fail", func() bool { return c.metric(1, "barnabas_remote_read_errors_total") >= failed+2 })
	c.store.Inject(nil)
	clients.Wait()
}
