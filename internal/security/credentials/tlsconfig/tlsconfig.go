// Package tlsconfig turns Kafka's ssl.* properties into configurations of crypto/tls, for
// clients and for servers. It reads stores once; package security/certs follows their changes.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/security/credentials/props"
)

// Config is a key store, a trust store and the protocol settings. It is immutable.
type Config struct {
	// Chain is the key store's certificate, followed by its issuers. It may be empty.
	Chain []*x509.Certificate
	// Trusted is empty if there is no trust store, and the system's roots apply.
	Trusted []*x509.Certificate

	base      *tls.Config
	roots     *x509.CertPool
	suites    []uint16 // empty allows all
	checkHost bool
	// identities are all keys of the key store. A server presents only the first.
	identities []tls.Certificate
}

// Load reads the ssl.* properties and the files that they name.
func Load(v props.Map) (*Config, error) {
	c := &Config{base: &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(0)}}
	const identification = "ssl.endpoint.identification.algorithm"
	algorithm := v.Text(identification, "https")
	c.checkHost = algorithm != ""
	if c.checkHost && !strings.EqualFold(algorithm, "https") {
		return nil, props.Invalid(identification, algorithm, errors.New("must be https or empty"))
	}
	var suiteErr error
	c.suites, suiteErr = setProtocols(v, c.base)
	if err := errors.Join(v.RefuseClass("ssl.engine.factory.class", "DefaultSslEngineFactory"), c.readTrustStore(v), suiteErr, c.readKeyStore(v)); err != nil {
		return nil, err
	}
	return c, nil
}

// CheckProtocols returns the error that Load would return for the properties that name no store, and
// the first property with which it occurs. It reads no file.
func CheckProtocols(v props.Map) (key string, err error) {
	checked := props.Map{}
	for _, key := range []string{"ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm", "ssl.engine.factory.class"} {
		if value, found := v[key]; found {
			checked[key] = value
			if _, err := Load(checked); err != nil {
				return key, err
			}
		}
	}
	return "", nil
}

// Client returns the configuration for connections to a host.
func (c *Config) Client(host string) *tls.Config {
	config := c.base.Clone()
	config.Certificates = c.identities
	// VerifyConnection replaces the standard check, which cannot verify a chain without
	// the host name and does not accept a name in the subject.
	config.ServerName = host
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if !c.allows(state.CipherSuite) {
			return fmt.Errorf("the server chose %s, which is not in ssl.cipher.suites", tls.CipherSuiteName(state.CipherSuite))
		}
		err := c.Verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth)
		if err == nil && c.checkHost {
			err = verifyHost(state.PeerCertificates[0], host)
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return config
}

// Server returns the configuration of a listener. Sessions are not resumed, so that every
// connection is checked against the current trust store.
func (c *Config) Server(clientAuth tls.ClientAuthType) *tls.Config {
	config := c.base.Clone()
	config.ClientAuth = clientAuth
	config.ClientCAs = c.roots
	config.SessionTicketsDisabled = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if !c.allows(state.CipherSuite) {
			return fmt.Errorf("%s is not in ssl.cipher.suites", tls.CipherSuiteName(state.CipherSuite))
		}
		return nil
	}
	return config
}

// Narrow strikes the TLS 1.3 suites that are not allowed from a client's offer. crypto/tls has
// no setting for them, but chooses from the slice that GetConfigForClient is shown. Should that
// change, the check in Server still refuses the connection.
func (c *Config) Narrow(hello *tls.ClientHelloInfo) {
	const nullSuite = 0
	for i, suite := range hello.CipherSuites {
		if suite >= tls.TLS_AES_128_GCM_SHA256 && suite <= tls.TLS_CHACHA20_POLY1305_SHA256 && !c.allows(suite) {
			hello.CipherSuites[i] = nullSuite
		}
	}
}

// Verify checks a chain against the trust store, without a host name.
func (c *Config) Verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	return verifyChain(chain, c.roots, usage)
}

func (c *Config) allows(suite uint16) bool {
	return len(c.suites) == 0 || slices.Contains(c.suites, suite)
}
