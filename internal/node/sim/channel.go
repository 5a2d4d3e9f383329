package sim

import (
	"os"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// channel models peer.ControllerChannel for a sender with one request at a time. It repeats
// the request after NOT_CONTROLLER, a network error and a change of controller.
type channel struct {
	p          *process
	timeout    time.Duration
	connection *connection

	request kmsg.Request // nil while idle
	done    func(kmsg.Response, error)
	expiry  *event
	retry   *event
	backoff retry.Backoff
	attempt *call
}

func send[R kmsg.Response](c *channel, req kmsg.Request, done func(R, error)) {
	c.request = req
	c.backoff = retry.Backoff{}
	c.done = func(resp kmsg.Response, err error) {
		typed, _ := resp.(R)
		done(typed, err)
	}
	c.expiry = c.p.w.after(c.timeout, c.p, func() {
		c.abandon()
		c.finish(nil, os.ErrDeadlineExceeded)
	})
	c.try()
}

func (c *channel) try() {
	p := c.p
	w := c.p.w
	_, _, address := p.quorum.Leader()
	if address == "" {
		c.tryLater()
		return
	}
	to := w.resolve(address)
	if server := to.accepting(); c.connection == nil || c.connection.server != server {
		c.disconnect()
		if server != nil && server != p {
			c.connection = &connection{server: server}
		}
	}
	c.attempt = &call{w: w, from: p, to: to, connection: c.connection, timeout: c.timeout, done: func(resp kmsg.Response, err error) {
		c.attempt = nil
		switch {
		case err != nil:
			c.disconnect()
			c.tryLater()
		case errorCode(resp) == kafka.ErrNotController:
			c.tryLater()
		default:
			c.finish(resp, nil)
		}
	}}
	c.attempt.send(c.request)
}

func (c *channel) tryLater() {
	c.retry = c.p.w.after(c.backoff.Next(10*time.Millisecond, 250*time.Millisecond), c.p, c.try)
}

func (c *channel) finish(resp kmsg.Response, err error) {
	c.expiry.cancel()
	c.request = nil
	c.done(resp, err)
}

func (c *channel) controllerChanged() {
	if c.request != nil {
		c.abandon()
		c.try()
	}
}

func (c *channel) abandon() {
	c.retry.cancel()
	if c.attempt != nil {
		c.attempt.abandon()
		c.attempt = nil
		c.disconnect()
	}
}

func (c *channel) disconnect() {
	if conn := c.connection; conn != nil {
		c.connection = nil
		c.p.w.transmit(link{from: c.p.id, to: conn.server.id}, conn.server, conn.close)
	}
}

func errorCode(resp kmsg.Response) kafka.ErrorCode {
	switch r := resp.(type) {
	case *kmsg.BrokerRegistrationResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.BrokerHeartbeatResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.AlterPartitionResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.AssignReplicasToDirsResponse:
		return kafka.ErrorCode(r.ErrorCode)
	}
	return kafka.ErrNone
}
