package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/secure"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/security"
	"barnabas/internal/security/preset"
)

// demoUser creates the demonstration's topics and connectors, and reads the topics.
const demoUser = preset.ServicePrefix + demoName

// logins are those of the services in one run of a secure cluster. The passwords are new at each start, so
// no file has to keep them.
type logins struct {
	secure.Services
	// err is why the users could not be created.
	err error
}

func (c *cluster) ownersDir() string { return filepath.Join(c.dir, "owners") }

// createLogins creates the given users and that of the backup, if the cluster is secure.
func (c *cluster) createLogins(ctx context.Context, users ...string) {
	if c.backup {
		users = append(slices.Clip(users), serviceacl.Backup)
	}
	if !c.secure || len(users) == 0 {
		return
	}
	c.logins.Services = secure.Services{
		KeyStore: c.security().NodeFile(1, secure.KeyStoreFile), TrustStore: c.security().File(secure.TrustFile),
		OwnersDir: c.ownersDir(), Passwords: secure.NewPasswords(users...),
	}
	ctx, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	err := c.createUsers(ctx)
	for id := 1; id <= c.nodes && err == nil; id++ {
		err = c.awaitUsers(ctx, id)
	}
	if err != nil {
		c.logins.err = fmt.Errorf("creating the services' users: %w", err)
	}
}

// createUsers logs in as a node, so that it does not depend on the password of admin.
func (c *cluster) createUsers(ctx context.Context) error {
	if err := os.MkdirAll(c.ownersDir(), 0o700); err != nil {
		return err
	}
	node := client.Properties{
		"bootstrap.servers": c.join(func(id int) string { return address(c.clientPort(id) + secure.InternalOffset) }),
		"security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": c.logins.KeyStore,
		"ssl.truststore.type": "PEM", "ssl.truststore.location": c.logins.TrustStore,
	}
	return withAdmin(node, func(admin *client.Admin) error {
		return c.logins.CreateUsers(ctx, admin, secure.NamesOf(workerGroup), c.furtherACLs()...)
	})
}

// furtherACLs returns those that only a cluster for development has. There, an administrator's connector may
// use any topic without an ACL of its own.
func (c *cluster) furtherACLs() (acls []client.ACL) {
	allow := func(user, operation, resource, name string) {
		if c.logins.Passwords[user] != "" {
			acls = append(acls, client.ACL{ResourceType: resource, PatternType: "LITERAL", ResourceName: name,
				Principal: "User:" + user, Host: "*", Operation: operation, Permission: "ALLOW"})
		}
	}
	for _, resource := range []string{"TOPIC", "GROUP", "TRANSACTIONAL_ID"} {
		allow(serviceacl.Connect, "ALL", resource, "*")
	}
	allow(serviceacl.Connect, "DESCRIBE_CONFIGS", "CLUSTER", security.ClusterName)
	for _, topic := range append(demoTopics(), secure.WorkerTopic("offset")) {
		allow(demoUser, "ALL", "TOPIC", topic)
	}
	allow(demoUser, "READ", "GROUP", demoGroup)
	allow(demoUser, "ALTER", "CLUSTER", security.ClusterName) // its connectors are the administrators'
	return acls
}

// awaitUsers waits until a node accepts a new password. A service whose login is rejected does not try again.
func (c *cluster) awaitUsers(ctx context.Context, id int) error {
	login := c.logins.Client("", sorting.Keys(c.logins.Passwords)[0])
	login["bootstrap.servers"] = address(c.clientPort(id))
	for {
		err := withAdmin(login, func(admin *client.Admin) error {
			_, err := admin.DescribeCluster(ctx)
			return err
		})
		if err == nil || !retry.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

func withAdmin(properties client.Properties, use func(*client.Admin) error) error {
	admin, err := cloudclient.NewAdmin(properties, client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return err
	}
	return errors.Join(use(admin), admin.Close())
}
