package rest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
)

// HostCheckKey is the property whose empty value turns the check of a server's host name off.
const HostCheckKey = "ssl.endpoint.identification.algorithm"

// NewClient returns a client for requests to workers, with the key store and trust store of the ssl.*
// properties. It uses no proxy and follows no redirect.
func NewClient(ssl map[string]string) (*http.Client, error) {
	c, err := ReadClientTLS(ssl)
	if err != nil {
		return nil, err
	}
	return NewClientWithTLS(c), nil
}

// NewClientWithTLS is NewClient for a caller that changes the result of ReadClientTLS.
func NewClientWithTLS(c *tls.Config) *http.Client {
	// No connection is kept: requests are rare, and one that fails on a stale connection could not be repeated safely.
	return httpclient.New(httpclient.Options{ConnectTimeout: 10 * time.Second, HandshakeTimeout: 10 * time.Second, TLS: c})
}

// ReadClientTLS returns the TLS settings of NewClient.
func ReadClientTLS(ssl map[string]string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	text := func(name string) string { return strings.TrimSpace(ssl[name]) }
	if path := text("ssl.keystore.location"); path != "" {
		data, err := keystore.ReadFile(path)
		if err == nil {
			c.Certificates, err = keystore.Identities(data, text("ssl.keystore.password"), text("ssl.key.password"))
		}
		if err != nil {
			return nil, fmt.Errorf("ssl.keystore.location: %w", err)
		}
	}
	if path := text("ssl.truststore.location"); path != "" {
		data, err := keystore.ReadFile(path)
		var trusted []*x509.Certificate
		if err == nil {
			trusted, err = keystore.Trusted(data, text("ssl.truststore.password"))
		}
		if err != nil {
			return nil, fmt.Errorf("ssl.truststore.location: %w", err)
		}
		c.RootCAs = certs.Pool(trusted)
	}
	if certificates := text("ssl.truststore.certificates"); certificates != "" {
		trusted, err := keystore.Trusted([]byte(certificates), "")
		if err != nil {
			return nil, fmt.Errorf("ssl.truststore.certificates: %w", err)
		}
		c.RootCAs = certs.Pool(trusted)
	}
	if _, set := ssl[HostCheckKey]; set && text(HostCheckKey) == "" {
		c.InsecureSkipVerify = true // the chain is still verified
		c.VerifyConnection = func(state tls.ConnectionState) error {
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: c.RootCAs, Intermediates: certs.Pool(state.PeerCertificates[1:])})
			return err
		}
	}
	return c, nil
}
