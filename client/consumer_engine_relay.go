package client

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/chans"
)

// interceptor returns the handler of a request frame, or nil if the broker is to handle it.
type interceptor func(key kmsg.Key, frame []byte) func(kmsg.Request) kmsg.Response

// relay is a connection of the client that Engine returns. It passes requests to a broker
// unchanged, except for those that are intercepted, and keeps the responses in order. It
// holds one request at a time. Its two goroutines end when either side closes.
type relay struct {
	net.Conn // the client's end of a pipe
	pipe     net.Conn
	broker   net.Conn

	// inFlight counts the requests that wait for the broker. It is wrong after a Produce with
	// acks=0, but franz-go sends nothing that is intercepted on such a connection.
	inFlight  atomic.Int32
	responded chan struct{}
	ended     chan struct{} // closed when no more responses are copied
}

func newRelay(broker net.Conn, intercept interceptor) net.Conn {
	client, pipe := net.Pipe()
	r := &relay{Conn: client, pipe: pipe, broker: broker, responded: make(chan struct{}, 1), ended: make(chan struct{})}
	go func() {
		defer r.disconnect()
		for r.passRequest(intercept) == nil {
		}
	}()
	go func() {
		defer close(r.ended)
		defer r.disconnect()
		for r.passResponse() == nil {
		}
	}()
	return r
}

// disconnect ends the connection. That is how the client learns of any error of the relay.
func (r *relay) disconnect() {
	_ = r.pipe.Close()
	_ = r.broker.Close()
}

func (r *relay) LocalAddr() net.Addr  { return r.broker.LocalAddr() }
func (r *relay) RemoteAddr() net.Addr { return r.broker.RemoteAddr() }

func (r *relay) Close() error {
	r.disconnect()
	return r.Conn.Close()
}

func (r *relay) Read(p []byte) (int, error) {
	n, err := r.Conn.Read(p)
	return n, asNetworkError(err)
}

func (r *relay) Write(p []byte) (int, error) {
	n, err := r.Conn.Write(p)
	return n, asNetworkError(err)
}

// asNetworkError replaces the error of a closed pipe with one after which franz-go retries.
func asNetworkError(err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return net.ErrClosed
	}
	return err
}

// requestHeaderBytes covers the size, key, version, correlation id and length of the client id.
const requestHeaderBytes = 14

// passRequest handles one request. It trusts the framing, which is franz-go's.
func (r *relay) passRequest(intercept interceptor) error {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r.pipe, frame); err != nil {
		return err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	if _, err := io.ReadFull(r.pipe, frame[4:]); err != nil {
		return err
	}
	if len(frame) >= requestHeaderBytes {
		key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
		if handle := intercept(key, frame); handle != nil {
			return r.respond(key.Request(), frame, handle)
		}
	}
	r.inFlight.Add(1)
	_, err := r.broker.Write(frame)
	return err
}

// respond decodes a frame into request, and writes the response of handle after those of
// all earlier requests.
func (r *relay) respond(request kmsg.Request, frame []byte, handle func(kmsg.Request) kmsg.Response) error {
	request.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
	clientID := max(int16(binary.BigEndian.Uint16(frame[12:])), 0)
	body := frame[requestHeaderBytes+int(clientID):]
	out := append(make([]byte, 4), frame[8:12]...)
	if request.IsFlexible() { // neither header has tagged fields
		body = body[1:]
		out = append(out, 0)
	}
	if err := request.ReadFrom(body); err != nil {
		return err
	}
	for r.inFlight.Load() > 0 {
		select {
		case <-r.responded:
		case <-r.ended:
			return net.ErrClosed
		}
	}
	out = handle(request).AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	_, err := r.pipe.Write(out)
	return err
}

func (r *relay) passResponse() error {
	size := make([]byte, 4)
	if _, err := io.ReadFull(r.broker, size); err != nil {
		return err
	}
	if _, err := r.pipe.Write(size); err != nil {
		return err
	}
	if _, err := io.CopyN(r.pipe, r.broker, int64(binary.BigEndian.Uint32(size))); err != nil {
		return err
	}
	r.inFlight.Add(-1)
	chans.Wake(r.responded)
	return nil
}
