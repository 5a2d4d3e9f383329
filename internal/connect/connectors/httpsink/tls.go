package httpsink

import (
	"log/slog"
	"net/url"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/security/credentials/tlsconfig"
)

func isHTTPS(server *url.URL) bool { return server != nil && server.Scheme == "https" }

// checkTLS checks the TLS settings that need no store, if a connection uses them.
func (c *connector) checkTLS() error {
	if !isHTTPS(c.address.origin) && !isHTTPS(c.login.tokenURL) {
		return nil
	}
	key, err := tlsconfig.CheckProtocols(c.connection.tls)
	return invalid("https."+key, err)
}

// warnAboutTLS logs the TLS settings that have no effect.
func (c *connector) warnAboutTLS(log *slog.Logger) {
	known := []string{
		"ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm", "ssl.engine.factory.class",
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type", "ssl.truststore.certificates",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.key.password",
	}
	configured := false
	for _, name := range sorting.Keys(c.connection.tls) {
		if c.connection.tls[name] == "" {
			continue
		}
		configured = true
		if !slices.Contains(known, name) {
			log.Warn("https." + name + " has no effect")
		}
	}
	if configured && !isHTTPS(c.address.origin) {
		log.Warn("requests to the API are not encrypted: https.ssl.* has no effect on them, because http.api.url is not an https URL")
	}
	if configured && c.login.tokenURL != nil && !isHTTPS(c.login.tokenURL) {
		log.Warn("requests for tokens are not encrypted: https.ssl.* has no effect on them, because oauth2.token.url is not an https URL")
	}
}
