package rabbitmq

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Methods of AMQP 0-9-1, as class<<16 | method.
const (
	connectionStart, connectionStartOk     = 10<<16 | 10, 10<<16 | 11
	connectionTune, connectionOpen         = 10<<16 | 30, 10<<16 | 40
	connectionClose, connectionBlocked     = 10<<16 | 50, 10<<16 | 60
	connectionUnblocked                    = 10<<16 | 61
	channelOpen, channelClose              = 20<<16 | 10, 20<<16 | 40
	basicQos, basicConsume, basicCancel    = 60<<16 | 10, 60<<16 | 20, 60<<16 | 30
	basicPublish, basicReturn              = 60<<16 | 40, 60<<16 | 50
	basicDeliver, basicAck, basicNack      = 60<<16 | 60, 60<<16 | 80, 60<<16 | 120
	basicReject                            = 60<<16 | 90
	queueDeclare                           = 50<<16 | 10
	confirmSelect                          = 85<<16 | 10
	methodFrame, headerFrame, contentFrame = 1, 2, 3
	testFrameSize                          = 128 << 10
)

// fakeBroker performs the handshakes of AMQP, and leaves everything else to the test.
type fakeBroker struct {
	address string
	// peers gets each connection when it is accepted.
	peers chan *peer
	// onLogin, if set, replaces the response to the login.
	onLogin func(p *peer, request string)
	// onPublish responds to a message.
	onPublish func(p *peer, m published)

	// lacksQueue, while it is set, makes the queue "gone" missing.
	lacksQueue atomic.Bool
	// backlog and attached are the messages and consumers that a declaration reports. The queue "hidden" refuses one.
	backlog, attached atomic.Uint32

	mu     sync.Mutex
	bodies []string // guarded by mu; of all published messages
}

type published struct {
	tag                        uint64
	exchange, routingKey, body string
	mandatory                  bool
}

// peer is the broker's side of a connection.
type peer struct {
	conn      net.Conn
	prefetch  chan uint16
	consumers chan string
	// acks gets the acknowledged tags, and is closed when the connection ends.
	acks chan uint64
	// events gets the methods that concern consuming, as text.
	events chan string
	// closing is set once the broker has closed the channel. It belongs to the serving goroutine.
	closing bool
	// channel is that of the last method received, and of all that are sent.
	channel atomic.Uint32
}

func (b *fakeBroker) start(t *testing.T) *fakeBroker {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	b.address = listener.Addr().String()
	b.peers = make(chan *peer, 10)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			p := &peer{conn: conn, events: make(chan string, 1000), prefetch: make(chan uint16, 10), consumers: make(chan string, 10), acks: make(chan uint64, 1000)}
			b.peers <- p
			running.Go(func() { b.serve(p) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	return b
}

func (b *fakeBroker) received() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.bodies, " ")
}

func (b *fakeBroker) serve(p *peer) {
	defer close(p.acks)
	defer func() { _ = p.conn.Close() }()
	in := bufio.NewReader(p.conn)
	if _, err := in.Discard(8); err != nil {
		return
	}
	p.method(connectionStart, []byte{0, 9}, uint32(0), uint32(5), []byte("PLAIN"), uint32(5), []byte("en_US"))
	var m published
	var size uint64
	for {
		var head [7]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return
		}
		payload := make([]byte, binary.BigEndian.Uint32(head[3:])+1)
		if _, err := io.ReadFull(in, payload); err != nil {
			return
		}
		switch head[0] {
		case methodFrame:
			p.channel.Store(uint32(binary.BigEndian.Uint16(head[1:])))
			b.handle(p, binary.BigEndian.Uint32(payload), payload[4:], &m)
			continue
		case headerFrame:
			size = binary.BigEndian.Uint64(payload[4:])
		case contentFrame:
			m.body += string(payload[:len(payload)-1])
		default:
			continue
		}
		if uint64(len(m.body)) == size && !p.closing {
			b.mu.Lock()
			b.bodies = append(b.bodies, m.body)
			b.mu.Unlock()
			b.onPublish(p, m)
		}
	}
}

func cutShort(b []byte) (text string, rest []byte) { return string(b[1 : 1+b[0]]), b[1+b[0]:] }

func (b *fakeBroker) handle(p *peer, method uint32, arguments []byte, m *published) {
	switch method {
	case connectionStartOk:
		if b.onLogin != nil {
			b.onLogin(p, string(arguments))
			return
		}
		p.method(connectionTune, uint16(10), uint32(testFrameSize), uint16(60))
	case connectionOpen:
		p.method(method+1, "")
	case channelOpen:
		p.method(method+1, uint32(0))
	case connectionClose, channelClose, confirmSelect:
		p.method(method + 1)
	case queueDeclare:
		if queue, _ := cutShort(arguments[2:]); queue == "gone" && b.lacksQueue.Load() {
			p.closeChannel(404, "NOT_FOUND - no queue 'gone'")
		} else if queue == "hidden" {
			p.closeChannel(403, "ACCESS_REFUSED - configure access to queue 'hidden' refused")
		} else {
			p.method(method+1, queue, b.backlog.Load(), b.attached.Load())
		}
	case basicQos:
		p.events <- fmt.Sprint("qos ", binary.BigEndian.Uint16(arguments[4:]))
		p.prefetch <- binary.BigEndian.Uint16(arguments[4:])
		p.method(method + 1)
	case basicConsume:
		queue, rest := cutShort(arguments[2:])
		tag, _ := cutShort(rest)
		if queue == "taken" {
			p.closeChannel(403, "ACCESS_REFUSED - queue 'taken' in exclusive use")
			return
		}
		p.events <- "consume " + queue
		p.consumers <- tag
		p.method(method+1, tag)
	case basicCancel:
		p.events <- "cancel"
	case basicReject:
		p.events <- fmt.Sprint("reject ", binary.BigEndian.Uint64(arguments), " requeue=", arguments[8])
	case basicAck:
		p.events <- fmt.Sprint([]string{"ack only ", "ack "}[arguments[8]&1], binary.BigEndian.Uint64(arguments))
		p.acks <- binary.BigEndian.Uint64(arguments)
	case basicPublish:
		exchange, rest := cutShort(arguments[2:])
		key, rest := cutShort(rest)
		*m = published{tag: m.tag + 1, exchange: exchange, routingKey: key, mandatory: rest[0]&1 != 0}
	}
}

// frame encodes the fields in order. A string is a short string.
func frame(kind byte, channel uint16, fields ...any) []byte {
	var payload []byte
	for _, field := range fields {
		if text, ok := field.(string); ok {
			field = append([]byte{byte(len(text))}, text...)
		}
		payload, _ = binary.Append(payload, binary.BigEndian, field)
	}
	out := binary.BigEndian.AppendUint16([]byte{kind}, channel)
	return append(append(binary.BigEndian.AppendUint32(out, uint32(len(payload))), payload...), 0xCE)
}

// method ignores errors, because the tests check what the client has received.
func (p *peer) method(method uint32, fields ...any) {
	var channel uint16
	if method>>16 != connectionStart>>16 {
		channel = uint16(p.channel.Load())
	}
	_, _ = p.conn.Write(frame(methodFrame, channel, append([]any{method}, fields...)...))
}

func (p *peer) content(body string) {
	out := frame(headerFrame, uint16(p.channel.Load()), uint16(60), uint16(0), uint64(len(body)), uint16(0))
	for part := range slices.Chunk([]byte(body), testFrameSize-8) {
		out = append(out, frame(contentFrame, uint16(p.channel.Load()), part)...)
	}
	_, _ = p.conn.Write(out)
}

func (p *peer) deliver(consumer string, tag uint64, body string) {
	p.method(basicDeliver, consumer, tag, false, "", "key")
	p.content(body)
}

func (p *peer) confirm(m published) { p.method(basicAck, m.tag, false) }

func (p *peer) sendBack(m published) {
	p.method(basicReturn, uint16(312), "NO_ROUTE", m.exchange, m.routingKey)
	p.content(m.body)
}

func (p *peer) closeChannel(code uint16, text string) { p.method(channelClose, code, text, uint32(0)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func contains(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

// with returns properties from settings of the form "key=value". A later one wins.
func with(base []string, settings ...string) map[string]string {
	properties := map[string]string{}
	for _, setting := range slices.Concat(base, settings) {
		key, value, _ := strings.Cut(setting, "=")
		properties[key] = value
	}
	return properties
}
