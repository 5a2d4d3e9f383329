package eventtime

import (
	"maps"
	"testing"

	"barnabas/client"
)

func TestWhichEntriesATaskCommits(t *testing.T) {
	for _, c := range []struct {
		name                  string
		clock, seen           int64
		eventTime, streamTime int64
		want                  map[string]int64
	}{
		{"a clock without a time", -1, -1, 0, 0, nil},
		{"a clock at time 0", 0, 0, 0, 0, map[string]int64{"window": 0}},
		{"a clock just behind its greatest timestamp", 99, 100, 100, 100, map[string]int64{"window": 99, ShortName("window"): 100}},
		{"an event time just behind the stream time", -1, -1, 99, 100, map[string]int64{timeEntry: 99}},
	} {
		task := newTask()
		task.Resume(Progress{StreamTime: c.streamTime, EventTime: c.eventTime})
		clock := task.Clock("window")
		clock.Recover(c.clock)
		clock.seen = c.seen
		if got := task.Entries(false); !maps.Equal(got, c.want) {
			t.Errorf("%s: the entries are %v, want %v", c.name, got, c.want)
		}
	}
}

func TestProgressHasTheGreatestEntryOfAllInputs(t *testing.T) {
	inputs := []client.TopicPartition{{Topic: "a"}, {Topic: "b"}}
	for second, want := range map[int64]int64{99: 100, 100: 100, 101: 101} {
		committed := client.Offsets{
			inputs[0]: {Metadata: encodeMetadata(200, map[string]int64{"window": 100})},
			inputs[1]: {Metadata: encodeMetadata(200, map[string]int64{"window": second})},
		}
		if got := ProgressOf(committed, inputs).Entries["window"]; got != want {
			t.Errorf("100 and %d give %d", second, got)
		}
	}
}

func TestTaskResumesAheadOnlyIfResultsAreKeptBack(t *testing.T) {
	for released, want := range map[int64]bool{99: true, 100: false} {
		task := newTask()
		addInput(task, InputConfig{Awaited: true})
		task.Resume(Progress{StreamTime: 100, EventTime: 100, Entries: map[string]int64{releasedEntry(0): released}})
		if task.Ahead() != want {
			t.Errorf("with results up to %d of 100, Ahead = %v", released, task.Ahead())
		}
	}
}
