package replica

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
)

// MarkerWrite asks for a marker in a partition, and tells what became of it.
type MarkerWrite struct {
	Topic     string
	Partition int32
	Marker    kafka.Marker

	Code kafka.ErrorCode

	partition *Partition
	epoch     kafka.LeaderEpoch
	end       kafka.Offset // behind the marker
}

// MarkerRequest asks for markers that belong together.
type MarkerRequest struct {
	List []MarkerWrite
	// Done is called once, when each marker of the list is refused or below the high
	// watermark, or when the time is over (REQUEST_TIMED_OUT; those stay in the log).
	Done func()
}

// WriteMarkers appends the markers of a run of requests as acks=all, with one append for
// each partition.
func (m *Manager) WriteMarkers(run []MarkerRequest, timeout time.Duration) {
	var writes []*MarkerWrite
	for i := range run {
		for j := range run[i].List {
			x := &run[i].List[j]
			if x.partition, x.Code = m.hosted(x.Topic, x.Partition); x.Code == kafka.ErrNone {
				writes = append(writes, x)
			}
		}
	}
	// Stable: the markers of a partition stay in the order of their requests.
	slices.SortStableFunc(writes, func(a, b *MarkerWrite) int { return cmp.Compare(a.partition.seq, b.partition.seq) })
	for rest := writes; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].partition == rest[0].partition {
			n++
		}
		placeMarkers(rest[:n])
		rest = rest[n:]
	}
	for i := range run {
		m.env.concludeMarkers(&run[i], timeout)
	}
}

// placeMarkers appends the markers of one partition.
func placeMarkers(group []*MarkerWrite) {
	markers, out := make([]kafka.Marker, len(group)), make([]commitlog.Appended, len(group))
	for i, x := range group {
		markers[i] = x.Marker
	}
	epoch, code := group[0].partition.appendMarkers(kafka.NoLeaderEpoch, markers, out)
	for i, x := range group {
		if x.Code = code; code == kafka.ErrNone {
			x.Code, x.epoch, x.end = out[i].Err, epoch, out[i].Last+1
		}
	}
}

// appendMarkers appends markers as the leader of the given epoch, or of the present one,
// and says which that is. out says what became of each; code refuses all of them.
func (p *Partition) appendMarkers(epoch kafka.LeaderEpoch, markers []kafka.Marker, out []commitlog.Appended) (kafka.LeaderEpoch, kafka.ErrorCode) {
	var e effects
	p.mu.Lock()
	r := p.role.Load()
	code := p.checkAppendLocked(r, epoch)
	if code == kafka.ErrNone && p.flags.has(belowMinISR) {
		code = kafka.ErrNotEnoughReplicas
	}
	if code != kafka.ErrNone {
		p.mu.Unlock()
		return 0, code
	}
	if r.restoreInProgress() {
		// No transaction has a record here, and a marker would take the offset of a restored one.
		p.mu.Unlock()
		for i := range out {
			out[i] = commitlog.Appended{Base: kafka.NoOffset, Last: kafka.NoOffset}
		}
		return r.leaderEpoch, kafka.ErrNone
	}
	sealed, before := r.log.SealedEnd(), r.log.LogEnd()
	p.holdLocked(r, len(markers))
	err := r.log.AppendMarkers(r.leaderEpoch, p.env.now().UnixMilli(), r.settings.rules.TimestampType, markers, out)
	if n := r.log.LogEnd() - before; n > 0 {
		written := min(int64(n), int64(len(markers))) // n may include a gap
		p.appendedLocked(r, sealed, written*markerBytes, &e)
	}
	r.log.Publish()
	full := vfs.IsFull(err) && r.log.Usable()
	p.mu.Unlock()
	p.appendFailed(r, err, full)
	var woken purgatory.Woken
	p.settle(e, &woken)
	p.env.wake(&woken)
	return r.leaderEpoch, kafka.ErrNone
}

// markerBytes is the size of a marker's batch, for readers who wait for bytes.
const markerBytes = 78

// markerWrites are markers of a request that were appended, and wait for the high
// watermark.
type markerWrites struct {
	env   *env
	waits []markerWait
	left  atomic.Int32 // waits, and one while they are being queued
	late  atomic.Bool
	timer wheel.Timer
	done  func()
}

type markerWait struct {
	*MarkerWrite
	owner *markerWrites
	wait  purgatory.OffsetWait
}

// waits says whether the marker is in the log and not committed.
func (x *MarkerWrite) waits() bool {
	return x.Code == kafka.ErrNone && x.partition.committedIn(x.epoch) < x.end
}

// concludeMarkers has the request answered, now or when it has nothing to wait for any
// more.
func (e *env) concludeMarkers(r *MarkerRequest, timeout time.Duration) {
	n := 0
	for i := range r.List {
		if r.List[i].waits() {
			n++
		}
	}
	if n == 0 {
		r.Done()
		return
	}
	w := &markerWrites{env: e, waits: make([]markerWait, 0, len(r.List)), done: r.Done}
	for i := range r.List {
		if x := &r.List[i]; x.Code == kafka.ErrNone {
			w.waits = append(w.waits, markerWait{MarkerWrite: x, owner: w})
		}
	}
	w.left.Store(int32(len(w.waits)) + 1)
	e.wheel.Schedule(&w.timer, e.now().Add(timeout), func() { e.answers.submit(w) })
	for i := range w.waits {
		w.waits[i].begin()
	}
	w.finish()
}

// begin queues the wait, and then looks whether what it waits for has come, or what
// ends all waiting (P3 of package purgatory).
func (a *markerWait) begin() {
	q := &a.partition.highWaits
	q.Add(&a.wait, a, a.end)
	code, over := a.partition.role.Load().forWriter(a.epoch), true
	switch {
	case code != kafka.ErrNone:
	case a.partition.committedIn(a.epoch) >= a.end:
	case a.owner.late.Load():
		code = kafka.ErrRequestTimedOut
	default:
		over = false
	}
	if over && q.Remove(&a.wait) {
		a.Waited(&a.wait, code)
	}
}

// Waited implements purgatory.Waiter.
func (a *markerWait) Waited(_ *purgatory.OffsetWait, code kafka.ErrorCode) {
	if code == kafka.ErrNone && a.partition.committedIn(a.epoch) < a.end {
		code = kafka.ErrNotLeaderOrFollower // the high watermark is that of a later role
	}
	a.Code = code
	a.owner.finish()
}

func (w *markerWrites) finish() {
	if w.left.Add(-1) == 0 {
		w.env.wheel.Cancel(&w.timer)
		w.done()
	}
}

// Run ends what still waits when the time is over.
func (w *markerWrites) Run() {
	w.late.Store(true)
	for i := range w.waits {
		if a := &w.waits[i]; a.partition.highWaits.Remove(&a.wait) {
			a.Waited(&a.wait, kafka.ErrRequestTimedOut)
		}
	}
}
