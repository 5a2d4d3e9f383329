package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509/pkix"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/props"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func with(base props.Map, pairs ...string) props.Map {
	out := maps.Clone(base)
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = pairs[i+1]
	}
	return out
}

func open(settings props.Map) (*Store, *bytes.Buffer, error) {
	log := &bytes.Buffer{}
	s, err := Open(settings, Options{Serves: true, InterBroker: true, Log: slog.New(slog.NewTextHandler(log, nil))})
	return s, log, err
}

// handshake connects a client to the store's listener, and returns what the client sees.
func handshake(t *testing.T, s *Store, config *tls.Config) tls.ConnectionState {
	t.Helper()
	a, b := net.Pipe()
	done := make(chan error, 1)
	go func() { done <- tls.Server(b, s.Server()).Handshake() }()
	must(t, a.SetDeadline(time.Now().Add(testwait.Limit)))
	client := tls.Client(a, config)
	must(t, client.Handshake())
	must(t, <-done)
	must(t, a.Close())
	return client.ConnectionState()
}

const keyStore, trustStore = "ssl.keystore.location", "ssl.truststore.location"

func TestBadStoresAreNamedAtStart(t *testing.T) {
	authority := catest.New(t)
	good := props.Map(authority.Properties("node"))
	clientOnly, err := authority.Issue(pkix.Name{CommonName: "node"}, nil, time.Now().Add(time.Hour))
	must(t, err)
	for want, settings := range map[string]props.Map{
		"needs a key store":       with(good, keyStore, ""),
		"no such file":            with(good, keyStore, "/nonexistent"),
		"no certificate matches":  with(good, keyStore, catest.File(t, clientOnly.KeyPEM)),
		"no private key":          with(good, keyStore, authority.TrustStore),
		"rejects its certificate": with(good, trustStore, catest.New(t).TrustStore),
		"key usage":               with(good, keyStore, catest.File(t, clientOnly.KeyStore())),
		"ssl.cipher.suites":       with(good, "ssl.cipher.suites", "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"),
	} {
		if _, _, err := open(settings); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestListenerChoosesAnAllowedSuite(t *testing.T) {
	settings := props.Map(catest.New(t).Properties("node"))
	anySuite, _, err := open(settings)
	must(t, err)
	for _, suite := range []string{"TLS_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"} {
		s, log, err := open(with(settings, "ssl.cipher.suites", suite+",TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"))
		must(t, err)
		if got := tls.CipherSuiteName(handshake(t, s, anySuite.Client("localhost")).CipherSuite); got != suite || !strings.Contains(log.String(), "TLS_DHE") {
			t.Errorf("got %s, want %s; log: %s", got, suite, log)
		}
	}
}

func TestChangedFilesAreLoadedAndBadOnesLoggedOnce(t *testing.T) {
	authority := catest.New(t)
	link := filepath.Join(t.TempDir(), "link")
	swap := func(content []byte) {
		must(t, os.Symlink(catest.File(t, content), link+".new"))
		must(t, os.Rename(link+".new", link))
	}
	first := authority.Loopback("node")
	second := authority.Loopback("node")
	swap(first.KeyStore())
	s, log, err := open(with(authority.Properties("node"), keyStore, link))
	must(t, err)
	for _, step := range []struct {
		content []byte
		want    ca.Pair
	}{{second.CertPEM, first}, {second.KeyStore(), second}} {
		swap(step.content)
		s.Refresh(time.Now())
		s.Refresh(time.Now())
		if !handshake(t, s, s.Client("localhost")).PeerCertificates[0].Equal(step.want.Certificate) {
			t.Error("the listener has the wrong certificate")
		}
	}
	if !s.Client("localhost").Certificates[0].Leaf.Equal(second.Certificate) {
		t.Error("connections to other nodes use the old certificate")
	}
	if strings.Count(log.String(), "is refused") != 1 || strings.Count(log.String(), "loaded a new") != 1 {
		t.Errorf("log: %s", log)
	}
}

func TestRulesForNewStores(t *testing.T) {
	authority := catest.New(t)
	other := catest.New(t)
	current := props.Map(authority.Properties("node"))
	issue := func(name string, left time.Duration, hosts ...string) props.Map {
		pair, err := authority.Issue(pkix.Name{CommonName: name}, hosts, time.Now().Add(left))
		must(t, err)
		return with(current, keyStore, catest.File(t, pair.KeyStore()))
	}
	s, _, err := open(current)
	must(t, err)
	for i, c := range []struct {
		settings props.Map
		want     string
	}{
		{issue("node", time.Hour, "localhost", "127.0.0.1", "more"), ""},
		{issue("other", time.Hour, "localhost", "127.0.0.1"), "ssl.allow.dn.changes"},
		{with(issue("other", time.Hour, "localhost", "127.0.0.1"), "ssl.allow.dn.changes", "true"), ""},
		{issue("node", time.Hour, "localhost"), "ssl.allow.san.changes"},
		{with(issue("node", time.Hour, "localhost"), "ssl.allow.san.changes", "true"), ""},
		{issue("node", -time.Minute, "localhost", "127.0.0.1"), "expired"},
		{other.Properties("node"), "add the new authority"},
		{with(current, trustStore, catest.File(t, slices.Concat(authority.CertPEM, other.CertPEM))), ""},
	} {
		if err := s.Validate(c.settings); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%d: want %q, got %v", i, c.want, err)
		}
	}

	s, log, err := open(issue("node", -time.Minute, "localhost"))
	must(t, err)
	s.Refresh(time.Now())
	if strings.Count(log.String(), "has expired") != 1 {
		t.Errorf("log: %s", log)
	}
	must(t, s.Validate(current))
	s, log, err = open(current)
	must(t, err)
	quiet := log.Len() == 0
	s.Refresh(time.Now().AddDate(1, 0, -10))
	if !quiet || !strings.Contains(log.String(), "expires soon") {
		t.Errorf("log: %s", log)
	}
}
