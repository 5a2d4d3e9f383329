package registryclient

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"barnabas/internal/security/credentials/keystore"
)

// Config says how to reach a registry.
type Config struct {
	// URLs are the base URLs of its instances, without credentials.
	URLs []string
	// Authorization is the value of that header, or "".
	Authorization string
	// Audience is sent with a bearer token.
	Audience Audience
	TLS      *tls.Config
}

// Audience tells Confluent Cloud which registry and which identity pool a token is for. Either may be empty.
type Audience struct{ Cluster, IdentityPool string }

func (a Audience) addTo(header http.Header) {
	if a.Cluster != "" {
		header.Set("Target-Sr-Cluster", a.Cluster)
	}
	if a.IdentityPool != "" {
		header.Set("Confluent-Identity-Pool-Id", a.IdentityPool)
	}
}

// ReadConfig reads the properties of Confluent's clients: schema.registry.url, basic.auth.*,
// bearer.auth.* and schema.registry.ssl.*. property returns "" for one that is not set.
func ReadConfig(property func(name string) string) (c Config, err error) {
	// The keys of credentials can have the prefix schema.registry.
	credential := func(name string) string {
		plain := property(name)
		prefixed := property("schema.registry." + name)
		if prefixed != "" {
			return prefixed
		}
		return plain
	}
	userInfo := credential("basic.auth.user.info")
	for text := range strings.SplitSeq(property("schema.registry.url"), ",") {
		text = strings.TrimSpace(text)
		if text == "" {
			continue
		}
		u, err := url.Parse(text)
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.RawQuery != "" {
			return c, errors.New("schema.registry.url must list URLs such as http://localhost:8081") // the text may hold a password
		}
		if password, _ := u.User.Password(); u.User != nil && userInfo == "" {
			userInfo = u.User.Username() + ":" + password
		}
		u.User = nil
		c.URLs = append(c.URLs, strings.TrimRight(u.String(), "/"))
	}
	if len(c.URLs) == 0 {
		return c, errors.New("schema.registry.url is not set")
	}
	if source := credential("basic.auth.credentials.source"); source != "" && source != "URL" && source != "USER_INFO" {
		return c, fmt.Errorf("basic.auth.credentials.source=%s is not supported; use USER_INFO or URL", source)
	}
	if source := credential("bearer.auth.credentials.source"); source != "" && source != "STATIC_TOKEN" {
		return c, fmt.Errorf("bearer.auth.credentials.source=%s is not supported; use STATIC_TOKEN", source)
	}
	if token := credential("bearer.auth.token"); token != "" {
		c.Authorization = "Bearer " + token
		c.Audience = Audience{Cluster: credential("bearer.auth.logical.cluster"), IdentityPool: credential("bearer.auth.identity.pool.id")}
	} else if userInfo != "" {
		c.Authorization = BasicAuthorization(userInfo)
	}
	c.TLS, err = readTLS(func(name string) string { return property("schema.registry.ssl." + name) })
	return c, err
}

func readTLS(property func(string) string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if path := property("truststore.location"); path != "" {
		data, err := keystore.ReadFile(path)
		var certificates []*x509.Certificate
		if err == nil {
			certificates, err = keystore.Trusted(data, property("truststore.password"))
		}
		if err != nil {
			return nil, fmt.Errorf("schema.registry.ssl.truststore.location: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		for _, certificate := range certificates {
			c.RootCAs.AddCert(certificate)
		}
	}
	if path := property("keystore.location"); path != "" {
		data, err := keystore.ReadFile(path)
		if err == nil {
			c.Certificates, err = keystore.Identities(data, property("keystore.password"), property("key.password"))
		}
		if err != nil {
			return nil, fmt.Errorf("schema.registry.ssl.keystore.location: %w", err)
		}
	}
	return c, nil
}
