package network

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/security"
)

type stepFunc func([]byte) ([]byte, *security.Identity, error)

func (f stepFunc) Step(message []byte) ([]byte, *security.Identity, error) { return f(message) }

// withStep offers the mechanism A, whose exchange is step.
func withStep(session time.Duration, step stepFunc) func(*Options) {
	return func(o *Options) {
		withSASL(session)(o)
		o.Listeners[0].Mechanisms[0].Start = func() security.Exchange { return step }
	}
}

func TestASessionEndsWithItsCredentialOrItsLimitForEveryRequest(t *testing.T) {
	now := time.Now()
	for limit, want := range map[time.Duration]time.Duration{0: 2 * time.Hour, time.Hour: time.Hour, 3 * time.Hour: 2 * time.Hour} {
		var skew atomic.Int64
		s := start(t, sayPrincipal, func(o *Options) {
			withStep(limit, func([]byte) ([]byte, *security.Identity, error) {
				return nil, &security.Identity{Principal: "User:bob", Expires: now.Add(2 * time.Hour)}, nil
			})(o)
			o.IdleTimeout = -1
			o.Now = func() time.Time { return now.Add(time.Duration(skew.Load())) }
		})
		for _, request := range []kmsg.Request{metadata(), &kmsg.FetchRequest{Version: 11}, &kmsg.ProduceRequest{Version: 7, Acks: 1}} {
			skew.Store(0)
			c := s.dial(t)
			c.handshake(1, "A")
			if got := c.authenticate("").SessionLifetimeMillis; got != want.Milliseconds() {
				t.Fatalf("with the limit %v, the session lasts %d ms", limit, got)
			}
			skew.Store(int64(want + time.Millisecond))
			c.send(frame(1, request))
			c.closed()
		}
	}
}

func TestAClientDoesNotLearnWhyItsLoginFailed(t *testing.T) {
	s := start(t, sayPrincipal, withStep(0, func([]byte) ([]byte, *security.Identity, error) {
		return nil, nil, &security.Refusal{Message: "refused", Cause: errors.New("unknown user")}
	}))
	c := s.dial(t)
	c.handshake(1, "A")
	if got := *c.authenticate("").ErrorMessage; got != "refused" {
		t.Errorf("the client reads %q", got)
	}
}

func TestOnlyAVerifiedLeafThatARuleMapsNamesThePrincipal(t *testing.T) {
	secure, config := withTLS(t)
	other, _ := certificate(t, "admin", 0)
	config.Certificates[0].Certificate = [][]byte{config.Certificates[0].Certificate[0], other.Certificate[0]}
	if got := start(t, sayPrincipal, secure).dialTLS(t, config).principal(); got != "User:alice" {
		t.Errorf("with another certificate after its own, the client is %s", got)
	}
	unverified := start(t, sayPrincipal, func(o *Options) {
		secure(o)
		o.Listeners[0].TLS.ClientAuth = tls.RequestClientCert
	})
	if got := unverified.dialTLS(t, config).principal(); got != security.Anonymous {
		t.Errorf("with a certificate that was not verified, the client is %s", got)
	}
	unmapped := start(t, sayPrincipal, func(o *Options) {
		secure(o)
		o.Listeners[0].CertificatePrincipal = func(*x509.Certificate) (string, error) { return "", errors.New("no rule applies") }
	})
	c := unmapped.dialTLS(t, config)
	_, _ = c.Write(frame(1, metadata())) // the server may close first
	if _, _, err := c.tryReceive(); err == nil {
		t.Error("a client without a principal was served")
	}
	unmapped.log.Await(t, "no rule applies")
}
