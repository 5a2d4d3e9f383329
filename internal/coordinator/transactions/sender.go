package transactions

import (
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/base/wheel"
	"barnabas/internal/base/workers"
	"barnabas/internal/coordinator/machine"
	"barnabas/internal/coordinator/txn"
	"barnabas/internal/kafka"
)

// Partitions are where markers go.
type Partitions interface {
	// Exists says whether there is such a partition in the cluster.
	Exists(tp kafka.TopicPartition) bool
	// Disk is the number of the disk on which the partition lies, below Options.Disks; -1
	// if it is not here.
	Disk(tp kafka.TopicPartition) int
	// WriteMarkers writes the markers of several transactions: a partition that needs
	// many of them gets them at once.
	WriteMarkers(run []MarkerRequest)
}

// MarkerRequest asks for the marker of a transaction in partitions.
type MarkerRequest struct {
	Marker kafka.Marker
	To     []kafka.TopicPartition
	// Done is called once, with a code for each partition, on any goroutine, possibly
	// before WriteMarkers returns.
	Done func([]kafka.ErrorCode)
}

// The pause before something is tried again doubles from the one to the other.
const (
	firstPause = 20 * time.Millisecond
	lastPause  = time.Second
)

// warnAt is the try whose failure is worth a line in the log; then each time the
// number has doubled.
const warnAt = 16

// disk is where partitions lie. Whatever may wait for one is done by its own workers, so
// that a disk that hangs holds up nothing but what needs it.
type disk struct {
	workers *workers.Pool
	queue   []*share // markers to be written there; guarded by the coordinator's mu
}

// disk is that of a partition. Those that are not here have one of their own.
func (c *Coordinator) disk(tp kafka.TopicPartition) *disk { return c.disks[c.o.Partitions.Disk(tp)+1] }

// home is the disk on which a partition of __transaction_state lies.
func (c *Coordinator) home(partition int32) *disk {
	return c.disk(kafka.TopicPartition{Topic: kafka.TransactionStateTopic, Partition: partition})
}

// job is a transaction whose markers are being written. One thing happens to it at a
// time.
type job struct {
	c         *Coordinator
	partition int32
	core      *txn.Core // that has decided the end
	markers   txn.Markers
	left      []kafka.TopicPartition // without a marker
	shares    []*share               // of the markers that are being written
	writing   atomic.Int32           // shares that are not through
	tries     int
	timer     wheel.Timer
}

// share is what one disk has of the markers of a job.
type share struct {
	j     *job
	disk  *disk
	to    []kafka.TopicPartition
	codes []kafka.ErrorCode // what became of them
}

// ending is an id whose markers are being written.
type ending struct {
	// next is the job of a core that has taken the place of the one before. It begins
	// when the job at hand is over: a marker that is under way for long must not come
	// behind the end of its transaction, where it might end the next one.
	next    *job
	waiting []*enlistment // until the markers are written
}

// send begins a job. It is called by the core's owner, who must not be kept.
func (c *Coordinator) send(j *job) {
	c.mu.Lock()
	before := c.ending[j.markers.TransactionalID]
	if before == nil {
		c.ending[j.markers.TransactionalID] = &ending{}
	} else {
		before.next = j // one that was there is of a core that was replaced too
	}
	c.mu.Unlock()
	if before == nil {
		j.write()
	}
}

// over ends a job.
func (j *job) over() {
	c, id := j.c, j.markers.TransactionalID
	c.mu.Lock()
	e := c.ending[id]
	next := e.next
	if e.next = nil; next == nil {
		delete(c.ending, id)
	}
	c.mu.Unlock()
	if next != nil {
		next.write()
		return
	}
	for _, w := range e.waiting {
		if c.o.Wheel.Cancel(&w.timer) {
			c.home(j.partition).workers.Submit(w.run)
		}
	}
}

// runLimit is how many transactions have their markers written with one call.
const runLimit = 64

// write has the markers written that are missing: on each disk soon, together with those
// of all transactions that queue for it by then.
func (j *job) write() {
	c := j.c
	j.left = slices.DeleteFunc(j.left, func(tp kafka.TopicPartition) bool { return !c.o.Partitions.Exists(tp) })
	if len(j.left) == 0 {
		c.home(j.partition).workers.Submit(j.complete)
		return
	}
	j.shares = j.shares[:0]
	for _, tp := range j.left {
		d := c.disk(tp)
		i := slices.IndexFunc(j.shares, func(s *share) bool { return s.disk == d })
		if i < 0 {
			i, j.shares = len(j.shares), append(j.shares, &share{j: j, disk: d})
		}
		j.shares[i].to = append(j.shares[i].to, tp)
	}
	j.writing.Store(int32(len(j.shares)))
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range j.shares {
		d := s.disk
		if d.queue = append(d.queue, s); len(d.queue) == 1 {
			d.workers.Submit(func() { c.writeQueued(d) })
		}
	}
}

// writeQueued writes markers that queue for a disk.
func (c *Coordinator) writeQueued(d *disk) {
	runtime.Gosched() // connections that are ready may end theirs first, and share the run
	c.mu.Lock()
	n := min(len(d.queue), runLimit)
	shares := d.queue[:n:n]
	if d.queue = d.queue[n:]; len(d.queue) == 0 {
		d.queue = nil
	} else {
		d.workers.Submit(func() { c.writeQueued(d) })
	}
	closed := c.closed
	run := make([]MarkerRequest, 0, n)
	for _, s := range shares {
		run = append(run, s.request(c.epochs[s.j.partition]))
	}
	c.mu.Unlock()
	if !closed {
		c.o.Partitions.WriteMarkers(run)
		return
	}
	for _, s := range shares {
		s.wrote(slices.Repeat([]kafka.ErrorCode{kafka.ErrNotCoordinator}, len(s.to)))
	}
}

// request asks for the markers, as the coordinator in the epoch.
func (s *share) request(epoch kafka.LeaderEpoch) MarkerRequest {
	m := &s.j.markers
	return MarkerRequest{
		Marker: kafka.Marker{
			ProducerID: m.ProducerID, ProducerEpoch: m.Epoch, CoordinatorEpoch: int32(epoch), Commit: m.Commit, TransactionVersion: m.TransactionVersion,
		},
		To: s.to, Done: s.wrote,
	}
}

// wrote takes in what became of the markers. The last share goes on with the job.
func (s *share) wrote(codes []kafka.ErrorCode) {
	s.codes = codes
	if s.j.writing.Add(-1) == 0 {
		s.j.wrote(s.disk)
	}
}

// wrote goes on when all shares are through, at last that of the disk.
func (j *job) wrote(last *disk) {
	var again []kafka.TopicPartition
	why := kafka.ErrNone
	for _, s := range j.shares {
		for i, code := range s.codes {
			switch code {
			case kafka.ErrNone:
			case kafka.ErrInvalidProducerEpoch:
				j.c.o.Log.Warn("a partition has a later epoch of the producer than the marker of its transaction, and needs none",
					"transactional_id", j.markers.TransactionalID, "producer_id", j.markers.ProducerID, "producer_epoch", j.markers.Epoch,
					"partition", s.to[i].String())
			default:
				again, why = append(again, s.to[i]), code
			}
		}
	}
	if j.left = again; len(again) > 0 {
		j.failed(why, "partition", again[0].String())
		j.later(j.write)
		return
	}
	if home := j.c.home(j.partition); home != last {
		home.workers.Submit(j.complete)
		return
	}
	j.complete()
}

// complete has the coordinator write that all is done. Whatever its log refuses that
// with, it is tried again: a core that stays the coordinator does not send the markers
// anew.
func (j *job) complete() {
	answer := func(code kafka.ErrorCode) {
		if code == kafka.ErrNone {
			j.over()
			return
		}
		j.failed(code)
		j.later(j.complete)
	}
	j.with(func(now time.Time) machine.Decision { return j.core.Complete(now, j.markers, answer) }, j.refused(j.complete))
}

// refused takes in that the core runs no operation: it is busy, or not the coordinator
// any more. Then whoever loads the partition sends the markers again.
func (j *job) refused(again func()) func(kafka.ErrorCode) {
	return func(code kafka.ErrorCode) {
		if code != kafka.ErrCoordinatorNotAvailable {
			j.over()
			return
		}
		j.failed(code)
		j.later(again)
	}
}

// with runs op with the job's core. refuse is told NOT_COORDINATOR if that is the
// coordinator no longer.
func (j *job) with(op func(now time.Time) machine.Decision, refuse func(kafka.ErrorCode)) {
	j.c.runtime.Do(j.partition, func(core *txn.Core, now time.Time) machine.Decision {
		if core != j.core {
			refuse(kafka.ErrNotCoordinator)
			return machine.Decision{}
		}
		return op(now)
	}, refuse)
}

// failed says that something has to be tried again, if that goes on for long.
func (j *job) failed(code kafka.ErrorCode, about ...any) {
	j.tries++
	if j.tries >= warnAt && j.tries&(j.tries-1) == 0 {
		j.c.o.Log.Warn("the end of a transaction cannot be written; it is tried again", append([]any{
			"transactional_id", j.markers.TransactionalID, "producer_id", j.markers.ProducerID, "producer_epoch", j.markers.Epoch,
			"tries", j.tries, "error", code}, about...)...)
	}
}

// later tries again after a pause, if the coordinator is still the same.
func (j *job) later(again func()) {
	pause := min(lastPause, firstPause<<min(j.tries-1, 10))
	j.c.o.Wheel.Schedule(&j.timer, j.c.o.Now().Add(pause), func() {
		j.c.home(j.partition).workers.Submit(func() { j.resume(again) })
	})
}

func (j *job) resume(again func()) {
	j.with(func(time.Time) machine.Decision {
		j.c.home(j.partition).workers.Submit(again)
		return machine.Decision{}
	}, j.refused(again))
}
