package secretkeeper

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
)

// The entries of the authorities' Secret that concern the user's certificate.
const (
	givenKey      = "given.pem"
	givenTrustKey = "given-ca.crt"
	// The authority before a change stays trusted until a time, because an HTTPS listener keeps its old
	// certificate unless its trust store accepts both.
	formerTrustKey = "former-ca.crt"
	formerUntilKey = "former-until"
	formerTrustFor = 30 * day
)

// acceptAnnotation, on the Secret with the trusted authorities, is the operator's word that all
// clients trust the authority with this fingerprint.
const acceptAnnotation = "barnabas/accept-authority"

// source is where the certificate for clients comes from. The zero value is the generated authority.
type source struct {
	// keyStore and trust are PEM.
	keyStore, trust []byte
	// fault, if set, is why the user's Secret cannot be used.
	fault error
}

// readSource reads the user's certificate, if there is one, and checks that it covers hosts.
func (k *keeper) readSource(ctx context.Context, hosts []string, now time.Time) source {
	if k.certificateSecret == "" {
		return source{}
	}
	data, err := k.readUsersSecret(ctx, "security.certificateSecret", k.certificateSecret)
	if err != nil {
		return source{fault: err}
	}
	given, err := parseSource(data, hosts, now)
	if err != nil {
		return source{fault: fmt.Errorf("security.certificateSecret: the Secret %s: %w", k.certificateSecret, err)}
	}
	return given
}

// parseSource reads a Secret of the type kubernetes.io/tls.
func parseSource(data entries, hosts []string, now time.Time) (source, error) {
	for _, key := range []string{"tls.crt", "tls.key"} {
		if len(data[key]) == 0 {
			return source{}, fmt.Errorf("it has no %s", key)
		}
	}
	keyStore := slices.Concat(data["tls.key"], []byte("\n"), data["tls.crt"])
	chain, err := chainOf(keyStore)
	if err != nil {
		return source{}, fmt.Errorf("tls.key and tls.crt: %w", err)
	}
	if missing := missingHosts(chain[0], hosts); len(missing) > 0 {
		return source{}, fmt.Errorf("tls.crt lacks the subject alternative names %s", strings.Join(missing, ", "))
	}
	if bytes.Equal(chain[0].RawSubject, chain[0].RawIssuer) && chain[0].CheckSignature(chain[0].SignatureAlgorithm, chain[0].RawTBSCertificate, chain[0].Signature) == nil {
		return source{}, errors.New("tls.crt is self-signed, so clients would reject it after each renewal: let an authority sign it, such as an Issuer of the kind ca")
	}
	trust := data["ca.crt"]
	if len(trust) == 0 {
		trust = findAuthority(chain, now)
	}
	if len(trust) == 0 {
		return source{}, errors.New("it has no ca.crt, and the issuer of tls.crt is neither a public authority nor in tls.crt")
	}
	if err := verify(chain, trust, now); err != nil {
		return source{}, fmt.Errorf("clients would reject tls.crt: %w", err)
	}
	return source{keyStore: keyStore, trust: trust}, nil
}

// findAuthority returns the system's authority that accepts a chain, or else the chain's last issuer, or nil.
func findAuthority(chain []*x509.Certificate, now time.Time) []byte {
	if paths, err := chain[0].Verify(x509.VerifyOptions{Intermediates: certs.Pool(chain[1:]), CurrentTime: now}); err == nil {
		chain = paths[0]
	}
	if len(chain) == 1 {
		return nil
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[len(chain)-1].Raw})
}

func chainOf(keyStore []byte) ([]*x509.Certificate, error) {
	identity, err := keystore.Identity(keyStore, "", "")
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificates(bytes.Join(identity.Certificate, nil))
}

// verify checks a server's chain against the authorities in trust.
func verify(chain []*x509.Certificate, trust []byte, now time.Time) error {
	roots, err := keystore.Trusted(trust, "")
	if err != nil {
		return fmt.Errorf("ca.crt: %w", err)
	}
	_, err = chain[0].Verify(x509.VerifyOptions{Roots: certs.Pool(roots), Intermediates: certs.Pool(chain[1:]), CurrentTime: now})
	return err
}

// authorityChange is the state that decides which source is in use.
type authorityChange struct {
	data entries // of the authorities' Secret
	// generated is the certificate of the clients' generated authority.
	generated []byte
	// isFirst is true in the round that creates the authorities, when no client trusts anything yet.
	isFirst bool
	// accepted is the value of acceptAnnotation.
	accepted string
}

// trustOf returns the authorities of a source whose own are trust.
func (c authorityChange) trustOf(trust []byte) []byte {
	if len(trust) == 0 {
		return c.generated
	}
	return trust
}

// isSeamless reports whether the clients of the source in use accept wanted.
func (c authorityChange) isSeamless(wanted source, now time.Time) bool {
	if len(wanted.keyStore) == 0 {
		return len(c.data[givenKey]) == 0
	}
	chain, err := chainOf(wanted.keyStore)
	return err == nil && verify(chain, c.trustOf(c.data[givenTrustKey]), now) == nil
}

// isLastDay reports whether the certificate in use is the user's, and is about to expire. A generated one is renewed.
func (c authorityChange) isLastDay(now time.Time) bool {
	chain, err := chainOf(c.data[givenKey])
	return err == nil && chain[0].NotAfter.Sub(now) < day
}

// chooseSource applies invariants 3 and 4 to c.data, and returns the authorities that clients must trust.
func (k *keeper) chooseSource(c authorityChange, wanted source, now time.Time) (trust []byte, err error) {
	if until, err := time.Parse(time.RFC3339, string(c.data[formerUntilKey])); err == nil && now.After(until) {
		delete(c.data, formerTrustKey)
		delete(c.data, formerUntilKey)
	}
	current := c.trustOf(c.data[givenTrustKey])
	next := c.trustOf(wanted.trust)
	fingerprint := fmt.Sprintf("%.8x", sha256.Sum256(next))
	switch {
	case wanted.fault != nil && c.isFirst:
		return nil, wanted.fault
	case wanted.fault != nil:
		return joinPEM(current, c.data[formerTrustKey]), nil
	case c.isFirst, c.isSeamless(wanted, now):
	case c.accepted == fingerprint, c.isLastDay(now):
		c.data[formerTrustKey] = current
		c.data[formerUntilKey] = []byte(now.Add(formerTrustFor).UTC().Format(time.RFC3339))
	default:
		k.notices = append(k.notices, fmt.Sprintf("the new certificate has another authority, so the previous one stays in use. Give all clients the new ca.crt "+
			"of the Secret %s, restart the release's Deployments, and then run: kubectl -n %s annotate --overwrite secret %[1]s %[3]s=%[4]s",
			k.trustSecret(), k.namespace, acceptAnnotation, fingerprint))
		return joinPEM(current, next, c.data[formerTrustKey]), nil
	}
	c.data[givenKey] = wanted.keyStore
	c.data[givenTrustKey] = wanted.trust
	return joinPEM(next, c.data[formerTrustKey]), nil
}

// joinPEM concatenates texts that may be empty or lack their last line break.
func joinPEM(texts ...[]byte) (joined []byte) {
	for _, text := range texts {
		if len(text) > 0 {
			joined = append(append(joined, bytes.TrimSpace(text)...), '\n')
		}
	}
	return joined
}
