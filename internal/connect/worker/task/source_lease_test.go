package task

import (
	"context"
	"sync/atomic"
	"testing"

	"barnabas/connect"
)

// A frozen worker woke in the middle of a snapshot, and wrote old documents behind newer changes.
func TestSourceWritesNothingAfterItsLeaseHasEnded(t *testing.T) {
	w := newWorld(t, false)
	var lease atomic.Int64
	w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
		if *next == 2 {
			return nil
		}
		value := []string{"first", "new"}[*next]
		if *next == 1 && lease.CompareAndSwap(0, 1) {
			value = "old"
		}
		*next++
		_ = add(b, value) // Commit reports its error
		_ = b.Mark(onlyPartition, connect.Position{"next": *next})
		return b.Commit()
	}
	config := sourceConfig()
	task := w.runner.Start(Spec{Connector: config["name"], Config: config, UsesTopic: func(string) {},
		Report: func(s Status) { w.locked(func() { w.statuses = append(w.statuses, s) }) },
		Lease: func() func() bool {
			taken := lease.Load()
			return func() bool { return lease.Load() == taken }
		}})
	t.Cleanup(task.Stop)
	w.awaitOffset(config, "2")
	w.awaitValues("data", "first new")
	w.awaitStatus(Restarting, "session has expired")
}
