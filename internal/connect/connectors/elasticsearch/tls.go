package elasticsearch

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/security/credentials/tlsconfig"
)

const sslPrefix = "elastic.https.ssl."

type tlsSettings struct {
	trustFile, trustPassword, trustPEM  string
	keyFile, storePassword, keyPassword string
	keyPEM, chainPEM                    string
	identification                      string
	versions                            []string
}

func (t *tlsSettings) define(k *connect.Keys, limits *confine.Limits, urls *[]*url.URL) {
	var protocol string
	k.Group("TLS")
	k.String(&protocol, "elastic.security.protocol", "PLAINTEXT", "SSL requires every URL to be https. An https URL uses TLS and the keys below in either case.").OneOf("PLAINTEXT", "SSL")
	limits.DefinePath(k, &t.trustFile, sslPrefix+"truststore.location", "The JKS, PKCS #12 or PEM file with the certificates to trust. The default is the system's.")
	k.Password(&t.trustPassword, sslPrefix+"truststore.password", "The password of the truststore.")
	k.Password(&t.trustPEM, sslPrefix+"truststore.certificates", "The certificates to trust, in PEM.").Importance("LOW")
	limits.DefinePath(k, &t.keyFile, sslPrefix+"keystore.location", "The JKS, PKCS #12 or PEM file with the client's key and certificate.")
	k.Password(&t.storePassword, sslPrefix+"keystore.password", "The password of the keystore.")
	k.Password(&t.keyPassword, sslPrefix+"key.password", "The password of the client's key.")
	k.Password(&t.keyPEM, sslPrefix+"keystore.key", "The client's key, in PEM.").Importance("LOW")
	k.Password(&t.chainPEM, sslPrefix+"keystore.certificate.chain", "The client's certificates, in PEM.").Importance("LOW")
	k.String(&t.identification, sslPrefix+"endpoint.identification.algorithm", "https", "Empty accepts a trusted certificate for any host name.").OneOf("https", "").Importance("LOW")
	k.List(&t.versions, sslPrefix+"enabled.protocols", "TLSv1.2,TLSv1.3", "The versions of TLS.").OneOf("TLSv1.2", "TLSv1.3").Importance("LOW")
	k.NoEffect("the type of a store is detected from its content", sslPrefix+"truststore.type", sslPrefix+"keystore.type")
	k.NoEffect("it selects a part of Java's TLS", sslPrefix+"keymanager.algorithm", sslPrefix+"trustmanager.algorithm", sslPrefix+"secure.random.implementation")
	k.Refuse(sslPrefix+"protocol", "choose versions with "+sslPrefix+"enabled.protocols", "TLS", "TLSv1.2", "TLSv1.3")
	k.Refuse("elastic.https.", "only stores, versions and the check of host names can be configured")
	k.Validate(func() error {
		plain := slices.ContainsFunc(*urls, func(u *url.URL) bool { return u.Scheme == "http" })
		switch {
		case plain && (protocol == "SSL" || t.trustFile+t.trustPEM+t.keyFile+t.keyPEM != ""):
			return connect.Invalid("connection.url", "TLS is configured, so every URL must be https")
		case t.trustFile != "" && t.trustPEM != "":
			return connect.Invalid(sslPrefix+"truststore.certificates", "it cannot be combined with a truststore file")
		case (t.keyPEM == "") != (t.chainPEM == "") || (t.keyFile != "" && t.keyPEM != ""):
			return connect.Invalid(sslPrefix+"keystore.key", "it needs keystore.certificate.chain, and cannot be combined with a keystore file")
		}
		return nil
	})
}

func readStore(limits *confine.Limits, file, inline string) ([]byte, error) {
	if file == "" {
		return []byte(inline), nil
	}
	return limits.ReadStore(file)
}

// load reads the stores.
func (t *tlsSettings) load(limits *confine.Limits) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if slices.Equal(t.versions, []string{"TLSv1.3"}) {
		c.MinVersion = tls.VersionTLS13
	} else if slices.Equal(t.versions, []string{"TLSv1.2"}) {
		c.MaxVersion = tls.VersionTLS12
	}
	if t.trustFile+t.trustPEM != "" {
		var trusted []*x509.Certificate
		data, err := readStore(limits, t.trustFile, t.trustPEM)
		if err == nil {
			trusted, err = keystore.Trusted(data, t.trustPassword)
		}
		if err != nil {
			return nil, fmt.Errorf("%struststore: %w", sslPrefix, err)
		}
		c.RootCAs = certs.Pool(trusted)
	}
	if t.keyFile+t.keyPEM != "" {
		data, err := readStore(limits, t.keyFile, t.keyPEM+"\n"+t.chainPEM)
		if err == nil {
			c.Certificates, err = keystore.Identities(data, t.storePassword, t.keyPassword)
		}
		if err != nil {
			return nil, fmt.Errorf("%skeystore: %w", sslPrefix, err)
		}
	}
	if t.identification == "" {
		c.InsecureSkipVerify = true
		c.VerifyConnection = func(state tls.ConnectionState) error {
			return tlsconfig.VerifyIssuer(state.PeerCertificates, c.RootCAs)
		}
	}
	return c, nil
}
