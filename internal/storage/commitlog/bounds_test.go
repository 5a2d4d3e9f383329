package commitlog

import (
	"errors"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/scrub"
)

func (fx *fixture) expectRange(start, end kafka.Offset) {
	fx.t.Helper()
	if fx.log.LogStart() != start || fx.log.LogEnd() != end {
		fx.t.Fatalf("the log has [%d, %d), want [%d, %d)", fx.log.LogStart(), fx.log.LogEnd(), start, end)
	}
}

func TestTheLogStartOnlyRisesAndNeverAboveTheHighWatermark(t *testing.T) {
	fx := threeSegments(t)
	fx.log.SetHighWatermark(7)
	if err := fx.log.IncrementLogStart(8); !errors.Is(err, kafka.ErrOffsetOutOfRange) {
		t.Error(err)
	}
	must(t, errors.Join(fx.log.IncrementLogStart(6), fx.log.IncrementLogStart(2)))
	_, err := fx.log.RemoveSegments(func(SegmentInfo) bool { return true }, fx.now)
	must(t, err)
	fx.expectRange(6, 12)
	if at, _, err := fx.log.Snapshot().OffsetByTimestamp(0); err != nil || at.Offset != 6 {
		t.Errorf("the oldest record is %+v, %v", at, err)
	}
}

func TestARemovalOfAllSegmentsSparesWhatChangedSinceItsPlan(t *testing.T) {
	for want, change := range map[kafka.Offset]func(*fixture){
		8: func(fx *fixture) { fx.fill(13, 10) },
		0: func(fx *fixture) { fx.log.SetHighWatermark(11) },
	} {
		fx := threeSegments(t)
		plan, err := fx.log.Snapshot().Removable(Removal{}, func(SegmentInfo) bool { return true })
		must(t, err)
		change(fx)
		_, err = fx.log.Remove(plan, fx.now)
		must(t, err)
		fx.expectRange(want, fx.log.LogEnd())
	}
}

// The missing batches may be newer than those that are left.
func TestASegmentThatLostItsEndIsAsYoungAsItsSuccessor(t *testing.T) {
	fx := threeSegments(t)
	fx.log.MarkDamage([]scrub.Damage{{From: fx.log.segments[0].size, FirstLost: 3, LastLost: 3, Missing: true}})
	_, err := fx.log.RemoveSegments(OlderThan(fx.now+5, 0), fx.now)
	must(t, err)
	fx.expectRange(0, 12)
}

func TestADismissedGapRaisesTheLogStartOnlyOverMissingCommittedOffsets(t *testing.T) {
	for _, c := range []struct{ firstLost, highWatermark, want kafka.Offset }{
		{firstLost: 0, highWatermark: 4, want: 4}, {firstLost: 1, highWatermark: 4}, {firstLost: 0, highWatermark: 3},
	} {
		fx := threeSegments(t)
		fx.log.SetHighWatermark(c.highWatermark)
		gap := scrub.Damage{FirstLost: c.firstLost, LastLost: 3, Missing: true, Unconfirmed: true}
		fx.log.MarkDamage([]scrub.Damage{gap})
		must(t, fx.log.DismissGap(gap))
		fx.expectRange(c.want, 12)
	}
}

func TestTheLastStableOffsetStaysBeforeATransactionUntilItsMarkerIsCommitted(t *testing.T) {
	fx := newFixture(t)
	fx.fill(2, 10)
	fx.abortedTxn(0)
	for name, change := range map[string]func(){
		"nothing":           func() {},
		"a later log start": func() { must(t, fx.log.IncrementLogStart(1)) },
		"a truncation after it": func() {
			fx.fill(7, 10)
			_, err := fx.log.TruncateTo(6, fx.now)
			must(t, err)
		},
	} {
		fx.log.SetHighWatermark(5)
		change()
		if got := fx.log.Snapshot().LastStableOffset(); got != 2 {
			t.Errorf("after %s: %d", name, got)
		}
	}
}

func TestAHeldLogShowsNoChangeUntilItIsPublished(t *testing.T) {
	fx := newFixture(t)
	fx.log.Hold()
	fx.fill(1, 10)
	held := fx.log.Snapshot().LogEnd()
	fx.log.Publish()
	if published := fx.log.Snapshot().LogEnd(); held != 0 || published != 1 {
		t.Errorf("log end %d, then %d", held, published)
	}
}

func TestALogIsEmptiedOnlyIfItEndsBelowItsStartAndKeepsItsSegmentsOnRequest(t *testing.T) {
	for start, kept := range map[kafka.Offset]int{12: 0, 13: 3} {
		fx := threeSegments(t)
		must(t, fx.log.Close())
		fx.open(Options{Clean: true, LogStart: start, KeepOnReset: true})
		fx.expectRange(start, start)
		if len(fx.names(CutSuffix)) != kept {
			t.Errorf("log start %d:\n%s", start, fx.files())
		}
	}
}

func TestAnOutlineContinuesOnlyALogWhoseLastBatchItHas(t *testing.T) {
	outline := func(end kafka.Offset, size int) Outline {
		fx := newFixture(t)
		fx.fill(end, size)
		o, err := ReadOutline(fx.env, testDir, 0)
		must(t, err)
		return o
	}
	for _, c := range []struct {
		other Outline
		want  bool
	}{{other: outline(2, 10), want: true}, {other: outline(3, 10), want: true}, {other: outline(4, 10)}, {other: outline(2, 11)}} {
		if got, err := outline(3, 10).Continues(c.other); err != nil || got != c.want {
			t.Errorf("a log that ends with %+v: %v, %v", c.other.Last, got, err)
		}
	}
}

func TestRecoveryChecksBatchesThatAreLargerThanItsBuffer(t *testing.T) {
	fx := newFixture(t, func(c *Config) { c.SegmentBytes = 4 * verifyChunk })
	fx.fill(1, verifyChunk+100)
	fx.kill(0)
	fx.expectRange(0, 1)
	fx.flip(fileName(0, logSuffix), 8*(verifyChunk+50))
	fx.kill(0)
	fx.expectRange(0, 0)
}

func TestTheIDOfAnotherTopicIsNotTakenForFlippedBits(t *testing.T) {
	fx := newFixture(t)
	must(t, WritePartitionMetadata(fx.mem, testDir, kafka.UUID{1, 2, 3, 4, 5, 6, 7, 8}))
	if restored, err := RestorePartitionMetadata(fx.mem, testDir, kafka.UUID{90, 80, 70, 60, 50, 40, 30, 20}); restored || err != nil {
		t.Errorf("restored: %v, %v", restored, err)
	}
}
