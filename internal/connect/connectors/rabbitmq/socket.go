package rabbitmq

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// socket is the transport that the client library gets. It has no methods for deadlines, because
// the library renews its read deadline on the goroutine that writes heartbeats. While the broker
// blocks writes, that deadline would end a healthy connection.
type socket struct {
	// stream is tcp, or TLS on top of it.
	stream, tcp net.Conn
	// silence is the longest wait for data.
	silence time.Duration
	// inbox, once it is set, pauses reads while it is full.
	inbox atomic.Pointer[inbox]
}

// Read closes the socket on an error. That releases a blocked write, which holds a lock that the
// library needs to report the error.
func (s *socket) Read(p []byte) (n int, err error) {
	if inbox := s.inbox.Load(); inbox != nil {
		inbox.awaitSpace()
	}
	err = s.tcp.SetReadDeadline(time.Now().Add(s.silence))
	if err == nil {
		n, err = s.stream.Read(p)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("no heartbeat for %v", s.silence)
	}
	if err != nil {
		_ = s.Close()
	}
	return n, err
}

func (s *socket) Write(p []byte) (int, error) { return s.stream.Write(p) }

// Close does not block. It sends no TLS alert, because AMQP has its own closing handshake.
func (s *socket) Close() error { return s.tcp.Close() }
