package move

import (
	"maps"
	"slices"
	"sync"

	"barnabas/internal/base/chans"
	"barnabas/internal/broker/replica/throttle"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logmanager"
)

// maxPreferredDirs bounds the directories that are remembered for replicas that do not exist.
const maxPreferredDirs = 100_000

// Mover holds the moves of one broker. Its methods are safe for concurrent use.
type Mover struct {
	opts     Options
	throttle *throttle.Limiter // replica.alter.log.dirs.io.max.bytes.per.second
	slots    chan struct{}     // num.replica.alter.log.dirs.threads

	// changing is held while a move is started or canceled, across the I/O of that. The
	// goroutine of a move never takes it.
	changing sync.Mutex

	mu        sync.Mutex
	active    map[Partition]*Move                      // guarded by mu
	preferred map[kafka.TopicPartition]*logmanager.Dir // guarded by mu
}

// New starts no goroutine; each move has its own.
func New(o Options) *Mover {
	c := &o.Config().Logs
	slots := o.Dirs
	if c.MoveThreads > 0 {
		slots = c.MoveThreads
	}
	return &Mover{
		opts:      o,
		throttle:  throttle.New(c.MoveQuotaWindows, c.MoveQuotaWindow),
		slots:     make(chan struct{}, slots),
		active:    map[Partition]*Move{},
		preferred: map[kafka.TopicPartition]*logmanager.Dir{},
	}
}

// Of returns the move of a partition, or nil.
func (s *Mover) Of(p Partition) *Move {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.active[p]
}

// All returns the moves that are under way.
func (s *Mover) All() []*Move {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.active))
}

// Prefer remembers the directory for a replica that does not exist yet. At the limit it
// forgets an arbitrary other one; the reassignment tool repeats its request anyway.
func (s *Mover) Prefer(tp kafka.TopicPartition, d *logmanager.Dir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for other := range s.preferred {
		if len(s.preferred) < maxPreferredDirs {
			break
		}
		delete(s.preferred, other)
	}
	s.preferred[tp] = d
}

// TakePreferred returns and forgets the directory that was requested for a new replica.
func (s *Mover) TakePreferred(tp kafka.TopicPartition) *logmanager.Dir {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.preferred[tp]
	delete(s.preferred, tp)
	return d
}

// Alter starts to move a replica to target and returns when its future replica exists. It replaces
// a move to another directory; naming the directory that has the replica cancels the move. If the
// broker has no such replica, the result is an error and target is remembered for its creation.
func (s *Mover) Alter(tp kafka.TopicPartition, target *logmanager.Dir) kafka.ErrorCode {
	s.changing.Lock()
	defer s.changing.Unlock()
	p, code := s.opts.Hosted(tp)
	if p == nil || (p.Role().Dir == nil && p.Role().Opening) {
		s.Prefer(tp, target)
		if code == kafka.ErrUnknownTopicOrPartition {
			return code
		}
		return kafka.ErrReplicaNotAvailable
	}
	if mv := s.Of(p); mv != nil && mv.target == target {
		return kafka.ErrNone
	}
	s.cancelLocked(p)
	switch r := p.Role(); {
	case r.Offline:
		return kafka.ErrKafkaStorageError
	case r.Dir == target:
		return kafka.ErrNone
	case !r.Online || s.stopping():
		return kafka.ErrReplicaNotAvailable
	}
	return s.startLocked(p, target)
}

// Resume starts the move of a replica whose future replica the start has found, unless it has one.
func (s *Mover) Resume(p Partition, target *logmanager.Dir) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.Of(p) == nil {
		_ = s.startLocked(p, target) // it logs its error
	}
}

// startLocked creates the future replica and starts to fill it. s.changing is held.
func (s *Mover) startLocked(p Partition, target *logmanager.Dir) kafka.ErrorCode {
	r := p.Role()
	mv := &Move{mover: s, p: p, source: r.Dir, target: target, cancel: make(chan struct{}), done: make(chan struct{})}
	var err error
	mv.future, err = target.NewFuture(r.Dir, p.StoredIn(r.Dir), logmanager.LogOptions{Partition: p.ID(), Config: r.Config})
	if err != nil {
		failDirectory(p.ID().TopicPartition(), err)
		s.opts.Log.Error("cannot create a future replica", append(mv.attributes(), "error", err)...)
		return kafka.ErrKafkaStorageError
	}
	target.Add(p.StoredIn(target))
	s.mu.Lock()
	s.active[p] = mv
	s.mu.Unlock()
	s.opts.Log.Info("moving a replica to another log directory", mv.attributes()...)
	go mv.run()
	return kafka.ErrNone
}

// stopLocked stops the goroutine of a move. It returns false if the move ended by itself.
func (s *Mover) stopLocked(mv *Move) bool {
	close(mv.cancel)
	<-mv.done
	return s.Of(mv.p) == mv
}

// Cancel ends the partition's move, if it has one, and deletes the future replica.
func (s *Mover) Cancel(p Partition) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.cancelLocked(p)
}

func (s *Mover) cancelLocked(p Partition) {
	if mv := s.Of(p); mv != nil && s.stopLocked(mv) {
		mv.discard()
		s.opts.Log.Info("canceled the move of a replica to another log directory", mv.attributes()...)
	}
}

// end forgets a move and lets the controller know where the replica has ended up.
func (s *Mover) end(mv *Move) {
	s.mu.Lock()
	delete(s.active, mv.p)
	s.mu.Unlock()
	if !mv.assigning.Load() || s.stopping() {
		return
	}
	if mv.p.Role().Dir == mv.target {
		mv.p.Restore() // it has left the full disk
	}
	mv.p.ReportDirectory()
}

// Close stops all moves at a shutdown. Their future replicas stay for the next start.
func (s *Mover) Close() {
	s.changing.Lock()
	defer s.changing.Unlock()
	for _, mv := range s.All() {
		if s.stopLocked(mv) {
			mv.future.Close()
			s.end(mv)
		}
	}
}

func (s *Mover) stopping() bool {
	return chans.IsClosed(s.opts.Stop)
}
