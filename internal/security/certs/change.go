package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/security/credentials/props"
	"barnabas/internal/security/dn"
)

// checkChange applies Apache Kafka's rules for new stores on a running node: the certificate
// keeps its names, and brokers with the old and the new stores can connect to each other.
func (s *Store) checkChange(old, next *version, settings props.Map) error {
	if len(old.Chain) > 0 {
		if len(next.Chain) == 0 {
			return errors.New("the key store cannot be removed from a running node")
		}
		if err := checkNames(old.Chain[0], next.Chain[0], settings); err != nil {
			return err
		}
		if err := checkValidity(old.Chain[0], next.Chain[0], time.Now()); err != nil {
			return err
		}
	}
	// Controllers and brokers can have separate authorities, and then the stores of one node
	// say nothing about what the others accept.
	trustsItself := s.checkMutualTrust(old, old) == nil
	if !s.options.InterBroker && (!trustsItself || !s.connectsNodes(settings)) {
		return nil
	}
	if err := s.checkMutualTrust(next, next); err != nil {
		return err
	}
	if !trustsItself || earliestExpiry(old.Chain).Before(time.Now()) {
		return nil // the old certificate or its authority has expired, so there is nothing to stay compatible with
	}
	if err := errors.Join(s.checkMutualTrust(old, next), s.checkMutualTrust(next, old)); err != nil {
		return fmt.Errorf("brokers with the old and the new stores could not connect; add the new authority to the trust store first, and remove the old one last: %w", err)
	}
	return nil
}

// connectsNodes reports whether nodes connect to each other with the stores of a listener that is
// not the inter-broker listener.
func (s *Store) connectsNodes(settings props.Map) bool {
	if s.options.Controller || s.options.InterBrokerStore == nil {
		return s.options.Controller
	}
	other := s.options.InterBrokerStore()
	paths := storePaths(settings)
	return other != nil && paths[0] != "" && paths == other.paths()
}

// notYetValidError refuses a certificate until a time.
type notYetValidError struct{ from time.Time }

func (e notYetValidError) Error() string {
	return fmt.Sprintf("the new certificate is not valid before %v", e.from)
}

// checkValidity refuses another certificate than old if it is not valid now.
func checkValidity(old, next *x509.Certificate, now time.Time) error {
	switch {
	case next.Equal(old):
	case now.After(next.NotAfter):
		return fmt.Errorf("the new certificate expired at %v", next.NotAfter)
	case now.Before(next.NotBefore):
		return notYetValidError{from: next.NotBefore}
	}
	return nil
}

// checkMutualTrust checks that a broker with the trust store of truster accepts one with the
// key store of holder.
func (s *Store) checkMutualTrust(truster, holder *version) error {
	listener := "inter-broker"
	if !s.options.InterBroker && s.options.Controller {
		listener = "controller"
	}
	if err := truster.Verify(holder.Chain, x509.ExtKeyUsageServerAuth); err != nil {
		return fmt.Errorf("the trust store of the %s listener rejects its certificate: %w", listener, err)
	}
	if truster.server.ClientAuth == tls.NoClientCert {
		return nil
	}
	if err := truster.Verify(holder.Chain, x509.ExtKeyUsageClientAuth); err != nil {
		return fmt.Errorf("the %s listener rejects its own certificate as a client certificate: %w", listener, err)
	}
	return nil
}

func checkNames(old, next *x509.Certificate, settings props.Map) error {
	before, err1 := dn.Format(old.RawSubject)
	after, err2 := dn.Format(next.RawSubject)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if !strings.EqualFold(before, after) && !settings.IsTrue("ssl.allow.dn.changes") {
		return fmt.Errorf("the subject changes from %q to %q, and ssl.allow.dn.changes is false", before, after)
	}
	lost := lostNames(old, next)
	if len(lost) > 0 && !settings.IsTrue("ssl.allow.san.changes") {
		return fmt.Errorf("the new certificate lacks the subject alternative names %q, and ssl.allow.san.changes is false", lost)
	}
	return nil
}

// lostNames returns the subject alternative names that old has and next lacks.
func lostNames(old, next *x509.Certificate) []string {
	kept := alternativeNames(next)
	return slices.DeleteFunc(alternativeNames(old), func(name string) bool { return slices.Contains(kept, name) })
}

func alternativeNames(c *x509.Certificate) []string {
	names := slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	for _, uri := range c.URIs {
		names = append(names, uri.String())
	}
	return names
}
