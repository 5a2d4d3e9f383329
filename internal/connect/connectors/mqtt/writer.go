package mqtt

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/client"
	"barnabas/internal/base/chans"
)

// maxOwed is the number of unsent acknowledgements at which reading stops. One poll may add
// pollPackets more.
const maxOwed = 16 << 10

// writer owns the sending side of a connection. It has a goroutine, because the task may be
// paused or wait for Kafka for longer than the keep-alive interval.
type writer struct {
	conn      net.Conn
	keepAlive time.Duration
	// wake and written each hold one signal.
	wake, written, closing, done chan struct{}

	// mu guards the fields below, and inKafka of each receipt.
	mu sync.Mutex
	// owed holds the acknowledgements that are not sent yet, in the order of arrival. Only its front is
	// removed, and only when that is inKafka (invariants 1 and 2).
	owed []*receipt
	// control holds the packets that do not wait for Kafka.
	control []packets.ControlPacket
	// failure is why the goroutine has ended. It is set once.
	failure error
}

// receipt is the acknowledgement of one message.
type receipt struct {
	id      uint16
	qos     byte
	inKafka bool
}

func startWriter(conn net.Conn, keepAlive time.Duration) *writer {
	w := &writer{conn: conn, keepAlive: keepAlive, wake: make(chan struct{}, 1), written: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(w.done)
		err := w.run()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.failure = err
	}()
	return w
}

// send queues a packet that does not wait for Kafka.
func (w *writer) send(p packets.ControlPacket) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.control = append(w.control, p)
	chans.Wake(w.wake)
}

// expect notes a message, and returns the function that releases its acknowledgement.
func (w *writer) expect(p *packets.PublishPacket) func(client.RecordMetadata) {
	r := &receipt{id: p.MessageID, qos: p.Qos}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owed = append(w.owed, r)
	return func(client.RecordMetadata) {
		w.mu.Lock()
		defer w.mu.Unlock()
		r.inKafka = true
		if w.owed[0] == r {
			chans.Wake(w.wake)
		}
	}
}

func (w *writer) backlog() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.owed) + len(w.control)
}

func (w *writer) err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failure
}

// awaitSpace reports whether more messages may be read.
func (w *writer) awaitSpace(ctx context.Context, wait time.Duration) bool {
	if w.backlog() >= maxOwed {
		select {
		case <-w.written:
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return w.backlog() < maxOwed
}

func (w *writer) run() error {
	pings := time.NewTicker(w.keepAlive / 2)
	defer pings.Stop()
	var out bytes.Buffer
	closing := w.closing
	timeout := w.keepAlive
	var expired <-chan time.Time
	for last := false; !last; {
		select {
		case <-w.wake:
		case <-pings.C:
			out.Write([]byte{packets.Pingreq << 4, 0})
		case <-closing:
			closing = nil
			expired = time.After(closeWait)
			timeout = closeWait
		case <-expired:
			last = true
		}
		if err := w.collect(&out); err != nil {
			return err
		}
		last = last || (closing == nil && w.backlog() == 0)
		if last {
			out.Write([]byte{packets.Disconnect << 4, 0})
		}
		if err := w.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		if _, err := out.WriteTo(w.conn); err != nil {
			return err
		}
		chans.Wake(w.written)
	}
	return nil
}

// collect encodes what can be sent.
func (w *writer) collect(out *bytes.Buffer) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.control {
		err = errors.Join(err, p.Write(out))
	}
	w.control = nil
	for ; len(w.owed) > 0 && w.owed[0].inKafka; w.owed = w.owed[1:] {
		r := w.owed[0]
		kind := byte(packets.Puback)
		if r.qos == 2 {
			kind = packets.Pubrec
		}
		out.Write([]byte{kind << 4, 2, byte(r.id >> 8), byte(r.id)})
	}
	return err
}

// close waits for the outstanding acknowledgements, and reports whether DISCONNECT was sent.
func (w *writer) close() bool {
	// A write that began earlier has the deadline of the keep-alive interval.
	defer time.AfterFunc(2*closeWait, func() { _ = w.conn.Close() }).Stop()
	close(w.closing)
	<-w.done
	return w.err() == nil
}
