package secretkeeper

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/security/preset"
	"barnabas/internal/security/scram"
)

// kafkaTimeout bounds the requests to Kafka of one round.
const kafkaTimeout = 10 * time.Second

// nodeClient returns the properties of a client that logs in as a node.
func (c config) nodeClient(keyStore, trust []byte) client.Properties {
	var servers []string
	for id := range c.voters {
		servers = append(servers, fmt.Sprintf("%s-%d.%s:%s", c.name, id, c.nodesDomain(), internalPort))
	}
	key, chain, _ := strings.Cut(string(keyStore), "-----BEGIN CERTIFICATE")
	return client.Properties{"bootstrap.servers": strings.Join(servers, ","), "client.id": "kubernetes-secrets", "security.protocol": "SSL",
		"ssl.keystore.type": "PEM", "ssl.keystore.key": key, "ssl.keystore.certificate.chain": "-----BEGIN CERTIFICATE" + chain,
		"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(trust)}
}

// syncAccess gives Kafka the users of a round and the ACLs of the services. It deletes the removed
// users and those that no service needs.
func (k *keeper) syncAccess(ctx context.Context, connection client.Properties, r round, removed []string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	admin, err := cloudclient.NewAdmin(connection, client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	// A service that can log in before it has its rights would fail instead of waiting.
	if err := k.syncACLs(ctx, admin, r); err != nil {
		return err
	}
	passwords := r.logins
	users := passwords.people()
	for _, service := range kafkaServices() {
		if k.needsUser(service, r) {
			users = append(users, loginOf(service))
		} else {
			removed = append(slices.Clip(removed), loginOf(service))
		}
	}
	k.saltKey = []byte(connection["ssl.keystore.key"])
	return errors.Join(k.syncMarks(ctx, admin, users, removed), k.syncUsers(ctx, admin, users, passwords, removed))
}

// syncUsers sets each password that this process has not set yet, because Kafka does not reveal which it has.
func (k *keeper) syncUsers(ctx context.Context, admin *client.Admin, users []string, passwords logins, removed []string) error {
	described, err := admin.DescribeUserSCRAMCredentials(ctx, slices.Concat(users, removed)...)
	if err != nil {
		return err
	}
	exists := map[string]bool{}
	for _, user := range described {
		exists[user.Name] = slices.ContainsFunc(user.Credentials, func(c client.SCRAMCredential) bool { return c.Mechanism == preset.Mechanism })
		if !slices.Contains(removed, user.Name) {
			continue
		}
		if err := adminops.DeleteUser(ctx, admin, user); err != nil {
			return err
		}
		k.log.Info("deleted a user in Kafka", "user", user.Name)
	}
	outdated := slices.DeleteFunc(slices.Clone(users), func(user string) bool { return exists[user] && k.applied[user] == passwords[user] })
	if len(outdated) == 0 {
		return nil
	}
	return k.setPasswords(ctx, admin, outdated, passwords)
}

func (k *keeper) setPasswords(ctx context.Context, admin *client.Admin, users []string, passwords logins) error {
	var changes []client.SCRAMChange
	for _, user := range users {
		salt, err := k.saltOf(user, passwords[user])
		if err != nil {
			return err
		}
		changes = append(changes, client.SetSCRAMPassword(user, client.SCRAMCredential{Mechanism: preset.Mechanism}, passwords[user]).WithSalt(salt))
	}
	k.applied = nil // a failed request may have had an effect
	if err := admin.AlterUserSCRAMCredentials(ctx, changes...); err != nil {
		return err
	}
	k.applied = passwords
	k.log.Info("set passwords in Kafka", "users", users)
	return nil
}

// saltOf returns the same salt for the same password, so that a restart of the keeper changes no
// credential and ends no connection. A salt is public, and the key keeps it from revealing the password.
func (k *keeper) saltOf(user, password string) ([]byte, error) {
	mac := hmac.New(sha256.New, k.saltKey)
	mac.Write([]byte("SCRAM salt\x00" + user + "\x00" + password))
	return scram.NewSalt(bytes.NewReader(mac.Sum(nil)))
}
