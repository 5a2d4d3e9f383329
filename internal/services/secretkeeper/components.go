package secretkeeper

import (
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/internal/security/preset"
)

// The entries of a component's Secret. The chart's templates name them too.
const (
	// trustFile verifies serverFile, which clients are shown.
	trustFile  = "ca.crt"
	serverFile = "server.pem"
	usersFile  = "users.properties"
	// metricsUsersFile replaces usersFile in a service that uses Kafka's logins.
	metricsUsersFile = "metrics-users.properties"
	// jaasKey is a service's sasl.jaas.config, and userInfoKey its basic.auth.user.info for the registry.
	jaasKey     = "sasl.jaas.config"
	userInfoKey = "basic.auth.user.info"
	// ownersPrefix begins these two keys for Connect's second login.
	ownersPrefix = "owners."

	// nodesTrustFile verifies nodeFile, which nodes show each other.
	nodesTrustFile = "nodes-ca.crt"
	nodeFile       = "node.pem"
	// adminFile is serverFile without the outside addresses. Old ones are dropped in the end, and an HTTPS listener
	// does not load a certificate that drops a name.
	adminFile         = "admin-listener.pem"
	adminSettingsFile = "admin-listener.properties"
)

// round is what one pass of the keeper derives the Secrets from.
type round struct {
	issuers
	logins  logins
	outside outside
	// outdated is the result of readOutdated.
	outdated []string
	now      time.Time
}

// keepNodes keeps the nodes' Secret, and returns its content.
func (k *keeper) keepNodes(ctx context.Context, r round) (content entries, err error) {
	pods := []string{"*." + k.nodesDomain()}
	inside := slices.Concat(k.allNames(k.name), pods, []string{"localhost", "127.0.0.1"})
	settings := preset.HTTPSettings(mountDir+adminFile, mountDir+usersFile)
	settings["ssl.truststore.location"] = mountDir + trustFile
	settings["authentication.metrics.users"] = loginOf(metrics)
	err = k.changeSecret(ctx, k.secretOf(node), func(data entries) error {
		var nodeErr, serverErr, adminErr error
		data[nodeFile], nodeErr = keepCertificate(data[nodeFile], r.nodes, identity{name: preset.NodeName, hosts: pods}, r.now)
		data[serverFile], serverErr = r.keepServerCertificate(data[serverFile], identity{name: k.name, hosts: slices.Concat(inside, r.outside.hosts), keepsHosts: true}, r.now)
		data[adminFile], adminErr = r.keepServerCertificate(data[adminFile], identity{name: k.name, hosts: inside}, r.now)
		data[nodesTrustFile] = r.nodes.CertPEM
		data[trustFile] = r.trust
		data[usersFile] = r.logins.usersFile(node)
		data[adminSettingsFile] = preset.FormatProperties(settings)
		content = data
		return errors.Join(nodeErr, serverErr, adminErr)
	})
	return content, err
}

// keepService keeps a service's Secret, which has only what that service needs, and returns its content.
func (k *keeper) keepService(ctx context.Context, service string, r round) (content entries, err error) {
	inside := append(k.allNames(k.name+"-"+service), "localhost", "127.0.0.1")
	id := identity{name: k.name + "-" + service, hosts: slices.Concat(inside, r.outside.services[service].hosts), keepsHosts: true}
	err = k.changeSecret(ctx, k.secretOf(service), func(data entries) (err error) {
		data[trustFile] = r.trust
		k.setUsers(data, service, r)
		for key, login := range r.logins.variablesOf(service) {
			if len(data[key]) > 0 && string(data[key]) != login {
				data[restartKey] = []byte(r.now.UTC().Format(time.RFC3339))
			}
			data[key] = []byte(login)
		}
		if slices.Contains([]string{registry, proxy, connect}, service) && k.mayStart(service, r) {
			data[startKey] = []byte("true")
		}
		data[serverFile], err = r.keepServerCertificate(data[serverFile], id, r.now)
		content = data
		return err
	})
	return content, err
}

// setUsers gives a service's Secret the files of users that its pods mount.
func (k *keeper) setUsers(data entries, service string, r round) {
	if service == proxy || service == console { // they have only Kafka's users
		return
	}
	delete(data, usersFile)
	if k.hasOwnLogins(service, r) {
		data[usersFile] = r.logins.usersFile(service)
	}
	if k.usesKafkaLogins(service) {
		data[metricsUsersFile] = r.logins.digestsFile(loginOf(metrics))
	}
}
