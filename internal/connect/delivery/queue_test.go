package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

func TestCertainRefusalIsSkippedAtOnce(t *testing.T) {
	r := newRig(t, refuseBad)
	r.template.Certain = true
	r.deliver(1, "a=1 b=2 c=bad d=4")
	r.want("attempts", r.attempts, "a=1,b=2,c=bad,d=4 a=1,b=2 c=bad,d=4 c=bad d=4")
	r.want("skipped", r.skipped, "c=bad")
	r.want("dead letters", r.letters, "c=bad")
	r.wantOffset(4)
}

func TestNamedRecordNeedsNoHalving(t *testing.T) {
	r := newRig(t, refuseBad)
	records := r.records("a=1 b=2 c=3 d=bad e=5")
	r.template = connect.Refusal{Certain: true, Record: &records[3]}
	if err := r.putOnce(records); err != nil {
		t.Fatal(err)
	}
	r.want("attempts", r.attempts[1:], "a=1,b=2,c=3 e=5")
	r.want("skipped", r.skipped, "d=bad")
}

func TestRecordIsBadAfterItsRetriesWhileOthersSucceed(t *testing.T) {
	r := newRig(t, refuseBad)
	r.deliver(2, "a=bad b=2")
	r.want("skipped", r.skipped, "")
	r.wantOffset(0)
	r.deliver(1, "")
	r.want("attempts", r.attempts, "a=bad,b=2 a=bad b=2 a=bad a=bad")
	r.want("skipped", r.skipped, "a=bad")
	r.wantOffset(2)
}

func TestRowWaitsForItsParent(t *testing.T) {
	var r *rig
	r = newRig(t, func(text string) error {
		if strings.Contains(text, "child") && !slices.Contains(r.written, "p=parent") {
			return errRefused
		}
		return nil
	})
	r.deliver(1, "c=child c=later x=1")
	r.deliver(3, "p=parent")
	r.want("written", r.written, "x=1 p=parent c=child c=later")
	r.want("dead letters", r.letters, "")
	r.wantOffset(4)
}

func TestNothingIsSkippedWhileEverythingIsRefused(t *testing.T) {
	r := newRig(t, refuseAll)
	r.deliver(60, "a=1 b=2 a=3")
	r.want("dead letters", r.letters, "")
	r.wantOffset(0)
	r.refuses = refuseBad
	r.deliver(2, "")
	r.want("written", r.written, "a=1 a=3 b=2")
	r.wantOffset(3)
}

func TestWriteForAnotherTopicShowsNothing(t *testing.T) {
	r := newRig(t, refuseBad)
	records := r.records("a=bad b=2")
	records[1].Topic = "other"
	if err := r.run(20, records); err != nil {
		t.Fatal(err)
	}
	r.want("written", r.written, "b=2")
	r.want("skipped", r.skipped, "")
}

func TestRefusalsAtTheStartOfARunWaitWithIt(t *testing.T) {
	r := newRig(t, refuseBad)
	r.deliver(30, "a=bad b=1 c=bad d=bad e=bad")
	r.want("skipped", r.skipped, "")
	r.deliver(3, "f=2")
	r.want("skipped", r.skipped, "a=bad c=bad d=bad e=bad")
}

func TestLaterRecordOfAKeyIsTriedOnlyAfterTheRetries(t *testing.T) {
	byValue := func(record *connect.Record) string { return record.Value.Text()[2:3] }
	for name, c := range map[string]struct {
		first, second string
		target        connect.Target
	}{
		"key in Kafka":      {first: "a=bad", second: "a=2"},
		"key of the target": {first: "a=1bad", second: "b=1", target: connect.Target{Key: byValue}},
		"ordered partition": {first: "a=bad", second: "b=2", target: connect.Target{Ordered: true}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, refuseBad)
			c.target.Write = r.write
			r.target = c.target
			r.deliver(10, c.first+" "+c.second)
			r.want("attempts", r.attempts[1:], strings.Repeat(c.first+" ", 3)+c.second)
			r.want("skipped", r.skipped, c.first)
			r.wantOffset(2)
		})
	}
}

func TestEachRefusedRecordOfAKeyHasItsOwnBackoff(t *testing.T) {
	r := newRig(t, refuseBad)
	r.template.Backoff = func(n int) time.Duration { return time.Second << n }
	r.deliver(3*(2+4)+1, "a=bad1 a=bad2 a=bad3 a=4")
	r.want("written", r.written, "a=4")
}

func TestOrderedTargetHasTheDeadLetterBeforeItsOffsetPasses(t *testing.T) {
	var r *rig
	r = newRig(t, func(text string) error {
		if text == "b=2" && len(r.attempts) > 1 && len(r.letters) == 0 {
			t.Error("the later record is written before the dead letter")
		}
		return refuseBad(text)
	})
	r.target.Ordered = true
	r.deliver(10, "a=bad b=2")
	r.want("dead letters", r.letters, "a=bad")
}

func TestEarlyReportKeepsTheRecord(t *testing.T) {
	r := newRig(t, refuseAll)
	r.template.ReportEarly = true
	r.deliver(10, "a=1")
	r.want("dead letters", r.letters, "a=1")
	r.wantOffset(0)
	r.refuses = refuseBad
	r.deliver(2, "")
	r.want("written", r.written, "a=1")
	r.want("skipped", r.skipped, "")
}

func TestWithoutToleranceNoRecordIsOvertaken(t *testing.T) {
	for _, tolerance := range []connect.Tolerance{connect.TolerateByWorker, connect.TolerateNone} {
		r := newRig(t, refuseBad)
		r.reopen(Config{Tolerant: tolerance == connect.TolerateNone, Limit: DefaultLimit})
		r.target.Tolerance = tolerance
		r.template.Backoff = func(n int) time.Duration { return time.Duration(n) * 5 * time.Second }
		records := r.records("a=1 b=bad c=3")
		if err := r.run(15, records); !connect.IsRetry(err) {
			t.Fatalf("the error before the last retry is %v", err)
		}
		if err := r.run(1, records); !connect.IsFatal(err) {
			t.Fatalf("the error is %v", err)
		}
		r.want("attempts", r.attempts, "a=1,b=bad,c=3 a=1 b=bad,c=3 b=bad b=bad b=bad")
		r.wantOffset(1)
	}
}

func TestLikelyOutageIsFirstRepeatedInPlace(t *testing.T) {
	fails := func(text string) error { return connect.Retry(refuseBad(text)) }
	r := newRig(t, fails)
	r.deliver(10, "a=bad b=2")
	r.want("attempts", r.attempts, "a=bad,b=2 a=bad,b=2 a=bad,b=2 a=bad b=2 a=bad a=bad")
	r.want("skipped", r.skipped, "a=bad")

	r = newRig(t, fails)
	r.reopen(Config{Limit: DefaultLimit})
	if err := r.run(100, r.records("a=bad b=2")); !connect.IsRetry(err) {
		t.Fatalf("without tolerance the error is %v", err)
	}
	r.want("written", r.written, "")
}

func manyKeys(n int) string {
	var texts []string
	for i := range n {
		texts = append(texts, fmt.Sprintf("%d=x", i))
	}
	return strings.Join(texts, " ")
}

func TestRunOfRefusalsFailsTheTaskAtTheLimit(t *testing.T) {
	r := newRig(t, refuseAll)
	r.reopen(Config{Tolerant: true, HasDeadLetters: true, Limit: Limit{Key: DefaultLimit.Key, Count: 100}})
	r.template.ByContent = true
	records := r.records(manyKeys(300))
	if err := r.run(2, records); err != nil || r.runLength("t") != 101 || !slices.Equal(r.TopicsToPause(), []string{"t"}) {
		t.Fatalf("%d records were tried, and the error is %v", r.runLength("t"), err)
	}
	if err := r.run(1, nil); !connect.IsFatal(err) || !strings.Contains(err.Error(), DefaultLimit.Key+"=0") {
		t.Fatalf("the error is %v", err)
	}
	r.wantOffset(0)
	r.want("dead letters", r.letters, "")
}

func TestRunLastsWhileOtherTopicsAdvance(t *testing.T) {
	r := newRig(t, func(text string) error {
		if strings.HasSuffix(text, "=x") {
			return errRefused
		}
		return nil
	})
	r.deliver(1, manyKeys(300))
	for range 60 {
		parents := r.records("=parent")
		parents[0].Topic = "parents"
		if err := r.run(1, parents); err != nil {
			t.Fatal(err)
		}
	}
	r.refuses = refuseBad
	r.deliver(2, "")
	r.wantInAnyOrder("written", r.written[60:], manyKeys(300))
}

func TestRunOfLikelyOutagesIsWaitedOut(t *testing.T) {
	for _, config := range []Config{{Limit: Limit{Count: 0}}, {Limit: Limit{Count: 5}}, {Limit: DefaultLimit, probeAfter: 5}} {
		r := newRig(t, func(string) error { return connect.Retry(errRefused) })
		config.Tolerant = true
		r.reopen(config)
		r.deliver(30, manyKeys(300))
		r.wantOffset(0)
		r.refuses = refuseBad
		r.deliver(3, "")
		r.wantInAnyOrder("written", r.written, manyKeys(300))
	}
}

func TestWithALimitOfZeroNoLaterWriteIsNeeded(t *testing.T) {
	r := newRig(t, refuseAll)
	r.reopen(Config{Tolerant: true})
	r.deliver(3, manyKeys(300))
	r.want("skipped", r.skipped, manyKeys(300))
}

func TestPendingRecordsAreBounded(t *testing.T) {
	r := newRig(t, refuseBad)
	r.deliver(1, "a=bad")
	records := r.records(strings.Repeat("a=1 ", maxPending+10))
	if err := r.putOnce(records); !connect.IsRetry(err) || len(r.pending.entries) != maxPending {
		t.Fatalf("%d records are pending, and the error is %v", len(r.pending.entries), err)
	}
	if err := r.run(5, records); err != nil || len(r.written) != len(records) {
		t.Fatalf("%d records are written, and the error is %v", len(r.written), err)
	}
}

func TestUnconfirmedWriteIsCommittedAfterALaterOne(t *testing.T) {
	r := newRig(t, func(text string) error {
		if text == "b=gone" {
			return connect.ErrUnconfirmed
		}
		return refuseBad(text)
	})
	r.deliver(1, "a=1")
	r.deliver(1, "b=gone")
	r.wantOffset(1)
	r.deliver(1, "c=3")
	r.wantOffset(3)
}

func TestTaskThatLostItsPartitionsWritesNothing(t *testing.T) {
	r := newRig(t, refuseBad)
	r.deliver(1, "a=bad")
	r.lost = true
	if err := r.run(5, r.records("b=2")); !errors.Is(err, errLost) {
		t.Fatalf("the error is %v", err)
	}
	r.want("attempts", r.attempts, "a=bad")
}

func TestSlowPutYieldsAndContinues(t *testing.T) {
	var r *rig
	r = newRig(t, func(string) error {
		r.now = r.now.Add(turnLength / 2)
		return nil
	})
	records := r.records("a=1 b=2 c=3")
	oneByOne := func() error {
		for i := range records {
			if err := r.Deliver(t.Context(), &r.target, records[i:i+1]); err != nil {
				return err
			}
		}
		return nil
	}
	if err := r.Put(t.Context(), oneByOne); !errors.Is(err, ErrYield) || r.Progress(records)[partition].Offset != 2 {
		t.Fatalf("the error is %v, and the progress %v", err, r.Progress(records))
	}
	if err := r.Put(t.Context(), oneByOne); err != nil {
		t.Fatal(err)
	}
	r.want("written", r.written, "a=1 b=2 c=3")
}

func TestDeliverFromFlushContinuesAfterAPut(t *testing.T) {
	r := newRig(t, refuseBad)
	r.template.Certain = true
	r.target.Report = func(context.Context, *connect.Record, error) error { return errLost }
	records := r.records("a=1 b=bad")
	if err := r.Deliver(t.Context(), &r.target, records); !errors.Is(err, errLost) {
		t.Fatalf("the error is %v", err)
	}
	r.target.Report = nil
	if err := errors.Join(r.Put(t.Context(), func() error { return nil }), r.Deliver(t.Context(), &r.target, records)); err != nil {
		t.Fatal(err)
	}
	r.want("written", r.written, "a=1")
}

func TestSuccessorWritesOnlyWhatWasPending(t *testing.T) {
	r := newRig(t, refuseBad)
	r.deliver(1, "a=1 b=bad c=3 b=4 d=5")
	committed := r.committable()
	if want := (client.OffsetAndMetadata{Offset: 1, Metadata: "barnabas-held 1 id 1,2,2"}); committed != want {
		t.Fatalf("the commit is %+v, want %+v", committed, want)
	}
	for name, c := range map[string]struct {
		offset  int64
		topicID string
		done    []int64
	}{
		"as committed":   {offset: 1, topicID: "id", done: []int64{2, 4}},
		"another offset": {offset: 2, topicID: "id"},
		"another topic":  {offset: 1, topicID: "mirror"},
	} {
		r.reopen(r.Config)
		r.Inherit(partition, client.OffsetAndMetadata{Offset: c.offset, Metadata: committed.Metadata}, c.topicID)
		for offset := c.offset; offset < 7; offset++ {
			if got := r.IsSettledByEarlierOwner(&client.Record{Topic: "t", Offset: offset}); got != slices.Contains(c.done, offset) {
				t.Errorf("%s: IsSettledByEarlierOwner(%d) is %v", name, offset, got)
			}
		}
	}
}

func TestLongListEndsBeforeTheFirstRecordThatItOmits(t *testing.T) {
	long := remainder{end: 1 << 40}
	for i := range int64(maxPending) {
		long.pending = append(long.pending, i*1000)
	}
	text := long.encode("id")
	got, ok := decodeRemainder(client.OffsetAndMetadata{Metadata: text}, "id")
	if !ok || len(text) > 4096 || got.end != long.pending[len(got.pending)] {
		t.Errorf("%d bytes decode to %d records before %d", len(text), len(got.pending), got.end)
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add(int64(1), "1,2,2")
	f.Add(int64(0), "0,9223372036854775807,1")
	f.Fuzz(func(t *testing.T, offset int64, list string) {
		got, ok := decodeRemainder(client.OffsetAndMetadata{Offset: offset, Metadata: metadataPrefix + "id " + list}, "id")
		if ok && (got.pending[0] != offset || !slices.IsSorted(got.pending) || got.end <= got.pending[len(got.pending)-1]) {
			t.Errorf("%q decodes to %+v", list, got)
		}
	})
}
