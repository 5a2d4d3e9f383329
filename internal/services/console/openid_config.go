package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/openid"
)

// openIDConfig is the configuration of authentication.method=OIDC.
type openIDConfig struct {
	provider openid.Config
	// toRegistry and toConnect are true for the services that receive the user's access token.
	toRegistry, toConnect bool
}

// readOpenID reads the keys oidc.* of a cluster whose other keys have been read.
func readOpenID(s *httpd.Settings, cluster clusterConfig, public publicURL) *openIDConfig {
	c := &openIDConfig{provider: openid.Config{
		Issuer:       s.Text("oidc.issuer", ""),
		ClientID:     s.Text("oidc.client.id", ""),
		ClientSecret: s.Text("oidc.client.secret", ""),
		RedirectURL:  public.origin + public.base(cluster.name) + callbackPath,
		Scopes:       strings.Fields(strings.Join(s.List("oidc.scopes", "profile"), " ")),
		Audience:     s.Text("oidc.audience", ""),
		Resource:     s.Text("oidc.resource", ""),
	}}
	if secret := c.provider.ClientSecret; strings.HasPrefix(secret, "${") && strings.HasSuffix(secret, "}") {
		cluster.log.Warn("oidc.client.secret looks like a reference that was not resolved; check config.providers and the variable or file that it names")
	}
	s.Refuse("oidc.basic.auth.user.info", "use oidc.client.secret")
	s.Refuse("oidc.bearer.auth.token", "use oidc.client.secret")
	c.provider.TLS = readEndpoint(s, "oidc.", "https://provider").TLS // only for the keys ssl.*
	if !openid.IsProtected(c.provider.Issuer) || strings.ContainsAny(c.provider.Issuer, "@?#") {
		s.Fail(errors.New("oidc.issuer must be the provider's https URL, such as https://login.example.com/realms/main"))
	}
	if c.provider.ClientID == "" {
		s.Fail(errors.New("authentication.method=OIDC needs oidc.client.id"))
	}
	if !openid.IsProtected(public.origin) {
		s.Fail(errors.New("authentication.method=OIDC needs public.url, to which the provider sends users back; it must be an https URL, or a loopback address"))
	}
	c.readRecipients(s, cluster)
	return c
}

// readRecipients reads which services receive the user's token. By default, all that can have it do.
func (c *openIDConfig) readRecipients(s *httpd.Settings, cluster clusterConfig) {
	names := s.List("oidc.token.recipients", "")
	if len(names) == 0 {
		c.toRegistry = checkRecipient("schema.registry", cluster.backend.Registry) == nil
		c.toConnect = checkRecipient("connect", cluster.backend.Connect) == nil
	}
	for _, name := range names {
		switch name {
		case "schema.registry":
			c.toRegistry = true
			s.Fail(checkRecipient(name, cluster.backend.Registry))
		case "connect":
			c.toConnect = true
			s.Fail(checkRecipient(name, cluster.backend.Connect))
		case "none":
		default:
			s.Fail(fmt.Errorf("oidc.token.recipients: %q must be schema.registry, connect or none", name))
		}
	}
}

func checkRecipient(name string, e backend.Endpoint) error {
	switch {
	case len(e.URLs) == 0 || slices.ContainsFunc(e.URLs, func(u string) bool { return !openid.IsProtected(u) }):
		return fmt.Errorf("oidc.token.recipients: %s.url must list https URLs", name)
	case e.Authorization != "":
		return fmt.Errorf("oidc.token.recipients: %s cannot also have credentials of its own", name)
	}
	return nil
}

// requireOwnTokens refuses the client properties with which Kafka would not see the user's own
// token. It takes SASL out of them: each session adds its own login.
func requireOwnTokens(s *httpd.Settings, clients map[string]string) {
	transport, sasl := cutSASL(clients["security.protocol"])
	if !sasl {
		s.Fail(errors.New("authentication.method=OIDC needs client.security.protocol=SASL_SSL or SASL_PLAINTEXT; otherwise all users would be one principal in Kafka"))
	}
	clients["security.protocol"] = transport
	for _, name := range sorting.Keys(clients) {
		if !strings.HasPrefix(name, "sasl.") {
			continue
		}
		if value := strings.TrimSpace(clients[name]); value != "" && (name != "sasl.mechanism" || value != tokenMechanism) {
			s.Fail(fmt.Errorf("%q cannot be used with authentication.method=OIDC: each user's own access token logs in to Kafka, by OAUTHBEARER", "client."+name))
		}
		delete(clients, name)
	}
}

// refuseOpenID refuses the keys oidc.*, since their operator believes that users sign in there.
func refuseOpenID(s *httpd.Settings) {
	for _, name := range sorting.Keys(s.Peek("oidc.")) {
		s.Refuse("oidc."+name, "it needs authentication.method=OIDC")
	}
}
