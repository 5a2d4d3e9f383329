package task

import "slices"

// Backlog is work that becomes due in one unit and is done in units of its own, such as the
// windows that a record closes. So one result that fails does not take the record or the other
// results with it, and any amount of work can become due at once. What is due must follow from
// stores and clocks alone, because the task may commit before it is done.
type Backlog interface {
	// Due reports whether Step has work, or an error to return.
	Due() bool
	// Step does one piece of the work, through RunFinal and Forward.
	Step() error
}

// backlogSteps bounds the steps in one call of Process, Punctuate or Flush, and with them the
// uncommitted writes.
const backlogSteps = 4096

// AddBacklog registers an operator's backlog.
func (t *Task) AddBacklog(b Backlog) { t.backlogs = append(t.backlogs, b) }

// Backlogged reports whether Process has work to do without further input.
func (t *Task) Backlogged() bool { return slices.ContainsFunc(t.backlogs, Backlog.Due) }

// drain does the work that is due, as far as t.steps allows. An interruption uses up the steps, so that
// none follows later in the same flush and changes a cache that is already flushed.
func (t *Task) drain() error {
	if len(t.backlogs) == 0 || t.draining {
		return nil
	}
	t.draining = true
	defer func() { t.draining = false }()
	for ; t.steps > 0; t.steps-- {
		i := slices.IndexFunc(t.backlogs, Backlog.Due)
		if i < 0 {
			break
		}
		if t.Interrupted() {
			t.steps = 0
			break
		}
		t.changed = true
		if err := t.backlogs[i].Step(); err != nil {
			return err
		}
	}
	return nil
}

// startDrain renews t.steps and does the work that an earlier call has left.
func (t *Task) startDrain() error {
	t.steps = backlogSteps
	return t.drain()
}

// RunAhead does work of a backlog within the current unit, where the order of results matters. If
// the work fails and could be skipped, the unit is reverted and repeated without it. The backlog
// then meets the failure in a unit of its own.
func (t *Task) RunAhead(work func()) {
	if u := &t.unit; !u.repeated && u.failure == nil {
		outer := u.ahead
		u.ahead = true
		work()
		u.ahead = outer || u.failure != nil
	}
}

// Coalesces is Account.Coalesces for an operator without a cache.
func (t *Task) Coalesces() bool { return t.config.Cache.coalesce }

// RunFinal runs a unit that cannot be skipped. It must not be called inside a unit.
func (t *Task) RunFinal(work func()) error { return t.runFinal(work) }

// NewOrigin is the inverse of Origin.Record.
func NewOrigin(topic string, offset int64) Origin {
	if topic == "" {
		return Origin{}
	}
	return Origin{topic: &topic, offset: offset}
}
