package herder

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

// The back-off after a failed plan, and after a failure to publish one.
const (
	firstPlanBackoff, maxPlanBackoff       = 250 * time.Millisecond, 30 * time.Second
	firstPublishBackoff, maxPublishBackoff = 10 * time.Millisecond, 2 * time.Second
)

// job is one run of a connector or task, with one configuration.
type job struct {
	w       *worker
	id      assign.Job
	version int64
	initial *store.Connector
	updates chan *store.Connector // holds the latest; the loop sends
	done    chan struct{}
	plugin  func() (version string)

	ctx    context.Context
	cancel context.CancelFunc
	// reporting orders reports with the end of ctx, so that none follows stop.
	reporting sync.Mutex
}

func newJob(w *worker, id assign.Job, c *store.Connector) *job {
	j := &job{w: w, id: id, version: versionOf(id, c), initial: c, updates: make(chan *store.Connector, 1), done: make(chan struct{})}
	j.ctx, j.cancel = context.WithCancel(context.Background())
	j.plugin = sync.OnceValue(func() string {
		_, version := w.Runner.Describe(c.Config)
		return version
	})
	return j
}

// offer passes the latest state of the connector to the job.
func (j *job) offer(c *store.Connector) {
	select {
	case <-j.updates:
	default:
	}
	j.updates <- c
}

func (j *job) stop() {
	j.reporting.Lock()
	defer j.reporting.Unlock()
	j.cancel()
}

func (j *job) status(state State, trace string) store.Status {
	v, _ := j.w.watch()
	return store.Status{State: string(state), Trace: trace, WorkerID: j.w.id, Generation: v.generation, Version: j.plugin(), Owner: j.initial.Owner()}
}

func (j *job) report(state State, trace string) { j.reportTask(state, trace, "") }

func (j *job) reportTask(state State, trace, delivery string) {
	status := j.status(state, trace)
	status.Delivery = delivery
	j.reporting.Lock()
	defer j.reporting.Unlock()
	if j.ctx.Err() == nil {
		j.w.statuses.Put(j.id, status)
	}
}

// run returns after stop.
func (j *job) run() {
	switch {
	case j.ctx.Err() != nil:
	case j.id.IsTask():
		j.runTask()
	default:
		j.runConnector()
	}
}

func (j *job) runTask() {
	c := j.initial
	paused := c.Target != store.Started
	// A task that is not current waits for its connector to replace it.
	setPaused := func(paused bool) {
		if paused {
			j.report(Paused, "")
		} else {
			j.report(Unassigned, "")
		}
	}
	if c.Current {
		task := j.w.Runner.Start(j.taskSpec(c))
		defer task.Stop()
		setPaused = task.SetPaused
	} else {
		setPaused(paused)
	}
	for {
		select {
		case <-j.ctx.Done():
			return
		case c = <-j.updates:
			if paused != (c.Target != store.Started) {
				paused = !paused
				setPaused(paused)
			}
		}
	}
}

func (j *job) taskSpec(c *store.Connector) TaskSpec {
	config := maps.Clone(c.Config)
	maps.Copy(config, c.Tasks[j.id.Task])
	spec := TaskSpec{
		Connector: c.Name, ID: j.id.Task, Count: len(c.Tasks), Config: config, Paused: c.Target != store.Started, Report: j.reportTask,
		UsesTopic: func(topic string) {
			if !j.w.NoTopicTracking && j.ctx.Err() == nil {
				j.w.statuses.UseTopic(j.id, c.Owner(), topic, time.Now())
			}
		},
	}
	if j.w.groupSession.Lease() != nil {
		spec.Lease = func() func() bool { return j.w.groupSession.Lease().Held }
	}
	if j.w.exactlyOnce() {
		spec.Fence = j.awaitFencing
		spec.Current = j.checkCurrent
	}
	return spec
}

// runConnector plans tasks while the connector's target state is Started.
func (j *job) runConnector() {
	for c := j.initial; j.ctx.Err() == nil; {
		ctx, cancel := context.WithCancel(j.ctx)
		var planning sync.WaitGroup
		replaced := make(chan struct{}, 1)
		switch c.Target {
		case store.Started:
			planning.Go(func() { j.keepPlanning(ctx, replaced) })
		case store.Paused:
			j.report(Paused, "")
		case store.Stopped:
			j.report(Stopped, "")
		}
		for target := c.Target; c.Target == target && j.ctx.Err() == nil; {
			select {
			case <-j.ctx.Done():
			case next := <-j.updates:
				if next.TasksVersion != c.TasksVersion && len(replaced) == 0 {
					replaced <- struct{}{}
				}
				c = next
			}
		}
		cancel()
		planning.Wait()
	}
}

// keepPlanning plans and publishes tasks until ctx ends or the connector fails. A value on
// replaced means that a commit record was read.
func (j *job) keepPlanning(ctx context.Context, replaced <-chan struct{}) {
	log := j.w.Log.With("connector", j.id.Connector)
	var backoff retry.Backoff
	for {
		tasks, refresh, err := j.plan(ctx)
		if limit := taskLimit(j.initial); err == nil && len(tasks) > limit {
			j.report(Failed, fmt.Sprintf("the connector has planned %d tasks; the limit is %d", len(tasks), limit))
			return
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && j.w.Runner.IsFatal(err):
			log.Error("the connector has failed", "err", err)
			j.report(Failed, err.Error())
			return
		case err != nil:
			pause := backoff.Next(firstPlanBackoff, maxPlanBackoff)
			log.Warn("the connector cannot plan its tasks; retrying", "after", pause, "err", err)
			j.report(Restarting, err.Error())
			if !retry.Sleep(ctx, pause) {
				return
			}
			continue
		}
		backoff = retry.Backoff{}
		j.report(Running, "")
		j.publish(ctx, tasks)
		if !j.awaitRefresh(ctx, refresh, replaced, tasks) {
			return
		}
	}
}

// plan does not wait for a connector that ignores its context, which would delay a rebalance.
func (j *job) plan(ctx context.Context) ([]map[string]string, time.Duration, error) {
	var tasks []map[string]string
	var refresh time.Duration
	result := make(chan error, 1)
	go func() {
		var err error
		tasks, refresh, err = j.w.Runner.Plan(ctx, j.initial.Config)
		result <- err
	}()
	select {
	case err := <-result:
		return tasks, refresh, err
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
}

// awaitRefresh returns true when it is time to plan again, or when other tasks have replaced the
// planned ones. The latter happens if the connector is stopped and resumed between two updates.
func (j *job) awaitRefresh(ctx context.Context, refresh time.Duration, replaced <-chan struct{}, tasks []map[string]string) bool {
	var due <-chan time.Time
	if refresh > 0 {
		due = time.After(refresh)
	}
	for {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-replaced:
			if !hasTasks(j.w.configs.Snapshot().Connectors[j.id.Connector], tasks) {
				return true
			}
		}
	}
}

// hasTasks reports whether the config topic holds exactly these tasks, ready to run.
func hasTasks(c *store.Connector, tasks []map[string]string) bool {
	return c != nil && c.Current && !c.Unfinished && slices.EqualFunc(c.Tasks, tasks, maps.Equal)
}

// publish has the leader write the tasks if they are new. It retries until ctx ends.
func (j *job) publish(ctx context.Context, tasks []map[string]string) {
	var backoff retry.Backoff
	for !hasTasks(j.w.configs.Snapshot().Connectors[j.id.Connector], tasks) {
		err := j.w.publishTasks(ctx, j.initial, tasks)
		if err == nil || ctx.Err() != nil {
			break
		}
		pause := backoff.Next(firstPublishBackoff, maxPublishBackoff)
		// Shorter outages are normal while the leader changes.
		if pause == maxPublishBackoff {
			j.w.Log.Warn("cannot publish task configurations; retrying", "connector", j.id.Connector, "err", err)
			j.report(Restarting, "cannot publish the task configurations: "+err.Error())
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
	j.report(Running, "")
}
