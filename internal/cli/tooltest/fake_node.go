package tooltest

import (
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Listen opens a listener on a free loopback port until the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // a test may have closed it
	return l
}

// FakeNode stands in for a broker or controller in a state that a real one cannot be put in.
type FakeNode struct {
	// MaxVersions lists the APIs that the node serves besides ApiVersions.
	MaxVersions map[kmsg.Key]int16
	// Features are those that its ApiVersions response lists as supported.
	Features []kmsg.ApiVersionsResponseSupportedFeature
	// Fill receives an empty response for each request. It may be called concurrently.
	Fill func(kmsg.Response)
}

// Serve serves connections until l is closed.
func (n FakeNode) Serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			for n.serveRequest(conn) == nil {
			}
			_ = conn.Close() // the client has gone
		}()
	}
}

func (n FakeNode) serveRequest(conn net.Conn) error {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return err
	}
	resp := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(frame)))
	resp.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
	out := append(make([]byte, 4), frame[4:8]...)
	if r, ok := resp.(*kmsg.ApiVersionsResponse); ok {
		r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 3}}
		r.SupportedFeatures = n.Features
		for key, version := range n.MaxVersions {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	} else {
		n.Fill(resp)
		if resp.IsFlexible() {
			out = append(out, 0) // the header's tagged fields
		}
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	_, err := conn.Write(out)
	return err
}
