package network

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

// rawTLS seals a client's TLS 1.3 records itself, because crypto/tls sends no KeyUpdate on demand.
type rawTLS struct {
	*client  // the socket
	secret   []byte
	sequence uint64
}

func (s *testServer) dialRawTLS(t *testing.T, config *tls.Config) *rawTLS {
	var keys bytes.Buffer
	config = config.Clone()
	config.KeyLogWriter = &keys
	c := &rawTLS{client: s.dial(t)}
	session := tls.Client(c.Conn, config)
	if err := session.Handshake(); err != nil {
		t.Fatal(err)
	}
	if session.ConnectionState().CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		t.Skip("this processor prefers another suite")
	}
	_, line, _ := strings.Cut(keys.String(), "CLIENT_TRAFFIC_SECRET_0 ")
	var err error
	c.secret, err = hex.DecodeString(strings.Fields(line)[1])
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// expand is HKDF-Expand-Label of RFC 8446.
func (c *rawTLS) expand(label string, size int) []byte {
	info := append([]byte{0, byte(size), byte(len(label) + 6)}, "tls13 "+label+"\x00"...)
	key, err := hkdf.Expand(sha256.New, c.secret, string(info), size)
	if err != nil {
		c.t.Fatal(err)
	}
	return key
}

func (c *rawTLS) record(contentType byte, content []byte) []byte {
	block, _ := aes.NewCipher(c.expand("key", 16)) // the sizes are right
	gcm, _ := cipher.NewGCM(block)
	nonce := c.expand("iv", 12)
	binary.BigEndian.PutUint64(nonce[4:], binary.BigEndian.Uint64(nonce[4:])^c.sequence)
	c.sequence++
	header := binary.BigEndian.AppendUint16([]byte{23, 3, 3}, uint16(len(content)+1+gcm.Overhead()))
	return gcm.Seal(bytes.Clone(header), nonce, append(bytes.Clone(content), contentType), header)
}

func (c *rawTLS) data(b []byte) []byte { return c.record(23, b) }

// keyUpdate asks for a KeyUpdate in return if request is 1.
func (c *rawTLS) keyUpdate(request byte) []byte {
	record := c.record(22, []byte{24, 0, 0, 1, request})
	c.secret = c.expand("traffic upd", sha256.Size)
	c.sequence = 0
	return record
}

func TestKeyUpdateTakesNoResponseBuffer(t *testing.T) {
	secure, config := withTLS(t)
	var socket atomic.Pointer[tlsTransport]
	s := start(t, echoAll, func(o *Options) {
		secure(o)
		o.wrapTransport = func(t transport) transport { socket.Store(t.(*tlsTransport)); return t }
	})
	c := s.dialRawTLS(t, config)
	request := frame(1, metadata())
	c.send(append(c.keyUpdate(1), c.data(request[:1])...))
	stats := s.Stats().Listeners[0]
	testwait.Until(t, "the byte after the update", func() bool { return stats.BytesIn.Load() == 1 })
	socket.Load().mu.Lock()
	held := len(socket.Load().sealed.Bytes())
	socket.Load().mu.Unlock()
	if held > 16<<10 {
		t.Errorf("%d bytes are held for one KeyUpdate", held)
	}
	c.send(c.data(request[1:]))
	for range 2 { // the server's KeyUpdate, then the response
		header := make([]byte, 5)
		_, err := io.ReadFull(c, header)
		if err == nil {
			_, err = io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint16(header[3:])))
		}
		if err != nil || header[0] != 23 {
			t.Fatalf("record %x: %v", header, err)
		}
	}
}

func TestTLSMessagesWithoutDataAreBounded(t *testing.T) {
	secure, config := withTLS(t)
	s := start(t, echoAll, secure)
	for name, next := range map[string]func(*rawTLS) []byte{
		"key updates": func(c *rawTLS) []byte { return c.keyUpdate(0) },
		"a certificate of 256 KiB": func(c *rawTLS) []byte {
			return c.record(22, append([]byte{11, 4, 0, 0}, make([]byte, 1000)...))
		},
	} {
		c := s.dialRawTLS(t, config)
		var all []byte
		for len(all) < 100<<10 {
			all = append(all, next(c)...)
		}
		_, _ = c.Write(all) // the server may close first
		if _, err := io.Copy(io.Discard, c); err != nil && strings.Contains(err.Error(), "timeout") {
			t.Errorf("%s: the connection stays open", name)
		}
	}
}

func TestKeyUpdateBeforeAuthenticationEndsTheConnection(t *testing.T) {
	secure, config := withTLS(t)
	s := start(t, echoAll, func(o *Options) { secure(o); withSASL(0)(o); o.AuthTimeout = time.Hour })
	c := s.dialRawTLS(t, config)
	c.send(c.keyUpdate(1))
	s.log.Await(t, "without data before authentication")
}

// Closing a socket waits for the read in progress, and the janitor closes sockets.
func TestTLSReadEndsWhenTheConnectionCloses(t *testing.T) {
	socket := &tlsTransport{fd: -1, closed: true}
	socket.ready.Store(true)
	if _, err := (records{t: socket}).Read(make([]byte, 1)); err != net.ErrClosed {
		t.Error(err)
	}
}
