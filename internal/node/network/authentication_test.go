package network

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/race"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
)

// nameExchange takes "ok:NAME", and asks for more after "more".
type nameExchange struct{}

func (nameExchange) Step(message []byte) ([]byte, *security.Identity, error) {
	if name, ok := strings.CutPrefix(string(message), "ok:"); ok {
		return []byte("welcome"), &security.Identity{Principal: "User:" + name}, nil
	}
	if bytes.HasPrefix(message, []byte("more")) {
		return nil, nil, nil
	}
	return nil, nil, errors.New("no such user")
}

func withSASL(session time.Duration) func(*Options) {
	return func(o *Options) {
		l := &o.Listeners[0]
		l.Protocol = kafka.SASLPlaintext
		if l.TLS != nil {
			l.Protocol = kafka.SASLSSL
		}
		for _, name := range []string{"A", "B"} {
			l.Mechanisms = append(l.Mechanisms, security.Mechanism{Name: name, MaxSession: session, Start: func() security.Exchange { return nameExchange{} }})
		}
	}
}

// certificate is its own authority, and serves servers and clients.
func certificate(t testing.TB, name string, padding int) (tls.Certificate, *x509.CertPool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{name}, OCSPServer: []string{strings.Repeat("x", padding+1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

// withTLS returns the options of a server that asks for certificates, and a client's configuration.
func withTLS(t testing.TB) (func(*Options), *tls.Config) {
	own, pool := certificate(t, "alice", 0)
	return func(o *Options) {
		l := &o.Listeners[0]
		l.Protocol = kafka.SSL
		l.TLS = &tls.Config{Certificates: []tls.Certificate{own}, ClientCAs: pool, ClientAuth: tls.VerifyClientCertIfGiven, DynamicRecordSizingDisabled: true}
		l.CertificatePrincipal = func(c *x509.Certificate) (string, error) { return "User:" + c.Subject.CommonName, nil }
	}, &tls.Config{RootCAs: pool, ServerName: "alice", Certificates: []tls.Certificate{own}}
}

func (s *testServer) dialTLS(t testing.TB, config *tls.Config) *client {
	return &client{Conn: tls.Client(s.dial(t).Conn, config), t: t}
}

func sayPrincipal(c *Conn, run []*Request) {
	for _, r := range run {
		r.Reply(Piece{Bytes: []byte(c.Principal())})
	}
}

func (c *client) principal() string {
	c.t.Helper()
	c.send(frame(9, metadata()))
	_, body := c.receive()
	return string(body[1:]) // behind the header's tags
}

func (c *client) call(request kmsg.Request) kmsg.Response {
	c.t.Helper()
	c.send(frame(1, request))
	_, body := c.receive()
	response := request.ResponseKind()
	if err := response.ReadFrom(body); err != nil {
		c.t.Fatal(err)
	}
	return response
}

func (c *client) handshake(version int16, mechanism string) *kmsg.SASLHandshakeResponse {
	c.t.Helper()
	return c.call(&kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}).(*kmsg.SASLHandshakeResponse)
}

func (c *client) authenticate(message string) *kmsg.SASLAuthenticateResponse {
	c.t.Helper()
	return c.call(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(message)}).(*kmsg.SASLAuthenticateResponse)
}

func TestSASLNamesThePrincipal(t *testing.T) {
	secure, config := withTLS(t)
	s := start(t, sayPrincipal, func(o *Options) { secure(o); withSASL(0)(o) })
	c := s.dialTLS(t, config)
	c.handshake(1, "B")
	c.authenticate("more")
	if r := c.authenticate("ok:bob"); string(r.SASLAuthBytes) != "welcome" || r.SessionLifetimeMillis != 0 || c.principal() != "User:bob" {
		t.Errorf("%+v", r)
	}
	if c.handshake(1, "B").ErrorCode != 34 || c.authenticate("ok:eve").ErrorCode != 34 || c.principal() != "User:bob" {
		t.Error("a session without an end was renewed")
	}

	c = s.dialTLS(t, config)
	c.handshake(0, "A")
	c.send([]byte("\x00\x00\x00\x06ok:old"))
	reply := make([]byte, 11)
	if _, err := io.ReadFull(c, reply); err != nil || string(reply) != "\x00\x00\x00\x07welcome" || c.principal() != "User:old" {
		t.Errorf("version 0: %q, %v", reply, err)
	}
}

func TestFailedSASLEndsTheConnection(t *testing.T) {
	s := start(t, sayPrincipal, withSASL(0))
	c := s.dial(t)
	if r := c.handshake(1, "GSSAPI"); r.ErrorCode != 33 || strings.Join(r.SupportedMechanisms, "") != "AB" {
		t.Errorf("%+v", r)
	}
	c.closed()
	c = s.dial(t)
	c.handshake(1, "A")
	if r := c.authenticate("guess"); r.ErrorCode != 58 || strings.Contains(*r.ErrorMessage, "no such user") {
		t.Errorf("%d %s", r.ErrorCode, *r.ErrorMessage)
	}
	c.closed()
	s.log.Await(t, "no such user")
	testwait.Equal(t, "the failures", 2, s.Stats().Listeners[0].AuthenticationFailed.Load)
}

func TestKerberosTokenWithoutHandshakeIsExplained(t *testing.T) {
	s := start(t, sayPrincipal, withSASL(0))
	c := s.dial(t)
	c.send([]byte("\x00\x00\x00\x0f\x60\x0d\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"))
	c.closed()
	s.log.Await(t, "Kerberos token without SaslHandshake")
}

// challengingExchange refuses in a reply, as OAUTHBEARER does.
type challengingExchange struct{ refused error }

func (e *challengingExchange) Refused() error { return e.refused }

func (e *challengingExchange) Step([]byte) ([]byte, *security.Identity, error) {
	before := e.refused
	e.refused = errors.New("the token has expired")
	return []byte("invalid"), nil, before
}

func TestRefusalInAChallengeCountsOnce(t *testing.T) {
	for messages := 1; messages <= 2; messages++ {
		s := start(t, sayPrincipal, func(o *Options) {
			withSASL(0)(o)
			o.Listeners[0].Mechanisms[0].Start = func() security.Exchange { return new(challengingExchange) }
		})
		c := s.dial(t)
		c.handshake(1, "A")
		for range messages {
			c.authenticate("token")
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		s.log.Await(t, "authentication failed: A: the token has expired")
		testwait.Equal(t, fmt.Sprintf("the failures after %d messages", messages), 1, s.Stats().Listeners[0].AuthenticationFailed.Load)
	}
}

// CVE-2022-34917 and CVE-2026-111115
func TestBeforeAuthenticationLittleIsAllowed(t *testing.T) {
	s := start(t, func(_ *Conn, run []*Request) {
		if run[0].Header.Key != int16(kmsg.ApiVersions) {
			t.Errorf("%s was served", run[0].API.Name)
		}
		echo(run[0])
	}, withSASL(0))
	versions := &kmsg.ApiVersionsRequest{Version: 3}
	tagged := &kmsg.ApiVersionsRequest{Version: 3}
	for tag := range uint32(2000) {
		tagged.UnknownTags.Set(tag, nil)
	}
	handshake := func(version int16) string {
		return string(frame(1, &kmsg.SASLHandshakeRequest{Version: version, Mechanism: "A"}))
	}
	authenticate := func(message string) string {
		return string(frame(1, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(message)}))
	}
	inputs := map[string]string{
		"another request":       string(frame(1, metadata())),
		"one in the exchange":   handshake(1) + authenticate("more") + string(frame(1, metadata())),
		"no handshake":          authenticate("ok:eve") + string(frame(1, metadata())),
		"two handshakes":        handshake(1) + handshake(1),
		"endless ApiVersions":   strings.Repeat(string(frame(1, versions)), maxBeforeAuth+1),
		"an endless exchange":   handshake(1) + strings.Repeat(authenticate("more"), maxBeforeAuth),
		"a long name":           string(frame(1, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: strings.Repeat("x", 8<<10)})),
		"many tags":             string(frame(1, tagged)),
		"a long message":        handshake(1) + authenticate("more"+strings.Repeat("x", 17<<10)),
		"a long inner length":   handshake(1) + strings.Replace(authenticate("more"), "\x00\x00\x00\x04more", "\x7f\xff\xff\xffmore", 1),
		"a wrong bare password": handshake(0) + "\x00\x00\x00\x01x",
	}
	for _, length := range []uint32{1 << 31, 1<<31 - 1, 16<<10 + 1} {
		for before, prefix := range map[string]string{"nothing": "", "v0": handshake(0), "v1": handshake(1)} {
			inputs[big.NewInt(int64(length)).String()+" bytes after "+before] = string(binary.BigEndian.AppendUint32([]byte(prefix), length))
		}
	}
	for name, input := range inputs {
		t.Run(name, func(t *testing.T) {
			c := s.dial(t)
			_, _ = io.WriteString(c, input) // the server may close first
			if _, err := io.Copy(io.Discard, c); err != nil && strings.Contains(err.Error(), "timeout") {
				t.Error("the connection stays open")
			}
		})
	}
}

func TestUnauthenticatedConnectionsHoldLittle(t *testing.T) {
	secure, config := withTLS(t)
	s := start(t, echoAll, func(o *Options) { secure(o); withSASL(0)(o); o.AuthTimeout = time.Hour })
	const count = 100
	message := frame(1, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: make([]byte, 16<<10-100)})
	before := heapInUse()
	for range count {
		socket := s.dial(t)
		c := &client{Conn: tls.Client(socket.Conn, config), t: t} // only the socket outlives the loop
		c.handshake(1, "A")
		c.send(message[:len(message)-1])
	}
	testwait.Until(t, "all bytes", func() bool { return s.Stats().Listeners[0].BytesIn.Load() >= count*int64(len(message)) })
	if each := (heapInUse() - before) / count; each > 64<<10 && !race.Enabled {
		t.Errorf("%d bytes for each connection", each)
	}
}

func TestAuthenticationHasADeadline(t *testing.T) {
	secure, config := withTLS(t)
	var skew atomic.Int64
	s := start(t, sayPrincipal, func(o *Options) {
		secure(o)
		withSASL(0)(o)
		o.sleepAfter = time.Millisecond
		o.AuthTimeout = 0 // the default
		o.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
	})
	silent := s.dial(t)
	slow := s.dialTLS(t, config)
	done := s.dialTLS(t, config)
	slow.handshake(1, "A")
	done.handshake(1, "A")
	done.authenticate("ok:bob")
	skew.Store(int64(time.Minute))
	silent.closed()
	slow.closed()
	if done.principal() != "User:bob" {
		t.Error("another principal")
	}
}

func TestSessionsEndUnlessRenewed(t *testing.T) {
	var skew atomic.Int64
	s := start(t, sayPrincipal, func(o *Options) {
		withSASL(time.Hour)(o)
		o.IdleTimeout = -1
		o.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
	})
	var all [4]*client
	for i := range all {
		all[i] = s.dial(t)
		all[i].handshake(1, "A")
		if r := all[i].authenticate("ok:bob"); r.SessionLifetimeMillis != 3_600_000 {
			t.Fatalf("%+v", r)
		}
	}
	skew.Store(int64(2 * time.Hour))
	all[0].handshake(1, "A")
	if all[0].authenticate("ok:bob").ErrorCode != 0 || all[0].principal() != "User:bob" {
		t.Error("the session was not renewed")
	}
	all[1].send(frame(1, metadata()))
	all[1].closed()
	for c, attempt := range map[*client][2]string{all[2]: {"A", "ok:admin"}, all[3]: {"B", "ok:bob"}} {
		c.handshake(1, attempt[0])
		if r := c.authenticate(attempt[1]); r.ErrorCode != 58 {
			t.Errorf("%v: %+v", attempt, r)
		}
		c.closed()
	}
}

func TestCertificatesNameThePrincipal(t *testing.T) {
	secure, config := withTLS(t)
	s := start(t, sayPrincipal, secure)
	as := func(c tls.Certificate) *client {
		own := config.Clone()
		own.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }
		return s.dialTLS(t, own)
	}
	if got := s.dialTLS(t, config).principal() + " " + as(tls.Certificate{}).principal(); got != "User:alice User:ANONYMOUS" {
		t.Error(got)
	}
	stranger, _ := certificate(t, "alice", 0)
	huge, _ := certificate(t, "alice", 40<<10)
	for _, c := range []*client{as(stranger), as(huge), s.dial(t)} {
		_, _ = c.Write(frame(1, metadata())) // the server may close first
		if _, _, err := c.tryReceive(); err == nil {
			t.Error("a client was served")
		}
	}
	for _, cause := range []string{"unknown authority", "longer than", "does not use TLS"} {
		s.log.Await(t, cause)
	}
}

func TestClientWithoutSASLIsNamedInTheLog(t *testing.T) {
	s := start(t, echoAll, withSASL(0))
	c := s.dial(t)
	c.send(frame(1, metadata()))
	c.closed()
	s.log.Await(t, "connection closed")
	if got := s.log.String(); !strings.Contains(got, "Metadata before authentication; the client needs security.protocol=SASL_PLAINTEXT") {
		t.Error(got)
	}
}
