package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"barnabas/internal/credentials/keystore"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// tlsDialer adds a TLS handshake to dial. The timeout covers both.
func tlsDialer(dial dialFunc, config func(host string) *tls.Config, timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		limited, cancel := context.WithTimeout(ctx, max(timeout, time.Second))
		defer cancel()
		conn, err := dial(limited, network, address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(conn, config(host))
		if err := secured.HandshakeContext(limited); err != nil {
			_ = conn.Close() // the handshake's error is the one that matters
			if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
				return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
			}
			// A broker that is starting or stopping also ends handshakes.
			return nil, &net.OpError{Op: "dial", Net: network, Addr: conn.RemoteAddr(), Err: fmt.Errorf("TLS handshake: %w", err)}
		}
		return secured, nil
	}
}

// tlsConfig reads the ssl.* properties and returns the configuration for a host.
func (v values) tlsConfig() (func(host string) *tls.Config, error) {
	base := &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	const identification = "ssl.endpoint.identification.algorithm"
	algorithm := v.text(identification, "https")
	if algorithm != "" && !strings.EqualFold(algorithm, "https") {
		return nil, invalid(identification, algorithm, errors.New("must be https or empty"))
	}
	roots, trustErr := v.trustedRoots()
	suites, suiteErr := v.setProtocols(base)
	if err := errors.Join(v.refuseClass("ssl.engine.factory.class", "DefaultSslEngineFactory"), trustErr, suiteErr, v.setIdentity(base)); err != nil {
		return nil, err
	}
	return func(host string) *tls.Config {
		config := base.Clone()
		// VerifyConnection replaces the standard check, which cannot verify a chain without
		// the host name and does not accept a name in the subject.
		config.ServerName, config.InsecureSkipVerify = host, true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if len(suites) > 0 && !slices.Contains(suites, state.CipherSuite) {
				return fmt.Errorf("the server chose %s, which is not in ssl.cipher.suites", tls.CipherSuiteName(state.CipherSuite))
			}
			err := verifyChain(state.PeerCertificates, roots)
			if err == nil && algorithm != "" {
				err = verifyHost(state.PeerCertificates[0], host)
			}
			if err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
		return config
	}, nil
}

func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("the server sent no certificate")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	return err
}

// verifyHost uses the subject's common name if the certificate has no DNS name, as Java does.
func verifyHost(certificate *x509.Certificate, host string) error {
	if len(certificate.DNSNames) == 0 && certificate.Subject.CommonName != "" && net.ParseIP(host) == nil {
		certificate = &x509.Certificate{DNSNames: []string{certificate.Subject.CommonName}}
	}
	return certificate.VerifyHostname(host)
}

// store returns a key store or trust store from its file or from inline PEM, with the
// property to name in errors. The data is nil if neither is set.
func (v values) store(prefix, inlineName, inline string) (data []byte, name string, err error) {
	if kind := v.text(prefix+".type", ""); kind != "" {
		if _, err := word("JKS", "PKCS12", "PEM")(kind); err != nil {
			return nil, "", invalid(prefix+".type", kind, err)
		}
	}
	path := v.text(prefix+".location", "")
	switch {
	case path != "" && inline != "":
		return nil, "", fmt.Errorf("%s.location and %s cannot both be set", prefix, inlineName)
	case inline != "":
		return []byte(inline), inlineName, nil
	case path == "":
		return nil, "", nil
	case strings.Contains(path, "-----BEGIN"):
		return nil, "", invalidSecret(prefix+".location", errors.New("must be a path; PEM text belongs in "+inlineName))
	}
	if data, err = keystore.ReadFile(path); err != nil {
		return nil, "", invalid(prefix+".location", path, err)
	}
	return data, prefix + ".location " + path, nil
}

// trustedRoots returns nil for the system's roots.
func (v values) trustedRoots() (*x509.CertPool, error) {
	const inline = "ssl.truststore.certificates"
	data, name, err := v.store("ssl.truststore", inline, v.text(inline, ""))
	if name == "" {
		return nil, err
	}
	certificates, err := keystore.Trusted(data, v.text("ssl.truststore.password", ""))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	roots := x509.NewCertPool()
	for _, c := range certificates {
		roots.AddCert(c)
	}
	return roots, nil
}

func (v values) setIdentity(config *tls.Config) error {
	key, chain := v.text("ssl.keystore.key", ""), v.text("ssl.keystore.certificate.chain", "")
	if (key == "") != (chain == "") {
		return errors.New("ssl.keystore.key and ssl.keystore.certificate.chain must be set together")
	}
	data, name, err := v.store("ssl.keystore", "ssl.keystore.key", key+chain)
	if name == "" {
		return err
	}
	identity, err := keystore.Identity(data, v.text("ssl.keystore.password", ""), v.text("ssl.key.password", ""))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	config.Certificates = []tls.Certificate{identity}
	return nil
}

// setProtocols sets the versions and cipher suites. It returns the allowed suites, which
// must be checked after the handshake because Go always offers all suites of TLS 1.3.
func (v values) setProtocols(config *tls.Config) (allowed []uint16, err error) {
	var versions []uint16
	enabled := v.text("ssl.enabled.protocols", "")
	for _, name := range splitList(enabled) {
		switch name {
		case "TLSv1.2":
			versions = append(versions, tls.VersionTLS12)
		case "TLSv1.3":
			versions = append(versions, tls.VersionTLS13)
		case "TLSv1", "TLSv1.1": // common in old files; current JDKs disable them too
		default:
			return nil, invalid("ssl.enabled.protocols", enabled, errors.New("only TLSv1.2 and TLSv1.3 are supported"))
		}
	}
	if enabled == "" {
		versions = []uint16{tls.VersionTLS12, tls.VersionTLS13}
	}
	highest, err := word("TLSv1.2", "TLSv1.3", "TLS", "SSL")(v.text("ssl.protocol", "TLSv1.3"))
	if err != nil {
		return nil, invalid("ssl.protocol", v["ssl.protocol"], err)
	}
	var suiteVersions []uint16
	known := tls.CipherSuites()
	for _, name := range splitList(v.text("ssl.cipher.suites", "")) {
		i := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == name })
		if i < 0 {
			return nil, invalid("ssl.cipher.suites", name, errors.New("the suite is unknown, insecure or not supported"))
		}
		allowed, suiteVersions = append(allowed, known[i].ID), append(suiteVersions, known[i].SupportedVersions...)
	}
	versions = slices.DeleteFunc(versions, func(version uint16) bool {
		return highest == "TLSv1.2" && version > tls.VersionTLS12 || len(allowed) > 0 && !slices.Contains(suiteVersions, version)
	})
	if len(versions) == 0 {
		return nil, errors.New("ssl.enabled.protocols, ssl.protocol and ssl.cipher.suites together allow neither TLSv1.2 nor TLSv1.3")
	}
	config.MinVersion, config.MaxVersion, config.CipherSuites = slices.Min(versions), slices.Max(versions), allowed
	return allowed, nil
}

func splitList(list string) []string {
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}
