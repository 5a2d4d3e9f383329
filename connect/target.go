package connect

import (
	"context"
	"errors"
	"time"
)

// Target describes a system to which SinkTask.Deliver writes. Only Write is required. The worker
// calls the functions on the task's goroutine, also between calls of the sink, until Close.
type Target struct {
	// Write stores all of the records durably, or none of them. They are a part of one call of
	// Deliver, in its order. It returns a *Refusal if the records may be at fault, and otherwise an
	// error as Put would.
	Write func(ctx context.Context, records []Record) error
	// Ignores reports whether a record needs no write.
	Ignores func(record *Record) bool
	// Key names what a record changes in the target, such as a table and a primary key, or is empty.
	// Records keep their order if they have the same Key, or the same topic and record key.
	Key func(record *Record) string
	// Ordered makes all records of a partition keep their order, for a target that stores offsets.
	// A refused record then becomes a dead letter before the next one is tried.
	Ordered bool
	// Tolerance says whether bad records are skipped.
	Tolerance Tolerance
	// Report is called for a bad record before it becomes a dead letter or fails the task.
	Report func(ctx context.Context, record *Record, cause error) error
}

// Tolerance is what a Target does with bad records.
type Tolerance int

// The values of Tolerance.
const (
	// TolerateByWorker applies errors.tolerance.
	TolerateByWorker Tolerance = iota
	// TolerateAll skips them, as Reporter.Skip does.
	TolerateAll
	// TolerateNone fails the task, whatever errors.tolerance says.
	TolerateNone
)

// Refusal is the error of a Target.Write whose records may be at fault. The worker halves the
// records until the refused ones are alone.
//
// A refusal that is not Certain may be the target's own fault. The record is bad only if it still
// fails after Retries while later records of its topic are written, unless ByContent is set. Where bad
// records are not skipped, no later one is tried, and the task fails after Retries.
type Refusal struct {
	// Cause is the target's error. If it is marked with Retry, as a likely outage is, the first
	// Retries are made before any later record is tried, and the task waits where it would fail.
	Cause error
	// Record is the refused record, or nil if the target does not name it.
	Record *Record
	// Certain means that no state of the target could explain the refusal, as with a value that its
	// column cannot hold. The record is bad at once.
	Certain bool
	// ByContent means that the target has refused the record for what it contains, as by a foreign key,
	// and would take others. Leave it unset for an error that would meet every record, such as a missing
	// column. With a dead letter queue the record is bad after Retries, whether or not others are written.
	// It first waits until the task has caught up with its other topics, which may have a row that it refers to.
	ByContent bool
	// Retries is how often to write the record again, and Backoff returns the wait after its nth
	// failure, from 1. Without Backoff the wait is a second. A record gets fewer attempts if their time
	// passes while others are retried, and at most one retry if a bad record with its key has just been skipped.
	Retries int
	Backoff func(n int) time.Duration
	// ReportEarly makes the record a dead letter after Retries, even if no later record has been
	// written. The worker goes on trying it until one has.
	ReportEarly bool
}

func (r *Refusal) Error() string { return r.Cause.Error() }
func (r *Refusal) Unwrap() error { return r.Cause }

// ErrUnconfirmed is the result of a Target.Write that has succeeded as it also would in a wrong
// target, such as a delete that has found nothing. The offsets of its records are committed only
// after a later write.
var ErrUnconfirmed = errors.New("the write had no effect")

// RefusalLimiter is implemented by a connector with a key of its own in place of
// errors.max.consecutive.refusals.
type RefusalLimiter interface {
	// RefusalLimit returns the key and its value. A sink's key should have the default -1,
	// with which the number of refusals in a row does not by itself stop the task.
	RefusalLimit() (key string, limit int)
}
