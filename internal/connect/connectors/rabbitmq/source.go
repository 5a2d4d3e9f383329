package rabbitmq

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

const (
	pollWait  = 250 * time.Millisecond
	consuming = "consuming from"
	// abandonedWait is the time for closing after the worker's timeout. The worker waits one second more.
	abandonedWait = 500 * time.Millisecond
)

// source is a task with its session.
type source struct {
	*sourceConnector
	task         connect.SourceTask
	session      *session
	inbox        *inbox
	acknowledger *acknowledger
	builder      recordBuilder
	// consumers is their number so far. After subscribe it belongs to the acknowledger's goroutine.
	consumers int
	// settledAt is the end of the startWindow.
	settledAt time.Time

	closing                   chan struct{}
	acknowledging, collecting sync.WaitGroup
}

// OpenSource implements connect.SourceConnector.
func (c *sourceConnector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	session, err := c.dial(ctx, task)
	if err != nil {
		return nil, err
	}
	s := &source{sourceConnector: c, task: task, session: session, inbox: newInbox(),
		acknowledger: newAcknowledger(session.channel), closing: make(chan struct{}), settledAt: time.Now().Add(startWindow)}
	s.acknowledger.abandoned = task.Abandoned()
	s.acknowledging.Go(func() { s.acknowledger.run(s.closing, s.prepare) })
	if err := session.within(ctx, c.connectTimeout, s.subscribe); err != nil {
		_ = s.Close()
		return nil, session.failure(consuming, err)
	}
	// An earlier pause would have kept the responses to subscribe from being read.
	session.socket.inbox.Store(s.inbox)
	return s, nil
}

// Poll implements connect.Source.
func (s *source) Poll(ctx context.Context, batch connect.Batch) error {
	added, err := s.addArrivals(ctx, batch)
	if err != nil {
		return err
	}
	if added > 0 && s.task.ExactlyOnce() {
		// The broker sends no more than the prefetch until the transaction has committed.
		return batch.Commit()
	}
	return nil
}

// addArrivals waits only for the first arrival.
func (s *source) addArrivals(ctx context.Context, batch connect.Batch) (added int, err error) {
	timeout := time.NewTimer(pollWait)
	defer timeout.Stop()
	for added < s.batchSize && ctx.Err() == nil {
		// The broker has requeued the messages of a closed channel, so they would be duplicates.
		if cause := s.session.closeCause(); cause != nil {
			return added, s.session.failure(consuming, cause)
		}
		if next, found := s.inbox.tryPop(); found {
			if err := s.add(batch, next); err != nil {
				return added, err
			}
			added++
			continue
		}
		if added > 0 {
			break
		}
		select {
		case <-s.inbox.filled:
		case <-ctx.Done():
		case <-timeout.C:
			return 0, nil
		}
	}
	return added, nil
}

func (s *source) add(batch connect.Batch, a arrival) error {
	if a.delivery == nil {
		return s.session.failure(consuming, cmp.Or(s.session.closeCause(), a.end))
	}
	from := a.consumer
	if _, found := a.delivery.Headers["x-stream-offset"]; found && !s.allowStreamHeader {
		return connect.Fatal(fmt.Errorf("the queue %q seems to be a stream, which is not supported: a task would miss what arrives while it is not connected. "+
			"If it is not one, and its messages only carry the header x-stream-offset, set %s=true", from.queue, streamHeaderKey))
	}
	record := s.builder.build(s.topicOf(from.queue), a.delivery, time.Now())
	tag := a.delivery.DeliveryTag // the callbacks must not keep the body
	sound := !failedRepeatedly(a.delivery)
	s.acknowledger.expect(tag)
	done := func(where client.RecordMetadata) {
		filtered := where.Topic == ""
		s.acknowledger.release(disposition{tag: tag, consumer: from, proves: sound && !filtered})
	}
	return batch.AddOrSkip(record, from.queue, done, func(client.RecordMetadata) {
		s.acknowledger.release(disposition{tag: tag, consumer: from, rejected: true})
	})
}

// limitClose closes the socket before the worker starts the task's successor (invariant 10).
func (s *source) limitClose(closed <-chan struct{}) {
	select {
	case <-s.acknowledger.abandoned:
	case <-closed:
		return
	}
	select {
	case <-time.After(abandonedWait):
		_ = s.session.socket.Close()
	case <-closed:
	}
}

// Close implements connect.Source. What it cannot acknowledge in time, the broker delivers again.
func (s *source) Close() error {
	closed := make(chan struct{})
	defer close(closed)
	go s.limitClose(closed)
	s.inbox.close()
	close(s.closing)
	_ = s.session.within(context.Background(), 2*closeWait, func() error {
		s.acknowledging.Wait()
		return nil
	})
	s.session.close()
	s.collecting.Wait()
	return nil
}
