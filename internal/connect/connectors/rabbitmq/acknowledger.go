package rabbitmq

import (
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

func (a *acknowledger) progress() (through uint64, outstanding int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.through, a.outstanding
}

// run sends acknowledgements, also while the task is paused. After closing is closed, it waits up to
// closeWait for the outstanding messages. A failed write closes the channel, which Poll reports.
func (a *acknowledger) run(closing <-chan struct{}) {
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
		if through > sent && a.channel.Ack(through, true) != nil {
			return
		}
		sent = through
		if closing == nil && (outstanding == 0 || a.channel.IsClosed()) {
			return
		}
	}
}
