package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/protocol/kafka"
)

func TestSessionReportsANewLogStartOnce(t *testing.T) {
	for name, raise := range map[string]func(*node){
		"DeleteRecords": func(n *node) {
			done := make(chan struct{})
			n.m.DeleteRecords([]RecordDeletion{{Topic: "a", Offset: 4}}, func() { close(done) })
			<-done
		},
		"retention": func(*node) { time.Sleep(90 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, oneDisk(), quickRetention, quickFirstCheck)
				n.create("a", 1, "retention.ms=60000")
				n.start()
				defer n.close()
				n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(4, nil)}).must(t, 0)
				id := n.fetch(fetchOptions{}, from{topic: "a", partition: 0, offset: 4}).answer.Response.SessionID
				epoch := int32(0)
				logStart := func() kafka.Offset {
					epoch++
					for _, topic := range n.fetch(fetchOptions{id: id, epoch: epoch}).answer.Response.Topics {
						return kafka.Offset(topic.Partitions[0].LogStartOffset)
					}
					return kafka.NoOffset
				}
				before := logStart()
				raise(n)
				if first, second := logStart(), logStart(); before != kafka.NoOffset || first != 4 || second != kafka.NoOffset {
					t.Fatalf("log starts reported: %d, %d, %d; want -1, 4, -1", before, first, second)
				}
			})
		})
	}
}
