package profile

import (
	"maps"
	"strings"

	"barnabas/internal/security/credentials/jaas"
)

const (
	connectPrefix = "connect."
	userInfoKey   = "basic.auth.user.info"
)

// Login returns the "user:password" with which the profile logs in to the brokers, or "".
func (p *Profile) Login() string {
	module, err := jaas.Parse(p.Properties["sasl.jaas.config"])
	if err != nil || module.Options["username"] == "" || strings.EqualFold(module.Options["tokenauth"], "true") {
		return "" // a Kafka client reports a mistake in its login
	}
	return module.Options["username"] + ":" + module.Options["password"]
}

// Connect returns the URL of the profile's Connect worker, or "", and the ssl.* keys and basic.auth.user.info for it.
// These are the profile's keys with the prefix "connect.". With HTTPS, the brokers' login and trust store are the default.
func (p *Profile) Connect() (url string, properties map[string]string) {
	url = p.Properties[ConnectKey]
	properties = map[string]string{}
	hasTrust := false
	for key, value := range p.Properties {
		if name, own := strings.CutPrefix(key, connectPrefix); own && key != ConnectKey {
			properties[name] = value
			hasTrust = hasTrust || strings.HasPrefix(name, "ssl.truststore.")
		}
	}
	if !strings.HasPrefix(url, "https:") {
		return url, properties // the network would see the password
	}
	for key, value := range p.Properties {
		if strings.HasPrefix(key, "ssl.truststore.") && !hasTrust {
			properties[key] = value
		}
	}
	if _, set := properties[userInfoKey]; !set && !strings.Contains(url, "@") && p.Login() != "" {
		properties[userInfoKey] = p.Login()
	}
	return url, properties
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
