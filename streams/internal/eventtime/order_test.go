package eventtime

import (
	"math"
	"testing"
)

func topicOf(in *Input) string {
	if in == nil {
		return "nothing"
	}
	return in.Topic
}

func TestWhichOfTwoInputsIsNext(t *testing.T) {
	for _, c := range []struct {
		name   string
		second int64 // the timestamp of its record; that of the first input is 100
		table  bool
		until  int64
		want   string
	}{
		{"the older record", 99, false, 100, "second"},
		{"the first of equal ones", 100, false, 100, "first"},
		{"the table among equal ones", 100, true, 100, "second"},
		{"not a table that is newer", 101, true, 100, "first"},
		{"none that is after the time asked for", 100, false, 99, "nothing"},
	} {
		task := newTask()
		addInput(task, InputConfig{Topic: "first"}, 100)
		addInput(task, InputConfig{Topic: "second", Table: c.table}, c.second)
		if got := topicOf(task.Next(c.until)); got != c.want {
			t.Errorf("%s: %s is next, want %s", c.name, got, c.want)
		}
	}
}

// In a backlog, the record at offset 0 and time 100 looks up a table behind a repartition topic. Writers that have
// reached 100 may still send a row of that time, which comes first.
func TestWhenARecordStopsWaitingForRepartitionedRows(t *testing.T) {
	reached := func(offset, timeMs int64) func(*Input) {
		return func(in *Input) { in.Advance(offset, timeMs) }
	}
	checkedAt := func(streamEnd int64) func(*Input) {
		return func(in *Input) { in.upstream.complete(0, &checkStart{eventTime: -1, ends: []int64{streamEnd}}) }
	}
	orderedFrom := func(offset int64) func(*Input) {
		return func(in *Input) { in.upstream.orderedFrom = offset }
	}
	for _, c := range []struct {
		name     string
		buffered []int64 // the timestamps of the rows
		known    func(*Input)
		want     string
	}{
		{"the writers have reached the record's time", nil, reached(0, 100), "nothing"},
		{"they have just passed it", nil, reached(0, 101), "events"},
		{"they have passed it after a row that is not fetched", nil, reached(1, 101), "nothing"},
		{"a complete check began just after the record was written", nil, checkedAt(1), "events"},
		{"it began just before", nil, checkedAt(0), "nothing"},
		{"a row of the record's time is behind a later one", []int64{200, 100}, reached(2, 101), "rows"},
		{"all rows are later, and so are the writers", []int64{200, 101}, reached(2, 101), "events"},
		{"all rows are later, but the writers are at the record's time", []int64{200, 101}, reached(2, 100), "nothing"},
		{"all rows are later, but one is not fetched", []int64{200, 101}, reached(3, 101), "nothing"},
		{"the rows are in time order from the first on", []int64{200, 201}, orderedFrom(0), "events"},
		{"they are in time order from the second on", []int64{200, 201}, orderedFrom(1), "nothing"},
	} {
		task := newTask()
		events := addInput(task, InputConfig{Topic: "events"}, 100)
		table := addInput(task, InputConfig{Topic: "rows", Awaited: true, Table: true, LookedUp: true}, c.buffered...)
		events.ReadsRowsOf(table)
		c.known(table)
		if got := topicOf(task.Next(math.MaxInt64)); got != c.want {
			t.Errorf("%s: %s is next, want %s", c.name, got, c.want)
		}
	}
}

func TestOnlyAnUpdatePastTheWatermarkKeepsTheOldRow(t *testing.T) {
	for timestamp, want := range map[int64]bool{100: false, 101: true} {
		in := awaitedAt100(200, timestamp)
		take(in)
		if got := in.task.UpdatesAhead(in, 0); got != want {
			t.Errorf("an update at %d is ahead of the watermark 100: %v", timestamp, got)
		}
	}
}
