package network

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"barnabas/internal/base/race"
	"barnabas/internal/base/testwait"
)

// cutConn passes on some writes whole, then one without its last byte, and then fails.
type cutConn struct {
	net.Conn
	whole int
}

func (c *cutConn) Write(p []byte) (int, error) {
	c.whole--
	if c.whole >= 0 {
		return c.Conn.Write(p)
	}
	if c.whole == -1 {
		_, _ = c.Conn.Write(p[:len(p)-1]) // the server may close first
	}
	return 0, io.ErrClosedPipe
}

// splitConn sends a Certificate message of TLS 1.2 as two records. The second is just too large for
// the buffer that crypto/tls has allocated for the first, which then doubles.
type splitConn struct{ net.Conn }

func (c *splitConn) Write(p []byte) (int, error) {
	const typeCertificate = 11
	if p[0] != recordHandshake || p[recordHeaderBytes] != typeCertificate {
		return c.Conn.Write(p)
	}
	end := recordHeaderBytes + int(binary.BigEndian.Uint16(p[3:]))
	message := p[recordHeaderBytes:end]
	first := len(message)
	for cap(slices.Grow([]byte(nil), first)) >= len(message) {
		first -= 64
	}
	_, err := c.Conn.Write(append(handshakeRecords(message, first), p[end:]...))
	return len(p), err
}

func vector(b []byte) []byte { return append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...) }

// handshakeRecords splits a message into records of at most size bytes.
func handshakeRecords(message []byte, size int) (records []byte) {
	for part := range slices.Chunk(message, size) {
		records = slices.Concat(records, []byte{22, 3, 3}, vector(part))
	}
	return records
}

// clientHello returns a message of TLS 1.3 with the given further key shares and extensions.
// Without its own key share, the server asks for a second message.
func clientHello(ownShare bool, shares []byte, extensions ...byte) []byte {
	if ownShare {
		shares = slices.Concat([]byte{0, 29}, vector(append([]byte{9}, make([]byte, 31)...)), shares)
	}
	body := slices.Concat([]byte{3, 3}, make([]byte, 32+1), vector([]byte{0x13, 1}), []byte{1, 0}, vector(slices.Concat(
		[]byte{0, 43, 0, 3, 2, 3, 4}, []byte{0, 10, 0, 4, 0, 2, 0, 29}, []byte{0, 13, 0, 4, 0, 2, 4, 3},
		[]byte{0, 51}, vector(vector(shares)), extensions)))
	return append([]byte{1, 0}, vector(body)...)
}

// stalledClients returns clients that send about size bytes in the ways that cost crypto/tls the
// most memory, and then stop.
func stalledClients(t *testing.T, config *tls.Config, size int) map[string]func(net.Conn) {
	send := func(b ...[]byte) func(net.Conn) {
		return func(c net.Conn) { _, _ = c.Write(slices.Concat(b...)) } // the server may close first
	}
	repeated := func(item ...byte) []byte { return bytes.Repeat(item, size/len(item)) }
	extension := func(kind byte, list []byte, rest ...byte) []byte {
		return append([]byte{0, kind}, vector(append(vector(list), rest...))...)
	}
	records := func(message []byte) []byte { return handshakeRecords(message, maxPlain) }
	large := clientHello(true, nil, extension(50, repeated(4, 3))...)
	tickets := extension(41, repeated(0, 1, 'x', 0, 0, 0, 0), vector([]byte{1, 0})...)
	clients := map[string]func(net.Conn){
		"a large hello":           send(handshakeRecords(large, len(large)-20), []byte{23, 3, 3, 0x40, 0}),
		"an unfinished hello":     send(handshakeRecords(large[:len(large)-1], len(large)-20), []byte{22, 3, 3, 0x48, 0}),
		"many protocols":          send(records(clientHello(true, nil, extension(16, repeated(1, 'x'))...))),
		"many key shares":         send(records(clientHello(true, repeated(9, 9, 0, 1, 0)))),
		"many tickets":            send(records(clientHello(true, nil, tickets...))),
		"many binders":            send(records(clientHello(true, nil, extension(41, []byte{0, 1, 'x', 0, 0, 0, 0}, vector(repeated(1, 0))...)...))),
		"tickets in a retry":      send(records(clientHello(false, nil)), records(clientHello(true, nil, tickets...))),
		"records after the hello": stalledLogin(config, 0, size, size+3000),
		"a hello, then records":   stalledLogin(config, size, 13<<10, 1000),
	}
	own := config.Certificates[0]
	leaf, err := x509.ParseCertificate(own.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	// Anybody can send a trusted certificate. Only the next message proves the key.
	template := &x509.Certificate{URIs: slices.Repeat([]*url.URL{{Path: "x"}}, size/3)}
	names, err := x509.CreateCertificate(rand.Reader, template, template, leaf.PublicKey, own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	for name, sent := range map[string]tls.Certificate{
		"a long chain":    {Certificate: slices.Repeat(own.Certificate, size/len(leaf.Raw))},
		"many names":      {Certificate: [][]byte{leaf.Raw, names}},
		"many timestamps": {Certificate: own.Certificate, SignedCertificateTimestamps: slices.Repeat([][]byte{{1}}, size/3)},
	} {
		sent.PrivateKey = own.PrivateKey
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			config := config.Clone()
			config.MaxVersion = version
			config.Certificates = []tls.Certificate{sent}
			config.CurvePreferences = []tls.CurveID{tls.X25519}
			clients[name+" in "+tls.VersionName(version)] = func(c net.Conn) {
				_ = tls.Client(&cutConn{Conn: &splitConn{c}, whole: 1}, config).Handshake() // it is cut
			}
		}
	}
	return clients
}

// stalledLogin completes a handshake whose hello has about padding further bytes. It sends a record
// with the first bytes of a SASL message, and does not finish the next record.
func stalledLogin(config *tls.Config, padding, first, second int) func(net.Conn) {
	config = config.Clone()
	config.Certificates = nil
	config.DynamicRecordSizingDisabled = true
	config.NextProtos = slices.Repeat([]string{strings.Repeat("x", 255)}, max(padding-1500, 0)/256)
	message := frame(1, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: make([]byte, 16<<10-100)})
	first = min(first, len(message)-1)
	return func(socket net.Conn) {
		c := tls.Client(&cutConn{Conn: socket, whole: 4}, config)
		for _, b := range [][]byte{frame(1, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "A"}), message[:first], make([]byte, min(second, maxPlain))} {
			_, _ = c.Write(b) // the last is cut, and the server may close first
		}
	}
}

// awaitStalled waits until the server has read all that its clients have sent, and waits for more.
func (s *testServer) awaitStalled(t *testing.T) {
	stacks := make([]byte, 1<<20)
	testwait.Until(t, "all connections wait", func() bool {
		for _, c := range s.connections() {
			unread := 0
			err := c.transport.(*tlsTransport).raw.Control(func(fd uintptr) { unread, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
			if err != nil || unread > 0 {
				return false
			}
		}
		for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			if strings.Contains(stack, "(*Conn).serve(") && !strings.Contains(stack, "[IO wait") {
				return false
			}
		}
		return true
	})
}

// liveBytes collects twice, which empties the pools.
func liveBytes() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

func TestStalledTLSClientsHoldAtMost64KiB(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector changes the sizes")
	}
	const count = 32
	secure, config := withTLS(t)
	for _, size := range []int{7200, 7900, 22_000} {
		for name, stall := range stalledClients(t, config, size) {
			t.Run(fmt.Sprint(name, " ", size), func(t *testing.T) {
				accepted := make(chan struct{}, count)
				s := start(t, echoAll, func(o *Options) {
					secure(o)
					withSASL(0)(o)
					o.AuthTimeout = time.Hour
					o.sleepAfter = time.Hour
					o.wrapTransport = func(t transport) transport { accepted <- struct{}{}; return t }
				})
				for range count {
					stall(s.dial(t).Conn)
					<-accepted
				}
				s.awaitStalled(t)
				open := len(s.connections())
				with := liveBytes()
				for _, c := range s.connections() {
					c.Close()
				}
				testwait.Until(t, "all connections end", func() bool { return len(s.connections()) == 0 })
				each := (with - liveBytes()) / count
				t.Logf("%d connections are open, with %d bytes each", open, each)
				if each > 64<<10 {
					t.Error("that is more than 64 KiB")
				}
			})
		}
	}
}
