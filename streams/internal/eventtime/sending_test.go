package eventtime

import (
	"testing"
	"time"
)

// steadily returns the ages of an input whose records are always equally old when they arrive.
func steadily(ageMs int64) (a ages) {
	for range minSamples {
		a.add(time.Duration(ageMs) * time.Millisecond)
	}
	return a
}

func TestHowFarAStreamIsBehindATableWhoseRowsAre20MillisecondsOld(t *testing.T) {
	for _, c := range []struct {
		name          string
		ageMs, wantMs int64
	}{
		{"a difference of the margin", 40, 0},
		{"one just above it, which is doubled", 41, 42},
		{"a clock that is 500 ms slow", 520, 750},
	} {
		stream := steadily(c.ageMs)
		if got := stream.behind(new(steadily(20))).Milliseconds(); got != c.wantMs {
			t.Errorf("%s: it is %d ms behind, want %d", c.name, got, c.wantMs)
		}
	}
}

func TestWhichRowCountsAsSentBeforeALiveRecord(t *testing.T) {
	for _, c := range []struct {
		name string
		// The ages are those of the timestamps when the record arrives, in milliseconds.
		rowAge, recordAge int64
		// rowSeen is how long before the record the row was seen. The stream was seen empty 2 ms before.
		rowSeen time.Duration
		// slowStream says that the stream's records are steadily 520 ms old, and the rows 20 ms.
		slowStream, deletion, afterListing bool
		want                               bool
	}{
		{name: "it was seen when the stream was empty", rowAge: 3, recordAge: 4, rowSeen: 2 * time.Millisecond, want: true},
		{name: "it was seen just after that", rowAge: 3, recordAge: 4, rowSeen: time.Millisecond},
		{name: "a record just before an update of its row", rowAge: 1, recordAge: 2},
		{name: "equal timestamps at the limit of live input", rowAge: 5000, recordAge: 5000, want: true},
		{name: "equal timestamps just beyond it", rowAge: 5001, recordAge: 5001},
		{name: "an older timestamp beyond it", rowAge: 5002, recordAge: 5001, want: true},
		{name: "a row that is older once a slow clock is taken out", rowAge: 20, recordAge: 769, slowStream: true, want: true},
		{name: "one that is then as old as the record", rowAge: 20, recordAge: 770, slowStream: true},
		{name: "a deletion that is then older", rowAge: 20, recordAge: 769, slowStream: true, deletion: true},
		{name: "a record twice as old as the row, plus the slack", rowAge: 10, recordAge: 270},
		{name: "one that is just older", rowAge: 10, recordAge: 271, want: true},
		{name: "one of 400 ms beside a row of 10 ms", rowAge: 10, recordAge: 400, want: true},
		{name: "the same beside a deletion", rowAge: 10, recordAge: 400, deletion: true},
		{name: "the same beside the first row after the listed end", rowAge: 10, recordAge: 400, afterListing: true},
		{name: "a far older record beside a row at the limit of live input", rowAge: 5000, recordAge: 20_000, want: true},
		{name: "the same beside a row just beyond it", rowAge: 5001, recordAge: 20_000},
	} {
		task := newTask()
		stream := addInput(task, InputConfig{}, began.UnixMilli()-c.recordAge)
		tb := table{Input: addInput(task, InputConfig{Table: true}, began.UnixMilli()-c.rowAge), listedEnd: 1}
		stream.arrivals.add(arrival{to: 1, earliest: began, after: began.Add(-2 * time.Millisecond), seen: began})
		tb.arrivals.add(arrival{to: 1, seen: began.Add(-c.rowSeen)})
		if c.slowStream {
			stream.arrivals.ages = steadily(520)
			tb.arrivals.ages = steadily(20)
		}
		if c.deletion {
			tb.Head().Value = nil
		}
		if c.afterListing {
			tb.listedEnd = 0
		}
		if got := tb.sentBefore(stream); got != c.want {
			t.Errorf("%s: the row comes first: %v", c.name, got)
		}
	}
}
