// Package ca is a small certificate authority for new clusters and for tests. Keys are
// ECDSA P-256, and everything is PEM as Kafka's ssl.keystore.type=PEM reads it.
package ca

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"time"

	"barnabas/internal/security/credentials/keystore"
)

// backdate makes a new certificate valid on machines whose clocks are behind.
const backdate = time.Hour

// Pair is a certificate with its private key.
type Pair struct {
	Certificate *x509.Certificate
	Key         crypto.Signer
	CertPEM     []byte
	KeyPEM      []byte // unencrypted PKCS#8
}

// KeyStore returns the content of a PEM key store: the key, then the certificate.
func (p Pair) KeyStore() []byte { return slices.Concat(p.KeyPEM, p.CertPEM) }

// Authority issues certificates. Its CertPEM is the content of a PEM trust store.
type Authority struct{ Pair }

// New creates a self-signed authority.
func New(name string, notAfter time.Time) (*Authority, error) {
	pair, err := create(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: notAfter,
		IsCA: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil)
	if err != nil {
		return nil, err
	}
	return &Authority{pair}, nil
}

// Load reads an authority from what its KeyStore returned.
func Load(keyStore []byte) (*Authority, error) {
	identity, err := keystore.Identity(keyStore, "", "")
	if err != nil {
		return nil, err
	}
	if !identity.Leaf.IsCA {
		return nil, errors.New("the certificate is not that of a certificate authority")
	}
	pair, err := encode(identity.Leaf, identity.PrivateKey.(crypto.Signer))
	if err != nil {
		return nil, err
	}
	return &Authority{pair}, nil
}

// Issue creates a certificate that is valid for clients and, if hosts has DNS names or IP
// addresses, for a server at those.
func (a *Authority) Issue(subject pkix.Name, hosts []string, notAfter time.Time) (Pair, error) {
	template := &x509.Certificate{
		Subject: subject, NotAfter: notAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if len(hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	addHosts(template, hosts)
	return create(template, &a.Pair)
}

// Renew creates a certificate for a new key with the subject, the alternative names and the extended
// key usages of old, and with hosts as further names.
func (a *Authority) Renew(old *x509.Certificate, hosts []string, notAfter time.Time) (Pair, error) {
	template := &x509.Certificate{
		RawSubject: old.RawSubject, NotAfter: notAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: old.ExtKeyUsage, UnknownExtKeyUsage: old.UnknownExtKeyUsage,
		DNSNames: slices.Clone(old.DNSNames), IPAddresses: slices.Clone(old.IPAddresses), EmailAddresses: old.EmailAddresses, URIs: old.URIs,
	}
	addHosts(template, slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return old.VerifyHostname(host) == nil }))
	return create(template, &a.Pair)
}

func addHosts(template *x509.Certificate, hosts []string) {
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
}

// create signs template for a new key, with that key itself if issuer is nil.
func create(template *x509.Certificate, issuer *Pair) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	if issuer == nil {
		issuer = &Pair{Certificate: template, Key: key}
	}
	template.NotBefore = time.Now().Add(-backdate)
	template.BasicConstraintsValid = true
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Certificate, key.Public(), issuer.Key)
	if err != nil {
		return Pair{}, err
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return Pair{}, err
	}
	return encode(certificate, key)
}

func encode(certificate *x509.Certificate, key crypto.Signer) (Pair, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return Pair{
		Certificate: certificate, Key: key,
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}),
	}, err
}
