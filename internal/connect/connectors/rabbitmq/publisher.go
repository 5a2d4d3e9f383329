package rabbitmq

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
)

const publishing = "publishing to"

// publisher is a session in confirm mode. It has at most one batch in flight.
type publisher struct {
	*session
	mandatory bool
	// returns has space for a whole batch, because the library drops what it cannot hand over.
	returns chan amqp.Return
	// alarm is the broker's reason while it blocks the connection.
	alarm   atomic.Pointer[string]
	running sync.WaitGroup
}

// outcome is the result of a batch.
type outcome struct {
	// unconfirmed holds the messages that must be published again, in order.
	unconfirmed []message
	// cause is set if there are any.
	cause error
}

func (c *sinkConnector) openPublisher(ctx context.Context, task connect.Task) (*publisher, error) {
	session, err := c.dial(ctx, task)
	if err != nil {
		return nil, err
	}
	p := &publisher{session: session, mandatory: c.mandatory, returns: session.channel.NotifyReturn(make(chan amqp.Return, c.batchSize))}
	alarms := session.connection.NotifyBlocked(make(chan amqp.Blocking, 1))
	p.running.Go(func() { p.watch(alarms) })
	if err := session.within(ctx, c.connectTimeout, func() error { return session.channel.Confirm(false) }); err != nil {
		p.close()
		return nil, session.failure(publishing, err)
	}
	return p, nil
}

func (p *publisher) watch(alarms <-chan amqp.Blocking) {
	for blocking := range alarms {
		if blocking.Active {
			p.alarm.Store(&blocking.Reason)
		} else {
			p.alarm.Store(nil)
		}
	}
}

// start publishes a batch on another goroutine, because the broker may block a write for any time.
// The outcome arrives when the broker has responded to each message or the channel has closed.
func (p *publisher) start(batch []message) <-chan outcome {
	result := make(chan outcome, 1)
	p.running.Go(func() { result <- p.publish(batch) })
	return result
}

func (p *publisher) publish(batch []message) (o outcome) {
	confirmations := make([]*amqp.DeferredConfirmation, 0, len(batch))
	for _, m := range batch {
		confirmation, err := p.channel.PublishWithDeferredConfirm(m.exchange, m.routingKey, p.mandatory, false, m.publishing)
		if err != nil {
			o.cause = err
			break
		}
		confirmations = append(confirmations, confirmation)
	}
	confirmed := make([]bool, len(batch))
	for i, confirmation := range confirmations {
		confirmed[i] = confirmation.Wait()
	}
	// The broker sends a return before the confirmation of the same message.
	for len(p.returns) > 0 {
		returned := <-p.returns
		revoke(confirmed, batch, &returned)
		o.cause = fmt.Errorf("no queue is bound to the exchange %q for the routing key %q (%s)", returned.Exchange, returned.RoutingKey, returned.ReplyText)
	}
	for i, m := range batch {
		if !confirmed[i] {
			o.unconfirmed = append(o.unconfirmed, m)
		}
	}
	if len(o.unconfirmed) > 0 && o.cause == nil {
		o.cause = errors.New("the broker refused a message, as it does when a queue is full or has failed")
	}
	return o
}

// revoke withdraws the confirmation of each message that may be the returned one, which has no
// sequence number.
func revoke(confirmed []bool, batch []message, returned *amqp.Return) {
	found := false
	for i, m := range batch {
		if m.exchange == returned.Exchange && m.routingKey == returned.RoutingKey && bytes.Equal(m.publishing.Body, returned.Body) {
			confirmed[i] = false
			found = true
		}
	}
	if !found {
		clear(confirmed)
	}
}

// sizeLimit returns the broker's max_message_size if that is why it has closed the channel. The
// protocol states the limit nowhere else.
func sizeLimit(cause error) (limit int, found bool) {
	reply, ok := errors.AsType[*amqp.Error](cause)
	if !ok || reply.Code != amqp.PreconditionFailed || !strings.HasPrefix(reply.Reason, "PRECONDITION_FAILED - message size ") {
		return 0, false
	}
	_, rest, _ := strings.Cut(reply.Reason, "max size ")
	_, err := fmt.Sscanf(rest, "%d", &limit)
	return limit, err == nil
}

func (p *publisher) close() {
	if p.alarm.Load() != nil {
		_ = p.socket.Close() // the broker would not read the request to close
	}
	p.session.close()
	p.running.Wait()
}
