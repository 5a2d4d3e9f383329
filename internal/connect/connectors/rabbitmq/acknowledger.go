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

	mu sync.Mutex
	// Kafka has the messages up to the tag through, and those in beyond. The prefetch bounds beyond.
	through uint64              // guarded by mu
	beyond  map[uint64]struct{} // guarded by mu
	// outstanding counts the messages that are on their way to Kafka.
	outstanding int // guarded by mu
	// skipped holds the released tags that are to be rejected. They keep their place in the prefetch
	// until then, which bounds beyond.
	skipped []uint64 // guarded by mu
	// proven holds the consumers whose prefetch is to be raised before the next acknowledgement.
	proven []*consumer // guarded by mu
}

func newAcknowledger(channel *amqp.Channel) *acknowledger {
	return &acknowledger{channel: channel, wake: make(chan struct{}, 1), beyond: map[uint64]struct{}{}}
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
func (a *acknowledger) skip(tag uint64) {
	a.mu.Lock()
	a.skipped = append(a.skipped, tag)
	a.mu.Unlock()
	a.release(tag)
}

// prove must precede the release of the consumer's message.
func (a *acknowledger) prove(c *consumer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.proven = append(a.proven, c)
}

// take removes the skipped tags up to through, in order, and the proven consumers.
func (a *acknowledger) take(through uint64) (skipped []uint64, proven []*consumer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	slices.Sort(a.skipped)
	count, _ := slices.BinarySearch(a.skipped, through+1)
	skipped = a.skipped[:count]
	a.skipped = a.skipped[count:]
	proven = a.proven
	a.proven = nil
	return skipped, proven
}

// settle rejects the skipped messages, and acknowledges the others after sent up to through.
func (a *acknowledger) settle(sent, through uint64, skipped []uint64) error {
	const requeue, multiple = false, true
	for _, tag := range skipped {
		if err := a.channel.Reject(tag, requeue); err != nil {
			return err
		}
	}
	// The broker closes the channel if an acknowledgement names a rejected tag.
	for _, tag := range slices.Backward(skipped) {
		if tag == through {
			through--
		}
	}
	if through == sent {
		return nil
	}
	return a.channel.Ack(through, multiple)
}

func (a *acknowledger) progress() (through uint64, outstanding int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.through, a.outstanding
}

// run sends acknowledgements, also while the task is paused. After closing is closed, it waits up to
// closeWait for the outstanding messages. A failed write closes the channel, which Poll reports.
func (a *acknowledger) run(closing <-chan struct{}, raisePrefetch func(*consumer)) {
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
		}
		through, outstanding := a.progress()
		skipped, proven := a.take(through)
		for _, c := range proven {
			raisePrefetch(c)
		}
		if a.settle(sent, through, skipped) != nil {
			return
		}
		sent = through
		if closing == nil && (outstanding == 0 || a.channel.IsClosed()) {
			return
		}
	}
}
