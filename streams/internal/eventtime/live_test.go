package eventtime

import (
	"slices"
	"testing"
	"time"

	"barnabas/client"
)

var rows = client.TopicPartition{Topic: "rows"}

// newLookupRig has a task whose input is live, and whose records look up its rows.
func newLookupRig(t *testing.T) *rig {
	r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{}}})
	task := NewTask(TaskConfig{}, r.now)
	task.AddInput(InputConfig{Topic: "events"}, client.At(0)).ReadsRowsOf(task.AddInput(InputConfig{Topic: "rows", Table: true, LookedUp: true}, client.At(0)))
	r.SetTasks([]Runner{runner{rig: r, task: task}}, r.assigned)
	r.expect("without records")
	r.expect("still without records")
	return r
}

func TestRecordWaitsForTheRowsThatItsTableHadWhenItWasFetched(t *testing.T) {
	r := newLookupRig(t)
	now := r.now.UnixMilli()
	r.ends[rows] = 1
	r.fetch("events", now+1)
	r.expect("before the table's end is known")
	r.respond()
	r.expect("before the table is fetched")
	r.fetch("rows", now)
	r.expect("when it is", record("rows", now), record("events", now+1))

	// The table has lost a row since the listing.
	r.ends[rows] = 2
	r.fetch("events", now+2)
	r.expect("before the next listing")
	r.respond()
	r.ends[rows] = 1
	r.now = r.now.Add(relistInterval)
	r.expect("while the row may still come")
	r.respond()
	r.expect("when the end has gone back", record("events", now+2))
}

func TestOrderOfARowAndARecordThatArriveTogether(t *testing.T) {
	const day = 24 * 3600 * 1000
	for name, c := range map[string]struct {
		row, event        int64 // from the wall clock
		deletion, backlog bool
		rowFirst          bool
	}{
		"correct clocks, the row first":    {row: -2, event: -1, rowFirst: true},
		"correct clocks, the record first": {row: -1, event: -100},
		"the record's clock is behind":     {event: -2000, rowFirst: true},
		"the row's clock is ahead":         {row: 300_000, rowFirst: true},
		"a deletion":                       {event: -2000, deletion: true},
		"history":                          {row: -day + 2000, event: -day},
		"after the task has fallen behind": {event: -2000, backlog: true},
	} {
		r := newLookupRig(t)
		r.now = r.now.Add(time.Millisecond)
		if c.backlog {
			r.now = r.now.Add(maxLiveLag + time.Second)
		}
		row := r.now.UnixMilli() + c.row
		event := r.now.UnixMilli() + c.event
		r.fetch("rows", row)
		r.fetch("events", event)
		if c.deletion {
			r.input(rows).Head().Value = nil
		}
		r.order = nil
		for range 2 {
			_, _ = r.Process()
			r.respond()
		}
		if len(r.order) != 2 || (r.order[0] == record("rows", row)) != c.rowFirst {
			t.Errorf("%s: the order is %v", name, r.order)
		}
	}
}

func TestSteadyDifferenceOfTwoClocksIsTakenOutOfTheirTimestamps(t *testing.T) {
	for _, behind := range []int64{0, 100, 2000} {
		r := newLookupRig(t)
		for range minSamples {
			now := r.now.UnixMilli()
			r.fetch("rows", now)
			r.expect("a row", record("rows", now))
			r.fetch("events", now+1-behind)
			r.expect("before the listing")
			r.respond()
			r.expect("a record", record("events", now+1-behind))
		}
		// The thread stalls while a row, a record and another row are sent.
		now := r.now.UnixMilli()
		r.now = r.now.Add(2 * time.Second)
		r.fetch("rows", now+500, now+1500)
		r.fetch("events", now+501-behind)
		r.order = nil
		for range 2 {
			_, _ = r.Process()
			r.respond()
		}
		if want := []string{record("rows", now+500), record("events", now+501-behind), record("rows", now+1500)}; !slices.Equal(r.order, want) {
			t.Errorf("%d ms behind: the order is %v, want %v", behind, r.order, want)
		}
	}
}

func TestRowComesBeforeARecordOfTheSameTimeThatLooksItUp(t *testing.T) {
	r := newRig(t, -1, Layout{Subtopologies: []Subtopology{{}}})
	task := r.start(0, 0, InputConfig{Topic: "events"}, InputConfig{Topic: "aggregated"})
	task.inputs[0].ReadsRowsOf(task.inputs[1])
	r.fetch("events", 10)
	r.fetch("aggregated", 10)
	r.expect("with equal timestamps", "aggregated 10", "events 10")
}

func TestDeletionDoesNotOvertakeARecordOfItsKeyThatHasArrivedBeforeIt(t *testing.T) {
	for key, recordFirst := range map[string]bool{"k": true, "other": false} {
		r := newLookupRig(t)
		now := r.now.UnixMilli()
		r.fetch("events", now)
		r.input(client.TopicPartition{Topic: "events"}).Head().Key = []byte("k")
		r.expect("before the listing")
		r.fetch("rows", now)
		r.input(rows).Head().Key = []byte(key)
		r.input(rows).Head().Value = nil
		r.respond()
		want := []string{record("rows", now), record("events", now)}
		if recordFirst {
			slices.Reverse(want)
		}
		r.expect("a deletion of "+key, want...)
	}
}

func TestRowThatArrivesFirstIsTakenFirstWhileAnEarlierRecordWaits(t *testing.T) {
	r := newLookupRig(t)
	r.fetch("events", 10)
	r.expect("before the listing")
	r.fetch("rows", 30)
	r.expect("behind the record")
	r.fetch("events", 20)
	r.respond()
	r.expect("after the first listing", "events 10")
	r.respond()
	r.expect("after the second", "rows 30", "events 20")
}

// newRepartitionedRig has a task whose input is live, and whose records come from a repartition topic.
func newRepartitionedRig(t *testing.T) (*rig, *Task) {
	r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{Tasks: 1, Sources: []Source{{Topic: "in", Partitions: 1}}}, {}},
		Links: []*Link{{Topic: "events", Reader: 1}}})
	task := r.start(1, 0, InputConfig{Topic: "events", Awaited: true}, InputConfig{Topic: "rows", Table: true, LookedUp: true})
	r.expect("at the start")
	r.respond()
	r.expect("after the first check")
	return r, task
}

func TestRowWaitsForUpstreamTasksOnlyInABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(r *rig)
		live    bool
	}{
		"live input": {prepare: func(*rig) {}, live: true},
		"live input after a quiet hour": {live: true, prepare: func(r *rig) {
			for range 3600 {
				r.now = r.now.Add(time.Second)
				r.expect("without input")
				r.respond()
			}
		}},
		"a clock that is a day behind": {live: true, prepare: func(r *rig) {
			r.fetch("events", 0, replayMs)
			r.expect("with old records", "events 0", record("events", replayMs))
		}},
		"a check that does not end": {prepare: func(r *rig) { r.now = r.now.Add(maxLiveLag + time.Second) }},
		"history": {prepare: func(r *rig) {
			r.fetch("events", 0, replayMs+1)
			r.expect("with old records", "events 0", record("events", replayMs+1))
		}},
	} {
		r, task := newRepartitionedRig(t)
		c.prepare(r)
		now := r.now.UnixMilli()
		r.fetch("rows", now)
		if c.live {
			r.expect(name, record("rows", now))
		} else {
			r.expect(name)
		}
		if task.LastVisible(0, 0) >= now && c.live {
			t.Errorf("%s: a lookup by an older record gets the row", name)
		}
	}
}
