package task

import (
	"context"
	"sync"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/phrase"
)

// planWatch follows the connectors that keep failing to plan their tasks. Such a connector may have no
// task that could report it.
type planWatch struct {
	mu      sync.Mutex
	failing map[string]*failingPlan // by connector; guarded by mu
}

// failingPlan lasts until a plan succeeds or ctx ends, which it does when the connector leaves the
// worker or is paused.
type failingPlan struct {
	ctx      context.Context
	release  func() bool
	progress progress
}

// note takes the result of a plan, and returns it with the text of a stall if there is one.
func (w *planWatch) note(ctx context.Context, connector string, now time.Time, err error) error {
	if ctx.Err() != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	plan := w.failing[connector]
	transient := err != nil && !connect.IsFatal(err)
	if plan != nil && (!transient || plan.ctx.Err() != nil) {
		plan.release()
		delete(w.failing, connector)
		plan = nil
	}
	if !transient {
		return err
	}
	if plan == nil {
		plan = &failingPlan{ctx: ctx}
		plan.release = context.AfterFunc(ctx, func() { w.forget(connector, plan) })
		w.failing[connector] = plan
	}
	plan.progress.fail(now, restarted, phrase.Shorten(err.Error(), maxCause))
	if reason := plan.progress.failing(); reason != "" {
		return hiddenError{message: StalledPrefix + reason, cause: err}
	}
	return err
}

func (w *planWatch) forget(connector string, plan *failingPlan) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failing[connector] == plan {
		delete(w.failing, connector)
	}
}

// stalled returns the names of the stalled connectors.
func (w *planWatch) stalled() (connectors []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for connector, plan := range w.failing {
		if plan.progress.failing() != "" {
			connectors = append(connectors, connector)
		}
	}
	return connectors
}
