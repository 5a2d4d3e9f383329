package replica

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/wheel"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

const (
	// The pauses between two attempts of a restore double from the first to the last.
	firstRestorePause = 10 * time.Millisecond
	lastRestorePause  = 2 * time.Second
	// restoreLoggedAfter is how long a restore may take before that is logged.
	restoreLoggedAfter = 5 * time.Second
)

var (
	errAwaitsCatalog = errors.New("the metadata of the remote segments or the newest segment has not been read yet")
	errUnregistered  = errors.New("this broker has not registered yet")
)

// isBlank reports whether a log knows of no record. The log of a follower that was restarted at
// the leader's log start is blank too, but not one whose records have expired.
func isBlank(log *commitlog.Log) bool {
	return log.LogEnd() == 0 || (log.LogStart() == log.LogEnd() && log.LatestEpoch() == kafka.NoLeaderEpoch)
}

// restores has the leaders of blank tiered logs. Such a leader serves nobody until it knows whether
// remote storage has records, and continues after them if so (invariant 9). The topic may have
// been restored from a backup, or the replica may have lost its disk.
type restores struct {
	mu     sync.Mutex              // is taken under the append lock
	of     map[*Partition]*restore // guarded by mu
	warned time.Time               // guarded by mu
}

// restore is the wait of one leader in one leader epoch. It has one attempt at a time.
type restore struct {
	p            *Partition
	epoch        kafka.LeaderEpoch
	began        time.Time
	retry, alarm wheel.Timer
	backoff      retry.Backoff

	ended bool  // the leader may serve; guarded by p.mu
	cause error // why it may not; guarded by restores.mu
}

// awaitsRestoreLocked reports whether a new leader has to wait, and begins that wait.
func (p *Partition) awaitsRestoreLocked(next *role) bool {
	if p.env.remote == nil || !next.settings.log.Tiered || !isBlank(next.log) {
		return false
	}
	all := &p.env.restores
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.of[p]; s != nil && s.epoch == next.leaderEpoch {
		return !s.ended
	}
	if all.of == nil {
		all.of = map[*Partition]*restore{}
	}
	s := &restore{p: p, epoch: next.leaderEpoch, began: p.env.now(), cause: errAwaitsCatalog}
	all.of[p] = s
	s.after(&s.retry, 0, s.attempt)
	s.after(&s.alarm, restoreLoggedAfter, s.warn)
	return true
}

// reasonOf returns why the leader of a partition waits, or "".
func (all *restores) reasonOf(p *Partition) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.of[p]; s != nil && s.current() {
		return s.cause.Error()
	}
	return ""
}

// RestoringLeaders returns the number of leaders of empty logs that have waited for remote storage
// for more than a few seconds.
func (m *Manager) RestoringLeaders() int {
	all := &m.env.restores
	all.mu.Lock()
	defer all.mu.Unlock()
	n := 0
	for _, s := range all.of {
		if s.current() && m.env.now().Sub(s.began) >= restoreLoggedAfter {
			n++
		}
	}
	return n
}

type taskFunc func()

func (f taskFunc) Run() { f() }

func (s *restore) after(t *wheel.Timer, d time.Duration, do func()) {
	env := s.p.env
	env.wheel.Schedule(t, env.now().Add(d), func() { env.answers.submit(taskFunc(do)) })
}

func (s *restore) current() bool {
	r := s.p.role.Load()
	return r.restoring && r.leaderEpoch == s.epoch
}

// lock is following.lock for a restore.
func (s *restore) lock() *role {
	s.p.mu.Lock()
	if !s.current() {
		s.p.mu.Unlock()
		return nil
	}
	return s.p.role.Load()
}

// attempt asks for the newest remote segment, or forgets a restore that is over.
func (s *restore) attempt() {
	p := s.p
	if s.forgetIfOver() {
		return
	}
	if !p.isTiered() {
		s.end()
		return
	}
	p.env.remote.Checkpoints.Newest(p.id, func(c remotelog.Checkpoint, logStart kafka.Offset, err error) {
		p.env.answers.submit(taskFunc(func() { s.take(c, logStart, err) }))
	})
}

// take takes in the result of Newest.
func (s *restore) take(c remotelog.Checkpoint, logStart kafka.Offset, err error) {
	if err == nil {
		err = s.install(c, logStart)
	}
	if err == nil || errors.Is(err, remotelog.ErrNoSegment) {
		s.end()
		return
	}
	all := &s.p.env.restores
	all.mu.Lock()
	s.cause = err
	all.mu.Unlock()
	s.after(&s.retry, s.backoff.Next(firstRestorePause, lastRestorePause), s.attempt)
}

func (s *restore) install(c remotelog.Checkpoint, logStart kafka.Offset) error {
	p := s.p
	start := p.role.Load().log.Snapshot().LogStart()
	switch {
	case c.Next <= start:
		return nil // those records are deleted
	case !p.env.registered.Load():
		return errUnregistered // the previous process may have written more in this epoch
	case c.LastEpoch() >= s.epoch:
		return fmt.Errorf("remote storage has records of leader epoch %d, and the partition's epoch %d is not above it", c.LastEpoch(), s.epoch)
	}
	logStart = max(logStart, start)
	if _, err := p.cutLog(s.lock, func(*role) *commitlog.Keeper { return nil }, p.restartAfter(c, logStart)); err != nil {
		return err
	}
	log := p.env.log.With("partition", p.id.TopicPartition().String(), "offset", c.Next, "log_start", logStart, "leader_epoch", s.epoch)
	log.Warn("the leader's log was empty and continues after the remote segments; records that were not uploaded are lost")
	if stable := p.role.Load().log.Snapshot().LastStableOffset(); stable < c.Next {
		log.Warn("a transaction is open at the end of the remote segments, and its marker may be lost; look for it with barnabas transactions find-hanging",
			"last_stable_offset", stable)
	}
	return nil
}

// end lets the leader serve, if it still waits.
func (s *restore) end() {
	p := s.p
	p.mu.Lock()
	if s.current() {
		s.ended = true
		p.assume(*p.role.Load())
	} else {
		p.mu.Unlock()
	}
	s.attempt()
}

// forgetIfOver drops the restore unless its leader waits.
func (s *restore) forgetIfOver() (over bool) {
	p := s.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.current() && !s.ended {
		return false
	}
	p.env.wheel.Cancel(&s.alarm)
	all := &p.env.restores
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of[p] == s {
		delete(all.of, p)
	}
	return true
}

// warn logs that leaders wait, at most once in stuckLogInterval for all of them.
func (s *restore) warn() {
	if !s.current() {
		return
	}
	env := s.p.env
	all := &env.restores
	all.mu.Lock()
	due := env.now().Sub(all.warned) >= stuckLogInterval
	if due {
		all.warned = env.now()
	}
	waiting := len(all.of)
	cause := s.cause
	all.mu.Unlock()
	if due {
		env.log.Error("partitions with empty logs stay unavailable until this broker knows what remote storage has of them; barnabas topics why names each reason",
			"partitions", waiting, "first", s.p.id.TopicPartition().String(), "error", cause)
	}
	s.after(&s.alarm, stuckLogInterval, s.warn)
}
