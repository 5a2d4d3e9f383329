package upkeep

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
)

// Options configure an Upkeep.
type Options struct {
	// Retention is how long restore points are kept. With 0, only the newest ones are.
	Retention time.Duration
}

const (
	// maxPeriod is the longest time for which a chapter stays open, and between two expiries.
	maxPeriod = time.Hour
	// sweepInterval is the time after which a sweep looks again for what another instance has left.
	sweepInterval = 24 * time.Hour
)

// Upkeep maintains the journal of one writer.
type Upkeep struct {
	editor    *journal.Editor
	retention time.Duration

	// expired and swept are the times of the last expiry and sweep. A zero time makes one due.
	expired, swept time.Time
	// sweptEntry is the writer's newest entry at that sweep.
	sweptEntry int64

	// The rest saves requests. headers are those of the folded chapter headersOf.
	headers   []state.Header
	headersOf string
	// usage has the old spans by name, as measured at the horizon usageAt.
	usage   map[string]journal.Usage
	usageAt int64
	// generationsAt is the horizon at which generations were last deleted. noGenerations is set if none was left.
	generationsAt int64
	noGenerations bool
}

// New returns the upkeep of a writer. There must be only one for each.
func New(w *journal.Writer, options Options) *Upkeep {
	return &Upkeep{editor: w.Editor(), retention: options.Retention}
}

// period is the precision with which the retention is followed.
func (u *Upkeep) period() time.Duration { return min(maxPeriod, u.retention/8) }

// elapsed reports whether an interval has passed since a time, or the clock has been set back by as much.
func elapsed(since, now time.Time, interval time.Duration) bool {
	return since.IsZero() || now.Sub(since).Abs() >= interval
}

// Step does what is due, and sends no request if nothing is. A damaged object does not stop the work on
// others, and is reported at the end. After an error Step may be called again; if the error has stopped the
// writer, its next Commit says so.
func (u *Upkeep) Step(ctx context.Context, now time.Time) error {
	var p problems
	for _, task := range []func(context.Context, time.Time) error{u.fold, u.expire, u.sweep} {
		if !p.noteAndContinue(task(ctx, now)) {
			u.expired = time.Time{}
			u.swept = time.Time{}
			break
		}
	}
	if p.damage != nil && p.failure == nil {
		// An object is also missing if another instance has taken over, and has replaced it.
		p.noteAndContinue(u.editor.Confirm(ctx))
	}
	return p.err()
}

// problems collects the errors of independent tasks.
type problems struct {
	damage, failure error
}

// noteAndContinue notes the result of a task, and reports whether the next may run. Only the first damage is kept.
func (p *problems) noteAndContinue(err error) bool {
	switch {
	case err == nil:
	case !errors.Is(err, journal.ErrDamaged):
		p.failure = err
	case p.damage == nil:
		p.damage = err
	}
	return p.failure == nil
}

// err returns a failure rather than damage, so that the caller's problems can tell them apart too.
func (p *problems) err() error {
	if p.failure != nil {
		return p.failure
	}
	return p.damage
}

// fold folds all chapters that have ended. It first ends an old one, because only folded batches can expire.
func (u *Upkeep) fold(ctx context.Context, now time.Time) error {
	if open := u.editor.Progress().Open; open.Points > 0 && now.Sub(open.Earliest) >= u.period() {
		if err := u.editor.EndChapter(ctx); err != nil {
			return err
		}
	}
	for range u.editor.Progress().Foldable {
		if err := u.editor.Fold(ctx); err != nil {
			return err
		}
	}
	return nil
}

// expire moves the horizon, and deletes what only the points before it needed.
func (u *Upkeep) expire(ctx context.Context, now time.Time) error {
	if !elapsed(u.expired, now, u.period()) {
		return nil
	}
	u.expired = now
	horizon, found, err := u.findHorizon(ctx, now)
	if err != nil {
		return err
	}
	if found && horizon.Number > u.editor.Horizon() {
		if err := u.editor.Expire(ctx, horizon); err != nil {
			return err
		}
	}
	var p problems
	if p.noteAndContinue(u.trimSpans(ctx, now)) && p.noteAndContinue(u.mergeSpans(ctx)) && found {
		p.noteAndContinue(u.deleteGenerations(ctx, horizon))
	}
	return p.err()
}

// sweep deletes leftovers after the first entry of a writer, after a failure, and once a day unless the journal is idle.
func (u *Upkeep) sweep(ctx context.Context, now time.Time) error {
	wrote := u.editor.Progress().Wrote
	if wrote == u.sweptEntry || !elapsed(u.swept, now, sweepInterval) {
		return nil
	}
	err := u.editor.Sweep(ctx)
	if err == nil || errors.Is(err, journal.ErrDamaged) {
		u.swept = now
		u.sweptEntry = wrote
	}
	return err
}
