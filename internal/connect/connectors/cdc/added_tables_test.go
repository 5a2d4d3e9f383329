package cdc

import (
	"fmt"
	"testing"

	"barnabas/connect"
)

// snapshotIsDue reports whether the table s.t gets a snapshot, and ends that.
func (f *fixture) snapshotIsDue() bool {
	f.open()
	request := f.incremental.Blocking()
	if request == nil {
		return false
	}
	read, err := request.Snapshots(f.table.ID)
	f.check(err)
	request.End(nil)
	return read && request.Added
}

func TestTableThatIsNewToTheOffsetGetsASnapshot(t *testing.T) {
	id := TableID{Namespace: "s", Name: "t"}
	plain := CapturedTable{ID: id}
	logged := CapturedTable{ID: id, Logged: true}
	unsent := CapturedTable{ID: id, Unsent: true}
	for _, c := range []struct {
		name    string
		before  []CapturedTable
		now     CapturedTable
		setting string
		noData  bool
		want    bool
		gaps    int
	}{
		{name: "new", now: plain, want: true},
		{name: "known", before: []CapturedTable{plain}, now: plain},
		{name: "known under other lists", before: []CapturedTable{plain}, now: plain, setting: "table.include.list=s.t"},
		{name: "replaced", before: []CapturedTable{plain}, now: CapturedTable{ID: id, Identity: "2"}},
		{name: "published again", before: []CapturedTable{plain}, now: CapturedTable{ID: id, Membership: "2"}, want: true, gaps: 1},
		{name: "replaced by a table that was not sent", before: []CapturedTable{plain, {ID: id, Identity: "2", Unsent: true}}, now: CapturedTable{ID: id, Identity: "2"}, want: true, gaps: 1},
		{name: "replaced by a table that was published in time", before: []CapturedTable{plain}, now: CapturedTable{ID: id, Identity: "2", Membership: "3", PublishedInTime: true}},
		{name: "renamed and published in time", now: CapturedTable{ID: id, Membership: "3", PublishedInTime: true}, want: true},
		{name: "created again", before: []CapturedTable{plain}, now: CapturedTable{ID: id, Identity: "2", Logged: true}, gaps: 1},
		{name: "not sent", now: unsent},
		{name: "logged", now: logged},
		{name: "logged under other lists", now: logged, setting: "table.include.list=s.t", want: true},
		{name: "logged after a time without", before: []CapturedTable{unsent}, now: logged, want: true},
		{name: "no data", now: plain, noData: true},
		{name: "outside the snapshot's list", now: plain, setting: "snapshot.include.collection.list=s.other"},
		{name: "signal table", now: plain, setting: "signal.data.collection=s.t"},
	} {
		f := newFixture(t, nil)
		f.check(f.incremental.FollowTables(c.before))
		f = newFixture(t, f.offset(), c.setting)
		f.emitter.config.NoData = c.noData
		f.check(f.incremental.FollowTables([]CapturedTable{c.now}))
		for _, d := range f.task.Dropped {
			if _, isGap := d.Cause.(interface{ Gap() }); !isGap {
				t.Errorf("%s: %v is counted as a record", c.name, d.Cause)
			}
		}
		if len(f.task.Dropped) != c.gaps {
			t.Errorf("%s: counted %v", c.name, f.task.Dropped)
		}
		// A new task takes the snapshot that its predecessor has requested, and only that.
		f = newFixture(t, f.offset(), c.setting)
		f.check(f.incremental.FollowTables([]CapturedTable{c.now}))
		if got := f.snapshotIsDue(); got != c.want || f.snapshotIsDue() {
			t.Errorf("%s: a snapshot is due: %v", c.name, got)
		}
	}
}

func TestMissedDeletesOfAReplacedTableNeedADecision(t *testing.T) {
	id := TableID{Namespace: "s", Name: "t"}
	former := CapturedTable{ID: id}
	unsent := CapturedTable{ID: id, Identity: "2", Unsent: true}
	for _, c := range []struct {
		name           string
		before         []CapturedTable
		setting        string
		deletes, stops bool
	}{
		{name: "replaced", before: []CapturedTable{former, unsent}, deletes: true, stops: true},
		{name: "no deletes", before: []CapturedTable{former, unsent}},
		{name: "new", before: []CapturedTable{unsent}, deletes: true},
		{name: "published by the user", before: []CapturedTable{former}, deletes: true},
		{name: "decided", before: []CapturedTable{former, unsent}, deletes: true, setting: "event.processing.failure.handling.mode=warn"},
	} {
		f := newFixture(t, nil, c.setting)
		f.check(f.incremental.FollowTables(c.before))
		err := f.incremental.FollowTables([]CapturedTable{{ID: id, Identity: "2", Membership: "3", MissesDeletes: c.deletes}})
		if connect.IsFatal(err) != c.stops || f.snapshotIsDue() == c.stops {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestOffsetWithoutTablesCountsThePresentOnesAsRead(t *testing.T) {
	f := newFixture(t, connect.Position{})
	f.check(f.incremental.FollowTables([]CapturedTable{{ID: f.table.ID}}))
	if f.snapshotIsDue() || f.offset()[knownKey] != "1:"+f.emitter.config.listsFingerprint()+":"+digest(" s.t") {
		t.Error(f.offset())
	}
}

func TestOffsetNamesNoTablesBeyondTheLimit(t *testing.T) {
	f := newFixture(t, nil)
	var tables []CapturedTable
	for i := range maxKnownTables + 1 {
		tables = append(tables, CapturedTable{Identity: fmt.Sprint(i)})
	}
	f.check(f.incremental.FollowTables(tables))
	if len(f.offset()) > 0 {
		t.Error("the offset names the tables")
	}
}

func TestTablesOfALaterFormatAreNotGuessed(t *testing.T) {
	for _, text := range []string{"2:a:", "1:a", "1:a:abc"} {
		if err := newFixture(t, nil).incremental.Load(connect.Position{knownKey: text}); !connect.IsFatal(err) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
