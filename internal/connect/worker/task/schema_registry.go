package task

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/access"
)

// readSchemaRegistry reads the connection that converters inherit. It has only a login if the worker names no registry.
func readSchemaRegistry(s *httpd.Settings, config *Config) registryclient.Config {
	const prefix = "schema.registry."
	login := basicLoginOf(config.Connection[jaasKey])
	if s.Peek(prefix)["url"] == "" {
		return registryclient.Config{Authorization: login}
	}
	properties := map[string]string{}
	for name, value := range s.Prefixed(prefix) {
		properties[prefix+name] = value
	}
	registry, err := registryclient.ReadInheritingConfig(func(name string) string { return strings.TrimSpace(properties[name]) })
	if err != nil {
		s.Fail(err)
		return registryclient.Config{}
	}
	registry.Authorization = cmp.Or(registry.Authorization, login)
	return registry
}

// basicLoginOf returns the Authorization with the user and the password of a sasl.jaas.config, or "" if it has none.
func basicLoginOf(jaasConfig string) string {
	module, err := jaas.Parse(jaasConfig)
	user := module.Options["username"]
	isToken := strings.EqualFold(module.Options["tokenauth"], "true")
	if err != nil || user == "" || isToken { // A client reports a mistake in its login.
		return ""
	}
	return registryclient.BasicAuthorization(user + ":" + module.Options["password"])
}

// inheritanceOf returns what the converters of a connector get from the worker.
func (r *Runner) inheritanceOf(c *plugins.Connector) registryclient.Inheritance {
	inheritance := registryclient.Inheritance{Worker: r.schemaRegistry}
	if c.Owner != "" {
		inheritance.Delegation = &registryclient.Delegation{
			Authorization: cmp.Or(basicLoginOf(r.owners.login), r.schemaRegistry.Authorization),
			Header:        http.Header{access.OnBehalfOf: {url.PathEscape(c.Owner)}},
		}
		return inheritance
	}
	overrides := c.Consumer
	if c.Report.Kind == plugins.Source {
		overrides = c.Producer
	}
	// The password for another cluster is none of this registry's business.
	if servers := overrides["bootstrap.servers"]; servers == "" || servers == r.Connection["bootstrap.servers"] {
		inheritance.Preferred = basicLoginOf(overrides[jaasKey])
	}
	return inheritance
}
