package task

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func expectError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func TestNewLeaderReadsTheMetadataFirst(t *testing.T) {
	w := newWorld(t)
	second := w.broker("", 3)
	w.must(w.broker("", 2).Copy)
	w.must(second.Copy)
	w.expect("0:finished 10:finished 20:finished", 9)
}

func TestNothingIsKnownBeforeTheShardHasCaughtUp(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	w.must(b.Copy)
	b.catalogs.Follow(0, ShardOptions{})
	_, err := b.catalogs.Find(b.view.History, 0)
	expectError(t, err, remotelog.ErrNotReady)
	_, _, err = b.catalogs.Highest(b.view.History)
	expectError(t, err, remotelog.ErrNotReady)
	_, err = b.w.Newest(t.Context(), w.id)
	expectError(t, err, remotelog.ErrNotReady)
	expectError(t, w.run(b.Expire), remotelog.ErrNotReady)
}

func TestDeposedLeaderDoesNotFinishItsUpload(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.during(memstore.Put, bucket.ManifestSuffix, func() error {
		b.view.Leads = false
		return nil
	})
	w.must(b.Copy)
	w.expect("", 0)
}

func TestFailedUploadIsRemovedAndNotRepeatedWhileWritesFail(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.during(memstore.Put, bucket.ManifestSuffix, func() error { return errDown })
	expectError(t, w.run(b.Copy), errDown)
	w.expect("", 0)
	w.during(memstore.Put, "", func() error { return errDown })
	expectError(t, w.run(b.Copy), errDown)
	if len(w.records) != 3 {
		t.Errorf("%d records", len(w.records))
	}
	w.store.Inject(nil)
	w.must(b.Copy)
	w.expect("0:finished", 3)
}

func TestDamageIsReportedAndNotUploaded(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	b.damaged = true
	expectError(t, w.run(b.Copy), bucket.ErrBadSegment)
	w.expect("", 0)
	if !slices.Equal(b.reported, []kafka.Offset{0}) {
		t.Errorf("reported %v", b.reported)
	}
}

func TestEndOfAnUploadIsRecordedAgainWithoutASecondUpload(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.failAppend(2)
	expectError(t, w.run(b.Copy), errDown)
	w.expect("0:started", 3)
	w.must(b.Copy)
	w.expect("0:finished", 3)
}

func TestUploadThatASweepMayHaveTakenIsNotFinished(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.failAppend(2)
	expectError(t, w.run(b.Copy), errDown)
	w.now = w.now.Add(maxUploadTime + time.Second)
	w.must(b.Copy)
	w.expect("0:finished 0:started", 6)
	w.must(b.Expire)
	w.expect("0:finished", 3)
}

func TestUploadThatWasDeletedMeanwhileLeavesNoObject(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.during(memstore.Put, bucket.ManifestSuffix, func() error {
		w.state = Deleted
		return w.run(b.sweeper.Sweep)
	})
	w.must(b.Copy)
	w.expect("", 0)
}

// A frozen leader completes its objects after another broker has deleted the upload.
func TestUploadThatWasDeletedBeforeItsLeaderResignedLeavesNoObject(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	w.during(memstore.Put, bucket.ManifestSuffix, func() error {
		w.state = Deleted
		err := w.run(b.sweeper.Sweep)
		w.failAppend(1)
		return err
	})
	expectError(t, w.run(b.Copy), errDown)
	w.expect("", 1)
	b.view.Leads = false
	w.must(b.Copy)
	w.expect("", 0)
}

func TestDeletionRaisesTheLogStartAndIsRecordedFirst(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	w.must(b.Copy)
	b.keepLast()
	w.failAppend(1)
	expectError(t, w.run(b.Expire), errDown)
	w.expect("0:finished 10:finished", 6)
	if b.view.History.LogStart != 10 {
		t.Fatalf("the log start is %d", b.view.History.LogStart)
	}
	w.during(memstore.Delete, bucket.LogSuffix, func() error { return errDown })
	expectError(t, w.run(b.Expire), errDown)
	w.expect("0:deleting 10:finished", 4)
	w.store.Inject(nil)
	w.must(b.Expire)
	w.expect("10:finished", 3)
}

func TestObjectThatCannotBeDeletedDoesNotKeepTheOthers(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 3)
	w.must(b.Copy)
	b.keepLast()
	w.during(memstore.Delete, bucket.Suffix(w.store.Keys()[2]), func() error { return objectstore.ErrDenied })
	expectError(t, w.run(b.Expire), objectstore.ErrDenied)
	w.expect("0:deleting 20:finished", 6)
}

func TestSegmentInAnotherStoreIsNotCoveredAndStopsUploads(t *testing.T) {
	w := newWorld(t)
	w.must(w.broker("typo/", 2).Copy)
	b := w.broker("", 3)
	expectError(t, w.run(b.Verify), ErrNotInStore)
	expectError(t, w.run(b.Copy), ErrNotInStore)
	w.expect("0:finished 10:finished", 6)
	if end := b.covered(); end != 0 {
		t.Errorf("covered up to %d", end)
	}
	same := w.broker("typo/", 3)
	w.must(same.Verify)
	w.must(same.Verify)
	if end, gets := same.covered(), w.store.Counts().Requests[memstore.Get]; end != 20 || gets != 8 {
		t.Errorf("covered up to %d after %d requests", end, gets)
	}
}

func TestLostRecordsStopAllDeletions(t *testing.T) {
	for name, lose := range map[string]func(*broker){
		"lost":        func(b *broker) { b.shard.Lost(1, "truncated") },
		"undecodable": func(b *broker) { b.shard.Apply(0, []byte("junk")) },
		"recreated": func(b *broker) {
			b.shard = b.catalogs.Follow(0, ShardOptions{Recreated: true})
			b.sweeper = b.w.NewSweeper(b.shard, b.world)
			b.shard.CaughtUp()
			b.read = 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			b := w.broker("", 2)
			w.must(b.Copy)
			lose(b)
			b.keepLast()
			w.state = Deleted
			_, newest := b.w.Newest(t.Context(), w.id)
			for _, err := range []error{w.run(b.Expire), w.run(b.sweeper.Sweep), newest} {
				if !errors.As(err, new(*LossError)) {
					t.Errorf("got %v", err)
				}
			}
			w.expect("0:finished 10:finished", 6)
			if end := b.covered(); end != 0 {
				t.Errorf("covered up to %d", end)
			}
		})
	}
}

func TestOffsetsThatNothingHoldsAreReported(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	b.view.Sealed = b.view.Sealed[1:]
	b.view.History.LocalStart = 10
	expectError(t, w.run(b.Expire), ErrGap)
}

func TestStoreThatIsAheadStopsEverything(t *testing.T) {
	w := newWorld(t)
	original := w.broker("", 3)
	w.must(original.Copy)
	if err := original.w.RecordProgress(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.records = w.records[:4]
	clone := w.broker("", 3)
	clone.keepLast()
	expectError(t, w.run(clone.Copy), ErrStoreAhead)
	expectError(t, w.run(clone.Expire), ErrStoreAhead)
	for _, w.state = range []TopicState{Disabled, Deleted} {
		expectError(t, w.run(clone.sweeper.Sweep), ErrStoreAhead)
	}
	w.expect("0:finished 10:finished", 9)
	w.store.Set(progressName(kafka.UUID{9}), []byte("{"))
	if err := w.run(clone.Expire); err == nil || !strings.Contains(err.Error(), "is damaged") || len(w.records) != 4 {
		t.Fatalf("%v, %d records", err, len(w.records))
	}
	w.store.Remove(progressName(kafka.UUID{9}))
	w.must(clone.Expire)
	w.expect("", 3)
}

func TestSweepNeedsARecordOfTheDeletion(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	w.must(b.Copy)
	w.state = Unknown
	w.now = w.now.Add(100 * abandonedAge)
	w.must(b.sweeper.Sweep)
	w.expect("0:finished 10:finished", 6)
	if unknown, _ := b.sweeper.Status(); len(unknown) != 1 {
		t.Errorf("reported %v", unknown)
	}
	w.state = Deleted
	w.during(memstore.Delete, "", func() error { return errDown })
	expectError(t, w.run(b.sweeper.Sweep), errDown)
	// The next leader has not seen the deletion itself.
	w.state = Unknown
	w.store.Inject(nil)
	w.must(w.broker("", 0).sweeper.Sweep)
	w.expect("", 0)
}

func TestSweepKeepsAnUnfinishedUploadWithAManifest(t *testing.T) {
	w := newWorld(t)
	for range 2 {
		w.failAppend(2)
		expectError(t, w.run(w.broker("", 1).Copy), errDown)
	}
	w.store.Remove(w.store.Keys()[2])
	b := w.broker("", 0)
	w.must(b.sweeper.Sweep)
	w.expect("0:started 0:started", 5)
	w.now = w.now.Add(abandonedAge)
	w.must(b.sweeper.Sweep)
	w.expect("0:started", 3)
}

func TestSweepWithAStaleImageKeepsSegments(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	w.must(b.Copy)
	w.state = Disabled
	w.onRefresh = func() { w.state = Live }
	w.must(b.sweeper.Sweep)
	w.expect("0:finished 10:finished", 6)
	w.state = Disabled
	w.onRefresh = func() {}
	w.must(b.sweeper.Sweep)
	w.expect("", 0)
}

func TestEarlierSegmentsAreNotCoveredRightAfterTieringIsTurnedOnAgain(t *testing.T) {
	w := newWorld(t)
	w.must(w.broker("", 2).Copy)
	b := w.broker("", 2)
	b.Reenabled(w.now)
	w.must(b.Verify)
	early := b.covered()
	w.now = w.now.Add(reenableGrace)
	w.must(b.Verify)
	if late := b.covered(); early != 0 || late != 20 {
		t.Errorf("covered up to %d, and later to %d", early, late)
	}
}

func TestNewestCheckpoint(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 0)
	_, err := b.w.Newest(t.Context(), w.id)
	expectError(t, err, remotelog.ErrNoSegment)
	leader := w.broker("", 3)
	w.must(leader.Copy)
	leader.view.History.LogStart = 10
	w.must(leader.Expire)
	s, err := b.w.Newest(t.Context(), w.id)
	expectError(t, err, nil)
	c, err := b.w.Checkpoint(t.Context(), s)
	expectError(t, err, nil)
	logStart, err := b.w.LogStart(w.id, c)
	if err != nil || c.Next != 30 || string(c.ProducerSnapshot) != "after 20" || len(c.Epochs) != 1 || logStart != 10 {
		t.Errorf("%+v from %d: %v", c, logStart, err)
	}
}

func TestWaitIsThatOfTheOldestSegment(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 1)
	first := w.now
	w.must(b.Measure)
	w.now = w.now.Add(time.Minute)
	b.roll(1)
	for _, want := range []time.Time{first, w.now, {}} {
		w.must(b.Measure)
		if got := b.Status().WaitingSince; !got.Equal(want) {
			t.Errorf("waiting since %v, want %v", got, want)
		}
		_, err := b.Copy(t.Context())
		expectError(t, err, nil)
	}
}

func FuzzProgressObject(f *testing.F) {
	f.Add([]byte(`{"version":1,"offsets":{"0":4,"-1":7}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		w := newWorld(t)
		w.store.Set(progressName(kafka.UUID{9}), data)
		if err := w.run(w.broker("", 1).Copy); err != nil {
			w.expect("", 0)
		}
	})
}

func TestUploadIsNotFinishedInAChangedTopic(t *testing.T) {
	for id, partitions := range map[kafka.UUID]int{{9}: 7, {8}: 1} {
		w := newWorld(t)
		b := w.broker("", 1)
		w.during(memstore.Put, bucket.ManifestSuffix, func() error {
			b.catalogs.SetTopic(id, partitions)
			return nil
		})
		if err := w.run(b.Copy); !errors.Is(err, errStaleShard) {
			t.Fatalf("the upload ends with %v", err)
		}
		w.expect("0:started", 3)
	}
}

func TestHoldStopsUploadsAndAllDeletions(t *testing.T) {
	w := newWorld(t)
	b := w.broker("", 2)
	w.must(b.Copy)
	b.roll(1)
	b.keepLast()
	w.state = Deleted
	b.catalogs.Hold(ErrTopicChanged)
	for _, err := range []error{w.run(b.Copy), w.run(b.Expire), w.run(b.sweeper.Sweep)} {
		if !errors.Is(err, ErrTopicChanged) {
			t.Errorf("a round ends with %v", err)
		}
	}
	w.expect("0:finished 10:finished", 6)
	if b.covered() != 0 || b.view.History.LogStart != 0 {
		t.Error("local segments may be deleted")
	}
	b.catalogs.Hold(nil)
	if b.covered() != 20 {
		t.Error("the hold does not end")
	}
}
