package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestSyncsFollowAcknowledgementsAndTheMarkFollowsTheRecords(t *testing.T) {
	w := &syncWriter{newest: map[*partitionCopy]offsetSync{}}
	task := &sourceTask{sourceConnector: configured(t, "offset.lag.max", "100"), writer: w}
	p := &partitionCopy{synced: -1, position: connect.Position{"topic": "t"}}
	var worker connectortest.Source
	copyAll := func(offsets ...int64) {
		var records []*client.Record
		for _, offset := range offsets {
			records = append(records, &client.Record{Offset: offset})
		}
		must(t, worker.Poll(t.Context(), pollFunc(func(batch connect.Batch) error { return task.copy(batch, p, records) })))
	}
	expect := func(want string) {
		t.Helper()
		var got []string
		for _, s := range slices.AppendSeq(slices.Clone(w.queue), maps.Values(w.newest)) {
			got = append(got, fmt.Sprintf("%d:%d", s.upstream, s.downstream))
		}
		if all := strings.Join(got, " "); all != want {
			t.Errorf("the syncs are %q, want %q", all, want)
		}
	}
	copyAll(10, 12, 15)
	expect("")
	if m := worker.Marks[0]; m.Records != 3 || m.Offset["offset"] != int64(15) {
		t.Errorf("the mark is %+v", m)
	}
	worker.Commit()
	expect("10:0 15:2")
	copyAll(110) // replaces the sync of 15, which would otherwise be written after it
	worker.Commit()
	expect("10:0 110:3")
	copyAll(0) // the source topic was created again
	worker.Commit()
	w.callback(offsetSync{partition: p, due: true})(client.RecordMetadata{Offset: -1}) // a record that was dropped
	expect("10:0 110:3 0:4")
}

// pollFunc is a source with only a Poll.
type pollFunc func(connect.Batch) error

func (f pollFunc) Poll(_ context.Context, batch connect.Batch) error { return f(batch) }
func (pollFunc) Close() error                                        { return nil }

func TestWhichCheckpointsReplaceTheLast(t *testing.T) {
	history := syncHistory{{upstream: 0, downstream: 0}, {upstream: 100, downstream: 50}}
	last := offsetPair{upstream: 60, downstream: 30}
	for next, want := range map[offsetPair]bool{
		{upstream: 60, downstream: 30}: false, {upstream: 70, downstream: 1}: false,
		{upstream: 70, downstream: 30}: true, {upstream: 100, downstream: 50}: true, {upstream: 10, downstream: 1}: true,
	} {
		if got := history.supersedes(next, last); got != want {
			t.Errorf("%+v after %+v: %v", next, last, got)
		}
	}
}

func TestProgressOfConsumersInTheTargetIsKept(t *testing.T) {
	t.Parallel()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr()})
	must(t, err)
	defer func() { must(t, admin.Close()) }()
	task := &checkpointTask{targetAdmin: admin, committed: map[checkpointKey]int64{}}
	p := client.TopicPartition{Topic: "t"}
	sync := func(checkpoint, want int64) {
		t.Helper()
		present, err := admin.ListConsumerGroupOffsets(t.Context(), "g")
		must(t, err)
		must(t, task.commitGroup(t.Context(), "g", client.Offsets{p: client.At(checkpoint)}, present))
		after, err := admin.ListConsumerGroupOffsets(t.Context(), "g")
		if err != nil || after[p].Offset != want {
			t.Errorf("after the checkpoint %d the offset is %d, want %d (%v)", checkpoint, after[p].Offset, want, err)
		}
	}
	sync(5, 5)
	sync(3, 3) // the group was rewound in the source
	must(t, admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{p: client.At(8)}))
	sync(6, 8)
	sync(9, 9)
}
