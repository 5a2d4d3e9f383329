package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
	"barnabas/internal/base/chans"
)

// repeatedDeliveries is the x-delivery-count from which a message does not raise the prefetch. One
// of the messages that failed with it may be the cause, and would count against the others again.
const repeatedDeliveries = 2

// startWindow is the time after a task's start in which it replaces a consumer without knowing whether a standby waits.
// A quorum queue does not count standbys, and one that joins so early might as well have come first.
const startWindow = 5 * time.Second

// consumer is a subscription to a queue.
//
// A probing consumer has a small prefetch, so that a task that keeps failing does not use up the delivery limit of a
// whole backlog. The prefetch of a consumer cannot change, so another one has to replace it. That one joins the end of
// the line for a single active consumer, and so a task probes and replaces only while it has the queue to itself.
type consumer struct {
	queue string
	// number is unique in the task.
	number  int
	probing bool
	// held counts the messages that have reached the inbox and are not yet acknowledged or rejected.
	held     atomic.Int64
	replaced atomic.Bool

	// proved is set once a message has proved the way to Kafka, nextTry is when the consumer may be replaced, and kept
	// that it never is. They belong to the acknowledger's goroutine.
	proved, kept bool
	nextTry      time.Time
}

func (s *source) tagOf(c *consumer) string { return fmt.Sprint(clientName(s.task), "-", c.number) }

// probePrefetch admits a message after the longest run of skipped ones that the worker defers.
func (c *sourceConnector) probePrefetch() int {
	if _, limit := c.RefusalLimit(); c.tolerant && limit > 0 {
		return limit
	}
	return 1
}

func (s *source) subscribe() error {
	queues, err := s.selectQueues()
	if err != nil {
		return err
	}
	for i, queue := range queues {
		// Only quorum queues have a delivery limit, and they refuse a global prefetch.
		probing := !s.prefetchGlobal && s.probePrefetch() < s.prefetch && queue.Messages >= s.probePrefetch() && s.isAlone(queue.Consumers)
		err := s.consume(&consumer{queue: queue.Name, probing: probing})
		if reply, ok := errors.AsType[*amqp.Error](err); ok && reply.Code == amqp.AccessRefused && i > 0 {
			// No check finds an exclusive consumer beforehand.
			return connect.Fatal(fmt.Errorf("%w; each retry would count against the delivery limit of the task's other queues", err))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isAlone is also true where tasks share a queue, because they cannot tell each other from other clients.
func (c *sourceConnector) isAlone(otherConsumers int) bool {
	return otherConsumers <= 0 || c.consumerMode == "shared"
}

func (s *source) consume(c *consumer) error {
	const autoAck, exclusive, noLocal, noWait = false, false, false, false
	prefetch := s.prefetch
	if c.probing {
		prefetch = s.probePrefetch()
	}
	if err := s.session.channel.Qos(prefetch, 0, s.prefetchGlobal); err != nil {
		return err
	}
	c.number = s.consumers
	s.consumers++
	deliveries, err := s.session.channel.Consume(c.queue, s.tagOf(c), autoAck, exclusive, noLocal, noWait, nil)
	if err == nil {
		s.collecting.Go(func() { s.inbox.collect(c, deliveries) })
	}
	return err
}

// prepare replaces the probing consumers that have done their job. It runs on the acknowledger's goroutine, before
// the dispositions are sent. A consumer is replaced only while its prefetch is full, so no delivery to it is in flight.
func (s *source) prepare(dispositions []disposition) {
	for _, d := range dispositions {
		c := d.consumer
		c.proved = c.proved || d.proves
		if c.probing && c.proved && !c.kept && !c.replaced.Load() && c.held.Load() == int64(s.probePrefetch()) && !time.Now().Before(c.nextTry) && !chans.IsClosed(s.closing) {
			if err := s.session.within(context.Background(), s.connectTimeout, func() error { return s.replace(c) }); err != nil {
				s.inbox.push(arrival{end: fmt.Errorf("replacing the consumer of the queue %q: %w", c.queue, err)})
			}
		}
	}
	for _, d := range dispositions {
		d.consumer.held.Add(-1)
	}
}

// replace starts the new consumer first, or an auto-delete queue would be deleted.
func (s *source) replace(c *consumer) error {
	c.nextTry = time.Now().Add(s.queueCheck)
	found, _, err := s.inspect([]string{c.queue})
	if err != nil || len(found) == 0 { // the broker cancels the consumer of a missing queue
		return err
	}
	if !s.isAlone(found[0].Consumers - 1) {
		s.task.WarnOnce(smallPrefetchKept, "queue", c.queue)
		return nil
	}
	next := &consumer{queue: c.queue}
	if err := s.consume(next); err != nil {
		return err
	}
	if s.consumerMode != "shared" && !time.Now().Before(s.settledAt) {
		found, _, err = s.inspect([]string{c.queue})
		if err != nil {
			return err
		}
		c.kept = len(found) > 0 && found[0].Consumers == 1 // the new one is a standby, perhaps after others
	}
	if c.kept {
		s.task.WarnOnce(smallPrefetchKept, "queue", c.queue)
		return s.cancel(next)
	}
	return s.cancel(c)
}

const smallPrefetchKept = "the task keeps its small first prefetch, because a new subscription could make another client " +
	"the queue's single active consumer; restart the task to raise it"

func (s *source) cancel(c *consumer) error {
	const noWait = true // another consumer may fill the inbox, which pauses reads
	c.replaced.Store(true)
	return s.session.channel.Cancel(s.tagOf(c), noWait)
}

// failedRepeatedly is false for a classic queue, which does not count deliveries.
func failedRepeatedly(d *amqp.Delivery) bool {
	var count int64
	switch n := d.Headers["x-delivery-count"].(type) {
	case int32:
		count = int64(n)
	case int64:
		count = n
	}
	return d.Redelivered && count >= repeatedDeliveries
}
