package timecut

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// play adds batches of one producer to a log. A batch is a letter and a second: r is a plain record, t a record of a
// transaction, and c and a are its commit and abort markers. A capital letter has the next producer epoch. i is no
// batch, but a transaction that the base point includes without its marker.
func (l *outageLog) play(batches string) {
	producer := record.Producer{ID: 1}
	for batch := range strings.FieldsSeq(batches) {
		seconds, err := strconv.ParseInt(batch[1:], 10, 64)
		check(l.t, err)
		if batch[0] < 'a' {
			producer.Epoch++
		}
		switch kind := strings.ToLower(batch[:1]); kind {
		case "i":
			l.cut.saved.Transactions = []state.Transaction{{Producer: producer.ID, Included: true}}
			l.cut.resumeTransactions()
		case "r":
			l.add(record.BatchOptions{}, record.Record{Timestamp: seconds * 1000})
		case "t":
			l.add(record.BatchOptions{Transactional: true, Producer: &producer}, record.Record{Timestamp: seconds * 1000})
		default:
			l.add(record.BatchOptions{Transactional: true, Control: true, Producer: &producer}, record.EndTxnMarker{Commit: kind == "c"}.Record(seconds*1000))
		}
	}
}

// summary has the end of the cut, the first offset of a transaction that is left out, and the ambiguous records.
func (l *outageLog) summary() string {
	text := fmt.Sprint("end ", l.cut.end)
	for _, part := range l.cut.leftOut() {
		text += fmt.Sprint(", without ", part.First)
	}
	if l.cut.ambiguous > 0 {
		text += fmt.Sprint(", ambiguous ", l.cut.ambiguous)
	}
	if l.cut.hasNewTransactions() {
		text += ", new"
	}
	return text
}

func TestACutHasTheTransactionsThatCommittedUpToItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		// saved is a transaction at offset 0, which is the only offset of the base point.
		saved         []state.Transaction
		batches, want string
	}{
		"committed":                           {batches: "t1100 t1110 c1200", want: "end 4, new"},
		"aborted":                             {batches: "t1100 a1200", want: "end 3"},
		"open at the end":                     {batches: "r1100 t1200", want: "end 2"},
		"open before a record":                {batches: "t1100 t1110 r1200", want: "end 4, without 1"},
		"committed later":                     {batches: "t1100 r1200 c1600 t1700 c1800", want: "end 3, without 1"},
		"one before and one across":           {batches: "t1100 c1110 t1200 r1300 c1600", want: "end 5, without 3, new"},
		"a marker without records":            {batches: "c1100 t1200 c1300 c1400", want: "end 5, new"},
		"a marker after the time is final":    {batches: "t1100 c1600 t1200 c1300", want: "end 1"},
		"a replayed transaction":              {batches: "t10 r20", want: "end 1, ambiguous 1"},
		"a marker decides a replay":           {batches: "t10 r20 c1200", want: "end 4, new"},
		"open at the base, then committed":    {saved: []state.Transaction{{Producer: 1}}, batches: "c1200", want: "end 2, new"},
		"open at the base, and still":         {saved: []state.Transaction{{Producer: 1}}, batches: "c1600", want: "end 1, without 0"},
		"committed, but left out of the base": {saved: []state.Transaction{{Producer: 1, Committed: true}}, want: "end 1, new"},
		"in the base":                         {saved: []state.Transaction{{Producer: 1, Committed: true, Included: true}}, batches: "t1100 r1200", want: "end 3, without 1"},
		"in the base without its marker":      {saved: []state.Transaction{{Producer: 1, Included: true}}, want: "end 1"},
		"in the base, with more records":      {saved: []state.Transaction{{Producer: 1, Included: true}}, batches: "t1100 r1200", want: "end 3"},
		"in the base, with its marker":        {saved: []state.Transaction{{Producer: 1, Included: true}}, batches: "c1200", want: "end 2"},
		"in the base, with the marker before": {saved: []state.Transaction{{Producer: 1, Included: true}}, batches: "c1200 t1300 r1400", want: "end 4, without 2"},
	} {
		saved := state.Partition{End: 1, Extents: []state.Extent{{Copy: 1}}, Transactions: c.saved}
		l := &outageLog{t: t, end: 1, cut: newPartitionCut(state.PartitionID{}, saved, saved, testBounds)}
		l.play(c.batches)
		if got := l.summary(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestATransactionWithMarkersOnBothSidesOfTheTimeIsLeftOutOrReported(t *testing.T) {
	for name, c := range map[string]struct {
		first, other string
		unfinished   bool
		want         string
		uncertain    int
	}{
		"version 2":                           {first: "t1400 C1499", other: "t1400 C1501", want: "end 2, without 0"},
		"version 2, with a late record":       {first: "t1400 C1499", other: "t1500 C1501", want: "end 2, without 0"},
		"version 2, the next transaction":     {first: "t1400 C1499", other: "T1400 C1501", want: "end 2, new"},
		"version 1":                           {first: "t1400 c1499", other: "t1400 c1501", want: "end 2, new", uncertain: 1},
		"version 1, an aborted one":           {first: "t1400 c1499", other: "t1400 a1501 c1502", want: "end 2, new"},
		"version 1, begun after the marker":   {first: "t1400 c1450", other: "t1460 c1501", want: "end 2, new"},
		"version 1, behind the marker":        {first: "t1400 c1450", other: "t1400 c1450 t1450 c1501", want: "end 2, new"},
		"version 1, behind an older marker":   {first: "t1400 c1450", other: "t1300 c1350 t1400 c1501", want: "end 2, new", uncertain: 1},
		"a part that the base point has":      {first: "t1400 C1499", other: "i0", want: "end 2, new"},
		"the same, and others may be missing": {first: "i0 c1100 t1200 c1300", unfinished: true, want: "end 3, without 1"},
		"other partitions may be missing":     {first: "t1100 C1200 t1300 C1400", unfinished: true, want: "end 4, without 0"},
	} {
		first := newOutageLog(t)
		first.play(c.first)
		other := newOutageLog(t)
		other.play(c.other)
		o := &outage{at: time.UnixMilli(testBounds.at), base: archive.NoPoint(), later: archive.NoPoint(), topics: []*outageTopic{{cuts: []*partitionCut{first.cut, other.cut}}}}
		if !c.unfinished {
			o.later.Began = time.UnixMilli(testBounds.until)
		}
		if uncertain := o.settleTransactions(); uncertain != c.uncertain || first.summary() != c.want {
			t.Errorf("%s: %s with %d uncertain producers, want %s with %d", name, first.summary(), uncertain, c.want, c.uncertain)
		}
	}
}

func TestWhatTheBasePointHasSeenIsFromBeforeTheTime(t *testing.T) {
	extents := []state.Extent{{Copy: 1}}
	for name, c := range map[string]struct {
		base          state.Partition
		batches, want string
	}{
		"an old record":                    {base: state.Partition{Wanted: 1}, batches: "r10 r20", want: "end 1, ambiguous 1"},
		"a transaction after a replay":     {base: state.Partition{Wanted: 1}, batches: "t10", want: "end 0"},
		"a copy that had fallen behind":    {base: state.Partition{Progress: state.Progress{Reached: time.Unix(500, 0)}}, batches: "r600 r10", want: "end 1, ambiguous 1"},
		"a copy that was at the log's end": {batches: "r600", want: "end 0, ambiguous 1"},
	} {
		c.base.Extents = extents
		l := &outageLog{t: t, cut: newPartitionCut(state.PartitionID{}, c.base, state.Partition{Extents: extents}, testBounds)}
		l.play(c.batches)
		if got := l.summary(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestTheOffsetsOfALogThatCannotBeCutAreCounted(t *testing.T) {
	copies := func(wanted kafka.Offset, extents ...state.Extent) state.Partition {
		return state.Partition{Wanted: wanted, Extents: extents}
	}
	first := state.Extent{Copy: 1}
	for name, c := range map[string]struct {
		base, later state.Partition
		want        int64
	}{
		"unchanged":            {base: copies(10, first), later: copies(10, first)},
		"copied again, longer": {base: copies(10, first), later: copies(15, state.Extent{Copy: 2}), want: 5},
		"written again":        {base: copies(10, first), later: copies(10, first, state.Extent{Copy: 2, From: 6}), want: 4},
		"not copied before":    {base: copies(10), later: copies(10, first)},
		"not copied afterward": {base: copies(10, first), later: copies(12), want: 2},
	} {
		if got := offsetsSince(c.base, c.later); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
