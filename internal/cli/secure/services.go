package secure

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/security/preset"
)

const jaasKey = "sasl.jaas.config"

// Services has what the HTTP services of a secured cluster need. Each accepts Kafka's logins, and none has
// the password of admin: the registry and Connect have users of their own, and the proxy and the console act as their callers.
type Services struct {
	// Servers is the clients' bootstrap.servers.
	Servers string
	// KeyStore has the services' certificate, and TrustStore the authority.
	KeyStore, TrustStore string
	// OwnersDir has a directory for each owner of connectors.
	OwnersDir string
	// Passwords are those of the services' users.
	Passwords map[string]string
}

// NewPasswords returns a random password for each user.
func NewPasswords(users ...string) map[string]string {
	passwords := map[string]string{}
	for _, user := range users {
		passwords[user] = rand.Text()
	}
	return passwords
}

// Client returns the properties of a user's Kafka client, each with a prefix. They have no address.
func (s Services) Client(prefix, user string) map[string]string {
	settings := preset.ClientSettings("", user, s.Passwords[user])
	delete(settings, "bootstrap.servers")
	settings["ssl.truststore.location"] = s.TrustStore
	prefixed := map[string]string{}
	for key, value := range settings {
		prefixed[prefix+key] = value
	}
	return prefixed
}

// Registry returns the security settings of the schema registry.
func (s Services) Registry() map[string]string {
	return s.withListener(s.Client("kafkastore.", serviceacl.Registry), "")
}

// Worker returns the security settings of a Connect worker that has a schema.registry.url.
func (s Services) Worker() map[string]string {
	settings := s.withListener(s.Client("", serviceacl.Connect), "listeners.https.")
	settings["listeners.https.ssl.truststore.location"] = s.TrustStore
	settings["schema.registry.ssl.truststore.location"] = s.TrustStore
	settings["barnabas.owners."+jaasKey] = s.Client("", serviceacl.ConnectOwners)[jaasKey]
	settings["barnabas.owners.directory"] = s.OwnersDir
	return settings
}

// Proxy returns the security settings of the REST proxy.
func (s Services) Proxy() map[string]string { return s.asCallers("schema.registry.") }

// Console returns the security settings of the console.
func (s Services) Console() map[string]string {
	return s.asCallers("schema.registry.", "connect.", "admin.listener.")
}

// asCallers returns the settings of a service without a login, which reaches those with the given prefixes.
func (s Services) asCallers(prefixes ...string) map[string]string {
	settings := s.withListener(s.Client("client.", ""), "")
	delete(settings, "client."+jaasKey)
	for _, prefix := range prefixes {
		settings[prefix+"ssl.truststore.location"] = s.TrustStore
	}
	return settings
}

func (s Services) withListener(settings map[string]string, prefix string) map[string]string {
	maps.Copy(settings, map[string]string{prefix + "ssl.keystore.location": s.KeyStore, "authentication.method": "KAFKA"})
	return settings
}

// CreateUsers gives the users their ACLs and the further ones, and then their passwords. So a broker that accepts one
// of the passwords has all the rest.
func (s Services) CreateUsers(ctx context.Context, admin *client.Admin, names serviceacl.Names, further ...client.ACL) error {
	acls := slices.Clone(further)
	var changes []client.SCRAMChange
	for _, user := range sorting.Keys(s.Passwords) {
		acls = append(acls, names.Of(user)...)
		changes = append(changes, client.SetSCRAMPassword(user, client.SCRAMCredential{Mechanism: preset.Mechanism}, s.Passwords[user]))
	}
	if err := admin.CreateACLs(ctx, acls...); err != nil {
		return err
	}
	return admin.AlterUserSCRAMCredentials(ctx, changes...)
}

// WorkerTopic returns the name of a worker's config, offset or status topic.
func WorkerTopic(kind string) string { return "_connect-" + kind }

// WorkerSettings returns what every worker of a group needs, except for its addresses.
func WorkerSettings(group string) map[string]string {
	const json = "org.apache.kafka.connect.json.JsonConverter"
	settings := map[string]string{"group.id": group, "key.converter": json, "value.converter": json}
	for _, kind := range []string{"config", "offset", "status"} {
		settings[kind+".storage.topic"] = WorkerTopic(kind)
	}
	return settings
}

// NamesOf returns what a registry with the default settings and workers with WorkerSettings store in Kafka.
func NamesOf(group string) serviceacl.Names {
	return serviceacl.Names{
		RegistryTopic: "_schemas", RegistryGroup: "schema-registry", ConnectGroup: group,
		ConnectTopics: []string{WorkerTopic("config"), WorkerTopic("offset"), WorkerTopic("status")}, OffsetsTopic: WorkerTopic("offset"),
	}
}
