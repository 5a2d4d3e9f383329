package rabbitmq

import (
	"slices"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
	"barnabas/internal/base/chans"
)

// acknowledger acknowledges the messages of one channel. The broker numbers them from 1 without
// gaps, so one acknowledgement covers all up to the first that Kafka does not have yet.
type acknowledger struct {
	channel *amqp.Channel
	wake    chan struct{}
	// maxSkips is the value of maxSkipsKey.
	maxSkips int
	// abandoned is closed when the worker has given up the outstanding messages. It may be nil.
	abandoned <-chan struct{}

	mu sync.Mutex
	// Kafka has the messages up to the tag through, and those in beyond. The prefetch bounds beyond.
	through uint64              // guarded by mu
	beyond  map[uint64]struct{} // guarded by mu
	// outstanding counts the messages that are on their way to Kafka.
	outstanding int // guarded by mu
	// skipped holds the released messages that are not rejected yet. They keep their place in the
	// prefetch, which bounds them and beyond.
	skipped []skippedMessage // guarded by mu
	// written holds the highest tag of each queue that Kafka has.
	written map[string]uint64 // guarded by mu
	// replacements are made before the next acknowledgement.
	replacements []replacement // guarded by mu
}

type skippedMessage struct {
	queue string
	tag   uint64
}

// settlement is what to send for the messages up to a tag.
type settlement struct {
	replacements []replacement
	rejected     []uint64
	// held counts, by queue, the skipped messages that wait for Kafka to take a later one.
	held map[string]int
	// skipped has the tags of both.
	skipped map[uint64]bool
}

func newAcknowledger(channel *amqp.Channel) *acknowledger {
	return &acknowledger{channel: channel, wake: make(chan struct{}, 1), beyond: map[uint64]struct{}{}, written: map[string]uint64{}}
}

// expect notes a message, and returns the function that releases its acknowledgement.
func (a *acknowledger) expect(tag uint64) func(client.RecordMetadata) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outstanding++
	return func(client.RecordMetadata) { a.release(tag) }
}

func (a *acknowledger) release(tag uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outstanding--
	chans.Wake(a.wake)
	if tag != a.through+1 {
		a.beyond[tag] = struct{}{}
		return
	}
	for found := true; found; _, found = a.beyond[a.through+1] {
		a.through++
		delete(a.beyond, a.through)
	}
}

// skip releases a message that errors.tolerance has skipped.
func (a *acknowledger) skip(m skippedMessage) {
	a.mu.Lock()
	a.skipped = append(a.skipped, m)
	a.mu.Unlock()
	a.release(m.tag)
}

// noteWritten must precede the release of the message.
func (a *acknowledger) noteWritten(queue string, tag uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.written[queue] = max(a.written[queue], tag)
}

// replace must precede the release of the consumer's message.
func (a *acknowledger) replace(r replacement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.replacements = append(a.replacements, r)
}

func (a *acknowledger) take(through uint64) (s settlement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s.replacements = a.replacements
	a.replacements = nil
	if len(a.skipped) == 0 {
		return s
	}
	s.held = map[string]int{}
	s.skipped = map[uint64]bool{}
	a.skipped = slices.DeleteFunc(a.skipped, func(m skippedMessage) bool {
		if m.tag > through {
			return false
		}
		s.skipped[m.tag] = true
		if a.maxSkips == 0 || a.written[m.queue] > m.tag {
			s.rejected = append(s.rejected, m.tag)
			return true
		}
		s.held[m.queue]++
		return false
	})
	slices.Sort(s.rejected)
	return s
}

// settle rejects messages, and acknowledges those after sent up to through that are not skipped.
func (a *acknowledger) settle(sent, through uint64, s settlement) error {
	const requeue, multiple, single = false, true, false
	if len(s.skipped) == 0 && through > sent {
		return a.channel.Ack(through, multiple)
	}
	for _, tag := range s.rejected {
		if err := a.channel.Reject(tag, requeue); err != nil {
			return err
		}
	}
	for tag := sent + 1; tag <= through; tag++ {
		if s.skipped[tag] {
			continue
		}
		if err := a.channel.Ack(tag, single); err != nil {
			return err
		}
	}
	return nil
}

func (a *acknowledger) progress() (through uint64, outstanding int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.through, a.outstanding
}

// run sends acknowledgements, each after a call of prepare, also while the task is paused. After closing is closed, it waits up to
// closeWait for the outstanding messages. A failed write closes the channel, which Poll reports.
func (a *acknowledger) run(closing <-chan struct{}, prepare func(settlement)) {
	var sent uint64
	var expired <-chan time.Time
	for {
		select {
		case <-a.wake:
		case <-closing:
			closing = nil
			expired = time.After(closeWait)
		case <-expired:
			return
		case <-a.abandoned:
			closing = nil
		}
		through, outstanding := a.progress()
		next := a.take(through)
		prepare(next)
		if a.settle(sent, through, next) != nil {
			return
		}
		sent = through
		if closing == nil && (outstanding == 0 || chans.IsClosed(a.abandoned) || a.channel.IsClosed()) {
			return
		}
	}
}
