package tiering

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"barnabas/internal/remotelog"
)

// maxSleep keeps a distant deadline within the range of a timer.
const maxSleep = 24 * time.Hour

// backoff is remote.log.manager.task.retry.*.
type backoff struct {
	first, limit time.Duration
	jitter       float64
}

func (b backoff) after(failures int) time.Duration {
	d := b.first
	for ; failures > 1 && d < b.limit; failures-- {
		d *= 2
	}
	return time.Duration(float64(min(d, b.limit)) * (1 + b.jitter*(2*rand.Float64()-1)))
}

// pool runs its jobs in order of arrival. Its fields are guarded by scheduler.mu.
type pool struct {
	limit, running int
	// queue has each job at most once.
	queue []*job
}

// job is a round of work that is repeated.
type job struct {
	pool *pool
	// round has the contract of the rounds of task.Worker.
	round func(context.Context) (time.Time, error)
	// activity and subject name the job in the log.
	activity, subject string

	// guarded by scheduler.mu
	queued, woken, removed bool
	cancel                 context.CancelFunc // nil unless it runs
	timer                  *timer
	backingOff             bool
	failure                failure
}

type timer struct {
	at   time.Time
	stop func() bool
}

// scheduler runs jobs. It has no goroutine while none is queued.
type scheduler struct {
	ctx     context.Context
	clock   Clock
	backoff backoff
	workers sync.WaitGroup

	mu       sync.Mutex
	failures failures // guarded by mu
}

// wake runs jobs soon, and once more if they are running. It skips nil.
func (s *scheduler) wake(jobs ...*job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range jobs {
		if j != nil && !j.backingOff {
			s.enqueueLocked(j)
		}
	}
}

// hurry is a wake that ends a back-off.
func (s *scheduler) hurry(jobs ...*job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range jobs {
		s.enqueueLocked(j)
	}
}

// interrupt cancels the current rounds of jobs.
func (s *scheduler) interrupt(jobs ...*job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range jobs {
		if j.cancel != nil {
			j.cancel()
		}
	}
}

// wakeWithin runs a job after a delay, unless it is due earlier.
func (s *scheduler) wakeWithin(j *job, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !j.backingOff {
		s.setTimerLocked(j, delay)
	}
}

// remove ends jobs for good. It does not wait for their current rounds.
func (s *scheduler) remove(jobs ...*job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range jobs {
		j.removed = true
		j.stopTimer()
		if j.cancel != nil {
			j.cancel()
		}
		s.failures.forget(j)
	}
}

func (s *scheduler) setLimit(p *pool, limit int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.limit = limit
	for range p.queue {
		s.addWorkerLocked(p)
	}
}

// run starts a goroutine that wait waits for. It reports false once the scheduler has stopped.
func (s *scheduler) run(f func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.workers.Go(f)
	return true
}

// wait reports whether all goroutines have ended within a time. The context has ended.
func (s *scheduler) wait(limit time.Duration) bool {
	done := make(chan struct{})
	s.mu.Lock() // whoever saw the context alive has started its goroutine
	go func() {
		s.workers.Wait()
		close(done)
	}()
	s.mu.Unlock()
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

func (j *job) stopTimer() {
	if j.timer != nil {
		j.timer.stop()
		j.timer = nil
	}
}

func (s *scheduler) setTimerLocked(j *job, delay time.Duration) {
	delay = min(delay, maxSleep)
	t := &timer{at: s.clock.Now().Add(delay)}
	if j.removed || (j.timer != nil && !j.timer.at.After(t.at)) {
		return
	}
	j.stopTimer()
	j.timer = t
	t.stop = s.clock.AfterFunc(delay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if j.timer == t {
			s.enqueueLocked(j)
		}
	})
}

func (s *scheduler) enqueueLocked(j *job) {
	j.stopTimer()
	j.backingOff = false
	switch {
	case j.removed || j.queued:
	case j.cancel != nil:
		j.woken = true
	default:
		j.queued = true
		j.pool.queue = append(j.pool.queue, j)
		s.addWorkerLocked(j.pool)
	}
}

func (s *scheduler) addWorkerLocked(p *pool) {
	if p.running < p.limit && s.ctx.Err() == nil {
		p.running++
		s.workers.Go(func() { s.work(p) })
	}
}

func (s *scheduler) work(p *pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(p.queue) > 0 && p.running <= p.limit && s.ctx.Err() == nil {
		j := p.queue[0]
		p.queue[0] = nil
		p.queue = p.queue[1:]
		j.queued = false
		if !j.removed {
			s.runRoundLocked(j)
		}
	}
	p.running--
}

// runRoundLocked releases the lock during the round.
func (s *scheduler) runRoundLocked(j *job) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	j.cancel = cancel
	j.woken = false
	began := s.clock.Now()
	s.mu.Unlock()
	again, err := j.round(ctx)
	s.mu.Lock()
	j.cancel = nil
	now := s.clock.Now()
	switch {
	case j.removed:
		return
	case ctx.Err() != nil:
		j.woken = true
	case errors.Is(err, remotelog.ErrNotReady):
		again = time.Time{} // the shard or the claim wakes the job
	case err != nil:
		s.failures.add(j, err, began, now)
		j.stopTimer()
		s.setTimerLocked(j, s.backoff.after(j.failure.count))
		j.backingOff = true
		return
	default:
		s.failures.end(j)
	}
	switch {
	case j.woken || (!again.IsZero() && !again.After(now)):
		s.enqueueLocked(j)
	case !again.IsZero():
		s.setTimerLocked(j, again.Sub(now))
	}
}

// failureOf returns the error of the first of the jobs that is failing, and when it last failed.
func (s *scheduler) failureOf(jobs ...*job) (reason string, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range jobs {
		if j != nil && j.failure.err != nil {
			return j.activity + ": " + j.failure.err.Error(), j.failure.last
		}
	}
	return "", time.Time{}
}
