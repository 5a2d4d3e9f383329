package tlsconfig_test

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"

	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/tlsconfig"
)

func load(t *testing.T, properties map[string]string) *tlsconfig.Config {
	t.Helper()
	c, err := tlsconfig.Load(properties)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestClientChecksTheChainAndTheHost(t *testing.T) {
	authority := catest.New(t)
	trusted := load(t, authority.Properties("broker")).Chain
	foreign := load(t, catest.New(t).Properties("broker"))
	// A peer may send any certificate as an issuer, also its own root.
	withRoot := slices.Concat(foreign.Chain, foreign.Trusted)
	for name, c := range map[string]struct {
		chain                []*x509.Certificate
		host, identification string
		valid                bool
	}{
		"a trusted chain":                {chain: trusted, host: "localhost", identification: "https", valid: true},
		"another host":                   {chain: trusted, host: "other.invalid", identification: "https"},
		"the common name":                {chain: trusted, host: "broker", identification: "https"},
		"another host, not identified":   {chain: trusted, host: "other.invalid", valid: true},
		"another issuer":                 {chain: withRoot, host: "localhost", identification: "https"},
		"another issuer, not identified": {chain: withRoot, host: "localhost"},
		"no certificate":                 {host: "localhost"},
	} {
		properties := authority.Properties("client")
		properties["ssl.endpoint.identification.algorithm"] = c.identification
		err := load(t, properties).Client(c.host).VerifyConnection(tls.ConnectionState{PeerCertificates: c.chain})
		if (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
	byDefault := load(t, authority.Properties("client")).Client("other.invalid")
	if byDefault.VerifyConnection(tls.ConnectionState{PeerCertificates: trusted}) == nil {
		t.Error("the host is not checked by default")
	}
}

func TestServerChecksEachConnectionAgainstItsTrustStore(t *testing.T) {
	c := load(t, catest.New(t).Properties("broker"))
	roots := x509.NewCertPool()
	roots.AddCert(c.Trusted[0])
	server := c.Server(tls.RequireAndVerifyClientCert)
	if server.ClientAuth != tls.RequireAndVerifyClientCert || !server.ClientCAs.Equal(roots) || !server.SessionTicketsDisabled {
		t.Errorf("client authentication %v, session tickets disabled %v, or other roots", server.ClientAuth, server.SessionTicketsDisabled)
	}
}

func TestOnlyTheEnabledProtocolsAreOffered(t *testing.T) {
	for name, want := range map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13} {
		c := load(t, map[string]string{"ssl.enabled.protocols": name}).Server(tls.NoClientCert)
		if c.MinVersion != want || c.MaxVersion != want {
			t.Errorf("%s: from %x to %x", name, c.MinVersion, c.MaxVersion)
		}
	}
}
