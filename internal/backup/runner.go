package backup

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
)

const (
	// maxBackoff limits the pause after failures of the store, unless the interval is longer.
	maxBackoff = 30 * time.Second
	// takeoverTimeout is the least time without a new entry after which an instance stops standing by.
	takeoverTimeout = time.Minute
	// lastRoundTimeout is the time for a last round when Run is stopped.
	lastRoundTimeout = 5 * time.Second
)

// Runner backs up one cluster.
type Runner struct {
	environment
	// session is nil before the first round, and after a failure of the store.
	session *session
	// identityConfirmed is set once the journal is known to be this cluster's.
	identityConfirmed bool

	mu     sync.Mutex
	status Status // guarded by mu
}

// New returns a Runner. It sends no request.
func New(o Options) *Runner {
	o.Interval = cmp.Or(o.Interval, DefaultInterval)
	o.Retention = cmp.Or(o.Retention, DefaultRetention)
	o.CheckInterval = cmp.Or(o.CheckInterval, DefaultCheckInterval)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Runner{
		Options:   o,
		logs:      source.New(o.Cluster),
		admin:     &admin{Cluster: o.Cluster, scope: o.Scope, allowDenied: o.AllowDenied},
		location:  journal.Location{Store: o.Bucket.Store(), Prefix: o.Bucket.Prefix()},
		format:    journal.WriterOptions{MaxPause: state.MaxPause},
		now:       func() time.Time { return time.Now().UTC() },
		sleep:     retry.Sleep,
		minGrowth: minGrowth,
	}
}

// Once runs rounds until no backlog or recopy advances any more, and then the upkeep. Unlike Run it depends on no
// timer, so tests can take points step by step. After an error it may be called again.
func (r *Runner) Once(ctx context.Context) (Result, error) {
	if r.session != nil {
		r.session.invalidateCaches()
	}
	written := false
	for {
		result, err := r.round(ctx)
		if err != nil {
			return Result{}, err
		}
		written = written || result.Written
		advanced, err := r.recopy(ctx, stepTimeout)
		if err != nil {
			return Result{}, err
		}
		if !advanced && !r.session.backlog {
			result.Written = written
			return result, r.runUpkeep(ctx, r.session)
		}
	}
}

// Run runs a round at each interval, and passes its outcome to each. It stands by while another
// instance writes the journal. It returns nil when ctx ends, after a last round if that is quick.
// It returns an error only if the prefix is another cluster's, and no round has succeeded.
func (r *Runner) Run(ctx context.Context, each func(Result, error)) error {
	var backoff retry.Backoff
	for succeeded := false; ctx.Err() == nil; {
		began := time.Now()
		result, err := r.round(ctx)
		pause := max(r.Interval-time.Since(began), r.Interval/10)
		switch {
		case err == nil:
			succeeded = true
			backoff = retry.Backoff{}
			each(result, nil)
			r.startUpkeep(ctx)
			r.pause(ctx, pause)
		case ctx.Err() != nil:
		case errors.Is(err, journal.ErrOtherWriter):
			r.standBy(ctx, err)
		case !succeeded && errors.Is(err, ErrOtherCluster):
			return err
		default:
			each(Result{}, err)
			if r.session == nil {
				pause = backoff.Next(r.Interval, max(r.Interval, maxBackoff))
			}
			retry.Sleep(ctx, pause)
		}
	}
	r.finish(ctx, each)
	return nil
}

// pause waits for the next round, and gives half of the time to the copies of compacted logs,
// and a quarter to repairs.
func (r *Runner) pause(ctx context.Context, pause time.Duration) {
	if r.session.backlog {
		return
	}
	end := time.Now().Add(pause)
	if _, err := r.recopy(ctx, pause/2); err != nil && ctx.Err() == nil {
		r.Log.Warn("cannot read compacted partitions again", "error", err)
	}
	if r.session != nil {
		if err := r.session.repair(ctx, pause/4); err != nil && ctx.Err() == nil {
			r.Log.Warn("cannot copy the offsets of a damaged object again", "error", err)
		}
	}
	retry.Sleep(ctx, time.Until(end))
}

func (r *Runner) finish(ctx context.Context, each func(Result, error)) {
	if r.session == nil {
		return
	}
	r.session.stopUpkeep()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastRoundTimeout)
	defer cancel()
	if result, err := r.round(ctx); err == nil {
		each(result, nil)
	}
}

// standBy returns when the journal has had no new entry for a while.
func (r *Runner) standBy(ctx context.Context, cause error) {
	r.Log.Error("another instance writes this backup; standing by until it stops", "error", cause)
	r.update(func(s *Status) { s.Standby = true })
	var newest int64
	for changed := time.Now(); time.Since(changed) < max(takeoverTimeout, 3*r.Interval); {
		if !retry.Sleep(ctx, r.Interval) {
			return
		}
		number, err := journal.Newest(ctx, r.location)
		if err != nil || number != newest {
			changed = time.Now()
		}
		newest = number
	}
	r.Log.Info("the other instance has stopped writing; taking over")
	r.update(func(s *Status) { s.Standby = false })
}

// round runs one round, and records it in the status.
func (r *Runner) round(ctx context.Context) (Result, error) {
	result, err := r.openAndRun(ctx)
	if err != nil && r.session != nil {
		r.session.invalidateCaches()
	}
	r.closeIfBroken()
	if err == nil || !errors.Is(ctx.Err(), context.Canceled) {
		r.record(result, err)
	}
	return result, err
}

func (r *Runner) openAndRun(ctx context.Context) (Result, error) {
	if r.session == nil {
		if err := r.open(ctx); err != nil {
			return Result{}, err
		}
	}
	return r.session.round(ctx)
}

func (r *Runner) recopy(ctx context.Context, limit time.Duration) (advanced bool, err error) {
	defer r.closeIfBroken()
	return r.session.recopy(ctx, limit)
}

func (r *Runner) closeIfBroken() {
	if r.session != nil && r.session.broken {
		r.Close()
	}
}

// startUpkeep runs the upkeep and the checks of the session beside the rounds, unless that runs already.
func (r *Runner) startUpkeep(ctx context.Context) {
	s := r.session
	if s.cancelUpkeep != nil {
		return
	}
	ctx, s.cancelUpkeep = context.WithCancel(ctx)
	s.upkeepGoroutine.Go(func() {
		for pause := r.Interval; retry.Sleep(ctx, pause); {
			pause = r.Interval
			if err := r.runUpkeep(ctx, s); err != nil && ctx.Err() == nil {
				r.Log.Warn("cannot merge or delete old objects", "error", err)
				pause = max(r.Interval, maxBackoff)
			}
			if err := r.check(ctx, s); err != nil && ctx.Err() == nil {
				r.Log.Warn("cannot check the objects of the backup", "error", err)
				pause = max(r.Interval, maxBackoff)
			}
		}
	})
}

func (r *Runner) runUpkeep(ctx context.Context, s *session) error {
	err := s.upkeep.Step(ctx, r.now())
	stats := s.writer.Stats()
	if ctx.Err() == nil {
		r.update(func(status *Status) {
			status.UpkeepErr = err
			status.Journal = stats
		})
	}
	return err
}

// Status may be called from any goroutine. The caller must not change its maps and slices.
func (r *Runner) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

func (r *Runner) update(change func(*Status)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.status)
}

func (r *Runner) record(result Result, err error) {
	if err != nil {
		r.update(func(s *Status) {
			s.Err = err
			s.Failures++
		})
		return
	}
	stats := r.session.writer.Stats()
	r.update(func(s *Status) {
		s.Err = nil
		s.Rounds++
		s.Journal = stats
		s.countLost(result.Point)
		r.session.report(result, s)
	})
}

// Close releases the journal. It must not be called during Once or Run.
func (r *Runner) Close() {
	if r.session != nil {
		r.session.stopUpkeep()
		r.session.writer.Close()
		r.session = nil
	}
}
