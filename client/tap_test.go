package client_test

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/kafkatest"
)

// tap is a proxy between clients and one node. It records their requests, and lets a test hold,
// reject or alter them. Like a broker, it serves the requests of a connection one at a time.
type tap struct {
	t        *testing.T
	node     *kafkatest.Node
	listener net.Listener
	// outage is the number of requests that the tap still answers by closing their connection,
	// as a TCP proxy does while its broker is down.
	outage atomic.Int32

	mu       sync.Mutex
	requests []kmsg.Request       // guarded by mu
	handlers map[int16]tapHandler // guarded by mu
}

// tapHandler returns the response to a request. The node sees the request only if it calls forward.
// Nil closes the connection.
type tapHandler func(request kmsg.Request, forward func() kmsg.Response) kmsg.Response

func newTap(t *testing.T, node *kafkatest.Node) *tap {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noFailure(t, err)
	t.Cleanup(func() { noFailure(t, listener.Close()) })
	p := &tap{t: t, node: node, listener: listener, handlers: map[int16]tapHandler{}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(conn)
		}
	}()
	return p
}

func (p *tap) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	broker, err := net.Dial("tcp", p.node.Addr())
	if err != nil {
		return
	}
	defer func() { _ = broker.Close() }()
	for err == nil {
		err = p.exchange(conn, broker)
	}
}

func (p *tap) exchange(conn, broker net.Conn) error {
	frame, err := readFrame(conn)
	if err != nil {
		return err
	}
	if p.outage.Load() > 0 {
		p.outage.Add(-1)
		return io.EOF
	}
	header := kbin.Reader{Src: frame}
	request := kmsg.RequestForKey(header.Int16())
	request.SetVersion(header.Int16())
	responseHeader := binary.BigEndian.AppendUint32(nil, header.Uint32())
	header.NullableString()
	if request.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if request.IsFlexible() && request.Key() != kmsg.ApiVersions.Int16() {
		responseHeader = append(responseHeader, 0)
	}
	if err := request.ReadFrom(header.Src); err != nil {
		return err
	}
	p.mu.Lock()
	p.requests = append(p.requests, request)
	handler := p.handlers[request.Key()]
	p.mu.Unlock()

	var reply []byte
	forward := func() {
		err = writeFrame(broker, frame)
		if err == nil {
			reply, err = readFrame(broker)
		}
	}
	if handler == nil {
		forward()
	} else {
		response := handler(request, func() kmsg.Response {
			response := request.ResponseKind()
			forward()
			if err == nil {
				err = response.ReadFrom(reply[len(responseHeader):])
			}
			return response
		})
		if response == nil {
			return io.EOF
		}
		response.SetVersion(request.GetVersion())
		reply = response.AppendTo(responseHeader)
	}
	if err != nil {
		return err
	}
	return writeFrame(conn, reply)
}

func readFrame(conn net.Conn) ([]byte, error) {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(conn, frame)
	return frame, err
}

func writeFrame(conn net.Conn, frame []byte) error {
	_, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err
}

// handle sets the handler of one kind of request. Nil removes it.
func (p *tap) handle(key kmsg.Key, handler tapHandler) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handlers[key.Int16()] = handler
}

// once handles only the next request of a kind.
func (p *tap) once(key kmsg.Key, handler tapHandler) {
	p.handle(key, func(request kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		p.handle(key, nil)
		return handler(request, forward)
	})
}

// hold keeps requests of a kind from the node until release is called or the test ends.
func (p *tap) hold(key kmsg.Key) (release func()) {
	held, release := context.WithCancel(p.t.Context())
	p.handle(key, func(_ kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		<-held.Done()
		return forward()
	})
	return release
}

// altering is a handler that changes the node's response.
func altering[R kmsg.Response](change func(R)) tapHandler {
	return func(_ kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		response := forward()
		change(response.(R))
		return response
	}
}

// responding is a handler that keeps the request from the node.
func responding[R kmsg.Response](fill func(R)) tapHandler {
	return func(request kmsg.Request, _ func() kmsg.Response) kmsg.Response {
		response := request.ResponseKind()
		fill(response.(R))
		return response
	}
}

// sent returns the requests of one type that have reached the tap.
func sent[R kmsg.Request](p *tap) (requests []R) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range p.requests {
		if r, ok := request.(R); ok {
			requests = append(requests, r)
		}
	}
	return requests
}

func lastSent[R kmsg.Request](p *tap) R {
	p.t.Helper()
	requests := sent[R](p)
	if len(requests) == 0 {
		p.t.Fatalf("no %T was sent", requests)
	}
	return requests[len(requests)-1]
}

func (p *tap) options(more ...kgo.Opt) []client.Option {
	dial := kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, p.listener.Addr().String())
	})
	return []client.Option{client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(append(more, dial)...)}
}

func (p *tap) properties(pairs []string) client.Properties {
	return and(with(p.node, "retry.backoff.ms", "5", "retry.backoff.max.ms", "20"), pairs...)
}

func (p *tap) consumer(pairs ...string) *client.Consumer {
	p.t.Helper()
	return openConsumer(p.t, and(p.properties(pairs), "fetch.max.wait.ms", "20"), p.options()...)
}

func (p *tap) producer(pairs ...string) *client.Producer {
	p.t.Helper()
	producer, err := client.NewProducer(p.properties(pairs), p.options()...)
	noFailure(p.t, err)
	p.t.Cleanup(func() { _ = producer.Close() }) // a test may leave it broken
	return producer
}

func (p *tap) admin() *client.Admin {
	p.t.Helper()
	admin, err := client.NewAdmin(p.properties(nil), p.options()...)
	noFailure(p.t, err)
	p.t.Cleanup(func() { noFailure(p.t, admin.Close()) })
	return admin
}
