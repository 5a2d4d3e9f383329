package network

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// heapInUse also counts the gaps that garbage leaves, which grow with the time between collections.
	// The bounds on memory hold at Go's default, so GOGC must not change it.
	debug.SetGCPercent(100)
	goleak.VerifyTestMain(m)
}

// handlerFunc is a Handler.
type handlerFunc func(c *Conn, run []*Request)

func (f handlerFunc) Serve(c *Conn, run []*Request) { f(c, run) }

// testServer is a server with one listener, and what it logged.
type testServer struct {
	*Server
	log *testwait.Log
}

func served() *wire.Served {
	return wire.NewServed(kmsg.Produce, kmsg.Fetch, kmsg.Metadata, kmsg.ApiVersions, kmsg.SyncGroup, kmsg.OffsetFetch,
		kmsg.SASLHandshake, kmsg.SASLAuthenticate)
}

// start serves h; change may alter the options.
func start(t testing.TB, h handlerFunc, change func(*Options)) *testServer {
	t.Helper()
	log := &testwait.Log{}
	o := Options{
		Listeners: []Listener{{Name: "TEST", Address: "127.0.0.1:0", Scope: wire.Broker, Handler: h, Served: served()}},
		Logger:    slog.New(slog.NewTextHandler(log, nil)),
		// A test that waits for a connection to be closed must not pass because this timeout closes it.
		AuthTimeout: 2 * testwait.Limit,
	}
	if change != nil {
		change(&o)
	}
	s, err := Listen(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	ts := &testServer{s, log}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			return
		}
		// Close does not wait for goroutines that a handler started. One of them may still be inside Reply,
		// about to return its request's memory, when another has already written its response.
		for _, l := range s.listeners {
			testwait.Equal(t, "all bytes of the budget to be returned", 0, l.options.Budget.Used)
		}
	})
	return ts
}

// client is a raw connection to a server.
type client struct {
	net.Conn
	t testing.TB
}

func (s *testServer) dial(t testing.TB) *client {
	t.Helper()
	conn, err := net.Dial("tcp", s.Addr("TEST").String())
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(testwait.Limit)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &client{conn, t}
}

// frame is a request as a client writes it.
func frame(correlationID int32, msg kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, msg, correlationID)
}

func (c *client) send(b []byte) {
	c.t.Helper()
	if _, err := c.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

// receive reads one answer: its correlation id and what follows.
func (c *client) receive() (int32, []byte) {
	c.t.Helper()
	id, body, err := c.tryReceive()
	if err != nil {
		c.t.Fatal(err)
	}
	return id, body
}

func (c *client) tryReceive() (int32, []byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return 0, nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(head[:])-4)
	_, err := io.ReadFull(c, body)
	return int32(binary.BigEndian.Uint32(head[4:])), body, err
}

// closed checks that the server ends the connection without another byte.
func (c *client) closed() {
	c.t.Helper()
	if n, err := c.Read(make([]byte, 1)); n > 0 || err == nil {
		c.t.Fatal("the connection goes on")
	} else if ne, ok := err.(net.Error); ok && ne.Timeout() {
		c.t.Fatal("the connection is not closed")
	}
}

// anyConnection reports whether a condition holds for a connection, whose lock it holds meanwhile.
func anyConnection(s *testServer, holds func(*Conn) bool) bool {
	return slices.ContainsFunc(s.connections(), func(c *Conn) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return holds(c)
	})
}

// stoppedReading reports whether a connection waits for responses before it reads another request.
func stoppedReading(s *testServer) bool {
	return anyConnection(s, func(c *Conn) bool { return c.waiting && len(c.wake) == 0 })
}

// metadata is a small request with a small answer.
func metadata() kmsg.Request {
	m := kmsg.NewPtrMetadataRequest()
	m.Version = 12
	return m
}

func produce(size int) *kmsg.ProduceRequest {
	m := kmsg.NewPtrProduceRequest()
	m.Version = 9
	m.Acks = -1
	m.Topics = []kmsg.ProduceRequestTopic{{Topic: "a-topic", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, size)}}}}
	return m
}

// echo answers with the correlation id as body.
func echo(r *Request) {
	r.Reply(Piece{Bytes: binary.BigEndian.AppendUint32(nil, uint32(r.Header.CorrelationID))})
}

func echoAll(_ *Conn, run []*Request) {
	for _, r := range run {
		echo(r)
	}
}

func heapInUse() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse + m.StackInuse)
}
