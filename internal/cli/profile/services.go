package profile

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"barnabas/internal/base/provider"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/keystore"
)

const (
	// LoginKey holds USER:PASSWORD for the registry, and after connectPrefix for Connect.
	LoginKey      = "basic.auth.user.info"
	connectPrefix = "connect."
)

func isRegistryKey(key string) bool {
	return strings.HasPrefix(key, "schema.registry.") || strings.HasPrefix(key, "basic.auth.") || strings.HasPrefix(key, "bearer.auth.")
}

func isConnectKey(key string) bool { return strings.HasPrefix(key, connectPrefix) }

// RegistryConfig says how to reach the cluster's schema registry. Kafka's login and certificates apply unless it has its own.
func (c *Cluster) RegistryConfig() (registryclient.Config, error) {
	props := maps.Clone(c.Properties)
	if login := c.loginFor(RegistryKey, isRegistryKey); login != "" {
		props[LoginKey] = login
	}
	config, err := registryclient.ReadConfig(func(key string) string { return props[key] })
	if err == nil {
		c.TrustKafkasCertificates(config.TLS)
	}
	return config, err
}

// ConnectProperties returns a new map with the keys of Connect's client, without their prefix. It has Kafka's login unless
// Connect has its own.
func (c *Cluster) ConnectProperties() map[string]string {
	props := map[string]string{}
	for key, value := range c.Properties {
		if short, found := strings.CutPrefix(key, connectPrefix); found {
			props[short] = value
		}
	}
	if login := c.loginFor(ConnectKey, isConnectKey); login != "" {
		props[LoginKey] = login
	}
	return props
}

// loginFor returns Kafka's login for the service whose URLs are in a key, or "". A password goes only to URLs that were
// named together with it, and in clear text only to this machine.
func (c *Cluster) loginFor(urlKey string, isOwnKey func(string) bool) string {
	hasOwnLogin := strings.Contains(c.Properties[urlKey], "@")
	for key, value := range c.Properties {
		isLogin := strings.HasSuffix(key, LoginKey) || strings.HasSuffix(key, "bearer.auth.token")
		hasOwnLogin = hasOwnLogin || (isOwnKey(key) && isLogin && value != "")
	}
	if hasOwnLogin || !c.namedWithLogin[urlKey] || slices.ContainsFunc(publicURLs(c.Properties[urlKey]), isExposed) {
		return ""
	}
	return KafkaLogin(c.Properties)
}

// isExposed reports whether a network could read what is sent to a URL.
func isExposed(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return true
	}
	isLoopback := strings.EqualFold(u.Hostname(), "localhost") || net.ParseIP(u.Hostname()).IsLoopback()
	return u.Scheme != "https" && !isLoopback
}

// KafkaLogin returns USER:PASSWORD if a Kafka client with these properties logs in by PLAIN or SCRAM, and otherwise "".
func KafkaLogin(props map[string]string) string {
	module, err := jaas.Parse(expand(props, jaasKey))
	hasPassword := module.Kind() == "PLAIN" || module.Kind() == "SCRAM"
	isToken := strings.EqualFold(module.Options["tokenauth"], "true")
	if err != nil || !hasPassword || isToken {
		return ""
	}
	return module.Options["username"] + ":" + module.Options["password"]
}

// TrustKafkasCertificates adds the trust store of the brokers to the system's, unless a client has one of its own.
// A store that cannot be read adds nothing: the service may not need it, and the commands for Kafka report it.
func (c *Cluster) TrustKafkasCertificates(config *tls.Config) {
	if config.RootCAs != nil {
		return
	}
	data := []byte(expand(c.Properties, "ssl.truststore.certificates"))
	if path := expand(c.Properties, "ssl.truststore.location"); path != "" {
		data, _ = keystore.ReadFile(path)
	}
	certificates, err := keystore.Trusted(data, expand(c.Properties, "ssl.truststore.password"))
	if err != nil || len(certificates) == 0 {
		return
	}
	config.RootCAs, err = x509.SystemCertPool()
	if err != nil {
		config.RootCAs = x509.NewCertPool()
	}
	for _, certificate := range certificates {
		config.RootCAs.AddCert(certificate)
	}
}

// expand returns a property with its references to config providers resolved, or "" if that fails.
func expand(props map[string]string, key string) string {
	providers, err := provider.Configure(func(name string) string { return props[name] }, os.Environ())
	if err != nil {
		return ""
	}
	value, err := providers.Expand(props[key])
	if err != nil {
		return ""
	}
	return value
}

// Addresses returns the properties that another user of the same cluster needs too. They have no login.
func (p *Profile) Addresses() map[string]string {
	common := maps.Clone(p.Properties)
	maps.DeleteFunc(common, func(key, _ string) bool {
		isTrust := strings.Contains(key, "ssl.truststore.") || strings.HasSuffix(key, "ssl.endpoint.identification.algorithm")
		return !isTrust && key != ServersKey && key != "security.protocol"
	})
	for _, key := range []string{RegistryKey, ConnectKey} {
		if urls := p.Properties[key]; urls != "" {
			common[key] = strings.Join(publicURLs(urls), ",")
		}
	}
	return common
}
