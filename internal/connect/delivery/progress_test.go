package delivery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
)

// period is the time of all retries in these tests, as with the defaults of the JDBC sink.
const (
	retryWait = 3 * time.Second
	period    = 10 * retryWait
)

// newContentRig refuses by content.
func newContentRig(t *testing.T, hasDeadLetters bool) *rig {
	r := newRig(t, refuseBad)
	r.reopen(Config{Tolerant: true, HasDeadLetters: hasDeadLetters, Limit: DefaultLimit})
	r.template = connect.Refusal{ByContent: true, Retries: 10, Backoff: func(int) time.Duration { return retryWait }}
	return r
}

// numbered returns n records. The format gets the numbers from 0.
func numbered(n int, format string) string {
	var texts strings.Builder
	for i := range n {
		fmt.Fprintf(&texts, format+" ", i)
	}
	return texts.String()
}

// work passes records to Put in polls of 500, and waits only when the worker would. It returns how long it took until
// all were settled, or the limit, and the error that has ended the task.
func (r *rig) work(limit time.Duration, texts string) (time.Duration, error) {
	began := r.now
	records := r.records(texts)
	for r.now.Sub(began) < limit && (len(records) > 0 || r.Pending() > 0) {
		poll := records[:min(len(records), 500)]
		if len(r.TopicsToPause()) > 0 && r.finished.kept == nil {
			poll = nil
		}
		attempts := len(r.attempts)
		err := r.putOnce(poll)
		if err == nil {
			records = records[len(poll):]
		} else if !connect.IsRetry(err) {
			return r.now.Sub(began), err
		}
		if isIdle := len(r.attempts) == attempts && (len(poll) == 0 || err != nil); isIdle {
			r.now = r.now.Add(retryWait / 6)
		}
	}
	return r.now.Sub(began), nil
}

func (r *rig) mustSettle(limit time.Duration, texts string) {
	r.Helper()
	took, err := r.work(limit, texts)
	if err != nil || took >= limit {
		r.Fatalf("after %v and %d attempts, %d records are written and %d skipped; the error is %v", took, len(r.attempts), len(r.written), len(r.skipped), err)
	}
	r.wantOffset(r.next)
}

func (r *rig) wantCounts(written, skipped int) {
	r.Helper()
	if len(r.written) != written || len(r.skipped) != skipped {
		r.Fatalf("%d records are written and %d skipped, want %d and %d", len(r.written), len(r.skipped), written, skipped)
	}
}

func (r *rig) attemptsOf(text string) (n int) {
	for _, attempt := range r.attempts {
		if attempt == text {
			n++
		}
	}
	return n
}

func TestSearchContinuesAfterEachTurn(t *testing.T) {
	for _, isNamed := range []bool{false, true} {
		r := newRig(t, refuseBad)
		r.latency = turnLength
		r.template.Certain = true
		records := r.records(numbered(300, "a%d=x") + "b=bad " + numbered(199, "c%d=x"))
		if isNamed {
			r.template.Record = &records[300]
		}
		if err := r.run(2*9+1, records); err != nil {
			t.Fatalf("after %d attempts the error is %v", len(r.attempts), err)
		}
		r.wantCounts(499, 1)
	}
}

func TestRefusalByContentNeedsNoLaterWriteWithADeadLetterQueue(t *testing.T) {
	r := newContentRig(t, true)
	r.deliver(int(period/time.Second), "a=1 b=bad")
	r.want("dead letters", r.letters, "")
	r.wantOffset(1)
	r.deliver(1, "")
	r.want("dead letters", r.letters, "b=bad")
	r.wantOffset(2)
}

func TestLastRecordWaitsWithoutADeadLetterQueueOrForAnotherCause(t *testing.T) {
	for _, hasDeadLetters := range []bool{false, true} {
		r := newContentRig(t, hasDeadLetters)
		r.template.ByContent = !hasDeadLetters
		r.deliver(300, "a=1 b=bad")
		r.want("skipped", r.skipped, "")
	}
}

func TestRecordsOfABadKeyGetOneAttemptEach(t *testing.T) {
	for _, hasDeadLetters := range []bool{false, true} {
		r := newContentRig(t, hasDeadLetters)
		r.latency = time.Millisecond
		var texts strings.Builder
		for i := range 12_000 { // more than the queue holds
			fmt.Fprintf(&texts, "a=bad%d b=%d ", i, i)
		}
		r.mustSettle(period+15_000*r.latency, texts.String())
		r.wantCounts(12_000, 12_000)
		if n := r.attemptsOf("a=bad5000"); n != 1 {
			t.Errorf("a follower had %d attempts", n)
		}
	}
}

func TestKeyThatWorksAgainHasItsRetriesAgain(t *testing.T) {
	r := newContentRig(t, true)
	r.deliver(40, "a=bad1 b=1")
	r.deliver(5, "a=2 a=bad3")
	r.want("written", r.written, "b=1 a=2")
	r.want("skipped", r.skipped, "a=bad1")
}

func TestFollowersOfABadKeyAreNotSkippedInAnOutage(t *testing.T) {
	r := newContentRig(t, true)
	r.template.ByContent = false
	r.deliver(5, "a=bad b=1 a=2 a=3")
	r.refuses = refuseAll
	r.deliver(300, "")
	r.want("skipped", r.skipped, "a=bad")
}

func TestKeyThatAlwaysLooksLikeAnOutageDoesNotBlockTheOthers(t *testing.T) {
	r := newContentRig(t, true)
	r.template.ByContent = false
	r.refuses = func(text string) error {
		if refuseBad(text) != nil {
			return connect.Retry(errRefused)
		}
		return nil
	}
	// The batch is repeated in place for one period, and the first record alone for another.
	r.deliver(int(2*period/time.Second)+5, numbered(300, "a=bad%[1]d b%[1]d=x"))
	for range 4 { // Each later write shows the same for a hundred.
		r.deliver(int(3*retryWait/time.Second), "c=x")
	}
	r.wantCounts(304, 300)
}

func TestLongRunIsSkippedAfterOnePeriod(t *testing.T) {
	for _, c := range []struct {
		byContent, hasDeadLetters bool
		good                      int
	}{
		{byContent: true, hasDeadLetters: true},
		{byContent: true, hasDeadLetters: true, good: 100},
		{byContent: true, good: 100},
		{byContent: true, good: 1},
		{hasDeadLetters: true, good: 100},
	} {
		for _, latency := range []time.Duration{time.Millisecond, 750 * time.Millisecond} {
			t.Run(fmt.Sprint(c, latency), func(t *testing.T) {
				r := newContentRig(t, c.hasDeadLetters)
				r.template.ByContent = c.byContent
				r.latency = latency
				// Halving alone would make 1,000 attempts, and all retries another 5,000.
				r.mustSettle(period+max(2000*latency, 2*retryWait), numbered(500, "%d=bad")+numbered(c.good, "g%d=x"))
				r.wantCounts(c.good, 500)
			})
		}
	}
}

func TestGoodRecordsOfTheNextPollAreLaterWritesForALongRun(t *testing.T) {
	r := newContentRig(t, false)
	r.latency = turnLength / 20
	r.mustSettle(10*period, numbered(250, "a%d=bad")+numbered(50, "b%d=x")+numbered(250, "c%d=bad")+numbered(50, "d%d=x"))
	r.wantCounts(100, 500)
}

func TestGoodRecordsOfTheNextPollWaitForNoRetryOfALongRun(t *testing.T) {
	r := newContentRig(t, true)
	r.mustSettle(period+retryWait/2, numbered(500, "%d=bad")+numbered(100, "g%d=x"))
	r.wantCounts(100, 500)
}

func TestShortRecoveryIsNoLaterWriteForTheRecordsBehindARun(t *testing.T) {
	r := newContentRig(t, true)
	r.template.ByContent = false
	r.refuses = func(text string) error {
		if text == "499=x" {
			return nil
		}
		return connect.Retry(errRefused)
	}
	r.deliver(int(4*period/time.Second), numbered(500, "%d=x"))
	r.want("written", r.written, "499=x")
	r.want("dead letters", r.letters, "")
}

func TestErrorThatMeetsEveryKeyMakesNoDeadLetter(t *testing.T) {
	r := newContentRig(t, true)
	r.template.ByContent = false
	_, err := r.work(2*period, numbered(20_000, "%d=bad"))
	if !connect.IsFatal(err) || !slices.Contains(r.attempts, fmt.Sprintf("%d=bad", r.read-1)) {
		t.Fatalf("after %d attempts the error is %v", len(r.attempts), err)
	}
	r.want("dead letters", r.letters, "")
	r.wantOffset(0)
}

// A sink that repeats a write whose outcome it does not know relies on the same records being in it.
func TestInterruptedSearchDoesNotDivideAnotherBatch(t *testing.T) {
	r := newContentRig(t, true)
	r.latency = turnLength
	if err := r.putOnce(r.records("a=1 b=2 c=3 d=bad")); !errors.Is(err, ErrYield) {
		t.Fatal(err)
	}
	r.attempts = nil
	r.deliver(1, "e=5 f=6 g=7")
	r.want("attempts", r.attempts, "e=5,f=6,g=7")
}

func TestOutageDoesNotUseUpRetries(t *testing.T) {
	r := newContentRig(t, true)
	r.deliver(1, "a=bad")
	r.lost = true
	if err := r.run(100, nil); err != nil && !errors.Is(err, errLost) {
		t.Fatal(err)
	}
	r.lost = false
	r.deliver(10, "")
	r.want("dead letters", r.letters, "")
}

func TestRecordsThatHaveOnlyWaitedAreWrittenTogether(t *testing.T) {
	r := newContentRig(t, true)
	r.deliver(1, "a=bad "+numbered(499, "a=%d"))
	r.refuses = func(string) error { return nil }
	r.attempts = nil
	r.mustSettle(period, "")
	r.want("written", r.written, "a=bad "+numbered(499, "a=%d"))
	if len(r.attempts) > 10 {
		t.Errorf("%d attempts", len(r.attempts))
	}
}

func TestSlowRetriesOfTheFirstRecordsDoNotStarveTheOthers(t *testing.T) {
	r := newContentRig(t, false)
	r.refuses = refuseAll
	r.deliver(1, numbered(20, "%d=bad")+"late=x")
	r.refuses = refuseBad
	r.latency = turnLength
	r.deliver(25, "")
	r.want("written", r.written, "late=x")
}

// The worker reports a topic of which it skips everything. Records that are skipped late, after their retries, are no
// sign of that if others were written meanwhile.
func TestSkippedRecordIsOvertakenOnlyByALaterWrite(t *testing.T) {
	for texts, want := range map[string]string{
		"a=bad1 b=ok a=bad2 c=ok":   "a=bad1 a=bad2",
		"a=bad1 b=ok | c=bad2":      "a=bad1",
		"a=ok b=bad1 c=bad2 b=bad3": "",
	} {
		r := newContentRig(t, true)
		for poll := range strings.SplitSeq(texts, "|") {
			r.deliver(1, poll)
		}
		r.deliver(100, "")
		if len(r.skipped) != strings.Count(texts, "bad") {
			t.Fatalf("%s: skipped %q", texts, r.skipped)
		}
		r.wantInAnyOrder("overtaken in "+texts, r.overtaken, want)
	}
}
