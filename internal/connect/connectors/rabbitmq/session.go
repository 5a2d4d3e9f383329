package rabbitmq

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/connect"
	"barnabas/internal/security/credentials/tlsconfig"
)

// closeWait bounds each of the steps of closing: waiting for Kafka, and for the broker.
const closeWait = 2 * time.Second

// session is a connection with one channel. It belongs to the task's goroutine; others may use
// channel and socket.
type session struct {
	address    string
	socket     *socket
	connection *amqp.Connection
	channel    *amqp.Channel
	closed     chan *amqp.Error
	cause      error // what closed has delivered
}

// dial opens a session on the first host that accepts it. The error is Fatal only if it is so for
// every host.
func (e *endpoint) dial(ctx context.Context, task connect.Task) (*session, error) {
	stores, err := e.loadTLS(task.Log())
	if err != nil {
		return nil, err
	}
	var failures []error
	permanent := true
	for _, address := range e.addresses {
		s, err := e.dialHost(ctx, address, stores, clientName(task))
		if err == nil {
			return s, nil
		}
		permanent = permanent && isPermanent(err)
		failures = append(failures, fmt.Errorf("connecting to RabbitMQ at %s: %w", address, err))
	}
	err = errors.Join(failures...)
	if permanent {
		err = connect.Fatal(err)
	}
	return nil, err
}

// clientName names the task to the broker. It fits a short string with a suffix.
func clientName(task connect.Task) string {
	id, _ := task.ID()
	return fmt.Sprintf("connect-%.50s-%d", task.Connector(), id)
}

func (e *endpoint) dialHost(ctx context.Context, address string, stores *tlsconfig.Config, name string) (*session, error) {
	dialer := e.limits.Dialer(net.Dialer{Timeout: e.connectTimeout})
	tcp, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	heartbeat := time.Duration(e.heartbeatSeconds) * time.Second
	s := &session{address: address, socket: &socket{stream: tcp, tcp: tcp, silence: 2 * heartbeat}}
	err = s.within(ctx, e.handshakeTimeout, func() (err error) {
		if stores != nil {
			host, _, _ := net.SplitHostPort(address)
			secure := tls.Client(tcp, stores.Client(host))
			if err := secure.Handshake(); err != nil {
				return err
			}
			s.socket.stream = secure
		}
		properties := amqp.NewConnectionProperties()
		properties.SetClientConnectionName(name)
		login := plainLogin{response: "\x00" + e.username + "\x00" + e.password, properties: properties}
		s.connection, err = amqp.Open(s.socket, amqp.Config{SASL: []amqp.Authentication{login}, Vhost: e.virtualHost,
			FrameSize: e.frameSize, Heartbeat: heartbeat, Properties: properties, Locale: "en_US"})
		return explainHandshake(err)
	})
	if err == nil {
		err = s.within(ctx, e.connectTimeout, func() (err error) {
			s.channel, err = s.connection.Channel()
			return err
		})
	}
	if err != nil {
		_ = tcp.Close()
		return nil, err
	}
	s.closed = s.channel.NotifyClose(make(chan *amqp.Error, 1))
	return s, nil
}

// plainLogin is SASL PLAIN. It also asks the broker to report a refused login. Otherwise the broker
// only closes the socket, as it does when it crashes.
type plainLogin struct {
	response   string
	properties amqp.Table
}

func (plainLogin) Mechanism() string { return "PLAIN" }

// Response is called after the library has replaced the capabilities, and before it sends them.
func (l plainLogin) Response() string {
	if capabilities, ok := l.properties["capabilities"].(amqp.Table); ok {
		capabilities["authentication_failure_close"] = true
	}
	return l.response
}

// explainHandshake replaces the library's guesses about a socket that was closed.
func explainHandshake(err error) error {
	reply, ok := errors.AsType[*amqp.Error](err)
	switch {
	case !ok || reply.Server || reply == amqp.ErrSASL:
		return err
	case reply == amqp.ErrCredentials || reply == amqp.ErrVhost:
		return errors.New("the connection ended during the login")
	}
	return fmt.Errorf("the handshake failed (does the port need TLS or a client certificate?): %w", err)
}

// isPermanent reports whether an error needs an operator. A missing queue or exchange does not: the
// broker reports the same while the node of a queue is down.
func isPermanent(err error) bool {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted || errors.Is(err, amqp.ErrSASL) {
		return true
	}
	reply, ok := errors.AsType[*amqp.Error](err)
	if !ok || !reply.Server {
		return false
	}
	switch reply.Code {
	case amqp.AccessRefused:
		return !strings.Contains(reply.Reason, "in exclusive use")
	case amqp.NotAllowed:
		return !strings.Contains(reply.Reason, " limit ") // of connections or channels
	}
	return reply.Code == amqp.NotImplemented
}

// within runs calls of the library, which have no time limit of their own. It closes the socket if
// they take too long or the context ends.
func (s *session) within(ctx context.Context, limit time.Duration, calls func() error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %v", limit))
	defer cancel()
	keep := context.AfterFunc(ctx, func() { _ = s.socket.Close() })
	err := calls()
	if !keep() {
		return context.Cause(ctx)
	}
	return err
}

// closeCause returns the reason for which the channel has closed, or nil while it is open.
func (s *session) closeCause() error {
	if s.cause == nil && s.channel.IsClosed() {
		s.cause = amqp.ErrClosed
		if reply := <-s.closed; reply != nil {
			s.cause = reply
		}
	}
	return s.cause
}

// failure returns the error that ends a task.
func (s *session) failure(action string, cause error) error {
	err := fmt.Errorf("%s RabbitMQ at %s: %w", action, s.address, cause)
	if isPermanent(cause) {
		return connect.Fatal(err)
	}
	return err
}

// close closes the channel first, because the broker confirms that only after it has processed the
// acknowledgements. A failure costs only redeliveries, so it is not reported.
func (s *session) close() {
	_ = s.within(context.Background(), closeWait, func() error {
		return errors.Join(s.channel.Close(), s.connection.Close())
	})
	_ = s.socket.Close()
}
