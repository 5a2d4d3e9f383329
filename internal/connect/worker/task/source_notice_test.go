package task

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
)

func TestSourceThatDropsEveryRecordIsStalled(t *testing.T) {
	w := newWorld(t, false)
	minutes := w.stopClock()
	w.poll = func(_ context.Context, task connect.SourceTask, next *int64, _ connect.Batch) error {
		for ; *next < minSkipped; *next++ {
			task.(*source).NoteDropped(&connect.Record{Topic: "data"}, errors.New("not a number"))
		}
		return nil
	}
	task := w.start(sourceConfig())
	w.await("the skipped records", func() bool { return task.metrics.skipped.Load() == minSkipped })
	minutes.Store(3)
	w.awaitStatus(Running, StalledPrefix, "of the topic data")
	testwait.Equal(t, "the count of failures", minSkipped, task.metrics.failures.Load)
}

func TestNoticeOfASourceIsInTheTraceUntilItIsCleared(t *testing.T) {
	w := newWorld(t, false)
	w.stopClock()
	var text atomic.Value
	text.Store("no table matches")
	w.poll = func(_ context.Context, task connect.SourceTask, _ *int64, _ connect.Batch) error {
		task.(*source).SetNotice(text.Load().(string))
		return nil
	}
	w.start(sourceConfig())
	w.awaitStatus(Running, "no table matches")
	text.Store("")
	if trace := w.awaitStatus(Running); trace != "" {
		t.Error(trace)
	}
}

func TestNoticeOfAnOpeningSourceHasAState(t *testing.T) {
	var reported []Status
	task := &Task{spec: Spec{Report: func(s Status) { reported = append(reported, s) }}, notice: notice{text: "waiting", checks: 2}}
	task.publishLocked()
	task.notice = notice{}
	task.publishLocked()
	if len(reported) != 1 || reported[0] != (Status{State: Restarting, Trace: "waiting"}) {
		t.Error(reported)
	}
}
