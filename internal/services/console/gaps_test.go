package console_test

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestGapsOfARestoreAreNeitherLagNorRecords(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"))
	r.check(r.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, Configs: testnode.GapConfigs(10, 25)}))
	r.write(r.engine(), "t", 30, nil)
	r.check(r.admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{{Topic: "t"}: client.At(8)}))
	hasLag := func(g groups.Group) bool { return ptr.Value(g.Lag) == 7 && ptr.Value(g.Partitions[0].Lag) == 7 }
	r.awaitGroup("?group=g", "the lag", hasLag)
	r.listedGroup("t", 7)

	var shown groups.Preview
	r.Must("POST", "/api/groups/reset-preview?group=g", groups.Reset{To: "earliest"}, &shown)
	changes := shown.Changes
	if len(changes) != 1 || changes[0].Lag != 15 {
		t.Errorf("the preview is %s", r.Body)
	}
	var topic struct {
		Records int64
		Rows    []struct{ Records int64 }
	}
	r.Must("GET", "/api/topics/t", nil, &topic)
	if topic.Records != 15 || topic.Rows[0].Records != 15 {
		t.Errorf("the topic is %s", r.Body)
	}

	r.check(r.admin.DeleteConsumerGroups(t.Context(), "g"))
	conn := &adminconn.Conn{Engine: adminconn.NewEngine(r.engine()), Timeout: testwait.Limit}
	r.check(groupadmin.AlterShareOffsets(t.Context(), conn, "workers", map[client.TopicPartition]int64{{Topic: "t"}: 8}))
	r.awaitGroup("?group=workers", "the lag of a share group", hasLag)
	r.listedGroup("t", 7)
}
