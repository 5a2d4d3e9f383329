package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/props"
)

// validFrom returns a pair like Loopback's that becomes valid at a time.
func validFrom(t *testing.T, authority *catest.Authority, from time.Time) ca.Pair {
	t.Helper()
	pair := authority.Loopback("node")
	template := *pair.Certificate
	template.NotBefore = from
	der, err := x509.CreateCertificate(rand.Reader, &template, authority.Certificate, pair.Key.Public(), authority.Key)
	must(t, err)
	pair.CertPEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return pair
}

func servedBy(t *testing.T, h *HTTPS) *tls.Config {
	t.Helper()
	config, err := h.Server().GetConfigForClient(&tls.ClientHelloInfo{})
	must(t, err)
	return config
}

func TestHTTPSLoadsOnlyWhatItsClientsAccept(t *testing.T) {
	authority := catest.New(t)
	other := catest.New(t) // it has the same name
	first := authority.Loopback("node")
	renewed := authority.Loopback("node")
	issue := func(left time.Duration, hosts ...string) []byte {
		pair, err := authority.Issue(pkix.Name{CommonName: "node"}, hosts, time.Now().Add(left))
		must(t, err)
		return pair.KeyStore()
	}
	both := slices.Concat(authority.CertPEM, other.CertPEM)
	for name, c := range map[string]struct {
		keyStore, trustStore []byte
		refusal              string
	}{
		"renewed":           {renewed.KeyStore(), authority.CertPEM, ""},
		"with its root":     {slices.Concat(renewed.KeyStore(), authority.CertPEM), authority.CertPEM, ""},
		"trusted authority": {other.Loopback("node").KeyStore(), both, ""},
		"empty":             {nil, authority.CertPEM, "not PEM"},
		"half written":      {renewed.KeyStore()[:500], authority.CertPEM, "incomplete"},
		"mismatched":        {slices.Concat(renewed.KeyPEM, first.CertPEM), authority.CertPEM, "no certificate matches"},
		"expired":           {issue(-time.Minute, "localhost", "127.0.0.1"), authority.CertPEM, "expired"},
		"early":             {validFrom(t, authority, time.Now().Add(time.Hour)).KeyStore(), authority.CertPEM, "not valid before"},
		"fewer names":       {issue(time.Hour, "localhost"), authority.CertPEM, "127.0.0.1"},
		"other subject":     {authority.Loopback("other").KeyStore(), authority.CertPEM, "subject changes"},
		"other authority":   {other.Loopback("node").KeyStore(), authority.CertPEM, "another authority"},
		"staged pair":       {other.Loopback("node").KeyStore(), other.CertPEM, "keeps none"},
		"empty trust store": {renewed.KeyStore(), nil, "ssl.truststore.location"},
	} {
		files := Files{KeyStore: catest.File(t, first.KeyStore()), TrustStore: catest.File(t, authority.CertPEM)}
		h, err := OpenHTTPS(files, &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert})
		must(t, err)
		must(t, os.WriteFile(files.KeyStore, c.keyStore, 0o600))
		must(t, os.WriteFile(files.TrustStore, c.trustStore, 0o600))
		var log bytes.Buffer
		for range 2 {
			h.refresh(time.Now(), slog.New(slog.NewTextHandler(&log, nil)))
		}
		served := servedBy(t, h)
		kept := served.Certificates[0].Leaf.Equal(first.Certificate)
		if kept != (c.refusal != "") || strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), c.refusal) {
			t.Errorf("%s: the old certificate is kept: %v; log: %s", name, kept, &log)
		}
		if served.ClientAuth != tls.RequireAndVerifyClientCert || served.SessionTicketsDisabled == kept {
			t.Errorf("%s: client authentication is %v, and session tickets are off: %v", name, served.ClientAuth, served.SessionTicketsDisabled)
		}
	}
}

func TestHTTPSLoadsARefusedCertificateOnceItIsValidAndTrusted(t *testing.T) {
	files := Files{KeyStore: catest.File(t, catest.New(t).Loopback("node").KeyStore())}
	h, err := OpenHTTPS(files, &tls.Config{})
	must(t, err)
	now := time.Now()
	next := validFrom(t, catest.New(t), now.Add(time.Hour))
	must(t, os.WriteFile(files.KeyStore, next.KeyStore(), 0o600))
	for i, step := range []struct {
		after           time.Duration
		trusted, loaded bool
	}{{0, true, false}, {2 * time.Hour, false, false}, {2 * time.Hour, true, true}} {
		h.Trusts = func([]*x509.Certificate) bool { return step.trusted }
		h.refresh(now.Add(step.after), slog.New(slog.DiscardHandler))
		if loaded := next.Certificate.SerialNumber.Cmp(servedBy(t, h).Certificates[0].Leaf.SerialNumber) == 0; loaded != step.loaded {
			t.Errorf("step %d: loaded is %v", i, loaded)
		}
	}
}

func TestAFileThatIsBeingWrittenIsNotRead(t *testing.T) {
	paths := [2]string{"", catest.File(t, nil)}
	written := time.Unix(1_800_000_000, 0)
	must(t, os.Chtimes(paths[1], written, written))
	for age, want := range map[time.Duration]bool{0: false, settleTime / 2: false, settleTime: true, -time.Hour: true} {
		if settled(paths, written.Add(age)) != want {
			t.Errorf("at the age of %v, settled is not %v", age, want)
		}
	}
}

func TestAControllerListenerKeepsTheTrustOfOtherNodes(t *testing.T) {
	own := catest.New(t)
	other := catest.New(t)
	current := props.Map(own.Properties("node"))
	both := catest.File(t, slices.Concat(own.CertPEM, other.CertPEM))
	options := Options{Serves: true, Controller: true, Log: slog.New(slog.DiscardHandler)}
	s, err := Open(current, options)
	must(t, err)
	next := with(other.Properties("node"), trustStore, both)
	if err := s.Validate(next); err == nil || !strings.Contains(err.Error(), "controller listener") {
		t.Errorf("a certificate that the other nodes do not trust yet: %v", err)
	}
	s.Update(with(current, trustStore, both))
	must(t, s.Validate(next))

	// A node whose peers have another authority starts and renews.
	s, err = Open(with(current, trustStore, other.TrustStore), options)
	must(t, err)
	must(t, s.Validate(with(own.Properties("node"), trustStore, other.TrustStore)))
}

func TestACertificateThatIsNotValidYetWaits(t *testing.T) {
	authority := catest.New(t)
	settings := props.Map(authority.Properties("node"))
	var log bytes.Buffer
	s, err := Open(settings, Options{Serves: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
	must(t, err)
	from := time.Now().Add(time.Hour)
	must(t, os.WriteFile(settings[keyStore], validFrom(t, authority, from).KeyStore(), 0o600))
	for _, step := range []struct {
		now   time.Time
		tries int
	}{{time.Now(), 1}, {time.Now(), 1}, {from.Add(time.Minute), 2}} {
		s.Refresh(step.now)
		if strings.Count(log.String(), "not valid before") != step.tries {
			t.Fatalf("want %d tries; log: %s", step.tries, &log)
		}
	}
}

func TestAListenerWithTheInterBrokerFilesRefusesAnotherClustersKey(t *testing.T) {
	authority := catest.New(t)
	shared := props.Map(authority.Properties("node"))
	interBroker, _, err := open(shared)
	must(t, err)
	options := Options{Serves: true, InterBrokerStore: func() *Store { return interBroker }, Log: slog.New(slog.DiscardHandler)}
	s, err := Open(shared, options)
	must(t, err)
	foreign := catest.New(t).Loopback("node").KeyStore()
	must(t, s.Validate(with(shared, keyStore, catest.File(t, foreign)))) // a file of its own
	must(t, os.WriteFile(shared[keyStore], foreign, 0o600))
	if s.Validate(shared) == nil {
		t.Error("the key store of another cluster is accepted")
	}
	must(t, os.WriteFile(shared[keyStore], authority.Loopback("node").KeyStore(), 0o600))
	must(t, s.Validate(shared))
}
