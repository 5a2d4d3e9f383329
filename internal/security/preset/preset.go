// Package preset defines the security setup that Barnabas generates for a cluster: TLS everywhere,
// certificates between nodes, SCRAM for clients, and ACLs. barnabas secure writes it to a directory,
// and the Helm chart keeps it in Secrets. The package reads and writes no file.
package preset

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/credentials/jaas"
)

const (
	// NodeName is the subject of all nodes, so that a further node needs no change to super.users.
	NodeName = "barnabas-node"
	// Admin is the super user among the clients.
	Admin = "admin"
	// ServicePrefix begins the names of the services' users, so that they differ from those of applications.
	ServicePrefix = "barnabas-"
	// Mechanism is the SASL mechanism of all clients.
	Mechanism = "SCRAM-SHA-512"
	// AuthorityDays is how long a new authority is valid.
	AuthorityDays = 3650
	// AuthorityPrefix begins the common name of the authorities that NewAuthority creates.
	AuthorityPrefix = "Barnabas CA "
)

// NewAuthority creates an authority with a name of its own.
func NewAuthority(now time.Time) (*ca.Authority, error) {
	return ca.New(AuthorityPrefix+rand.Text()[:8], now.AddDate(0, 0, AuthorityDays))
}

// NodeSettings returns the security settings of a node with the listeners CLIENT, INTERNAL and
// CONTROLLER. The arguments are the paths of two PEM stores and of the admin listener's settings.
func NodeSettings(keyStore, trustStore, adminListenerFile string) map[string]string {
	return map[string]string{
		"listener.security.protocol.map":           "CLIENT:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL",
		"inter.broker.listener.name":               "INTERNAL",
		"controller.listener.names":                "CONTROLLER",
		"listener.name.internal.ssl.client.auth":   "required",
		"listener.name.controller.ssl.client.auth": "required",
		"sasl.enabled.mechanisms":                  Mechanism,
		"ssl.keystore.type":                        "PEM",
		"ssl.keystore.location":                    keyStore,
		"ssl.truststore.type":                      "PEM",
		"ssl.truststore.location":                  trustStore,
		"authorizer.class.name":                    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                              "User:" + Admin + ";User:CN=" + NodeName,
		"barnabas.admin.security.file":             adminListenerFile,
	}
}

// HTTPSettings returns the settings of an HTTPS listener with a login, from the paths of its files.
func HTTPSettings(keyStore, usersFile string) map[string]string {
	return map[string]string{"ssl.keystore.location": keyStore, "authentication.method": "BASIC", "authentication.users.file": usersFile}
}

// ClientSettings returns the properties of a client, except for the content or path of its PEM
// trust store. The user and the password must contain no quotation mark or backslash.
func ClientSettings(servers, user, password string) map[string]string {
	return map[string]string{"bootstrap.servers": servers, "security.protocol": "SASL_SSL", "ssl.truststore.type": "PEM",
		"sasl.mechanism": Mechanism, "sasl.jaas.config": jaas.ScramModule + ` required username="` + user + `" password="` + password + `";`}
}

// HTTPClientSettings returns the properties of a client of a listener with HTTPSettings.
func HTTPClientSettings(trustStore, user, password string) map[string]string {
	return map[string]string{"ssl.truststore.location": trustStore, "basic.auth.user.info": user + ":" + password}
}

// FormatProperties writes properties for people: sorted, and with no more escapes than necessary.
func FormatProperties(values map[string]string) (text []byte) {
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)
	for _, key := range sorting.Keys(values) {
		text = fmt.Appendf(text, "%s=%s\n", key, escape.Replace(values[key]))
	}
	return text
}
