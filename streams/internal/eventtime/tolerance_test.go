package eventtime

import (
	"testing"
	"time"

	"barnabas/client"
)

func TestRowIsTakenEarlyOnlyIfItMayBeTheFirstOfTheRecordsKey(t *testing.T) {
	for name, c := range map[string]struct {
		key       string
		hasRow    bool
		lastRowMs int64
		unfetched int64
		want      bool
	}{
		"its key is created":              {key: "b", lastRowMs: 3000, want: true},
		"its key is updated":              {key: "b", lastRowMs: 3000, hasRow: true},
		"no row has its key":              {key: "guest", lastRowMs: 3000},
		"more rows may be within reach":   {key: "guest", lastRowMs: 3000, unfetched: 1, want: true},
		"further rows are beyond the end": {key: "guest", lastRowMs: 6001, unfetched: 1},
	} {
		task := NewTask(TaskConfig{Lookups: Lookups{ToleranceMs: 5000}}, time.Time{})
		events := task.AddInput(InputConfig{Topic: "events", Awaited: true}, client.At(0))
		rows := task.AddInput(InputConfig{Topic: "rows", Table: true}, client.At(0))
		events.ReadsRowsOf(rows)
		rows.MayLead([]*Input{rows}, func([]byte) bool { return c.hasRow })
		events.Add([]*client.Record{{Key: []byte(c.key), Timestamp: time.UnixMilli(1000)}})
		events.SetHeadTime(1000)
		rows.Add([]*client.Record{{Key: []byte("a"), Value: []byte("v"), Timestamp: time.UnixMilli(2000)},
			{Offset: 1, Key: []byte("b"), Value: []byte("v"), Timestamp: time.UnixMilli(c.lastRowMs)}})
		rows.SetHeadTime(2000)
		events.applyTableEnds(1, map[client.TopicPartition]int64{{Topic: "rows"}: 2 + c.unfetched})
		if early := task.Next(1000) == rows; early != c.want {
			t.Errorf("%s: the row is taken early: %v", name, early)
		}
	}
}
