package httpd

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/security/certs"
)

// ReadTLS reads the ssl.* keys. The formats of the stores are detected, so their types only have
// to be known ones.
func ReadTLS(s *Settings) *certs.HTTPS {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	s.Choice("ssl.keystore.type", "JKS", "PKCS12", "PEM")
	s.Choice("ssl.truststore.type", "JKS", "PKCS12", "PEM")

	required := s.Bool("ssl.client.auth", false)
	switch s.Choice("ssl.client.authentication", "NONE", "REQUESTED", "REQUIRED") {
	case "REQUIRED":
		required = true
	case "REQUESTED":
		c.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if required {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	stores, err := openStores(s, c)
	s.Fail(err)
	return stores
}

func openStores(s *Settings, base *tls.Config) (*certs.HTTPS, error) {
	readProtocols(s, base)
	readCipherSuites(s, base)
	return certs.OpenHTTPS(certs.Files{
		KeyStore: s.Text("ssl.keystore.location", ""), KeyStorePassword: s.Text("ssl.keystore.password", ""), KeyPassword: s.Text("ssl.key.password", ""),
		TrustStore: s.Text("ssl.truststore.location", ""), TrustStorePassword: s.Text("ssl.truststore.password", ""),
	}, base)
}

// expiryCollector reports when the stores of the https listeners expire, under the name that a node uses.
type expiryCollector struct {
	stores      *certs.HTTPS
	description *prometheus.Desc
}

func newExpiryCollector(stores *certs.HTTPS) expiryCollector {
	return expiryCollector{stores: stores, description: prometheus.NewDesc("barnabas_tls_certificate_expiry_timestamp_seconds",
		"When the first certificate of the keystore or truststore in use expires, in Unix time.", []string{"store"}, prometheus.Labels{"listener": "https"})}
}

func (c expiryCollector) Describe(out chan<- *prometheus.Desc) { out <- c.description }

func (c expiryCollector) Collect(out chan<- prometheus.Metric) {
	keyStore, trustStore := c.stores.Expiry()
	out <- prometheus.MustNewConstMetric(c.description, prometheus.GaugeValue, float64(keyStore.Unix()), "keystore")
	if !trustStore.IsZero() {
		out <- prometheus.MustNewConstMetric(c.description, prometheus.GaugeValue, float64(trustStore.Unix()), "truststore")
	}
}

func readProtocols(s *Settings, c *tls.Config) {
	protocols := s.List("ssl.enabled.protocols", "TLSv1.2,TLSv1.3")
	switch tls12, tls13 := slices.Contains(protocols, "TLSv1.2"), slices.Contains(protocols, "TLSv1.3"); {
	case !tls12 && !tls13:
		s.Fail(errors.New("ssl.enabled.protocols: it must include TLSv1.2 or TLSv1.3"))
	case !tls12:
		c.MinVersion = tls.VersionTLS13
	case !tls13:
		c.MaxVersion = tls.VersionTLS12
	}
}

// readCipherSuites reads ssl.cipher.suites. Go applies the list to TLS 1.2 only; the suites of TLS 1.3 are all secure.
//
// Lists that were written for Java often have suites that crypto/tls lacks, and offering fewer is safe. But if none
// is left, crypto/tls would offer its defaults, which the list may have been meant to exclude.
func readCipherSuites(s *Settings, c *tls.Config) {
	suites := tls.CipherSuites()
	var unsupported []string
	for _, name := range s.List("ssl.cipher.suites", "") {
		if i := slices.IndexFunc(suites, func(suite *tls.CipherSuite) bool { return strings.EqualFold(suite.Name, name) }); i >= 0 {
			c.CipherSuites = append(c.CipherSuites, suites[i].ID)
		} else {
			unsupported = append(unsupported, name)
		}
	}
	if len(c.CipherSuites) == 0 && len(unsupported) > 0 {
		s.Fail(fmt.Errorf("ssl.cipher.suites: none of %q is a supported suite; add one with ECDHE, or remove the key", unsupported))
		return
	}
	s.leftOutSuites = unsupported
}
