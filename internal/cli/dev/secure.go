package dev

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"barnabas/internal/cli/secure"
	"barnabas/internal/clientkit/serviceacl"
)

// certificateDays is long, because nothing renews a dev cluster's certificates.
const certificateDays = 3650

func (c *cluster) security() secure.Dir { return secure.Dir(filepath.Join(c.dir, "security")) }

// scheme begins the URLs of the admin listeners and the services.
func (s shape) scheme() string {
	if s.secure {
		return "https://"
	}
	return "http://"
}

// createCredentials writes the credentials of a new secure cluster, unless an interrupted
// creation has written them all: some nodes may then be formatted with that password.
func (c *cluster) createCredentials() error {
	if !c.secure {
		return nil
	}
	if _, err := os.Stat(c.security().File(secure.ClientFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.RemoveAll(string(c.security())); err != nil {
		return err
	}
	return c.security().Create(slices.Repeat([]string{"127.0.0.1"}, c.nodes), c.join(func(id int) string { return address(c.clientPort(id)) }), certificateDays)
}

// secureService adds TLS and authentication to the properties of a service.
func (c *cluster) secureService(name string, p map[string]string) error {
	l := c.logins
	switch name {
	case registryName:
		maps.Copy(p, l.Registry())
	case workerName:
		maps.Copy(p, l.Worker())
	case proxyName:
		maps.Copy(p, l.Proxy())
	case consoleName:
		maps.Copy(p, l.Console())
		if p["backup.url"] != "" {
			p["backup.ssl.truststore.location"] = l.TrustStore
		}
	case backupName:
		// Like a node's admin listener, it serves only the operator, and does so while Kafka is down.
		maps.Copy(p, c.security().HTTPSettings(1))
		maps.Copy(p, l.Client("client.", serviceacl.Backup))
	case demoName:
		maps.Copy(p, l.Client("", demoUser))
	}
	if p["schema.registry.url"] == "" {
		delete(p, "schema.registry.ssl.truststore.location")
	}
	return l.err
}
