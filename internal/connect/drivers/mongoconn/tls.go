package mongoconn

import (
	"crypto/tls"
	"fmt"

	"barnabas/internal/connect/confine"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/security/credentials/tlsconfig"
)

// TLS holds the TLS settings. Stores are PEM, PKCS#12 or JKS, and are read by each Connect.
type TLS struct {
	// Enabled turns TLS on, whatever the connection string says.
	Enabled bool
	// AnyHostname accepts a certificate of a trusted issuer that names another host.
	AnyHostname bool
	// TrustStore is empty if the system's certificates are trusted.
	TrustStore, TrustStorePassword string
	KeyStore, KeyStorePassword     string
}

// withFallback fills the stores that t lacks from those of a connection string.
func (t TLS) withFallback(other TLS) TLS {
	t.AnyHostname = t.AnyHostname || other.AnyHostname
	if t.TrustStore == "" {
		t.TrustStore = other.TrustStore
	}
	if t.KeyStore == "" {
		t.KeyStore = other.KeyStore
		t.KeyStorePassword = other.KeyStorePassword
	}
	return t
}

// load reads the stores. The driver sets the server name for each host.
func (t TLS) load(limits *confine.Limits) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.TrustStore != "" {
		data, err := limits.ReadStore(t.TrustStore)
		if err != nil {
			return nil, fmt.Errorf("trust store: %w", err)
		}
		roots, err := keystore.Trusted(data, t.TrustStorePassword)
		if err != nil {
			return nil, fmt.Errorf("trust store %s: %w", t.TrustStore, err)
		}
		config.RootCAs = certs.Pool(roots)
	}
	if t.KeyStore != "" {
		data, err := limits.ReadStore(t.KeyStore)
		if err != nil {
			return nil, fmt.Errorf("key store: %w", err)
		}
		config.Certificates, err = keystore.Identities(data, t.KeyStorePassword, "")
		if err != nil {
			return nil, fmt.Errorf("key store %s: %w", t.KeyStore, err)
		}
	}
	if t.AnyHostname {
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return tlsconfig.VerifyIssuer(state.PeerCertificates, config.RootCAs)
		}
	}
	return config, nil
}
