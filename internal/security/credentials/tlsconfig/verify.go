package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
)

func verifyChain(chain []*x509.Certificate, roots *x509.CertPool, usage x509.ExtKeyUsage) error {
	if len(chain) == 0 {
		return errors.New("the server sent no certificate")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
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

// VerifyIssuer checks a server's certificates without its host name. Its error is the one that
// package tls returns for a certificate that it does not trust.
func VerifyIssuer(chain []*x509.Certificate, roots *x509.CertPool) error {
	if err := verifyChain(chain, roots, x509.ExtKeyUsageServerAuth); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
