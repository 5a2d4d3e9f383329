package mongoconn

import (
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// Config describes a connection. The connection string takes precedence over the other fields,
// except where they say otherwise.
type Config struct {
	// URI is a connection string that ParseURI accepts.
	URI string
	// User, if set, replaces the login of the URI together with Password. AuthSource is the user's
	// database if the URI has no option authSource; empty means admin.
	User, Password, AuthSource string
	TLS                        TLS
	// APIVersion is "1" for the Stable API, or empty.
	APIVersion                      string
	APIStrict, APIDeprecationErrors bool
	// Zero means 10 seconds for ConnectTimeout and HeartbeatInterval, and 30 for ServerSelectionTimeout.
	ConnectTimeout, HeartbeatInterval, ServerSelectionTimeout time.Duration
	// Timeout limits one operation; see Client.Bound. Zero means DefaultTimeout.
	Timeout time.Duration
	// Limits are those of the connector's owner, or nil.
	Limits *confine.Limits
}

// DefineKeys declares the connection keys of MongoDB's own source and sink connectors.
func (c *Config) DefineKeys(k *connect.Keys) {
	k.Group("Connection")
	k.String(&c.URI, "connection.uri", "mongodb://localhost:27017,localhost:27018,localhost:27019", "The connection string, with the options of the Java driver.").
		Type("PASSWORD").Importance("HIGH")
	c.Limits.DefinePath(k, &c.TLS.TrustStore, "connection.ssl.truststore", "The trusted certificates, as PEM, PKCS#12 or JKS. The default is those of the system.")
	k.Password(&c.TLS.TrustStorePassword, "connection.ssl.truststorePassword", "The password of the trust store.")
	c.Limits.DefinePath(k, &c.TLS.KeyStore, "connection.ssl.keystore", "The client's key and certificate, as PEM, PKCS#12 or JKS.")
	k.Password(&c.TLS.KeyStorePassword, "connection.ssl.keystorePassword", "The password of the key store.")
	if version, _ := k.Lookup("server.api.version"); strings.Contains(version, ".") {
		k.NoEffect("its value is a release of MongoDB, and the only version of the Stable API is 1", "server.api.version")
	} else {
		k.String(&c.APIVersion, "server.api.version", "", "The version of the Stable API, which is 1. Without it the Stable API is not used.")
	}
	k.Bool(&c.APIStrict, "server.api.strict", false, "Whether the server rejects commands that are not in the Stable API.").Alias("server.api.strictMode")
	k.Bool(&c.APIDeprecationErrors, "server.api.deprecation.errors", false, "Whether the server rejects commands that are deprecated in the Stable API.").
		Alias("server.api.deprecationErrors")
	k.Refuse("mongo.custom.auth.mechanism.enable", "a Java class cannot supply credentials; use authMechanism in connection.uri", "false")
	k.NoEffect("it only names a Java class for mongo.custom.auth.mechanism.enable", "mongo.custom.auth.mechanism.providerClass")
	k.NoEffect("it only labels the Java driver in the server's log", "provider")
	k.Validate(func() error {
		if c.APIVersion != "" && c.APIVersion != "1" {
			return connect.Invalid("server.api.version", "the only version is 1")
		}
		return c.CheckURI("connection.uri")
	})
}
