package rabbitmq

import (
	"cmp"
	"slices"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/internal/base/chans"
)

// gapWait is how long later messages wait for an earlier one, so that one acknowledgement can cover them all.
const gapWait = 50 * time.Millisecond

// acknowledger acknowledges and rejects the messages of one channel. The broker numbers them from 1 without gaps, so
// one acknowledgement covers all up to the first that has no disposition. The worker may defer that of a skipped message
// for any time, so later ones are then acknowledged one by one.
type acknowledger struct {
	channel *amqp.Channel
	wake    chan struct{}
	gapWait time.Duration
	// abandoned is closed when the worker has given up the outstanding messages. It may be nil.
	abandoned <-chan struct{}

	mu sync.Mutex
	// The worker has been given the messages up to the tag seen, and those in early. The prefetch bounds all three sets.
	seen  uint64              // guarded by mu
	early map[uint64]struct{} // guarded by mu
	// outstanding holds those without a disposition, and dispositions those that the broker is yet to get.
	outstanding  map[uint64]struct{} // guarded by mu
	dispositions []disposition       // guarded by mu
}

// disposition says whether a message is to be acknowledged or rejected.
type disposition struct {
	tag      uint64
	consumer *consumer
	rejected bool
	// proves is set if Kafka has the message, and it had not failed repeatedly.
	proves bool
}

func newAcknowledger(channel *amqp.Channel) *acknowledger {
	return &acknowledger{channel: channel, wake: make(chan struct{}, 1), gapWait: gapWait, early: map[uint64]struct{}{}, outstanding: map[uint64]struct{}{}}
}

// expect notes a message before the worker gets it.
func (a *acknowledger) expect(tag uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outstanding[tag] = struct{}{}
	if tag != a.seen+1 {
		a.early[tag] = struct{}{}
		return
	}
	for found := true; found; _, found = a.early[a.seen+1] {
		a.seen++
		delete(a.early, a.seen)
	}
}

func (a *acknowledger) release(d disposition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.outstanding, d.tag)
	a.dispositions = append(a.dispositions, d)
	chans.Wake(a.wake)
}

// progress returns the tag up to which all messages have a disposition.
func (a *acknowledger) progress() (through uint64, outstanding int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	through = a.seen
	for tag := range a.outstanding {
		through = min(through, tag-1)
	}
	return through, len(a.outstanding)
}

// take moves the dispositions to waiting, and sorts it.
func (a *acknowledger) take(waiting []disposition) []disposition {
	a.mu.Lock()
	waiting = append(waiting, a.dispositions...)
	a.dispositions = a.dispositions[:0]
	a.mu.Unlock()
	slices.SortFunc(waiting, func(x, y disposition) int { return cmp.Compare(x.tag, y.tag) })
	return waiting
}

// send sends sorted dispositions. One acknowledgement covers those up to through, so it follows the rejections.
func (a *acknowledger) send(dispositions []disposition, through uint64) (err error) {
	const requeue, multiple, single = false, true, false
	var covered uint64
	for _, d := range dispositions {
		switch {
		case d.rejected:
			err = a.channel.Reject(d.tag, requeue)
		case d.tag <= through:
			covered = d.tag
		default:
			err = a.channel.Ack(d.tag, single)
		}
		if err != nil {
			return err
		}
	}
	if covered == 0 {
		return nil
	}
	return a.channel.Ack(covered, multiple)
}

// run sends the dispositions, each group after a call of prepare, also while the task is paused. After closing is closed, it
// waits up to closeWait for the outstanding messages. A failed write closes the channel, which Poll reports.
func (a *acknowledger) run(closing <-chan struct{}, prepare func([]disposition)) {
	var waiting []disposition
	var expired, gapEnds <-chan time.Time
	// overdue is set once dispositions have waited for gapWait at the message after gap.
	var gap uint64
	var overdue bool
	for {
		select {
		case <-a.wake:
		case <-gapEnds:
			overdue = true
		case <-closing:
			closing = nil
			expired = time.After(closeWait)
		case <-expired:
			return
		case <-a.abandoned:
			closing = nil
		}
		through, outstanding := a.progress()
		waiting = a.take(waiting)
		if through != gap {
			gap = through
			gapEnds = nil
			overdue = false
		}
		due := slices.IndexFunc(waiting, func(d disposition) bool { return d.tag > through })
		if due < 0 || overdue || closing == nil {
			due = len(waiting)
		}
		prepare(waiting[:due])
		if a.send(waiting[:due], through) != nil {
			return
		}
		waiting = slices.Delete(waiting, 0, due)
		if len(waiting) > 0 && gapEnds == nil {
			gapEnds = time.After(a.gapWait)
		}
		if closing == nil && (outstanding == 0 || chans.IsClosed(a.abandoned) || a.channel.IsClosed()) {
			return
		}
	}
}
