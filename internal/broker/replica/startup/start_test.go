package startup

import (
	"errors"
	"strings"
	"testing"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

func TestEachDirectoryIsClaimedOrRetired(t *testing.T) {
	future := "/" + logdir.Mark(partitionA, logdir.Future, kafka.UUID{0: 9})
	for _, c := range []struct {
		name    string
		stored  map[string]string // the topic whose id each directory has
		cuts    string
		offline string

		folders, openIn, events, fatal string
	}{
		{name: "assigned", stored: map[string]string{"/d1/a-0": "a"}, folders: "/d1/a-0", openIn: "/d1"},
		{name: "empty without an id", stored: map[string]string{"/d1/a-0": ""}, folders: "/d1/a-0", events: "prefer a-0 /d1"},
		{name: "of an earlier topic", stored: map[string]string{"/d0/a-0": "an earlier one"}, folders: "/d0/a-0.stray"},
		{name: "misnamed", stored: map[string]string{"/d0/b-0": "a"}, folders: "/d0/b-0"},
		{name: "reassigned", stored: map[string]string{"/d0/other-0": "other"}, cuts: "at 5", folders: "/d0/other-0.stray"},
		{name: "unknown", stored: map[string]string{"/d0/b-0": "b"}, folders: "/d0/b-0.stray"},
		{name: "unknown after a cut", stored: map[string]string{"/d0/b-0": "b"}, cuts: "at 5", folders: "/d0/b-0", fatal: "records of it are lost"},
		{name: "duplicate", stored: map[string]string{"/d0/a-0": "a", "/d1/a-0": "a"}, folders: "/d0/a-0 /d1/a-0.stray", openIn: "/d0"},
		{name: "future with its source", stored: map[string]string{"/d0/a-0": "a", "/d1" + future: "a"}, folders: "/d0/a-0 /d1/a-0.deleted", openIn: "/d0", events: "move a-0 /d1"},
		{name: "future that had caught up", stored: map[string]string{"/d0" + future: "a"}, folders: "/d0/a-0", openIn: "/d0", events: "incomplete a"},
		{name: "future that had not caught up", stored: map[string]string{"/d1" + future: "a"}, folders: "/d1/a-0.stray"},
		{name: "future whose source may be offline", stored: map[string]string{"/d0" + future: "a"}, offline: "/d1", folders: "/d0/a-0.future", events: "offline a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBroker(t)
			b.cuts = c.cuts
			b.offline = c.offline
			a := b.topic("a", brokers(self), brokers(self))
			b.topic("other", brokers(2), brokers(2))
			for path, topic := range c.stored {
				b.store(path, topic)
			}
			b.apply()
			b.RunPending()
			if strings.Contains(b.logs.String(), `may have lost records; the broker reports an unclean shutdown" partition=a-0`) {
				b.events = append(b.events, "incomplete a")
			}
			openIn := ""
			if a.open {
				openIn = a.dir.Path()
			}
			expect(t, "folders", b.folders(), c.folders)
			expect(t, "the log is open in", openIn, c.openIn)
			expect(t, "events", strings.Join(b.events, "; "), c.events)
			if (b.fatal != nil) != (c.fatal != "") || (b.fatal != nil && !strings.Contains(b.fatal.Error(), c.fatal)) {
				t.Errorf("the node stops with %v, want %q", b.fatal, c.fatal)
			}
		})
	}
}

func TestCopyThatEndsLaterThanTheAssignedOneStopsTheStart(t *testing.T) {
	b := newBroker(t)
	b.topic("a", brokers(self), brokers(self))
	b.store("/d0/a-0", "a")
	b.store("/d1/a-0", "a")
	b.must(vfs.WriteFile(b.disk, "/d1/a-0/00000000000000000007.log", nil))
	b.apply()
	if b.fatal == nil || !strings.Contains(b.fatal.Error(), "Keep /d1/a-0") {
		t.Errorf("the node stops with %v", b.fatal)
	}
	expect(t, "folders", b.folders(), "/d0/a-0 /d1/a-0")
}

func TestCleanShutdownIsClaimedOnlyWithoutASignOfALoss(t *testing.T) {
	const none = kafka.NoBrokerEpoch
	for _, c := range []struct {
		name   string
		change func(*broker, *fakeReplica)
		want   kafka.BrokerEpoch
	}{
		{"nothing has changed", func(*broker, *fakeReplica) {}, 5},
		{"a replica was assigned meanwhile", func(b *broker, _ *fakeReplica) { b.topic("b", brokers(2, self), brokers(2)) }, 5},
		{"a replica of the ISR is missing", func(b *broker, _ *fakeReplica) { b.topic("b", brokers(2, self), brokers(2, self)) }, none},
		{"the marks differ", func(b *broker, _ *fakeReplica) { b.markClean(4) }, none},
		{"a directory is offline", func(b *broker, _ *fakeReplica) { b.offline = "/d1" }, none},
		{"a log cannot be checked", func(_ *broker, a *fakeReplica) { a.full = errors.New("no space") }, none},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBroker(t)
			a := b.topic("a", brokers(self, 2), brokers(self, 2))
			b.store("/d0/a-0", "a")
			b.markClean(5, 5)
			c.change(b, a)
			b.apply()
			expect(t, "epoch", b.start.PreviousEpoch(), c.want)
		})
	}
}

func TestNoCleanShutdownIsClaimedBeforeTheFirstImage(t *testing.T) {
	b := newBroker(t)
	b.markClean(5, 5)
	b.read()
	expect(t, "epoch", b.start.PreviousEpoch(), kafka.NoBrokerEpoch)
}

func TestProgressCountsALogWhenItIsOpen(t *testing.T) {
	b := newBroker(t)
	a := b.topic("a", brokers(self), brokers(self))
	a.full = errors.New("no space")
	b.topic("b", brokers(self), brokers(self))
	refused := b.topic("c", brokers(self), brokers(self))
	refused.refused = true
	for _, topic := range []string{"a", "b", "c"} {
		b.store("/d0/"+topic+"-0", topic)
	}
	b.apply()
	expect(t, "recovered before any log is open", chans.IsClosed(b.start.Recovered()), false)
	b.RunPending()
	expect(t, "recovered while a log waits for space", chans.IsClosed(b.start.Recovered()), true)
	expect(t, "progress without space", b.start.Progress(), Progress{Logs: 2, LogsOpen: 1})

	a.full = nil
	a.retry()
	for range 2 {
		track := b.start.TrackRecovery()
		track(commitlog.Progress{Segments: 2, Bytes: 100, BytesDone: 10})
		track(commitlog.Progress{Segments: 2, SegmentsDone: 1, Bytes: 100, BytesDone: 60})
	}
	expect(t, "progress", b.start.Progress(), Progress{Logs: 2, LogsOpen: 2, Segments: 4, SegmentsDone: 2, Bytes: 200, BytesDone: 120})
	expect(t, "the refused replica is open", refused.open, false)
}

// The ids of "a" and "A" differ in one bit of partition.metadata.
func TestIDOfAnotherTopicIsNotTakenForADamagedID(t *testing.T) {
	for _, exists := range []bool{false, true} {
		b := newBroker(t)
		b.topic("a", brokers(self), brokers(self))
		want := topicID("a")
		if exists {
			b.topic("A", brokers(self), brokers(self))
			want = topicID("A")
		}
		b.store("/d0/a-0", "A")
		b.read()
		id, _, err := b.start.readTopicID(b.start.opts.Dirs[0], partitionA, b.img)
		expect(t, "error", err, nil)
		expect(t, "id", id, want)
		expect(t, "a repair is reported", len(b.events) == 1, !exists)
	}
}

// An empty copy still records which offsets were used.
func TestEmptyCopyIsGivenUpOnlyForOneThatReachesItsEnd(t *testing.T) {
	assigned := commitlog.Copy{Start: 6, End: 6, Path: "/d0/a-0", Assigned: true}
	for end, want := range map[kafka.Offset]bool{0: true, 6: true, 7: false} {
		other := commitlog.Copy{Start: end, End: end, Path: "/d1/a-0"}
		keep, complete := commitlog.ChooseCopy([]commitlog.Copy{other, assigned})
		if got := keep.Assigned && complete; got != want {
			t.Errorf("a copy that ends at 6 continues one that is empty at %d: %t", end, got)
		}
	}
}
