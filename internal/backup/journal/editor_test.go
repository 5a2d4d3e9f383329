package journal_test

import (
	"slices"
	"testing"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/objectstore/memstore"
)

func TestFoldMergesSmallPacks(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	ids := slices.Concat(b.CreateTopic("orders", 2), b.CreateTopic("payments", 2))
	for range 20 {
		for _, id := range ids {
			b.Append(id, journaltest.Plain)
		}
		b.round()
	}
	b.fold()
	if keys := b.keys(""); len(b.keys("packs/")) != 1 || len(keys) != 5 {
		t.Errorf("objects: %q", keys)
	}
	b.check()
}

func TestLargePacksAreNeverDownloaded(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{PackSize: 4000})
	b.Padding = 700
	id := b.CreateTopic("orders", 1)[0]
	for range 5 {
		for range 9 { // two full packs and a small one
			b.Append(id, journaltest.Plain)
		}
		b.round()
	}
	b.DeleteTopic(id.Topic)
	last := b.round()
	requests := b.requests(func() {
		b.fold()
		b.expire(last)
	})
	if count(requests, memstore.Get, "packs/")+count(requests, memstore.Put, "packs/") > 0 || count(requests, memstore.Delete, "packs/") != 15 {
		t.Errorf("requests: %v", requests)
	}
}

func TestTrimKeepsWhatTheHorizonNeeds(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{PackSize: 4000})
	b.Padding = 700
	ids := b.CreateTopic("orders", 2)
	for _, id := range ids {
		for range 10 {
			b.Append(id, journaltest.Plain)
		}
		b.Append(id, 7)
		b.EndTransaction(id, 7, abort)
		b.Append(id, journaltest.Plain)
	}
	b.DeleteRecords(ids[0], 11)
	b.HoldBack(ids[0], 1)
	b.Recopy(ids[1], 3)
	horizon := b.round()
	b.fold()
	before := b.keys("packs/")
	b.expire(horizon)
	usage := must(b.editor.Measure(t.Context(), b.editor.OldSpans()[0]))
	gone := slices.DeleteFunc(before, func(key string) bool { return slices.Contains(b.keys("packs/"), key) })
	if usage.Wasted != 0 || len(gone) != 2 {
		t.Errorf("the usage is %+v, and these packs are gone: %q", usage, gone)
	}
	b.HoldBack(ids[0], 0)
	b.Recopy(ids[1], 100)
	b.round()
	b.check()
}

func TestSpanWithPointsAfterTheHorizonIsNotOld(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	horizon := b.round()
	b.Append(id, journaltest.Plain)
	b.round()
	b.fold()
	b.expire(horizon)
	b.check()
}

func TestDamagedPackDoesNotStopFolding(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	for range 3 {
		b.Append(id, journaltest.Plain)
		b.round()
	}
	lost := b.keys("packs/")[1]
	b.store.Remove(lost)
	b.ok(b.editor.EndChapter(t.Context()))
	wantError(t, b.editor.Fold(t.Context()), journal.ErrDamaged, lost)
	if b.editor.Progress().Foldable != 0 || len(b.keys("packs/")) != 2 {
		t.Errorf("objects: %q", b.keys(""))
	}
}

func TestSweepSparesWhatCanStillBeNamed(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{PackSize: 1})
	id := b.CreateTopic("orders", 1)[0]
	b.round()
	b.Append(id, journaltest.Plain)
	b.Append(id, journaltest.Plain)
	b.ok(b.Flush(t.Context(), b.writer))
	b.before(memstore.Head, "entries/", func() memstore.Fault {
		b.ok(b.secondInstance().editor.Sweep(t.Context())) // It has written nothing.
		return memstore.Fault{}
	})
	b.round()
	b.check()

	for range 7 { // more than run at once, so that some are stored
		b.Append(id, journaltest.Plain)
	}
	b.ok(b.Flush(t.Context(), b.writer))
	b.fold()
	b.ok(b.editor.Sweep(t.Context()))
	b.round()
	b.check()
}

func TestSweepDeletesOnlyLeftoversOfTheJournal(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.Append(b.CreateTopic("orders", 1)[0], journaltest.Plain)
	b.round()
	b.fold()
	for _, name := range []string{"probe", "packs/notes.txt", "packs/000000000004-0000000000000000"} {
		b.store.Set(prefix+journal.Dir+name, []byte("stays"))
	}
	want := b.store.Keys()
	for _, name := range []string{"entries/000000000001", "packs/000000000003-0000000000000000", "spans/000000000001-0000000000000000", "points/000000000002-0000000000000000"} {
		b.store.Set(prefix+journal.Dir+name, []byte("goes"))
	}
	b.ok(b.editor.Sweep(t.Context()))
	if got := b.store.Keys(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStaleWriterDoesNotSweepAnotherJournal(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.round()
	for _, key := range b.store.Keys() {
		b.store.Remove(key)
	}
	successor := b.secondInstance()
	successor.Append(successor.CreateTopic("orders", 1)[0], journaltest.Plain)
	successor.round()
	wantError(t, b.editor.Sweep(t.Context()), journal.ErrOtherWriter, "has been deleted or replaced")
	successor.check()
}

func TestJournalWithoutEntriesIsNotTakenForANewOne(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.round()
	b.fold()
	for _, key := range b.keys("entries/") {
		b.store.Remove(key)
	}
	_, err := journal.OpenWriter(t.Context(), b.at, b.options)
	wantError(t, err, journal.ErrDamaged, "there is no entry")
}
