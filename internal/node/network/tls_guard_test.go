package network

import (
	"bytes"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLimitsBeforeAuthenticationAdmitLargeLogins(t *testing.T) {
	for name, c := range map[string]struct {
		version                uint16
		retry                  bool
		chain, token, maxFrame int
	}{
		"the largest token":         {version: tls.VersionTLS13, token: 16<<10 - 100},
		"the same in TLS 1.2":       {version: tls.VersionTLS12, token: 16<<10 - 100},
		"the same after a retry":    {version: tls.VersionTLS13, retry: true, token: 16<<10 - 100},
		"a chain of 7 KiB":          {version: tls.VersionTLS13, chain: 6500, token: 4 << 10},
		"both, with a raised limit": {version: tls.VersionTLS13, chain: 30 << 10, token: 39 << 10, maxFrame: 40 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			secure, config := withTLS(t)
			s := start(t, sayPrincipal, func(o *Options) {
				secure(o)
				withSASL(0)(o)
				o.MaxFrameAuth = c.maxFrame
				if c.retry {
					o.Listeners[0].TLS.CurvePreferences = []tls.CurveID{tls.CurveP256}
				}
			})
			own := config.Certificates[0]
			further, _ := certificate(t, "issuer", c.chain)
			own.Certificate = slices.Concat(own.Certificate, further.Certificate)
			config.MaxVersion = c.version
			config.Certificates = []tls.Certificate{own}
			config.DynamicRecordSizingDisabled = true
			if c.retry {
				// With these groups, the client sends no key share for P-256, so the server must ask for one.
				config.CurvePreferences = []tls.CurveID{tls.X25519MLKEM768, tls.X25519, tls.CurveP256}
			}
			session := tls.Client(fragmented{Conn: s.dial(t).Conn, random: rand.New(rand.NewPCG(3, 4))}, config)
			client := &client{Conn: session, t: t}
			client.handshake(1, "A")
			client.authenticate("more" + strings.Repeat("x", c.token))
			// A request that does not wait for the outcome is not subject to the limits.
			client.send(frame(1, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("ok:bob")}))
			client.send(frame(2, produce(100<<10)))
			client.receive()
			if _, body := client.receive(); string(body[1:]) != "User:bob" || session.ConnectionState().HelloRetryRequest != c.retry {
				t.Errorf("the response is %q", body)
			}
		})
	}
}

func TestChainIsReleasedWithAChosenConfiguration(t *testing.T) {
	secure, config := withTLS(t)
	var o Options
	o.Listeners = make([]Listener, 1)
	secure(&o)
	outer := withSmallChains(&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return o.Listeners[0].TLS, nil }})
	chosen, err := outer.GetConfigForClient(nil)
	if err != nil || chosen.VerifyConnection == nil || o.Listeners[0].TLS.VerifyConnection != nil || !chosen.ClientCAs.Equal(config.RootCAs) {
		t.Errorf("the configuration is not a copy with a check of the chain: %v", err)
	}
}

func FuzzRecordGuard(f *testing.F) {
	f.Add([]byte{22, 3, 1, 0, 2, 1, 0, 22, 3, 1, 0, 3, 0, 1, 3, 23, 3, 3, 0, 1, 0})
	f.Add(slices.Concat([]byte{22, 3, 1, 0, 55, 1, 0, 0, 51}, make([]byte, 38), []byte{0, 11, 0, 41, 0, 7, 0, 2, 0, 0, 0, 1, 0}))
	f.Fuzz(func(t *testing.T, sent []byte) {
		g := newRecordGuard(defaultMaxFrameAuth)
		socket := iotest.HalfReader(bytes.NewReader(sent))
		for passed := 0; ; {
			n, err := g.read(make([]byte, 100), socket.Read, false)
			if err != nil || g.announced == 0 {
				return
			}
			passed += n
			if n == 0 || passed > min(len(sent), maxHandshake) {
				t.Fatalf("a read of %d bytes, and %d of %d in all", n, passed, len(sent))
			}
		}
	})
}
