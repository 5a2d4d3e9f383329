package savedpoint

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// describe returns what a restore uses of a point.
func describe(p state.Point) string {
	s := p.Clone()
	for id, partition := range s.Partitions {
		partition.Progress = state.Progress{}
		partition.Issued = archive.IssuedBy(partition)
		s.Partitions[id] = partition
	}
	// Unlike a backup, the model keeps the positions of deleted topics.
	s.Positions = without(s.Positions, func(key state.PositionKey) bool { return s.Topics[key.Topic].Name == "" })
	return string(must(json.Marshal([]any{p.Header, journal.ChangesBetween(state.New(), s)})))
}

func TestTheSavedPointEqualsTheBackupsAfterRandomChanges(t *testing.T) {
	t.Parallel()
	f := start(t)
	random := rand.New(rand.NewPCG(1, 2))
	tails := 0
	for round := range 150 {
		for range 1 + random.IntN(2) {
			for range 1 + random.IntN(6) {
				f.source.Change(random)
			}
			f.backUp(5 * time.Second)
		}
		backup := f.follow()
		if round%10 == 0 {
			f.log = f.open()
		}
		view := f.log.View(all)
		want := backup.Newest()
		if got := view.Newest(); describe(got) != describe(want) {
			t.Fatalf("round %d: the point is\n%s\nwant\n%s", round, describe(got), describe(want))
		}
		wanted := f.readFrom(archive.PointsOf(backup), want, finishedEnds(want))
		if got := f.readFrom(view, view.Newest(), finishedEnds(want)); !maps.Equal(got, wanted) {
			t.Fatalf("round %d: the tails are\n%q\nwant\n%q", round, got, wanted)
		}
		wantLosses(t, view, view.Newest())
		tails += len(wanted)
	}
	if tails < 100 {
		t.Errorf("the rounds had only %d tails", tails)
	}
}

func TestATailAboveALimitIsALossUntilItsTransactionEnds(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.source.Padding = 1000
	ids := f.source.CreateTopic("orders", 2)
	f.log.limits = tailLimits{partition: 2500, total: 4500}
	grow := func(id state.PartitionID, batches int) {
		for range batches {
			f.source.Append(id, journaltest.Plain)
			f.backUp(time.Second)
		}
	}
	f.source.Append(ids[0], 7)
	f.source.Append(ids[1], 7)
	grow(ids[0], 3)
	grow(ids[1], 1)
	f.follow()
	view := f.log.View(all)
	wantLosses(t, view, view.Newest(), "lacks the offsets 6 to 7 of orders-0 (which can be older than the window of loss), which")
	if p := view.Newest().Partitions[ids[0]]; p.End != 6 || p.Issued != 8 || p.Missing() != 0 {
		t.Errorf("the partition is %+v", p)
	}

	f.log.limits.total = 3500
	grow(ids[1], 1)
	f.follow()
	view = f.log.View(all)
	wantLosses(t, view, view.Newest(), "6 to 7 of orders-0 (which can be older than the window of loss), 4 to 5 of orders-1")

	for _, id := range ids {
		f.source.EndTransaction(id, 7, record.EndTxnMarker{Commit: true})
	}
	f.backUp(time.Second)
	f.follow()
	view = f.log.View(all)
	wantLosses(t, view, view.Newest())
	if len(f.log.tails) > 0 {
		t.Errorf("%d tails are kept", len(f.log.tails))
	}
}

func TestAStuckPartitionKeepsItsPositionsAndDecidesTheWindowOfLoss(t *testing.T) {
	t.Parallel()
	f := start(t)
	stuck := f.source.CreateTopic("stuck", 1)[0]
	changed := f.source.CreateTopic("changed", 1)[0]
	fine := f.source.CreateTopic("fine", 1)[0]
	advance := func() {
		for _, id := range []state.PartitionID{stuck, changed, fine} {
			f.source.Append(id, journaltest.Plain)
			f.source.Other.Positions[state.PositionKey{Group: "g", Topic: id.Topic}] = state.Position{Offset: f.source.End(id)}
		}
		f.backUp(time.Minute)
	}
	advance()
	first := f.follow().Newest()
	f.source.Truncate(changed, 0)
	advance()
	f.follow(stuck, changed)
	advance()
	last := f.follow(stuck, changed).Newest()

	view := f.open().View(all)
	p := view.Newest()
	wantLosses(t, view, p, "lacks records at the offsets 2 to 5 of stuck-0, which", "The logs of changed-0 have changed")
	for id, want := range map[state.PartitionID]kafka.Offset{stuck: 2, changed: 2, fine: 6} {
		if got := p.Positions[state.PositionKey{Group: "g", Topic: id.Topic}].Offset; got != want {
			t.Errorf("the position in %s is %d, want %d", p.NameOf(id.Topic), got, want)
		}
	}
	if !p.Began.Equal(first.Began) || p.Partitions[stuck].Issued != 6 {
		t.Errorf("the point began at %v, and has %+v", p.Began, p.Partitions[stuck])
	}
	view = f.log.View(func(name string) bool { return name == "fine" })
	wantLosses(t, view, view.Newest())
	if began := view.Newest().Began; !began.Equal(last.Began) {
		t.Errorf("for the other topic, the point began at %v", began)
	}
}

func TestThePartitionsAreFittedToTheLogEnds(t *testing.T) {
	t.Parallel()
	f := start(t)
	id := f.source.CreateTopic("orders", 1)[0]
	f.source.Append(id, journaltest.Plain)
	f.source.Append(id, 7)
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	f.follow()
	fit := func(fit func(*View, archive.Offsets), logEnd, wantEnd kafka.Offset, wantTail bool, losses ...string) {
		t.Helper()
		view := f.log.View(all)
		fit(view, archive.Offsets{id: logEnd})
		p := view.Newest()
		wantLosses(t, view, p, losses...)
		if hasTail := len(f.readFrom(view, p, archive.Offsets{id: logEnd})) > 0; p.Partitions[id].End != wantEnd || hasTail != wantTail {
			t.Errorf("at the log end %d, it is %+v, and its tail is kept: %v", logEnd, p.Partitions[id], hasTail)
		}
	}
	fit((*View).Fit, 2, 6, true)
	fit((*View).Fit, 6, 6, false) // A planned promotion has appended the tail.
	fit((*View).Fit, 0, 0, false, "had not loaded the offsets 0 to 5")

	f.source.EndTransaction(id, 7, record.EndTxnMarker{Commit: true})
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	f.begin()
	fit((*View).Fit, 2, 6, true, "lacks the offsets 6 to 8")
	fit((*View).Fit, 4, 6, true, "lacks records at the offsets 4 to 8")
	fit((*View).Fit, 9, 9, false, "positions of an earlier one")

	f.follow(id)
	fit((*View).FitBegun, 500, 9, false)

	f.source.Truncate(id, 2)
	for range 3 {
		f.source.Append(id, journaltest.Plain)
	}
	f.backUp(time.Minute)
	f.begin()
	fit((*View).Fit, 4, 4, false, "lacks records at the offsets 4 to 7")
}

func TestAnUnfinishedRoundLeavesANewGroupAnUnknownPosition(t *testing.T) {
	t.Parallel()
	f := start(t)
	id := f.source.CreateTopic("orders", 1)[0]
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	f.begin()
	if view := f.log.View(all); view.IsLoaded(view.Newest()) {
		t.Error("the standby counts as loaded during its first round")
	}
	f.follow()
	key := state.PositionKey{Group: "new", Topic: id.Topic}
	f.source.Other.Positions[key] = state.Position{Offset: 2}
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	f.begin()
	view := f.log.View(all)
	if p := view.Newest(); p.Positions[key].Offset != state.NoStart || !view.IsLoaded(p) {
		t.Errorf("the point is %s", describe(p))
	}
}

func TestASampleIsOneToAboutTwoWindowsOld(t *testing.T) {
	t.Parallel()
	f := start(t)
	id := f.source.CreateTopic("orders", 1)[0]
	for step := range 60 {
		f.source.Append(id, journaltest.Plain)
		f.backUp(20 * time.Second)
		// The follower begins late, and is down for a while.
		if step < 10 || (step > 30 && step < 50) {
			continue
		}
		backup := archive.PointsOf(f.follow())
		view := f.log.View(all)
		last := view.Newest()
		for _, window := range archive.Windows() {
			got := must(view.Before(t.Context(), last, window))
			exact := must(backup.Before(t.Context(), last, window))
			issued := archive.IssuedBy(must(backup.Point(t.Context(), got.Number)).Partitions[id])
			if got.Number > exact.Number || last.Ended.Sub(got.Ended) > 2*window+state.MaxPause || got.Partitions[id].Issued != issued {
				t.Fatalf("step %d: %v before point %d is %+v with %+v, and in the backup %d", step, window, last.Number, got.Header, got.Partitions[id], exact.Number)
			}
		}
	}
}

func TestADeletedTopicKeepsItsLastPointWhileTheStandbyHasIt(t *testing.T) {
	t.Parallel()
	f := start(t)
	id := f.source.CreateTopic("orders", 1)[0]
	f.held = map[state.ID]bool{id.Topic: true}
	acl := state.ACL{ResourceType: "TOPIC", ResourceName: "orders", PatternType: "LITERAL", Principal: "User:billing"}
	f.source.Other.Access.ACLs = []state.ACL{acl}
	f.source.Other.Groups["g"] = state.Group{Configs: map[string]string{"a": "b"}}
	f.source.Other.Positions[state.PositionKey{Group: "g", Topic: id.Topic}] = state.Position{Offset: 1}
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	first := f.follow().Newest()
	f.source.Append(id, journaltest.Plain)
	f.backUp(time.Minute)
	f.source.DeleteTopic(id.Topic)
	f.source.Other.Deleted[id.Topic] = state.Deleted{Name: "orders", LastPoint: 2}
	f.source.Other.Access.ACLs = nil
	clear(f.source.Other.Groups)
	clear(f.source.Other.Positions)
	f.source.CreateTopic("orders", 1)
	f.backUp(time.Minute)
	f.follow()

	view := f.open().View(all)
	p := must(view.Point(t.Context(), 2))
	wantLosses(t, view, p, "2 to 3 of orders-0")
	named, _, _ := p.TopicNamed("orders")
	if named != id.Topic || len(p.Topics) != 1 || len(p.Access.ACLs) != 1 || len(p.Groups) != 1 || len(p.Positions) != 1 || !p.Began.Equal(first.Began) {
		t.Errorf("the point is %s", describe(p))
	}
	if newest := view.Newest(); len(newest.Topics) != 1 || len(newest.Access.ACLs)+len(newest.Groups)+len(newest.Positions) != 0 {
		t.Errorf("the newest point is %s", describe(newest))
	}
	f.held = nil
	f.follow()
	if len(f.log.frozen)+len(f.log.positions)+len(f.log.lags) != 0 || len(f.log.partitions) != 1 {
		t.Errorf("the standby still has %+v", f.log.contents)
	}
}
