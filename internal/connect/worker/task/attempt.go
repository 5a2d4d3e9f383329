package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/services/access"
	"barnabas/serde"
)

// The stages at which a record can fail, as dead letters name them.
const (
	stageTransform = "TRANSFORMATION"
	stageKey       = "KEY_CONVERTER"
	stageValue     = "VALUE_CONVERTER"
	stageHeader    = "HEADER_CONVERTER"
	stagePoll      = "TASK_POLL"
	stagePut       = "TASK_PUT"
	stageProduce   = "KAFKA_PRODUCE"
)

// maxTopics bounds the topics that an attempt remembers. It forgets all when it has more.
const maxTopics = 10_000

// attempt is one run of a task. It implements connect.Task.
type attempt struct {
	sealed
	owner *Task
	connector
	site        serde.Site
	before      connect.Record // the input of a transform that may be repeated
	checks      []resultCheck  // of the transforms that have been applied to the current record
	topics      map[string]*topic
	lastTopic   *topic
	now         time.Time    // as of the last poll or mark
	deadLetters *deadLetters // nil if there is no queue
	// checkedBy are the rules by which the owner last had its standing rights.
	checkedBy *access.Rules
	// waitsOutOutages is set for a source that pays for each restart; see restartAverse.
	waitsOutOutages bool
	// deliveryKnown and isExactlyOnce are set by SetDelivery.
	deliveryKnown, isExactlyOnce bool
}

// sealed supplies the unexported methods of the SDK's interfaces, which are never called.
type sealed struct {
	sealedTask
	sealedBatch
}

type (
	sealedTask  struct{ connect.Task }
	sealedBatch struct{ connect.Batch }
)

// topic is a topic that the attempt has written to or read from.
type topic struct {
	name     string
	reported time.Time
	exists   bool
	// writableBy are the rules by which the owner last had Write on it.
	writableBy *access.Rules
}

// topicNamed returns the state of a topic. The name may lie in a buffer that is reused.
func (a *attempt) topicNamed(name string) *topic {
	t := a.lastTopic
	if t == nil || t.name != name {
		t = a.topics[name]
		if t == nil {
			if len(a.topics) >= maxTopics {
				clear(a.topics)
			}
			t = &topic{name: strings.Clone(name)}
			a.topics[t.name] = t
		}
		a.lastTopic = t
	}
	return t
}

// use is topicNamed, and reports the topic as being in use.
func (a *attempt) use(name string) *topic {
	t := a.topicNamed(name)
	if t.reported != a.now && a.now.Sub(t.reported) >= time.Second && a.owner.spec.UsesTopic != nil {
		t.reported = a.now
		a.owner.spec.UsesTopic(t.name)
	}
	return t
}

func (a *attempt) Connector() string   { return a.Name }
func (a *attempt) ID() (id, count int) { return a.owner.spec.ID, max(a.owner.spec.Count, 1) }

func (a *attempt) Log() *slog.Logger {
	return slog.New(hidingHandler{Handler: a.owner.log.Handler(), secrets: a.secrets, logsRecords: a.owner.logsRecords()})
}

// shareLog gives the task's log to the transforms that write to it.
func (a *attempt) shareLog() {
	for _, step := range a.Steps {
		if logging, ok := step.Instance.(interface{ SetLog(*slog.Logger) }); ok {
			logging.SetLog(a.Log())
		}
	}
}

func (a *attempt) Gauge(name string, value float64) { a.owner.metrics.setGauge(name, value) }

func (a *attempt) clientID(role string) string {
	return fmt.Sprintf("connector-%s-%s-%d", role, a.Name, a.owner.spec.ID)
}

// recordError is the failure of one record.
type recordError struct {
	stage, class string
	cause        error
	// byTarget says that the cause is a sink's refusal in Deliver.
	byTarget bool
	// overtaken says that a record of the same topic was written while the refused one was retried.
	overtaken bool
}

func (e *recordError) Error() string {
	return fmt.Sprintf("%s failed in %s: %v", e.stage, e.class, e.cause)
}

func (e *recordError) Unwrap() error { return e.cause }

// repeat calls again while a transform or converter returns an error of connect.Retry, for
// errors.retry.timeout. It returns nil or a *recordError.
func (a *attempt) repeat(stage, class string, err error, again func() error) error {
	var pause backoff
	limits := &a.Errors
	begun := time.Now()
	defer a.owner.watch.endRetries()
	for (connect.IsRetry(err) && (limits.RetryTimeout < 0 || time.Since(begun) < limits.RetryTimeout)) || (a.waitsOutOutages && isOutage(err)) {
		a.owner.metrics.retries.Add(1)
		a.owner.watch.retryRecord(stage+" failed in "+class, a.loggableCause(err))
		if !retry.Sleep(a.owner.stopping, pause.next(limits.RetryMaxDelay)) {
			return &recordError{stage: stage, class: class, cause: a.owner.stopping.Err()}
		}
		err = again()
	}
	if err != nil {
		return &recordError{stage: stage, class: class, cause: err}
	}
	return nil
}

// isOutage reports whether an error of a transform or converter would restart the task.
func isOutage(err error) bool { return errors.Is(err, serde.ErrUnavailable) && !connect.IsFatal(err) }

// resultChecker is a built-in transform that hides fields. CheckResult gets the record of its last Apply as the
// whole chain has left it, and fails if that shows a value which the transform was to hide.
type resultChecker interface {
	CheckResult(record *connect.Record) error
}

type resultCheck struct {
	resultChecker
	class string
}

// transform applies the chain to a record.
func (a *attempt) transform(ctx context.Context, record *connect.Record) (keep bool, err error) {
	a.checks = a.checks[:0]
	for i := range a.Steps {
		step := &a.Steps[i]
		if step.Predicate != nil && step.Predicate.Test(record) == step.Negate {
			continue
		}
		if a.Errors.RetryTimeout != 0 || a.waitsOutOutages {
			a.before = *record
		}
		keep, err = step.Instance.Apply(ctx, record)
		if err != nil {
			err = a.repeat(stageTransform, step.Class, err, func() (err error) {
				*record = a.before
				keep, err = step.Instance.Apply(ctx, record)
				return err
			})
		}
		if err != nil {
			return false, err
		}
		if !keep {
			a.owner.metrics.filtered.Add(1)
			return false, nil
		}
		if checker, ok := step.Instance.(resultChecker); ok {
			a.checks = append(a.checks, resultCheck{resultChecker: checker, class: step.Class})
		}
	}
	for _, check := range a.checks {
		if err := check.CheckResult(record); err != nil {
			return false, &recordError{stage: stageTransform, class: check.class, cause: err}
		}
	}
	return true, nil
}
