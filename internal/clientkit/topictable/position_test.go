package topictable_test

import (
	"errors"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/topictable"
	"barnabas/kafkatest"
)

func TestATableNeitherSkipsDeletedRecordsNorCommitsToAGroup(t *testing.T) {
	f := newFixture(t, kafkatest.Topic("t", 1))
	applying := make(chan struct{}, 1)
	proceed := make(chan struct{})
	table, err := topictable.Open(f.ctx, topictable.Config{Topic: "t",
		Properties: client.Properties{"bootstrap.servers": f.node.Addr(), "group.id": "owner", "auto.offset.reset": "latest",
			"max.partition.fetch.bytes": "1", "fetch.max.wait.ms": "10"},
		Apply: func(r *client.Record) error {
			if r.Offset == 0 {
				applying <- struct{}{}
				<-proceed
			}
			return nil
		}})
	f.check(err)
	for _, entry := range []string{"a=1", "b=1", "c=1", "d=1"} { // the table fetches one of them ahead
		f.put(f.producer, 0, entry)
	}
	<-applying
	_, err = f.admin.DeleteRecords(f.ctx, map[client.TopicPartition]int64{{Topic: "t"}: 3})
	close(proceed)
	f.check(err)
	if err := table.ReadToEnd(f.ctx); !errors.Is(err, client.ErrOffsetOutOfRange) {
		t.Errorf("ReadToEnd returned %v", err)
	}
	f.check(table.Close())
	if groups, err := f.admin.ListGroups(f.ctx, client.GroupFilter{}); err != nil || len(groups) > 0 {
		t.Errorf("groups: %v, %v", groups, err)
	}
}
