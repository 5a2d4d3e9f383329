package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
	"barnabas/internal/base/chans"
)

// repeatedDeliveries is the x-delivery-count from which a message does not raise the prefetch. One
// of the messages that failed with it may be the cause, and would count against the others again.
const repeatedDeliveries = 2

// consumer is a subscription to a queue.
type consumer struct {
	queue string
	// number is unique in the task.
	number int
	// probing means that the prefetch is 1 until another consumer replaces this one.
	probing  bool
	replaced atomic.Bool
}

// replacement is a request to replace a probing consumer by one with a prefetch. A prefetch of 1
// continues the probing beside a skipped message that is held.
type replacement struct {
	old      *consumer
	prefetch int
}

func (s *source) tagOf(c *consumer) string { return fmt.Sprint(clientName(s.task), "-", c.number) }

func (s *source) subscribe() error {
	queues, err := s.selectQueues()
	if err != nil {
		return err
	}
	// Only quorum queues have a delivery limit, and they refuse a global prefetch.
	probing := s.prefetch > 1 && !s.prefetchGlobal
	prefetch := s.prefetch
	if probing {
		prefetch = 1
	}
	if err := s.session.channel.Qos(prefetch, 0, s.prefetchGlobal); err != nil {
		return err
	}
	for i, queue := range queues {
		err := s.consume(&consumer{queue: queue, probing: probing})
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

func (s *source) consume(c *consumer) error {
	const autoAck, exclusive, noLocal, noWait = false, false, false, false
	c.number = s.consumers
	s.consumers++
	deliveries, err := s.session.channel.Consume(c.queue, s.tagOf(c), autoAck, exclusive, noLocal, noWait, nil)
	if err == nil {
		s.collecting.Go(func() { s.inbox.collect(c, deliveries) })
	}
	return err
}

// replace replaces a probing consumer, because the prefetch of a consumer cannot change. It
// runs on the acknowledger's goroutine while the consumer's one message is unacknowledged, so no
// delivery to it is in flight. The new consumer starts first, or an auto-delete queue would be deleted.
func (s *source) replace(r replacement) {
	c := r.old
	if chans.IsClosed(s.closing) || c.replaced.Swap(true) {
		return
	}
	err := s.session.within(context.Background(), s.connectTimeout, func() error {
		if err := s.session.channel.Qos(r.prefetch, 0, s.prefetchGlobal); err != nil {
			return err
		}
		if err := s.consume(&consumer{queue: c.queue, probing: r.prefetch == 1}); err != nil {
			return err
		}
		const noWait = true // the new consumer may fill the inbox, which pauses reads
		return s.session.channel.Cancel(s.tagOf(c), noWait)
	})
	if err != nil {
		s.inbox.push(arrival{end: fmt.Errorf("replacing the consumer of the queue %q: %w", c.queue, err)})
	}
}

// prepare replaces consumers, and ends the task if it holds too many skipped messages. It runs on
// the acknowledger's goroutine.
func (s *source) prepare(next settlement) {
	total := 0
	for queue, count := range next.held {
		total += count
		// A full prefetch admits no later message.
		if s.gaveUp || (count < min(s.maxSkips, s.prefetch) && (!s.prefetchGlobal || total < s.prefetch)) {
			continue
		}
		s.gaveUp = true
		s.inbox.push(arrival{end: connect.Fatal(fmt.Errorf("errors.tolerance has skipped the last %d messages of the queue %q, and they stay in it; "+
			"the worker's log has the cause. Correct the topic or the configuration, or set %s=0 to reject such messages", count, queue, maxSkipsKey))})
	}
	for _, r := range next.replacements {
		if !s.gaveUp {
			s.replace(r)
		}
	}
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
