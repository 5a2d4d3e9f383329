package mysqlconn

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// replay is a server that has already sent everything.
type replay struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (r *replay) Read(b []byte) (int, error)  { return r.in.Read(b) }
func (r *replay) Write(b []byte) (int, error) { return r.out.Write(b) }
func (r *replay) Close() error                { return nil }

func frames(packets ...string) (all []byte) {
	for i, p := range packets {
		all = append(append(all, byte(len(p)), byte(len(p)>>8), byte(len(p)>>16), byte(i)), p...)
	}
	return all
}

const (
	greeting = "\x0a9.6.0\x00\x01\x00\x00\x0012345678\x00\x00\x82\x2d\x00\x00\x08\x00\x15" +
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00123456789012\x00caching_sha2_password\x00"
	ok         = "\x00\x00\x00\x00\x00\x00\x00"
	eof        = "\xfe\x00\x00\x00\x00"
	timeColumn = "\x03def\x00\x00\x00\x01t\x00\x0c\x3f\x00\x00\x00\x00\x00\x0b\x00\x00\x03\x00\x00"
)

func connectTo(server []byte, config Config) (*Conn, *replay, error) {
	socket := &replay{in: bytes.NewReader(server)}
	c, err := Connect(context.Background(), socket, config)
	return c, socket, err
}

func TestPasswordIsNotSentWithoutProtection(t *testing.T) {
	for name, c := range map[string]struct {
		challenge  string
		requireTLS bool
	}{
		"clear text":          {challenge: "\xfemysql_clear_password\x00"},
		"full authentication": {challenge: "\x01\x04"},
		"unknown plugin":      {challenge: "\xfedialog\x00"},
		"no TLS":              {challenge: ok, requireTLS: true},
	} {
		_, socket, err := connectTo(frames(greeting, c.challenge, ok), Config{User: "u", Password: "hunter2", RequireTLS: c.requireTLS})
		if !errors.Is(err, ErrUnsupported) || strings.Contains(socket.out.String(), "hunter2") {
			t.Errorf("%s: %v; sent %q", name, err, socket.out.String())
		}
	}
}

func TestRequestForALocalFileIsRefused(t *testing.T) {
	c, socket, err := connectTo(frames(greeting, ok, "\xfbconn_test.go"), Config{User: "u"})
	if err != nil {
		t.Fatal(err)
	}
	socket.out.Reset()
	if _, err := c.Exec(t.Context(), "x"); err == nil || !strings.Contains(err.Error(), "local file") || socket.out.Len() != 6 {
		t.Errorf("%v; sent %q", err, socket.out.String())
	}
}

func TestReadPacketContinuesAfterItsContextEnded(t *testing.T) {
	near, far := net.Pipe()
	c := &Conn{socket: near, stream: near}
	packet := frames("hello")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, _ = far.Write(packet[:6])
		cancel()
	}()
	if _, err := c.ReadPacket(ctx); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	go func() { _, _ = far.Write(packet[6:]) }()
	if got, err := c.ReadPacket(t.Context()); err != nil || string(got) != "hello" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestReadPacketContinuesAfterAShortWait(t *testing.T) {
	near, far := net.Pipe()
	c := &Conn{socket: near, stream: near}
	packet := frames("hello")
	go func() { _, _ = far.Write(packet[:6]) }()
	for len(c.in) < 6 {
		if got, err := c.ReadPacketWithin(time.Millisecond); got != nil || err != nil {
			t.Fatalf("%q, %v from a part of a packet", got, err)
		}
	}
	go func() { _, _ = far.Write(packet[6:]) }()
	if got, err := c.ReadPacket(t.Context()); err != nil || string(got) != "hello" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestPacketsOfSeveralFramesRoundTrip(t *testing.T) {
	for _, size := range []int{maxFrame - 1, maxFrame, maxFrame + 5} {
		socket := new(replay)
		socket.in = &socket.out
		c := &Conn{socket: socket, stream: socket}
		payload := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
		if err := c.Command(t.Context(), payload); err != nil {
			t.Fatal(err)
		}
		if got, err := c.ReadPacket(t.Context()); err != nil || !slices.Equal(got, payload) || socket.out.Len() > 0 {
			t.Errorf("size %d: got %d bytes, %v", size, len(got), err)
		}
	}
}

func FuzzServer(f *testing.F) {
	f.Add(frames(greeting, "\x01\x03", ok, "\x01", timeColumn, eof, "\x011", "\xfb", eof,
		"\x00\x01\x00\x00\x00\x00\x00\x00\x00", "\x01", timeColumn, eof, "\x00\x00\x08\x01\x01\x00\x00\x00\x02\x03\x04", eof))
	f.Fuzz(func(t *testing.T, server []byte) {
		ctx := context.Background()
		c, _, err := connectTo(server, Config{User: "u", Password: "p", AllowPublicKeyRetrieval: true})
		if err == nil {
			_, err = c.Exec(ctx, "text")
		}
		if err != nil {
			return
		}
		if statement, err := c.Prepare(ctx, "binary"); err == nil {
			_, _ = statement.Exec(ctx)
		}
	})
}
