package tlsconfig

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/security/credentials/props"
)

// store returns a key store or trust store from its file or from inline PEM, with the
// property to name in errors. The name is empty if neither is set.
func store(v props.Map, prefix, inlineName, inline string) (data []byte, name string, err error) {
	if v.Text(prefix+".type", "") != "" {
		if _, err := v.OneOf(prefix+".type", "", "JKS", "PKCS12", "PEM"); err != nil {
			return nil, "", err
		}
	}
	path := v.Text(prefix+".location", "")
	switch {
	case path != "" && inline != "":
		return nil, "", fmt.Errorf("%s.location and %s cannot both be set", prefix, inlineName)
	case inline != "":
		return []byte(inline), inlineName, nil
	case path == "":
		return nil, "", nil
	case strings.Contains(path, "-----BEGIN"):
		return nil, "", props.InvalidSecret(prefix+".location", errors.New("must be a path; PEM text belongs in "+inlineName))
	case keystore.Inline(path):
		return nil, "", props.InvalidSecret(prefix+".location", errors.New("must be a path; decode the data URL into a file"))
	}
	data, err = keystore.ReadFile(path)
	if err != nil {
		return nil, "", props.Invalid(prefix+".location", path, err)
	}
	return data, prefix + ".location " + path, nil
}

func (c *Config) readTrustStore(v props.Map) error {
	const inline = "ssl.truststore.certificates"
	data, name, err := store(v, "ssl.truststore", inline, v.Text(inline, ""))
	if name == "" {
		return err
	}
	c.Trusted, err = keystore.Trusted(data, v.Text("ssl.truststore.password", ""))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	c.roots = x509.NewCertPool()
	for _, certificate := range c.Trusted {
		c.roots.AddCert(certificate)
	}
	return nil
}

func (c *Config) readKeyStore(v props.Map) error {
	key := v.Text("ssl.keystore.key", "")
	chain := v.Text("ssl.keystore.certificate.chain", "")
	if (key == "") != (chain == "") {
		return errors.New("ssl.keystore.key and ssl.keystore.certificate.chain must be set together")
	}
	data, name, err := store(v, "ssl.keystore", "ssl.keystore.key", key+chain)
	if name == "" {
		return err
	}
	c.identities, err = keystore.Identities(data, v.Text("ssl.keystore.password", ""), v.Text("ssl.key.password", ""))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	c.base.Certificates = c.identities[:1]
	for _, der := range c.identities[0].Certificate {
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.Chain = append(c.Chain, certificate)
	}
	return nil
}
