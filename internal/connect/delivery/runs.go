package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/connect"
)

const (
	// runLengthThatStopsSkips is the number of refusals in a row from which earlier writes no longer show that a
	// target works. While a topic has such a run, isBad is false for its records that need a later write, even if they
	// have had one. Suppose that a table lacks the partition for a new day. Around midnight some rows are written
	// between the refused ones, and then none. Those refused ones must wait like the rest.
	runLengthThatStopsSkips = 3
	// defaultProbeAfter is the length above which a run is long, unless the limit is above zero.
	defaultProbeAfter = 100
	// probesAtOnce is how many later records a long run tries in one round.
	probesAtOnce = 16
	// The gap between two rounds doubles from firstProbeGap, because the next poll may bring records that end the run.
	// It stops growing at the back-off of the run's retries, or at steadyProbeGap if that is longer.
	firstProbeGap  = 50 * time.Millisecond
	steadyProbeGap = time.Second
)

// run describes the pending records of a topic that were refused since its last write. It is long if there are
// more of them than longestShortRun.
type run struct {
	// length counts distinct records. A further refusal of a record adds nothing, and neither does a refused probe.
	length int
	// addedRecords and addedBytes count the records that have become pending behind the run, without an attempt,
	// while it was long. They never decrease.
	addedRecords, addedBytes int
	// addedAtLastRound is the value of addedRecords at the last round of probes. noneAddedSince is the time of the
	// first round that saw this value, so no round since then has found a new record to probe.
	addedAtLastRound int
	noneAddedSince   time.Time
	// nextProbe is the time of the next round, and probeGap the wait from the last round until then.
	nextProbe time.Time
	probeGap  time.Duration
	// probingFailed is set if the last round of probes has not ended the run, and the rounds have found no new record
	// behind it for steadyProbeGap. A new record clears it.
	probingFailed bool
}

func (q *Queue) runLength(topic string) int {
	if r := q.runs[topic]; r != nil {
		return r.length
	}
	return 0
}

// longestShortRun returns the length above which a run is long.
func (q *Queue) longestShortRun() int {
	if q.Limit.Count > 0 {
		return q.Limit.Count
	}
	return cmp.Or(q.probeAfter, defaultProbeAfter)
}

func (q *Queue) hasLongRun(topic string) bool { return q.runLength(topic) > q.longestShortRun() }

// longRuns returns the topics, sorted, whose runs are long.
func (q *Queue) longRuns() (topics []string) {
	for topic := range q.runs {
		if q.hasLongRun(topic) {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// joinRun adds a record that has just been refused to the run of its topic. A record that has had a later write joins
// no further run.
func (q *Queue) joinRun(e *entry) {
	countsInRun := q.Limit.Count != 0 || e.looksLikeOutage()
	if e.inRun || e.laterWriteSucceeded || !countsInRun {
		return
	}
	if q.runs[e.record.Topic] == nil {
		q.runs[e.record.Topic] = &run{}
	}
	q.runs[e.record.Topic].length++
	e.inRun = true
}

func (q *Queue) leaveRun(e *entry) {
	if !e.inRun {
		return
	}
	e.inRun = false
	r := q.runs[e.record.Topic]
	r.length--
	if r.length == 0 {
		delete(q.runs, e.record.Topic)
	}
}

func (q *Queue) countBehindRun(e *entry) {
	if q.hasLongRun(e.record.Topic) {
		r := q.runs[e.record.Topic]
		r.addedRecords++
		r.addedBytes += e.size
		r.probingFailed = false
		q.hasUntriedBehindRun[e.record.Topic] = true
	}
}

// noteWritten takes a write as evidence that the target works for the topics of its records.
func (q *Queue) noteWritten(records []connect.Record) {
	if len(q.runs) == 0 && len(q.hasUntriedBehindRun) == 0 && len(q.unconfirmed) == 0 {
		return
	}
	for i := range records {
		topic := records[i].Topic
		delete(q.unconfirmed, topic)
		if q.runs[topic] != nil {
			q.endRun(topic)
		}
		if q.hasUntriedBehindRun[topic] {
			q.markUntriedOvertaken(topic)
		}
	}
	q.otherTopicWritten = len(q.longRuns()) > 0
}

// endRun notes a later write for all records of a topic's run.
//
// Suppose that the target was broken for longer than the retries, and has just been repaired. The records of the run
// have had their required retries, and would be bad at their next refusal, though they have had no time with a working
// target. So their retries start again, if they needed this write or the run was long.
func (q *Queue) endRun(topic string) {
	wasLong := q.hasLongRun(topic)
	for _, e := range q.pending.entries {
		if !e.inRun || e.record.Topic != topic {
			continue
		}
		q.leaveRun(e)
		e.laterWriteSucceeded = true
		if wasLong || q.needsLaterWrite(e, e.refusal) {
			e.restartRetries(q.Now())
		}
	}
}

// markUntriedOvertaken notes a successful write for a topic whose records have waited behind a long run, and starts
// the retries of the untried ones again.
//
// Suppose that thousands of bad records are followed by a few good ones. Probes write the good ones while most of the
// bad ones are still untried. If a write counted only for records that were refused before it, no good record would be
// left to be the later write for the rest.
func (q *Queue) markUntriedOvertaken(topic string) {
	delete(q.hasUntriedBehindRun, topic)
	for _, e := range q.pending.entries {
		if e.refusal == nil && !e.overtakenWhileUntried && e.record.Topic == topic {
			e.overtakenWhileUntried = true
			e.restartRetries(q.Now())
		}
	}
}

// longRunsToPause returns the topics with a long run of which more records would be of no use: probes are not allowed,
// or the records behind the run already take half of the queue's capacity.
func (q *Queue) longRunsToPause() []string {
	return slices.DeleteFunc(q.longRuns(), func(topic string) bool {
		r := q.runs[topic]
		return q.mayProbe() && r.addedRecords < maxPending/2 && r.addedBytes < maxPendingBytes/2
	})
}

// originsOf returns the Kafka topics of the pending records that have one of these topics after their transforms.
func (q *Queue) originsOf(topics []string) (origins []string) {
	if len(topics) == 0 {
		return nil
	}
	for _, e := range q.pending.entries {
		origin := e.record.Origin.Topic
		if !e.settled && slices.Contains(topics, e.record.Topic) && !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return origins
}

// mayProbe is false if the limit says after how many refusals in a row the task stops.
func (q *Queue) mayProbe() bool { return q.Limit.Count <= 0 }

// firstOfRun returns the oldest record of a topic's run, which must exist.
func (q *Queue) firstOfRun(topic string) *entry {
	return q.pending.entries[slices.IndexFunc(q.pending.entries, func(e *entry) bool { return e.inRun && e.record.Topic == topic })]
}

// probeRuns makes the rounds of probes that are due (invariant 7).
func (q *Queue) probeRuns(ctx context.Context) error {
	if !q.mayProbe() {
		return nil
	}
	for _, topic := range q.longRuns() {
		r := q.runs[topic]
		if q.Now().Before(r.nextProbe) {
			continue
		}
		first := q.firstOfRun(topic)
		longestGap := max(steadyProbeGap, backoff(first.refusal, first.retries+1))
		if err := q.probe(ctx, topic); err != nil {
			return err
		}
		if r.noneAddedSince.IsZero() || r.addedRecords != r.addedAtLastRound {
			r.addedAtLastRound = r.addedRecords
			r.noneAddedSince = q.Now()
		}
		r.probingFailed = q.Now().Sub(r.noneAddedSince) >= steadyProbeGap
		r.probeGap = min(max(2*r.probeGap, firstProbeGap), longestGap)
		r.nextProbe = q.Now().Add(r.probeGap)
		if err := q.checkRun(topic); err != nil {
			return err
		}
	}
	return nil
}

// probe tries some of the records behind a long run, from the newest back in even steps, until a write ends the run or
// the turn is over. A probe only tests the target, so its refusal is discarded, even a certain one. The record stays
// untried, and a pass tries it once the run is not long any more.
func (q *Queue) probe(ctx context.Context, topic string) error {
	candidates := q.probeCandidates(topic)
	step := (len(candidates) + probesAtOnce - 1) / probesAtOnce
	for i := len(candidates) - 1; i >= 0 && !q.turnIsOver(); i -= step {
		e := candidates[i]
		refusal, err := q.write(ctx, e.target, []connect.Record{e.record})
		if err != nil {
			return err
		}
		if refusal != nil {
			e.probed = true
			continue
		}
		q.settleWritten(e)
		if q.runs[topic] != nil { // The write is unconfirmed.
			continue
		}
		q.makeDue(topic)
		return nil
	}
	return nil
}

// probeCandidates returns the untried records of a topic that have had no probe, and share no key with an earlier
// pending record.
func (q *Queue) probeCandidates(topic string) (candidates []*entry) {
	taken := keySet{}
	for _, e := range q.pending.entries {
		if e.settled {
			continue
		}
		awaitsProbe := e.refusal == nil && !e.probed
		if awaitsProbe && e.record.Topic == topic && !taken.hasAny(e.keys) {
			candidates = append(candidates, e)
		}
		taken.add(e.keys)
	}
	return candidates
}

// checkRun fails the task if a long run can neither end nor be skipped (invariant 7).
//
// Suppose that a table lacks a column. No record is written, so none becomes bad, and the task would retry for ever
// while it appears to run. The oldest record of the run decides. The task fails if that record has had its required
// retries, needs a later write and has a refusal that does not look like an outage, and if probes are not allowed or
// have failed.
func (q *Queue) checkRun(topic string) error {
	if !q.hasLongRun(topic) {
		return nil
	}
	e := q.firstOfRun(topic)
	keepWaiting := e.looksLikeOutage() || !e.hasHadRequiredRetries() || !q.needsLaterWrite(e, e.refusal)
	stillProbing := q.mayProbe() && !q.runs[topic].probingFailed
	if keepWaiting || stillProbing {
		return nil
	}
	// The topics that are still being written may have what the refused records lack, such as their parent rows.
	if q.otherTopicWritten && e.allowsRetry() {
		q.otherTopicWritten = false
		e.restartRetries(q.Now())
		return nil
	}
	return connect.Fatal(fmt.Errorf("%d records in a row were refused, from %v, so the target or the configuration may be at fault; "+
		"a restart delivers them again, and %s=0 would skip them: %w", q.runLength(topic), e, q.Limit.Key, e.refusal.Cause))
}
