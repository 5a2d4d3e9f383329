package certs

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/props"
)

func TestClientCertificatesAreVerifiedAsTheLatestSettingsSay(t *testing.T) {
	settings := props.Map(catest.New(t).Properties("node"))
	s, _, err := open(settings)
	must(t, err)
	for mode, want := range map[string]tls.ClientAuthType{"required": tls.RequireAndVerifyClientCert, "requested": tls.VerifyClientCertIfGiven, "none": tls.NoClientCert} {
		s.Update(with(settings, "ssl.client.auth", mode))
		server, err := s.Server().GetConfigForClient(&tls.ClientHelloInfo{})
		must(t, err)
		if server.ClientAuth != want {
			t.Errorf("%s: got %v", mode, server.ClientAuth)
		}
	}
}

func TestAnAuthorityLeavesTheTrustStoreOnceNoNodeNeedsIt(t *testing.T) {
	own := catest.New(t)
	other := catest.New(t)
	both := catest.File(t, slices.Concat(own.CertPEM, other.CertPEM))
	s, _, err := open(with(own.Properties("node"), trustStore, both))
	must(t, err)
	if s.Validate(other.Properties("node")) == nil {
		t.Error("nodes that still have the former certificate would be rejected")
	}
	must(t, os.WriteFile(both, own.CertPEM, 0o600))
	s.Refresh(time.Now())
	if n := len(s.current.Load().Trusted); n != 1 {
		t.Errorf("%d authorities are trusted", n)
	}
}

func TestAListenerForClientsRefusesAnExpiredCertificateToo(t *testing.T) {
	authority := catest.New(t)
	current := props.Map(authority.Properties("node"))
	s, err := Open(current, Options{Serves: true, Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	expired, err := authority.Issue(pkix.Name{CommonName: "node"}, []string{"127.0.0.1", "localhost"}, time.Now().Add(-time.Minute))
	must(t, err)
	if s.Validate(with(current, keyStore, catest.File(t, expired.KeyStore()))) == nil {
		t.Error("the certificate is accepted")
	}
}
