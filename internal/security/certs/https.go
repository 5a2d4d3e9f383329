package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/security/credentials/keystore"
)

// Files are the stores of an HTTPS listener.
type Files struct {
	KeyStore, KeyStorePassword, KeyPassword string
	// TrustStore verifies clients. Without client certificates, it only names the authorities
	// that the listener's own certificate may change between.
	TrustStore, TrustStorePassword string
}

// HTTPS is the current TLS configuration of an HTTP listener. It loads changed files that the
// listener's clients can be expected to accept. Other files, such as those that are put in place
// for a restart, leave the listener as it is.
type HTTPS struct {
	// Trusts, if set before Watch, reports whether the listener's process trusts a chain elsewhere.
	Trusts func(chain []*x509.Certificate) bool

	files   Files
	base    *tls.Config
	current atomic.Pointer[httpsVersion]

	// These belong to the goroutine that calls Watch.
	seen     digest
	refused  *httpsVersion // what seen holds, if it is readable and not in use
	warnedAt time.Time
}

type httpsVersion struct {
	server         *tls.Config
	chain, trusted []*x509.Certificate
}

// OpenHTTPS loads the stores. base has the other settings. The result is usable for Server even
// after an error, and then has no key.
func OpenHTTPS(files Files, base *tls.Config) (*HTTPS, error) {
	h := &HTTPS{files: files, base: base}
	h.seen = digestPaths(h.paths())
	v, err := h.load()
	h.current.Store(v)
	return h, err
}

func (h *HTTPS) paths() [2]string { return [2]string{h.files.KeyStore, h.files.TrustStore} }

func (h *HTTPS) load() (*httpsVersion, error) {
	v := &httpsVersion{server: h.base.Clone()}
	identity, keyErr := h.readIdentity()
	v.server.Certificates = []tls.Certificate{identity}
	if keyErr == nil {
		v.chain, keyErr = x509.ParseCertificates(bytes.Join(identity.Certificate, nil))
	}
	if keyErr != nil {
		keyErr = fmt.Errorf("ssl.keystore.location: %w", keyErr)
	}
	if h.base.ClientAuth == tls.NoClientCert {
		return v, keyErr
	}
	trusted, trustErr := h.readTrusted()
	if trustErr != nil {
		trustErr = fmt.Errorf("ssl.truststore.location: %w", trustErr)
	}
	v.trusted = trusted
	v.server.ClientCAs = Pool(trusted)
	return v, errors.Join(keyErr, trustErr)
}

func (h *HTTPS) readIdentity() (tls.Certificate, error) {
	if h.files.KeyStore == "" {
		return tls.Certificate{}, errors.New("an https listener needs it")
	}
	data, err := keystore.ReadFile(h.files.KeyStore)
	if err != nil {
		return tls.Certificate{}, err
	}
	return keystore.Identity(data, h.files.KeyStorePassword, h.files.KeyPassword)
}

func (h *HTTPS) readTrusted() ([]*x509.Certificate, error) {
	if h.files.TrustStore == "" {
		return nil, errors.New("client authentication needs it")
	}
	data, err := keystore.ReadFile(h.files.TrustStore)
	if err != nil {
		return nil, err
	}
	return keystore.Trusted(data, h.files.TrustStorePassword)
}

// Server returns the configuration of the listener, which follows all changes.
func (h *HTTPS) Server() *tls.Config {
	config := h.current.Load().server.Clone()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return h.current.Load().server, nil }
	return config
}

// Expiry is like Store.Expiry. A trust store counts only if it verifies clients.
func (h *HTTPS) Expiry() (keyStore, trustStore time.Time) {
	v := h.current.Load()
	return earliestExpiry(v.chain), earliestExpiry(v.trusted)
}

// Watch follows the files, and warns of expiry, until stop closes. One goroutine may call it.
func (h *HTTPS) Watch(stop <-chan struct{}, log *slog.Logger) {
	watch(stop, h.paths, func(now time.Time) { h.refresh(now, log) })
}

func (h *HTTPS) refresh(now time.Time, log *slog.Logger) {
	if files := digestPaths(h.paths()); files != h.seen {
		h.seen = files
		h.refused = nil
		next, err := h.load()
		if err == nil {
			h.refused = next
			err = h.checkChange(next, now)
		}
		if err != nil {
			log.Warn("the changed files of the HTTPS listener are not loaded, and the previous ones stay in use", "error", err)
		}
	}
	// A certificate can become valid, or its authority trusted, while the files stay the same.
	if next := h.refused; next != nil && h.checkChange(next, now) == nil {
		// A resumed session must not outlast the removal of its client's authority.
		next.server.SessionTicketsDisabled = next.server.ClientAuth != tls.NoClientCert
		h.current.Store(next)
		h.refused = nil
		h.warnedAt = time.Time{}
		log.Info("loaded new files for the HTTPS listener", "certificate_expires", earliestExpiry(next.chain))
	}
	h.warnedAt = warnOfExpiry(log, h.current.Load().chain, h.warnedAt, now)
}

// checkChange reports why the listener's clients might not work with next.
func (h *HTTPS) checkChange(next *httpsVersion, now time.Time) error {
	old := h.current.Load()
	if err := checkValidity(old.chain[0], next.chain[0], now); err != nil {
		return err
	}
	if now.After(earliestExpiry(old.chain)) {
		return nil // no client accepts the old certificate
	}
	const restart = "; a restart loads it"
	if len(old.trusted) > 0 && !shareKey(old.trusted, next.trusted) {
		return errors.New("the trust store keeps none of its authorities" + restart)
	}
	if old.chain[0].Subject.String() != next.chain[0].Subject.String() {
		return fmt.Errorf("the certificate's subject changes from %q to %q"+restart, old.chain[0].Subject, next.chain[0].Subject)
	}
	if lost := lostNames(old.chain[0], next.chain[0]); len(lost) > 0 {
		return fmt.Errorf("the certificate lacks the subject alternative names %q"+restart, lost)
	}
	if !sameAuthority(old.chain, next.chain) && !h.trustsBoth(old.chain, next.chain) {
		return errors.New("the certificate is from another authority, or its chain is incomplete, and no trust store accepts both it and the current one" + restart)
	}
	return nil
}

// sameAuthority reports whether a client needs the same authority for both chains. A name is not
// enough, because an authority that is created again often has the name of the former.
func sameAuthority(a, b []*x509.Certificate) bool {
	x := a[len(a)-1]
	y := b[len(b)-1]
	switch {
	case isSelfIssued(x) && isSelfIssued(y):
		return bytes.Equal(x.RawSubjectPublicKeyInfo, y.RawSubjectPublicKeyInfo)
	case isSelfIssued(x):
		return y.CheckSignatureFrom(x) == nil
	case isSelfIssued(y):
		return x.CheckSignatureFrom(y) == nil
	}
	return bytes.Equal(x.RawIssuer, y.RawIssuer) && bytes.Equal(x.AuthorityKeyId, y.AuthorityKeyId)
}

func isSelfIssued(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

func shareKey(a, b []*x509.Certificate) bool {
	return slices.ContainsFunc(a, func(x *x509.Certificate) bool {
		return slices.ContainsFunc(b, func(y *x509.Certificate) bool {
			return bytes.Equal(x.RawSubjectPublicKeyInfo, y.RawSubjectPublicKeyInfo)
		})
	})
}

// trustsBoth reports whether the process, the trust store or the system accepts both chains.
func (h *HTTPS) trustsBoth(old, next []*x509.Certificate) bool {
	if h.Trusts != nil && h.Trusts(old) && h.Trusts(next) {
		return true
	}
	if trusted, err := h.readTrusted(); err == nil && verifies(Pool(trusted), old) && verifies(Pool(trusted), next) {
		return true
	}
	return verifies(nil, old) && verifies(nil, next)
}

func verifies(roots *x509.CertPool, chain []*x509.Certificate) bool {
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: Pool(chain[1:])})
	return err == nil
}

// Pool returns a pool of the certificates.
func Pool(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}
