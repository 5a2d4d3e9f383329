package task

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/phrase"
	connectsecret "barnabas/internal/connect/secrets"
	"barnabas/serde"
)

// maxWarnings bounds the messages that a task remembers for WarnOnce. Further ones are not logged.
const maxWarnings = 1000

// tolerate decides what becomes of a record that has failed, and returns nil if it is skipped.
// Origin is nil in a source. A dead letter is only sent here, not yet acknowledged.
func (a *attempt) tolerate(ctx context.Context, topic string, origin *client.Record, err error) error {
	failure, ok := errors.AsType[*recordError](err)
	if !ok || errors.Is(err, serde.ErrUnavailable) || errors.Is(err, context.Canceled) || ctx.Err() != nil {
		return err // not the fault of the record
	}
	if connect.IsFatal(err) {
		return a.failAt(topic, origin, failure, "")
	}
	if !a.tolerant() {
		return a.failAt(topic, origin, failure, a.toleranceAdvice(origin))
	}
	a.countSkipped(topic, origin, failure)
	if a.deadLetters != nil && origin != nil {
		a.deadLetters.send(ctx, origin, failure)
	}
	return nil
}

// toleranceAdvice is empty for a sink that has written no record, because its error may meet all of them.
// Origin is nil in a source.
func (a *attempt) toleranceAdvice(origin *client.Record) string {
	if origin != nil && !a.owner.hasWritten {
		return ""
	}
	return skipAdvice
}

const skipAdvice = " (errors.tolerance=all would skip it)"

func (a *attempt) tolerant() bool { return a.Errors.Tolerance == "all" }

// failAt returns the error with which a bad record fails the task.
func (a *attempt) failAt(topic string, origin *client.Record, failure *recordError, advice string) error {
	a.countFailure(topic, origin, failure)
	which := describeRecord(topic, origin)
	return connect.Fatal(fmt.Errorf("%s: %w%s", which, connectsecret.MayQuoteRecordAt(which, failure), advice))
}

func describeRecord(topic string, origin *client.Record) string {
	switch {
	case origin != nil:
		return fmt.Sprintf("the record at offset %d of %s-%d", origin.Offset, origin.Topic, origin.Partition)
	case topic != "":
		return "a record for the topic " + topic
	}
	return "a record"
}

// countFailure counts a bad record, and logs it under errors.log.enable.
func (a *attempt) countFailure(topic string, origin *client.Record, failure *recordError) {
	a.owner.metrics.failures.Add(1)
	if !a.Errors.Log {
		return
	}
	fields := []any{"stage", failure.stage, "class", failure.class, "error", a.loggableCause(failure.cause)}
	if origin != nil {
		fields = append(fields, "topic", origin.Topic, "partition", origin.Partition, "offset", origin.Offset)
	}
	if a.Errors.LogMessages && origin != nil {
		fields = append(fields, "timestamp", origin.Timestamp.UnixMilli())
	} else if a.Errors.LogMessages {
		fields = append(fields, "topic", topic)
	}
	a.owner.log.Error("a record cannot be processed", fields...)
}

// countSkipped counts a bad record that is skipped.
func (a *attempt) countSkipped(topic string, origin *client.Record, failure *recordError) {
	a.countFailure(topic, origin, failure)
	a.owner.metrics.skipped.Add(1)
	message := a.secrets.hide(failure.cause.Error())
	count := a.owner.losses.add(skipped, describeRecord(topic, origin)+": "+failure.summary(message))
	if count == 1 && !a.Errors.Log && (a.deadLetters == nil || !a.tolerant()) {
		a.owner.log.Warn("skipping a record that cannot be processed; errors.log.enable=true logs later ones too", "topic", topic, "stage", failure.stage,
			"record", describeRecord(topic, origin), "error", a.loggableCause(failure.cause))
	}
	if !failure.byTarget { // The status has no such message, so it is kept only for the log.
		message = a.loggableCause(failure.cause)
	}
	a.noteUndelivered(topic, origin, failure, message)
}

// noteUndelivered notes a skipped or dropped record in the task's progress. Origin is nil in a source, and the message
// has no secrets.
func (a *attempt) noteUndelivered(topic string, origin *client.Record, failure *recordError, message string) {
	cause := phrase.Shorten(failure.summary(message), maxCause)
	if origin != nil {
		cause = fmt.Sprintf("offset %d of %s-%d: %s", origin.Offset, origin.Topic, origin.Partition, cause)
	}
	a.owner.watch.update(func(p *progress, now time.Time) {
		p.active = now
		skipped := single(now, cause)
		if !failure.byTarget {
			skipped.message = phrase.Shorten(message, maxCause)
		}
		if origin != nil {
			p.finish(now)
		}
		switch {
		case origin == nil:
			p.skip(flow{topic: topic, untransformed: failure.stage == stagePoll || failure.stage == stageTransform}, skipped)
		case failure.overtaken: // Its topic is not one of which all records are skipped.
		case failure.stage == stagePut: // take has counted it as read
			p.tally(origin.Topic, 0, skipped)
		default:
			p.tally(origin.Topic, 1, skipped)
		}
	})
}

// summary describes a failure for the task's status. The message is left out unless it is the target's own error,
// because that of a converter, a transform or a connector often quotes the record.
func (e *recordError) summary(message string) string {
	if e.byTarget {
		return message
	}
	return e.stage + " failed in " + e.class
}

// failureOf describes a failure that the connector has reported.
func (a *attempt) failureOf(record *connect.Record, cause error) *recordError {
	stage := stagePoll
	if record.Origin != nil {
		stage = stagePut
	}
	return &recordError{stage: stage, class: a.Report.Class, cause: cause}
}

func orEmpty(record *connect.Record) *connect.Record {
	if record == nil {
		return new(connect.Record)
	}
	return record
}

// Reject implements connect.Reporter.
func (a *attempt) Reject(ctx context.Context, record *connect.Record, cause error) error {
	record = orEmpty(record)
	if err := a.tolerate(ctx, record.Topic, record.Origin, a.failureOf(record, cause)); err != nil {
		return err
	}
	return a.deadLetters.flush(ctx)
}

// Skip implements connect.Reporter.
func (a *attempt) Skip(ctx context.Context, record *connect.Record, cause error) error {
	if a.tolerant() {
		return a.Reject(ctx, record, cause)
	}
	record = orEmpty(record)
	a.countSkipped(record.Topic, record.Origin, a.failureOf(record, cause))
	return nil
}

// gapError is the cause with which a built-in source reports a time for which its system has sent no changes of a table.
// The source cannot tell whether there were any, so that is no count of records.
type gapError interface {
	error
	Gap()
}

func (a *attempt) noteGap(cause error) {
	message := a.secrets.hide(cause.Error())
	a.owner.metrics.gaps.Add(1)
	a.owner.losses.add(gap, message)
	a.owner.log.Warn("changes may be missing", "reason", message)
}

// NoteDropped implements connect.Reporter. It logs each time that the number doubles.
func (a *attempt) NoteDropped(record *connect.Record, cause error) {
	record = orEmpty(record)
	if _, isGap := errors.AsType[gapError](cause); isGap {
		a.noteGap(cause)
		return
	}
	m := &a.owner.metrics
	m.failures.Add(1)
	m.skipped.Add(1)
	m.dropped.Add(1)
	which := describeRecord(record.Topic, record.Origin)
	message := a.secrets.hide(cause.Error())
	if count := a.owner.losses.add(dropped, which+"; the worker's log has the reason"); count&(count-1) == 0 {
		a.owner.log.Warn("the connector has dropped a record", "record", which, "reason", message, "count", count)
	}
	a.noteUndelivered(record.Topic, record.Origin, a.failureOf(record, cause), message)
}

// noteAltered logs a description once, and counts a record if it is not counted yet.
func (a *attempt) noteAltered(description string, counted bool) {
	if a.owner.isFirstWarning(description) {
		a.Log().Warn("a record was altered; later ones of this kind are only counted", "change", description)
	}
	if !counted {
		a.countAltered(description)
	}
}

func (a *attempt) countAltered(description string) {
	a.owner.metrics.altered.Add(1)
	a.owner.losses.add(altered, a.secrets.hide(description))
}

// WarnOnce implements connect.Reporter.
func (a *attempt) WarnOnce(message string, args ...any) {
	if a.owner.isFirstWarning(message) {
		a.Log().Warn(message, args...)
	}
}

func (t *Task) isFirstWarning(message string) bool {
	t.warnedMu.Lock()
	defer t.warnedMu.Unlock()
	if t.warned[message] || len(t.warned) >= maxWarnings {
		return false
	}
	if t.warned == nil {
		t.warned = map[string]bool{}
	}
	t.warned[strings.Clone(message)] = true
	return true
}

// Secrets implements connect.Task.
func (a *attempt) Secrets() (all, provided []string) { return a.secrets, a.provided }
