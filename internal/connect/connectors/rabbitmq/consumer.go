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
		err := s.consume(&consumer{queue: queue, number: i, probing: probing})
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
	deliveries, err := s.session.channel.Consume(c.queue, s.tagOf(c), autoAck, exclusive, noLocal, noWait, nil)
	if err == nil {
		s.collecting.Go(func() { s.inbox.collect(c, deliveries) })
	}
	return err
}

// raisePrefetch replaces a probing consumer, because the prefetch of a consumer cannot change. It
// runs on the acknowledger's goroutine while the consumer's one message is unacknowledged, so no
// delivery to it is in flight. The new consumer starts first, or an auto-delete queue would be deleted.
func (s *source) raisePrefetch(c *consumer) {
	if chans.IsClosed(s.closing) || c.replaced.Swap(true) {
		return
	}
	err := s.session.within(context.Background(), s.connectTimeout, func() error {
		if err := s.session.channel.Qos(s.prefetch, 0, s.prefetchGlobal); err != nil {
			return err
		}
		if err := s.consume(&consumer{queue: c.queue, number: len(s.queues) + c.number}); err != nil {
			return err
		}
		const noWait = true // the new consumer may fill the inbox, which pauses reads
		return s.session.channel.Cancel(s.tagOf(c), noWait)
	})
	if err != nil {
		s.inbox.push(arrival{end: fmt.Errorf("raising the prefetch of the queue %q: %w", c.queue, err)})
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
