package mongodb

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/mongoconn"
)

const (
	uriKey   = "mongodb.connection.string"
	hostsKey = "mongodb.hosts"
)

// seeds holds the keys by which Debezium before 2.2 named its servers.
type seeds struct {
	hosts    string
	discover bool
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) {
	c.Limits = limits
	c.connection.Limits = limits
}

func (c *connector) defineConnection(k *connect.Keys) {
	k.Group("Connection")
	to := &c.connection
	var from seeds
	k.String(&to.URI, uriKey, "", "The connection string of a replica set or of a sharded cluster's routers. Its options and its login take precedence over the other keys.").Type("PASSWORD").Importance("HIGH")
	if cdc.HasValue(k, uriKey) && cdc.HasValue(k, hostsKey) {
		k.NoEffect(uriKey+" is set", hostsKey)
	} else {
		k.String(&from.hosts, hostsKey, "", "In place of the connection string: replicaSet/host:port,host:port. The name of the set is optional.")
	}
	k.Bool(&from.discover, "mongodb.members.auto.discover", true, "If false, and mongodb.hosts has one host, the task connects to no other member.")
	k.String(&to.User, "mongodb.user", "", "User that reads the collections and the change stream.")
	k.Password(&to.Password, "mongodb.password", "Password of the user.")
	k.String(&to.AuthSource, "mongodb.authsource", "admin", "Database in which the user is defined.")
	k.Millis(&to.ConnectTimeout, "mongodb.connect.timeout.ms", 10*time.Second, "Time limit for opening a connection.").Min(0)
	k.Millis(&to.ServerSelectionTimeout, "mongodb.server.selection.timeout.ms", 30*time.Second, "How long to wait for a suitable member.").Min(0)
	k.Millis(&to.HeartbeatInterval, "mongodb.heartbeat.frequency.ms", 10*time.Second, "Time between checks of each member.").Min(0)
	k.Millis(&to.Timeout, "mongodb.socket.timeout.ms", 0, "Time limit for a response; 0 means five minutes.").Min(0)
	defineTLS(k, to.Limits, &to.TLS)
	k.Refuse("mongodb.authentication.class", "Java classes cannot be loaded; use authMechanism in the connection string", "io.debezium.connector.mongodb.connection.DefaultMongoDbAuthProvider")
	k.NoEffect("one task reads one change stream, also of a sharded cluster", "mongodb.connection.mode", "mongodb.connection.string.shard.params", "mongodb.task.id",
		"mongodb.poll.interval.ms", "mongodb.poll.interval.sec")
	k.NoEffect("the worker restarts a task with back-off", "connect.backoff.initial.delay.ms", "connect.backoff.max.delay.ms", "connect.max.attempts")
	k.Validate(func() error { return c.resolveURI(from) })
}

func defineTLS(k *connect.Keys, limits *confine.Limits, to *mongoconn.TLS) {
	k.Bool(&to.Enabled, "mongodb.ssl.enabled", false, "Whether connections use TLS.")
	k.Bool(&to.AnyHostname, "mongodb.ssl.invalid.hostname.allowed", false, "Whether to accept a trusted certificate that was issued for another host.")
	limits.DefinePath(k, &to.TrustStore, "mongodb.ssl.truststore", "The trusted certificates, as PEM, PKCS#12 or JKS. The default is those of the system.")
	k.Password(&to.TrustStorePassword, "mongodb.ssl.truststore.password", "Password of the trust store.")
	limits.DefinePath(k, &to.KeyStore, "mongodb.ssl.keystore", "The client's key and certificate, as PEM, PKCS#12 or JKS.")
	k.Password(&to.KeyStorePassword, "mongodb.ssl.keystore.password", "Password of the key store.")
	k.NoEffect("the format of a store is recognized by its content", "mongodb.ssl.keystore.type", "mongodb.ssl.truststore.type")
}

func (c *connector) resolveURI(from seeds) (err error) {
	to := &c.connection
	key := uriKey
	if to.URI == "" && from.hosts == "" {
		return connect.Invalid(uriKey, "it is required")
	}
	if to.URI == "" {
		key = hostsKey
		to.URI, err = from.uri()
	}
	if err != nil {
		return connect.Invalid(key, "%v", err)
	}
	_, rest, _ := strings.Cut(to.URI, "://")
	if authority, _, _ := strings.Cut(strings.ReplaceAll(rest, "?", "/"), "/"); strings.Contains(authority, "@") {
		to.User = ""
	}
	return to.CheckURI(key)
}

func (s seeds) uri() (string, error) {
	if strings.ContainsAny(s.hosts, "@?") || strings.Contains(s.hosts, "://") {
		return "", errors.New("it takes only hosts; put a connection string into " + uriKey)
	}
	if strings.Contains(s.hosts, ";") {
		return "", errors.New("shards cannot be read one by one; name the routers (mongos) in " + uriKey)
	}
	options := url.Values{}
	var hosts []string
	for host := range strings.SplitSeq(s.hosts, ",") {
		if set, address, found := strings.Cut(host, "/"); found {
			options.Set("replicaSet", strings.TrimSpace(set[strings.IndexByte(set, '=')+1:])) // a shard's name may precede it
			host = address
		}
		hosts = append(hosts, strings.TrimSpace(host))
	}
	if len(hosts) == 1 && !s.discover {
		options.Set("directConnection", "true")
	} else {
		options.Set("directConnection", "false")
	}
	return "mongodb://" + strings.Join(hosts, ",") + "/?" + options.Encode(), nil
}
