package delivery

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

func TestNoOffsetPassesTheLowestUnconfirmedWrite(t *testing.T) {
	r := newRig(t, func(string) error { return connect.ErrUnconfirmed })
	records := r.records("a=1 b=1 c=1 d=1")
	r.must(r.putOnce([]connect.Record{records[2], records[1], records[3]}))
	r.wantOffset(1)
}

func TestASuccessorThatHasReadNothingCommitsWhatItInherited(t *testing.T) {
	r := newRig(t, refuseBad)
	inherited := client.OffsetAndMetadata{Offset: 17, Metadata: metadataPrefix + "id 17,3,5"}
	r.Inherit(partition, inherited, "id")
	r.read = inherited.Offset
	if got := r.committable(); got != inherited {
		t.Errorf("it commits %+v", got)
	}
}

func TestAFailedPutHasComeUpToItsFirstUnfinishedRecord(t *testing.T) {
	r := newRig(t, refuseBad)
	records := r.records("a=1 filtered=1 b=1 c=1")
	other := r.records("d=1")[0]
	other.Origin.Partition = 1
	err := r.Put(t.Context(), func() error {
		return errors.Join(r.Deliver(t.Context(), &r.target, []connect.Record{records[0], records[3]}), errLost)
	})
	if got := r.Progress([]connect.Record{records[0], other, records[2], records[3]}); !errors.Is(err, errLost) || len(got) != 1 || got[partition].Offset != 2 {
		t.Errorf("the progress is %v after %v", got, err)
	}
}

func TestIgnoredRecordsAreFinishedWithoutAWrite(t *testing.T) {
	r := newRig(t, refuseBad)
	r.target.Ignores = func(record *connect.Record) bool { return refuseBad(record.Value.Text()) != nil }
	r.deliver(1, "a=1 b=bad c=1")
	r.want("attempts", r.attempts, "a=1,c=1")
	r.wantOffset(3)
}

func TestWhetherACertainRefusalIsSkippedOrFailsTheTask(t *testing.T) {
	errReport := errors.New("the report has failed")
	for name, c := range map[string]struct {
		tolerant  bool
		tolerance connect.Tolerance
		cause     error
		report    error
		want      error
	}{
		"the target tolerates it":      {tolerance: connect.TolerateAll, cause: errRefused},
		"its cause is like an outage":  {tolerant: true, cause: connect.Retry(errRefused)},
		"nobody tolerates it":          {cause: errRefused, want: errRefused},
		"only the worker tolerates it": {tolerant: true, tolerance: connect.TolerateNone, cause: errRefused, want: errRefused},
		"its cause is fatal":           {tolerant: true, cause: connect.Fatal(errRefused), want: errRefused},
		"it cannot be reported":        {cause: errRefused, report: connect.Fatal(errReport), want: errReport},
	} {
		r := newRig(t, func(string) error { return c.cause })
		r.Tolerant = c.tolerant
		r.template.Certain = true
		r.target.Tolerance = c.tolerance
		r.target.Report = func(context.Context, *connect.Record, error) error { return c.report }
		err := r.putOnce(r.records("a=1"))
		if !errors.Is(err, c.want) || connect.IsRetry(err) || (len(r.skipped) == 1) != (c.want == nil) {
			t.Errorf("%s: %q are skipped, and the error is %v", name, r.skipped, err)
		}
	}
}

func TestEachRecordAtWhichATaskStopsHasItsOwnRetries(t *testing.T) {
	r := newRig(t, refuseAll)
	r.Tolerant = false
	for _, text := range []string{"a=1", "b=1"} {
		if err := r.run(2, r.records(text)); !connect.IsRetry(err) {
			t.Fatalf("after two attempts of %s, the error is %v", text, err)
		}
	}
}

func TestARecordWithoutRetriesIsSkippedOnceAfterALaterWrite(t *testing.T) {
	for name, later := range map[string]string{"of another key": "b=1", "of its key": "a=1"} {
		r := newRig(t, refuseBad)
		r.template.Retries = 0
		r.deliver(5, "a=bad")
		r.want("skipped without a later write", r.skipped, "")
		r.deliver(2, later)
		r.want("attempts with a write "+name, r.attempts, "a=bad "+later)
		r.want("skipped after a write "+name, r.skipped, "a=bad")
		r.wantOffset(2)
	}
}

func TestARecordIsNotSkippedWhileItsReportFails(t *testing.T) {
	for name, template := range map[string]connect.Refusal{"without retries": {}, "reported early": {Retries: 1, ReportEarly: true}} {
		r := newRig(t, refuseBad)
		r.template = template
		r.target.Report = func(context.Context, *connect.Record, error) error { return errLost }
		r.deliver(1, "a=bad")
		var later []connect.Record
		if !template.ReportEarly {
			later = r.records("b=1")
		}
		if err := r.putOnce(later); !errors.Is(err, errLost) {
			t.Errorf("%s: the error is %v", name, err)
		}
		r.wantOffset(0)
	}
}

func TestARecordWithRetriesIsSkippedOnlyWhenOneFails(t *testing.T) {
	r := newRig(t, refuseBad)
	e := r.hold("t", "a=late", refusalWith(1))
	e.retries = 1
	e.laterWriteSucceeded = true
	e.due = r.now.Add(time.Second)
	r.deliver(2, "b=1")
	r.want("written", r.written, "b=1 a=late")
}

func TestAFailedWriteOfWaitingRecordsEndsThePass(t *testing.T) {
	r := newRig(t, func(string) error { return errLost })
	r.hold("t", "a=1", nil)
	r.hold("t", "b=1", nil)
	r.retries.untriedBatchSize = 2
	if err := r.putOnce(nil); !errors.Is(err, errLost) {
		t.Errorf("the error is %v", err)
	}
	r.want("attempts", r.attempts, "a=1,b=1")
}

func TestTheRecordsOfARunAreRetriedAtOnceWhenOneOfThemIsWritten(t *testing.T) {
	r := newRig(t, refuseBad)
	r.holdRun("t", 1, refusalWith(2))
	r.hold("t", "a=1", refusalWith(2)).due = r.now.Add(time.Hour)
	r.hold("other", "b=1", refusalWith(2)).due = r.now.Add(time.Hour)
	r.must(r.putOnce(nil))
	r.want("written", r.written, "run0=1 a=1")
}

func TestEachTurnMakesAnAttemptHoweverLateItBegins(t *testing.T) {
	r := newRig(t, refuseBad)
	r.must(r.Put(t.Context(), func() error {
		r.now = r.now.Add(turnLength)
		return r.Deliver(t.Context(), &r.target, r.records("a=1"))
	}))
}

func TestEachBatchHasItsOwnRetriesInPlaceUnlessItsTopicHasARun(t *testing.T) {
	outage := connect.Retry(errRefused)
	var failure error
	r := newRig(t, func(string) error { return failure })
	for _, texts := range []string{"a=1 b=1", "c=1 d=1"} {
		records := r.records(texts)
		failure = outage
		if err := r.run(2, records); !connect.IsRetry(err) || r.Pending() > 0 {
			t.Fatalf("%s: %d records are pending, and the error is %v", texts, r.Pending(), err)
		}
		failure = nil
		r.must(r.putOnce(records))
	}
	r.holdRun("t", 1, refusalWith(0))
	failure = outage
	r.must(r.putOnce(r.records("e=1 f=1")))
}

func TestWithALimitOfZeroOnlyLikelyOutagesFormARun(t *testing.T) {
	for cause, want := range map[error]int{errRefused: 0, errLost: 1} {
		r := newRig(t, refuseAll)
		r.Limit.Count = 0
		r.joinRun(r.hold("t", "a=1", &connect.Refusal{Cause: cause}))
		if got := r.runLength("t"); got != want {
			t.Errorf("%v: the run has %d records", cause, got)
		}
	}
}

// The second record waits for the first because of its key in Kafka, and the third shares its key in the target.
func TestARecordWithoutRetriesIsNotOvertakenWhileItWaitsForAnother(t *testing.T) {
	r := newRig(t, refuseBad)
	r.target.Key = func(record *connect.Record) string { return targetKey(record.Value.Text()) }
	r.hold("t", "a=x:1", refusalWith(1)).due = r.now.Add(time.Second)
	r.hold("t", "a=y:2", refusalWith(0))
	r.hold("t", "b=y:3", nil)
	r.must(r.putOnce(nil))
	r.want("attempts", r.attempts, "")
}

func TestTheRefusalOfANamedRecordDoesNotApplyToTheRecordsAfterIt(t *testing.T) {
	records := newRig(t, refuseBad).records("a=bad b=1")
	var s search
	s.split(records, &connect.Refusal{Record: &records[0], Certain: true})
	if s.knownRefusal(records) != nil || s.knownRefusal(records[:1]) == nil {
		t.Error("the refusal is not known for exactly the named record")
	}
}

// retryCounter is a host that notes for each failed retry whether the record is stalled.
type retryCounter struct {
	*rig
	stalled []bool
}

func (c *retryCounter) CountRetry(_ *connect.Record, _ error, stalled bool) {
	c.stalled = append(c.stalled, stalled)
}

func TestARetryIsStalledWhileItsRecordNeedsALaterWrite(t *testing.T) {
	for isByContent, want := range map[bool][]bool{false: {true, false}, true: {false, false}} {
		r := newContentRig(t, true)
		r.template = connect.Refusal{Retries: 5, ByContent: isByContent}
		host := &retryCounter{rig: r}
		r.Host = host
		r.deliver(1, "a=bad")
		r.deliver(2, "b=1")
		if !slices.Equal(host.stalled, want) {
			t.Errorf("by content: %t: the retries are stalled: %v", isByContent, host.stalled)
		}
	}
}
