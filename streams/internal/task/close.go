package task

import (
	"cmp"
	"context"
	"slices"
)

// lifetime is what user code has tied to the end of a task.
type lifetime struct {
	// ctx is nil until user code asks for it.
	ctx     context.Context
	cancel  context.CancelFunc
	closers []func()
}

// Lifetime returns a context that ends with Config.Running or when the task is closed.
func (t *Task) Lifetime() context.Context {
	if l := &t.lifetime; l.ctx == nil {
		l.ctx, l.cancel = context.WithCancel(cmp.Or(t.config.Running, t.config.Context))
	}
	return t.lifetime.ctx
}

// stopping reports whether user code may have seen the end of Lifetime.
func (t *Task) stopping() bool { return t.lifetime.ctx != nil && t.lifetime.ctx.Err() != nil }

// OnClose registers a function for Close. It stays registered if the current unit is reverted, since
// what it releases is outside the task.
func (t *Task) OnClose(f func()) { t.lifetime.closers = append(t.lifetime.closers, f) }

// NeedsClose reports whether user code has tied anything to the end of the task.
func (t *Task) NeedsClose() bool { return t.lifetime.ctx != nil || len(t.lifetime.closers) > 0 }

// Close ends Lifetime, calls the functions of OnClose, the last one first, and releases the task's
// caches. The caller then drops the uncommitted writes of the stores. Further calls do nothing.
func (t *Task) Close() {
	t.Lifetime()
	t.lifetime.cancel()
	closers := t.lifetime.closers
	t.lifetime.closers = nil
	for _, f := range slices.Backward(closers) {
		t.runCloser(f)
	}
	for _, c := range t.caches {
		if c != nil {
			t.config.Cache.remove(c)
		}
	}
	clear(t.caches)
}

// runCloser runs f as a unit that has no effect, because no commit follows.
func (t *Task) runCloser(f func()) {
	t.unit = unit{}
	dirty := t.config.Cache.dirty
	t.recovering(Process, f)
	t.dropSpilled()
	if failure := t.unit.failure; failure != nil {
		t.Log().Error("a processor failed to close", "task", t.id.String(), "error", failure.Err, "stack", string(failure.Stack))
	} else if len(t.unit.output) > 0 || t.config.Cache.dirty != dirty {
		t.Log().Error("a processor emitted records or wrote to a store while closing; these changes are dropped", "task", t.id.String())
	}
}
