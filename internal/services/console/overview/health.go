package overview

import (
	"context"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/clientkit/adminops/whyclient"
	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/services/console/backend"
)

const (
	// examinationPause is the time from the end of one examination to the start of the next.
	examinationPause = 4 * time.Second
	// A full examination costs the brokers time for each partition. In a large cluster, brief ones take its
	// place for pausePerPartition times the partitions, up to maxFullPause, as long as they find no change.
	pausePerPartition = 4 * time.Millisecond
	maxFullPause      = 2 * time.Minute
	// forgetAfter is the time without a request after which the last report is too old to be shown.
	forgetAfter = 20 * time.Second
	// firstWait is how long a request waits for a session's first examination, before it returns a part.
	firstWait = 2 * time.Second
	// overdueAfter is how long a check may run before its earlier result no longer vouches for the present.
	overdueAfter = 3 * time.Second
	// checkTimeout bounds each request of an examination.
	checkTimeout = 5 * time.Second
)

// health is doctor's report.
type health struct {
	// Report is null until the first check has run.
	Report *doctor.Report `json:"report"`
	// Examining is set while some checks have no result yet, or one is overdue.
	Examining bool `json:"examining"`
	// AgeMs is the time since the examination with the oldest of the results began.
	AgeMs int64 `json:"ageMs"`
}

// examineFunc is doctor.Run for one session. It sets all options but Brief and Progress.
type examineFunc func(context.Context, doctor.Options) *doctor.Report

// examiner runs a session's examinations, one at a time and only while requests ask for them. Each
// session has its own, with its own clients, so a report has only what its user may see.
type examiner struct {
	mu       sync.Mutex
	running  chan struct{}  // closed at the end of the examination; nil between two
	failure  error          // of the last examination
	shown    *doctor.Report // replaced, never changed
	since    time.Time      // when the examination with the oldest results in shown began
	advanced time.Time      // when the running examination began, or last had a result
	ended    time.Time      // of the last examination
	fullFrom time.Time      // when the next full examination is due
	part     doctor.Report  // the results of the running examination alone
	doubt    doubt          // about shown
}

func describeHealth(r *backend.Request) (any, error) {
	session := r.Session
	return backend.State[examiner](session).read(r.Context(), session.Go, func(ctx context.Context, o doctor.Options) *doctor.Report {
		return doctor.Run(ctx, session.Conn, withAccessOf(session, o))
	})
}

func withAccessOf(s *backend.Session, o doctor.Options) doctor.Options {
	access := whyclient.ConsoleAccess(s.AdminTLS, s.AdminAuthorization)
	o.AsUser = true
	o.Timeout = checkTimeout
	o.SecurityProtocol = s.SecurityProtocol()
	o.KnownBrokers = s.LastBrokers()
	o.AdminTLS = access.TLS
	o.AdminAuthorization = access.Authorization
	o.AdminSetting = access.Setting
	if s.Backup.Configured() {
		o.Backup = statusReader(s.Backup)
	}
	if s.Standby.Configured() {
		o.Standby = statusReader(s.Standby)
	}
	return o
}

// read returns the newest results, and starts an examination with spawn if one is due.
func (x *examiner) read(ctx context.Context, spawn func(func(context.Context)) error, examine examineFunc) (health, error) {
	first, err := x.startIfDue(spawn, examine)
	if err != nil {
		return health{}, err
	}
	if first != nil {
		select {
		case <-first:
		case <-time.After(firstWait):
		case <-ctx.Done():
			return health{}, ctx.Err()
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	overdue := x.running != nil && time.Since(x.advanced) > overdueAfter
	doubted := x.doubt
	if overdue {
		doubted = doubtAll()
	}
	return health{Report: doubted.withhold(x.shown), Examining: x.shown == nil || !x.shown.Finished() || overdue, AgeMs: time.Since(x.since).Milliseconds()}, x.failure
}

// startIfDue returns the end of the running examination if there is no result to show yet.
func (x *examiner) startIfDue(spawn func(func(context.Context)) error, examine examineFunc) (<-chan struct{}, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if idle := time.Since(x.ended); x.running == nil && idle >= examinationPause {
		if idle > forgetAfter {
			x.shown = nil
			x.since = time.Now()
		}
		earlier := x.shown
		fullFrom := x.fullFrom
		if err := spawn(func(ctx context.Context) { x.run(ctx, examine, earlier, fullFrom) }); err != nil {
			return nil, err
		}
		x.running = make(chan struct{})
		x.advanced = time.Now()
		x.failure = nil
	}
	if x.shown == nil {
		return x.running, nil
	}
	return nil, nil
}

// run examines the cluster. Each check's results replace those of earlier, which may be nil, as soon as they exist.
func (x *examiner) run(ctx context.Context, examine examineFunc, earlier *doctor.Report, fullFrom time.Time) {
	defer func() { x.finish(recover()) }()
	if earlier != nil && time.Now().Before(fullFrom) {
		brief := examine(ctx, doctor.Options{Brief: true, Progress: x.show})
		x.show(brief)
		if doubted := x.endPass(); brief.Confirms(earlier) && doubted == (doubt{}) {
			return
		}
	}
	began := time.Now()
	report := examine(ctx, doctor.Options{Progress: x.show})
	x.show(report)
	x.endPass()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.shown = report
	x.since = began
	x.fullFrom = time.Now().Add(min(time.Duration(report.Partitions)*pausePerPartition, maxFullPause))
}

// endPass follows each call of an examineFunc, and returns the doubt that remains.
func (x *examiner) endPass() doubt {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.part = doctor.Report{}
	return x.doubt
}

// show takes the results up to a check. If that check was overdue and has found a change, the counts stay in doubt
// until they are read again. A check that is always slow, as behind a firewall, finds no change.
func (x *examiner) show(part *doctor.Report) {
	x.mu.Lock()
	defer x.mu.Unlock()
	filled := part
	if x.shown != nil {
		filled = part.FilledFrom(x.shown)
	}
	if part.Conditions != nil && x.part.Conditions == nil {
		x.doubt.partitions = false
	}
	if x.shown != nil && time.Since(x.advanced) > overdueAfter && !filled.Confirms(x.shown) {
		x.doubt = doubtAll()
	}
	// The presences are the outcome of their check's wait. The partitions are counted from metadata that precedes theirs.
	if part.Presences != nil && x.part.Presences == nil {
		x.doubt.brokers = false
	}
	x.part = *part
	x.shown = filled
	x.advanced = time.Now()
}

// finish ends an examination. A panic becomes an error, as the HTTP server makes it for a handler.
func (x *examiner) finish(panicked any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if panicked != nil {
		x.failure = fmt.Errorf("BUG: examining the cluster: %v", panicked)
		x.shown = nil
	}
	close(x.running)
	x.running = nil
	x.ended = time.Now()
}
