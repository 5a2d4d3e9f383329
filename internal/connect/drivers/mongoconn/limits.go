package mongoconn

import (
	"errors"
	"slices"
	"strings"

	"barnabas/connect"
)

// CheckURI returns the mistakes in the connection string, which is the value of key.
func (c *Config) CheckURI(key string) error {
	uri, err := ParseURI(c.URI)
	if err != nil {
		return connect.Invalid(key, "%v", err)
	}
	return c.checkLimits(key, uri)
}

// checkLimits refuses a connection string that reaches something of the worker, if the connector has an owner.
func (c *Config) checkLimits(key string, uri *URI) error {
	mistakes := []error{c.Limits.CheckPaths(key, uri.tls.TrustStore, uri.tls.KeyStore)}
	if slices.ContainsFunc(uri.Hosts, func(host string) bool { return strings.HasSuffix(host, ".sock") }) {
		mistakes = append(mistakes, c.Limits.Refuse(key, "a Unix socket"))
	}
	switch mechanism := uri.Option("authMechanism"); mechanism {
	case "", "SCRAM-SHA-1", "SCRAM-SHA-256", "PLAIN", "MONGODB-X509":
	case "MONGODB-AWS":
		if !c.hasUserAndPassword(uri) {
			mistakes = append(mistakes, c.Limits.Refuse(key, "the worker's AWS credentials, so it needs an access key as its user and password"))
		}
	default: // OIDC takes its token from the worker's files or its machine.
		mistakes = append(mistakes, c.Limits.Refuse(key, "authMechanism="+mechanism))
	}
	return errors.Join(mistakes...)
}

func (c *Config) hasUserAndPassword(uri *URI) bool {
	if c.User != "" {
		return c.Password != ""
	}
	user, password, _ := strings.Cut(strings.TrimSuffix(uri.login, "@"), ":")
	return user != "" && password != ""
}
