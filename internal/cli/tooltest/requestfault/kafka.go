package requestfault

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const loopback = "127.0.0.1"

// Kafka returns an address at which the proxy stands in for a broker. The proxy puts its own addresses
// into the responses that name brokers, so it sees the requests to the whole cluster.
func (p *Proxy) Kafka(broker string) string {
	return fmt.Sprint(loopback, ":", p.portFor(broker))
}

// portFor opens the listener for a broker at its first use.
func (p *Proxy) portFor(broker string) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if port, open := p.ports[broker]; open {
		return port
	}
	listener, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		p.t.Error(err)
		return 0
	}
	context.AfterFunc(p.ctx, func() { _ = listener.Close() })
	p.serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			p.serving.Go(func() { p.serve(conn, broker) })
		}
	})
	p.ports[broker] = int32(listener.Addr().(*net.TCPAddr).Port)
	return p.ports[broker]
}

// serve handles the requests of a connection one at a time, as a broker does.
func (p *Proxy) serve(client net.Conn, address string) {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	broker, err := net.Dial("tcp", address)
	if err != nil {
		p.t.Error(err)
		return
	}
	context.AfterFunc(ctx, func() { _ = broker.Close() })
	for isHandshake := true; ; isHandshake = false {
		r, err := readRequest(client)
		if err != nil {
			return
		}
		kinds := kindsFor(r.Request)
		if isHandshake {
			kinds = []kind{refused} // The client library alone handles a connection that ends this early.
		}
		if err := p.respond(r, kinds, client, broker); err != nil {
			return
		}
	}
}

// request is a request with its encoding.
type request struct {
	kmsg.Request
	frame, body    []byte
	responseHeader []byte
}

// respond handles a request that can fail in some ways. An error closes the connection.
func (p *Proxy) respond(r request, kinds []kind, client, broker net.Conn) (err error) {
	api := kmsg.NameForKey(r.Key())
	if !slices.Contains(kinds, refused) && !slices.Contains(kinds, entriesRefused) {
		p.t.Errorf("the proxy cannot refuse this %s request; add its list of entries to entryLists", api)
	}
	how := p.decide(api, fmt.Sprint(broker.RemoteAddr(), api, string(r.body)), kinds)
	var response kmsg.Response
	switch how {
	case dropped:
		return io.EOF
	case refused:
		response = refusal(r.Request)
	case entriesRefused:
		response = refusalOfEntries(r.Request)
	default:
		response, err = p.forward(r, broker)
	}
	if err != nil || how == responseLost {
		return io.EOF
	}
	// A broker that reports an error for each topic still lists the brokers.
	if metadata, ok := response.(*kmsg.MetadataResponse); ok && how == entriesRefused {
		response, err = p.forward(r, broker)
		if err != nil {
			return err
		}
		response.(*kmsg.MetadataResponse).Topics = metadata.Topics
	}
	return writeFrame(client, response.AppendTo(r.responseHeader))
}

func (p *Proxy) forward(r request, broker net.Conn) (kmsg.Response, error) {
	if err := writeFrame(broker, r.frame); err != nil {
		return nil, err
	}
	frame, err := readFrame(broker)
	if err != nil {
		return nil, err
	}
	response := r.ResponseKind()
	if err := response.ReadFrom(frame[len(r.responseHeader):]); err != nil {
		p.t.Errorf("the response to %s: %v", kmsg.NameForKey(r.Key()), err)
		return nil, err
	}
	p.replaceAddresses(response)
	return response, nil
}

func (p *Proxy) replaceAddresses(response kmsg.Response) {
	replace := func(host *string, port *int32) {
		if *port > 0 {
			*port = p.portFor(net.JoinHostPort(*host, strconv.Itoa(int(*port))))
			*host = loopback
		}
	}
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			replace(&r.Brokers[i].Host, &r.Brokers[i].Port)
		}
	case *kmsg.DescribeClusterResponse:
		for i := range r.Brokers {
			replace(&r.Brokers[i].Host, &r.Brokers[i].Port)
		}
	case *kmsg.FindCoordinatorResponse:
		for i := range r.Coordinators {
			replace(&r.Coordinators[i].Host, &r.Coordinators[i].Port)
		}
	case *kmsg.ProduceResponse:
		for i := range r.Brokers {
			replace(&r.Brokers[i].Host, &r.Brokers[i].Port)
		}
	case *kmsg.FetchResponse:
		for i := range r.Brokers {
			replace(&r.Brokers[i].Host, &r.Brokers[i].Port)
		}
	}
}

func readRequest(conn net.Conn) (request, error) {
	frame, err := readFrame(conn)
	if err != nil {
		return request{}, err
	}
	header := kbin.Reader{Src: frame}
	r := request{Request: kmsg.RequestForKey(header.Int16()), frame: frame}
	r.SetVersion(header.Int16())
	r.responseHeader = binary.BigEndian.AppendUint32(nil, header.Uint32())
	header.NullableString() // the client id
	if r.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if r.IsFlexible() && r.Key() != kmsg.ApiVersions.Int16() {
		r.responseHeader = append(r.responseHeader, 0) // no tagged fields
	}
	r.body = header.Src
	return r, r.ReadFrom(r.body)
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
