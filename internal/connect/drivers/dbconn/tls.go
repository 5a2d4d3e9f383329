package dbconn

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/internal/connect/confine"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
)

// TLSMode says whether TLS is used and what is verified.
type TLSMode int

// The modes. Only VerifyCA and VerifyFull authenticate the server.
const (
	Prefer     TLSMode = iota // TLS if the server offers it
	Disable                   // no TLS
	Require                   // TLS with any certificate
	VerifyCA                  // the certificate has a trusted issuer; without RootFile, as VerifyFull
	VerifyFull                // and it names the host
)

// ParseTLSMode accepts the names of PostgreSQL's, MySQL's and MariaDB's drivers, in any case.
func ParseTLSMode(name string) (TLSMode, error) {
	switch strings.ReplaceAll(strings.ToLower(name), "_", "-") {
	case "", "allow", "prefer", "preferred":
		return Prefer, nil
	case "disable", "disabled":
		return Disable, nil
	case "require", "required", "trust":
		return Require, nil
	case "verify-ca":
		return VerifyCA, nil
	case "verify-full", "verify-identity":
		return VerifyFull, nil
	}
	return 0, errors.New("the TLS mode must be disable, prefer, require, verify-ca or verify-full")
}

// TLS holds the TLS settings. Files are read at each connection, so they can be rotated.
type TLS struct {
	Mode TLSMode
	// RootFile holds the trusted certificates as PEM, PKCS#12 or JKS. Without it, the system's are used.
	RootFile, RootPassword string
	// KeyFile holds the client's key: as PEM or DER, with the certificate in CertFile, or as a PKCS#12 or JKS store.
	CertFile, KeyFile, KeyPassword string
	// MinVersion and MaxVersion narrow the versions from TLS 1.2 on. Zero sets no limit.
	MinVersion, MaxVersion uint16
}

// Paths returns the paths of all files. Those that are not set are empty.
func (t *TLS) Paths() []string { return []string{t.RootFile, t.CertFile, t.KeyFile} }

// setVersions reads a list of Java's protocol names. Those before TLS 1.2 are never used.
func (t *TLS) setVersions(list string) error {
	var versions []uint16
	for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ';' || r == ' ' }) {
		switch strings.ToLower(name) {
		case "tlsv1.2":
			versions = append(versions, tls.VersionTLS12)
		case "tlsv1.3":
			versions = append(versions, tls.VersionTLS13)
		}
	}
	if len(versions) == 0 {
		return errors.New("must list TLSv1.2 or TLSv1.3")
	}
	t.MinVersion = slices.Min(versions)
	t.MaxVersion = slices.Max(versions)
	return nil
}

// sslmode returns PostgreSQL's name of the mode.
func (m TLSMode) sslmode() string {
	return [...]string{Prefer: "prefer", Disable: "disable", Require: "require", VerifyCA: "verify-ca", VerifyFull: "verify-full"}[m]
}

// attempts returns a configuration whose TLSConfig and Fallbacks are those for a server of either dialect. What a mode
// verifies is left to pgx. The files are read here, because pgx knows neither Java's stores nor its keys.
//
// The roots apply only to the modes that verify, as in the Java drivers. For libpq they would turn require into verify-ca.
func (t *TLS) attempts(limits *confine.Limits, host string, port uint16) (*pgconn.Config, error) {
	parsed, err := parseNeutral(t.Mode)
	if err != nil || parsed.TLSConfig == nil {
		return parsed, err
	}
	for _, fallback := range parsed.Fallbacks {
		fallback.Host = host
		fallback.Port = port
	}
	config := parsed.TLSConfig // Its verification reads the name and the roots from this very value.
	config.ServerName = host
	config.MinVersion = max(t.MinVersion, tls.VersionTLS12)
	config.MaxVersion = t.MaxVersion
	if t.Mode < VerifyCA {
		config.CipherSuites = suitesWithRSA()
	}
	if t.Mode >= VerifyCA && t.RootFile != "" {
		data, err := limits.ReadStore(t.RootFile)
		if err != nil {
			return nil, fmt.Errorf("trusted certificates: %w", err)
		}
		roots, err := keystore.Trusted(data, t.RootPassword)
		if err != nil {
			return nil, fmt.Errorf("trusted certificates in %s: %w", t.RootFile, err)
		}
		config.RootCAs = certs.Pool(roots)
	}
	if t.KeyFile != "" || t.CertFile != "" {
		identities, err := t.identities(limits)
		if err != nil {
			return nil, fmt.Errorf("client certificate and key: %w", err)
		}
		config.Certificates = identities
	}
	return parsed, nil
}

// suitesWithRSA returns Go's cipher suites and those with RSA key exchange, the only ones that it shares
// with a server that lacks ECDHE, such as MySQL 5.7. They have no forward secrecy, so Go prefers all others.
func suitesWithRSA() []uint16 {
	suites := []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA}
	for _, suite := range tls.CipherSuites() {
		suites = append(suites, suite.ID)
	}
	return suites
}

// explainHandshake turns the lack of a common TLS version or cipher suite, which no retry repairs,
// into a settingError. It returns other errors as they are.
func explainHandshake(err error) error {
	// crypto/tls exports no type for these errors.
	for _, text := range []string{"tls: handshake failure", "tls: protocol version not supported", "tls: server selected unsupported protocol version"} {
		if strings.Contains(err.Error(), text) {
			return settingError{fmt.Errorf("%w; the server needs TLS 1.2 or later and, for the TLS modes that verify it, a cipher suite with ECDHE: "+
				"check its tls_version and ssl_cipher (ssl_ciphers on PostgreSQL), and whether it requires a client certificate", err)}
		}
	}
	return err
}

func (t *TLS) identities(limits *confine.Limits) ([]tls.Certificate, error) {
	if t.KeyFile == "" {
		return nil, errors.New("a certificate is set without its key")
	}
	data, err := limits.ReadStore(t.KeyFile)
	if err != nil {
		return nil, err
	}
	if t.CertFile != "" {
		certificate, err := limits.ReadStore(t.CertFile)
		if err != nil {
			return nil, err
		}
		if block, _ := pem.Decode(data); block == nil { // PostgreSQL's Java driver takes keys as DER
			block = &pem.Block{Type: "PRIVATE KEY", Bytes: data}
			if t.KeyPassword != "" {
				block.Type = "ENCRYPTED PRIVATE KEY"
			}
			data = pem.EncodeToMemory(block)
		}
		data = slices.Concat(data, []byte("\n"), certificate)
	}
	return keystore.Identities(data, t.KeyPassword, "")
}
