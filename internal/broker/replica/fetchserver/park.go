package fetchserver

import (
	"sync/atomic"
	"time"

	"barnabas/internal/base/instant"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// sessionState is what a fetch session keeps here besides its partitions.
type sessionState struct {
	watcher purgatory.Watcher
	// pending are the slots that have to be looked at: changed since the last
	// look, or not exhausted by it. A slot leaves it only if it is watched since
	// before it was looked at, so that whatever comes marks it.
	pending purgatory.Slots
	// current is the fetch that waits now, if one does.
	current atomic.Pointer[parking]

	// The follower that sent the last request, and the registry that lists the session
	// since it was first parked.
	replica      kafka.BrokerID
	replicaEpoch kafka.BrokerEpoch
	listedIn     *hurry
}

// slotState is what a partition of a session keeps here.
type slotState struct {
	partition Partition // nil: not found yet
	watch     purgatory.Watch
	tail      commitlog.Position // where the next read probably begins
	report    followerReport
}

// releaseSession stops all watching for a session that is not used any more.
func releaseSession(s *session) {
	for slot := range s.All {
		slot.Value.watch.Stop()
	}
	if s.Value.listedIn != nil {
		s.Value.listedIn.removeSession(s)
	}
}

// watch watches the slot's partition and says whether it was not watched before.
func (f *Fetch) watch(slot *slot) bool {
	v := &slot.Value
	if v.partition == nil {
		return false
	}
	watchers, followers := v.partition.Watchers()
	if f.fromFollower() {
		watchers = followers
	}
	if v.watch.Watching(watchers) {
		return false
	}
	v.watch.Stop()
	watchers.Add(&v.watch, &f.session.Value.watcher, slot.Number())
	return true
}

// watchAll watches every partition of the session and says whether some were not
// watched before: they have to be looked at once more.
func (f *Fetch) watchAll() (more bool) {
	s := f.session
	if s.Incremental() {
		return false // readDirty has watched each partition before its first look
	}
	s.Value.watcher.Grow(s.Slots())
	for slot := range s.All {
		more = f.watch(slot) || more // what was not watched is pending
	}
	return more
}

// parking is a fetch that waits or has waited. It outlives the fetch by as long
// as a late timer or wake-up may come, so it is never used for another.
type parking struct {
	srv     *Server
	fetch   *Fetch // touched only by whoever claims the parking
	watcher *purgatory.Watcher
	replica kafka.BrokerID
	due     time.Time // of the timer; touched only by whoever claims the parking
	state   atomic.Int32
	expired atomic.Bool
	timer   wheel.Timer
}

// The states of a parking.
const (
	parkingBusy int32 = iota // someone works on the fetch
	parkingIdle              // the fetch waits: whoever makes it busy goes on with it
)

// park lets the fetch wait until the given time at the latest; it is false when there is
// something to look at first. After true the fetch belongs to whoever wakes it.
func (srv *Server) park(f *Fetch, until time.Time) bool {
	if f.watchAll() {
		return false
	}
	s := f.session
	p := f.parked
	if p == nil {
		p = srv.newParking(f)
		// Await may have missed this parking.
		if f.fromFollower() && srv.hurry.hurried(f.replica, f.now) {
			until = instant.Earlier(until, f.received.Add(hurriedWait))
		}
	} else if p.expired.Swap(false) {
		p.due = time.Time{}
		return false // the expiry may be younger than the last look
	}
	if p.due.IsZero() || until.Before(p.due) {
		p.due = until
		srv.opts.Wheel.Schedule(&p.timer, until, p.expire)
	}
	need := int64(f.minBytes) - f.read.available
	p.state.Store(parkingIdle)
	if !s.Value.watcher.Park(need) {
		// There are marks. Unless a late wake-up has taken the fetch over, look.
		return !p.claim()
	}
	if p.expired.Load() && p.claim() {
		p.watcher.Unpark()
		return false
	}
	return true
}

func (srv *Server) newParking(f *Fetch) *parking {
	s := f.session
	p := &parking{srv: srv, fetch: f, watcher: &s.Value.watcher, replica: f.replica}
	f.parked = p
	srv.count.waiting.Add(1)
	if s.Value.current.Swap(p) == nil { // once in a session's life
		s.Value.watcher.Init(sessionWaker{s})
		if f.fromFollower() {
			s.Value.listedIn = &srv.hurry
			s.Value.listedIn.addSession(s)
		}
	}
	return p
}

// claim makes the caller the one who goes on with the fetch.
func (p *parking) claim() bool { return p.state.CompareAndSwap(parkingIdle, parkingBusy) }

// expire has the fetch looked at because of the time. The answer is written elsewhere:
// the timing wheel must not wait for a disk.
func (p *parking) expire() {
	p.expired.Store(true)
	p.srv.opts.Submit((*parkingExpiry)(p))
}

type parkingExpiry parking

func (t *parkingExpiry) Run() {
	if p := (*parking)(t); p.claim() {
		p.watcher.Unpark()
		p.srv.resumeFetch(p.fetch)
	}
}

// Run goes on with a fetch that was woken.
func (p *parking) Run() {
	if p.claim() {
		p.srv.resumeFetch(p.fetch)
	}
}

// sessionWaker wakes the fetch that waits on a session.
type sessionWaker struct{ s *session }

// Wake implements purgatory.Waker. It may come late and meet the next fetch of
// the session, which then looks once for nothing.
func (w sessionWaker) Wake() {
	if p := w.s.Value.current.Load(); p != nil {
		p.Run()
	}
}

// Run is Wake as a task.
func (w sessionWaker) Run() { w.Wake() }
