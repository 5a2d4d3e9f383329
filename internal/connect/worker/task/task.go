package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/chans"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/retry"
	connectsecret "barnabas/internal/connect/secrets"
	"barnabas/internal/connect/worker/plugins"
)

// The states that a task reports.
const (
	Running    = "RUNNING"
	Paused     = "PAUSED"
	Failed     = "FAILED"
	Restarting = "RESTARTING"
)

const (
	firstBackoff = 250 * time.Millisecond
	maxBackoff   = 30 * time.Second
	// healthyAfter is how long an attempt has to run for the back-off to start again.
	healthyAfter = 10 * time.Second
	// maxTrace bounds the text of a status.
	maxTrace = 8 << 10
	// RetryingPrefix begins the trace while a call is being repeated.
	RetryingPrefix = "retrying: "
)

// Status is the state of a task, with the cause if something is wrong. Delivery is the text of a
// connect.Delivery, or empty until the task knows it.
type Status struct{ State, Trace, Delivery string }

// Spec describes a task to start.
type Spec struct {
	Connector string
	ID, Count int
	// Config is the connector's configuration overlaid with the task's, with references to
	// config providers as they were written.
	Config map[string]string
	Paused bool
	// Report receives each change of the status. It must not block.
	Report func(Status)
	// UsesTopic is called at most once a second for each topic in use. It must not block.
	UsesTopic func(topic string)
	// Fence returns when the producers of earlier generations of tasks are fenced, and Current
	// fails if a later generation exists. Only exactly-once sources call them; they may be nil.
	Fence, Current func(context.Context) error
	// Lease returns a function that holds while the worker's present session lasts. It may be nil.
	Lease func() (held func() bool)
	// Probe is nil outside tests.
	Probe Probe
}

// Task is a running source or sink task.
type Task struct {
	runner  *Runner
	spec    Spec
	log     *slog.Logger
	metrics metrics
	watch   watch
	losses  losses

	// stopping ends at Stop. abandoned ends when the time for an orderly stop is over.
	stopping, abandoned context.Context
	stop, abandon       context.CancelFunc
	done                chan struct{}

	paused  atomic.Bool
	toggled chan struct{} // holds a token after SetPaused

	// What the task's goroutine has learned from transactions that timed out.
	timeouts         int
	longTransactions bool
	// refusedTransactions says why it has given up optional transactions, if so.
	refusedTransactions string
	// hasWritten is set by the task's goroutine once a sink has written a record.
	hasWritten bool
	// positions has the last offsets of a sink's group that the task's goroutine has seen, in any attempt.
	positions map[client.TopicPartition]position
	// generations has those of a sink's topics that the task's goroutine has found stored, by topic id.
	generations map[string]int64

	watcher sync.WaitGroup

	warnedMu sync.Mutex
	warned   map[string]bool // guarded by warnedMu

	// reporting orders the calls of Spec.Report, and guards the fields below.
	reporting    sync.Mutex
	status       Status // as the task's goroutine has reported it
	notice       notice
	stall        string // why the task makes no progress, if so
	targetError  string // the class of the last error of a stalled sink's target, if any
	wait         string // what it has been waiting for, if anything
	lossText     string // the counts of skipped, dropped and altered records, if any
	delivery     string
	published    Status
	runningSince time.Time // in the current attempt
}

// Start starts a task and returns at once. The caller must stop it, also after it has failed.
func (r *Runner) Start(spec Spec) *Task {
	t := &Task{runner: r, spec: spec, log: r.Log.With("connector", spec.Connector, "task", spec.ID),
		done: make(chan struct{}), toggled: make(chan struct{}, 1)}
	t.abandoned, t.abandon = context.WithCancel(context.Background())
	t.stopping, t.stop = context.WithCancel(t.abandoned)
	t.paused.Store(spec.Paused)
	t.watch.now = r.Now
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks[t] = struct{}{}
	go t.run()
	t.watcher.Go(t.watchProgress)
	return t
}

// SetPaused pauses or resumes the task. It takes effect between two calls of the connector.
func (t *Task) SetPaused(paused bool) {
	t.paused.Store(paused)
	chans.Wake(t.toggled)
}

// Stop lets the task commit and close for task.shutdown.graceful.timeout.ms, and then cancels
// what it is waiting for. A task that ignores that too is left behind, unable to commit.
func (t *Task) Stop() {
	t.stop()
	t.watcher.Wait()
	timer := time.AfterFunc(t.runner.stopWait, t.abandon)
	defer timer.Stop()
	defer t.abandon()
	select {
	case <-t.done:
	case <-time.After(t.runner.stopWait + time.Second):
		t.log.Error("the task did not stop within task.shutdown.graceful.timeout.ms")
	}
	t.runner.mu.Lock()
	defer t.runner.mu.Unlock()
	delete(t.runner.tasks, t)
}

func (t *Task) run() {
	defer close(t.done)
	var pause backoff
	for first := true; ; first = false {
		t.watch.enter("the task to start")
		err := t.attempt(first)
		missing, isRefusal := errors.AsType[*refusal](err)
		switch {
		case t.stopping.Err() != nil:
			if err != nil && !errors.Is(err, context.Canceled) {
				t.log.Warn("the task did not stop cleanly; it will continue from its committed offsets", "error", t.loggable(err))
			}
			return
		case isRefusal:
			if !t.awaitGrant(missing, err) {
				return
			}
			continue
		case connect.IsFatal(err):
			t.log.Error("the task has failed and needs a restart", "error", t.loggable(err))
			t.report(Failed, err.Error())
			return
		}
		t.reporting.Lock()
		if !t.runningSince.IsZero() && time.Since(t.runningSince) > healthyAfter {
			pause = backoff{}
		}
		t.runningSince = time.Time{}
		t.reporting.Unlock()
		wait := pause.next(maxBackoff)
		t.metrics.restarts.Add(1)
		t.log.Warn("the task will restart", "after", wait.Round(time.Millisecond), "error", t.loggable(err))
		if connectsecret.QuotesRecord(err) {
			t.watch.noteTargetClass(err)
		}
		t.watch.fail(restarted, fmt.Sprint(err))
		t.watch.enter("the restart")
		t.report(Restarting, fmt.Sprint(err))
		if !retry.Sleep(t.stopping, wait) || !t.awaitResume() {
			return
		}
	}
}

// attempt runs the task until it is stopped or something fails.
func (t *Task) attempt(first bool) (err error) {
	c, err := t.runner.usable(t.spec.Config)
	if err != nil {
		return err
	}
	defer func() { err = c.secrets.hideIn(errors.Join(err, c.Close())) }()
	defer recovered(&err)
	if first && t.spec.ID == 0 {
		t.runner.warn(t.log, c.Report.Warnings)
	}
	a := &attempt{owner: t, connector: c, topics: map[string]*topic{}}
	a.shareLog()
	defer a.SetNotice("")
	if err := a.checkOwner(); err != nil {
		return err
	}
	if c.Report.Kind == plugins.Source {
		return a.blameRevocation(runSource(a, first))
	}
	return a.blameRevocation(runSink(a, first))
}

// awaitResume waits while the task is paused, and returns false if it is stopping.
func (t *Task) awaitResume() bool {
	for t.paused.Load() && t.stopping.Err() == nil {
		t.report(Paused, "")
		select {
		case <-t.toggled:
		case <-t.stopping.Done():
		}
	}
	return t.stopping.Err() == nil
}

func (t *Task) report(state, trace string) {
	t.reporting.Lock()
	defer t.reporting.Unlock()
	t.status = Status{State: state, Trace: trace}
	if state == Running && t.runningSince.IsZero() {
		t.runningSince = time.Now()
	}
	if state == Paused || state == Failed {
		t.watch.reset()
		t.stall = ""
		t.wait = ""
		t.lossText = t.losses.text(t.runner.Now())
	}
	t.publishLocked()
}

// publishLocked reports the status, with the stall before its trace, if that is a change.
func (t *Task) publishLocked() {
	status := t.status
	status.Delivery = t.delivery
	if t.wait != "" && t.stall == "" && status.Trace == "" && status.State != Paused {
		status.State = cmp.Or(status.State, Restarting) // the source is still opening
		status.Trace = RetryingPrefix + t.wait
	}
	if text := t.notice.shown(); text != "" && status.State != Paused {
		status.State = cmp.Or(status.State, Restarting) // the source is still opening
		status.Trace = strings.TrimSpace(status.Trace + "\n" + text)
	}
	if t.stall != "" {
		trace := StalledPrefix + t.stall
		if !strings.Contains(trace, strings.TrimPrefix(status.Trace, RetryingPrefix)) {
			trace += "\n" + status.Trace
		}
		status.Trace = trace
	}
	status.Trace = phrase.Shorten(status.Trace, maxTrace)
	if t.lossText != "" {
		status.Trace = strings.TrimSpace(status.Trace + "\n" + t.lossText)
	}
	if status == t.published || status.State == "" {
		return
	}
	t.published = status
	if t.spec.Report != nil {
		t.spec.Report(status)
	}
}

// backoff yields pauses that double, each up to a fifth shorter.
type backoff struct{ delays retry.Backoff }

func (b *backoff) next(limit time.Duration) time.Duration {
	pause := b.delays.Next(firstBackoff, max(limit, time.Millisecond))
	return pause - rand.N(pause/5+1)
}
