package catalog

import (
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func (f *fixture) expectFind(h remotelog.History, offset kafka.Offset, want string) {
	f.t.Helper()
	got := "none"
	if s, err := f.Find(h, offset); err == nil {
		got = ranges(s)
	}
	if got != want {
		f.t.Errorf("offset %d is in %s, want %s", offset, got, want)
	}
}

// KAFKA-15241: after an unclean election the bucket has two histories at the same offsets.
func TestEachHistoryFindsItsOwnSegments(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	shared := f.upload(200, 0, 100)
	f.upload(300, 0, 200)
	old := leader(epochs(0, 0), 300, 310).History
	elected := leader(epochs(0, 0, 1, 150), 100, 310).History

	f.expectFind(elected, 149, "100-200")
	expect(t, "the shared part ends at", elected.SharedEnd(shared), 150)
	f.expectFind(elected, 150, "none")
	f.expectFind(elected, 250, "none")
	expect(t, "covered", must(f.Covered(elected, 0)), 100)
	expect(t, "segments", ranges(must(f.Segments(elected, 0))...), "0-100 100-200")

	f.upload(260, 1, 150)
	f.expectFind(elected, 250, "150-260")
	f.expectFind(old, 250, "200-300")
	expect(t, "covered across the shared part", must(f.Covered(elected, 0)), 260)
	last, epoch, _ := f.Highest(elected)
	expect(t, "the highest offset", last, 259)
	expect(t, "its epoch", epoch, 1)
	expect(t, "the newest segment", ranges(must(f.Newest(orders))), "150-260")

	f.upload(130, 0, 100)
	f.expectFind(elected, 120, "100-130")
}

func TestASegmentPastTheLogEndCoversNothing(t *testing.T) {
	f := newFixture(t)
	f.upload(200, 0, 0)
	expect(t, "covered", must(f.Covered(leader(epochs(0, 0), 0, 100, 150).History, 0)), 0)
}

func TestEpochsThatWereTrimmedOrHaveNoRecords(t *testing.T) {
	f := newFixture(t)
	f.upload(200, 0, 100, 1, 140)
	f.upload(300, 1, 200, 2, 250, 4, 250)
	h := leader(epochs(1, 160, 3, 250, 4, 250, 6, 300), 300, 300).History
	h.LogStart = 160
	f.expectFind(h, 160, "100-200")
	f.expectFind(h, 250, "200-300")
	expect(t, "covered", must(f.Covered(h, 160)), 300)
}

// KAFKA-15388. A replica that copied a compacted log sees an epoch begin at its first remaining batch.
func TestGapsOfCompactionAreNoOtherHistory(t *testing.T) {
	f := newFixture(t)
	f.upload(55, 0, 0, 1, 50)
	f.upload(100, 1, 55)
	h := leader(epochs(0, 0, 1, 57), 100, 110).History
	f.expectFind(h, 52, "0-55")
	f.expectFind(h, 56, "55-100")
	expect(t, "covered", must(f.Covered(h, 0)), 100)
}

func TestHoldingPrefersASegmentThatCannotBeOfAnotherHistory(t *testing.T) {
	f := newFixture(t)
	f.upload(200, 0, 100)
	f.upload(170, 0, 130, 1, 150)
	f.upload(140, 0, 120)
	expect(t, "at a segment's end", ranges(must(f.Holding(orders, 0, 139))), "120-140")
	expect(t, "the newer epoch", ranges(must(f.Holding(orders, 0, 135))), "130-170")
	expect(t, "the earlier end", ranges(must(f.Holding(orders, 0, 125))), "120-140")
	expect(t, "by epoch", ranges(must(f.Holding(orders, 0, 169))), "100-200")
	_, err := f.Holding(orders, 1, 180)
	expect(t, "another epoch", err, remotelog.ErrNoSegment)
}

func TestLookupsAllocateAtMostTheirResult(t *testing.T) {
	f, v := filled(t, 1000)
	expect(t, "Find", testing.AllocsPerRun(10, func() { must(f.Find(v.History, 5000)) }), 1)
	expect(t, "Covered", testing.AllocsPerRun(10, func() { must(f.Covered(v.History, 0)) }), 0)
}

func TestTheHighestOffsetOutlastsItsSegment(t *testing.T) {
	f := newFixture(t)
	h := leader(epochs(0, 0), 200, 210).History
	h.LogStart = 200
	last, _, _ := f.Highest(h)
	expect(t, "the highest offset without uploads", last, -1)

	f.remove(f.upload(100, 0, 0), f.upload(200, 0, 100))
	last, epoch, _ := f.Highest(h)
	expect(t, "the highest offset", last, 199)
	expect(t, "its epoch", epoch, -1)

	h.LogStart = 100
	last, _, _ = f.Highest(h)
	expect(t, "the highest offset of a log that still has deleted offsets", last, -1)
}
