package mqtt

import (
	"cmp"
	"math"
	"net"
	"net/url"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// Plugins returns the source connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "io.confluent.connect.mqtt.MqttSourceConnector", New: func() connect.Configurable { return new(connector) }}}
}

type connector struct {
	servers                      []server
	username, password, clientID string
	filters                      []string
	topic                        string
	qos, maxMessage              int
	cleanSession                 bool
	connectSeconds, keepAlive    int

	trustStore, trustStorePassword          string
	keyStore, keyStorePassword, keyPassword string
	limits                                  *confine.Limits
}

type server struct {
	address string
	tls     bool
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.limits = limits }

func (c *connector) Define(k *connect.Keys) {
	var uris []string
	k.Group("Connection")
	k.List(&uris, "mqtt.server.uri", "", "The brokers, as tcp://HOST:PORT or ssl://HOST:PORT. The first that accepts the connection is used.").Required()
	k.String(&c.username, "mqtt.username", "", "The user name.")
	k.Password(&c.password, "mqtt.password", "The password.")
	k.String(&c.clientID, "mqtt.client.id", "", "The name of the session, which must be unique on the broker. The default is connect- and the connector's name.")
	k.Bool(&c.cleanSession, "mqtt.clean.session.enabled", false, "Whether the broker discards the session, and the messages that Kafka does not have yet, when the connection ends.")
	k.Int(&c.connectSeconds, "mqtt.connect.timeout.seconds", 30, "The time limit for connecting to one broker.").Min(1)
	k.Int(&c.keepAlive, "mqtt.keepalive.interval.seconds", 60, "The silence after which either side gives up the connection.").Min(1).Max(math.MaxUint16)
	k.Group("TLS")
	c.limits.DefinePath(k, &c.trustStore, "mqtt.ssl.trust.store.path", "The trusted certificates, as PEM, PKCS#12 or JKS. The default is those of the system.")
	k.Password(&c.trustStorePassword, "mqtt.ssl.trust.store.password", "The password of the trust store.")
	c.limits.DefinePath(k, &c.keyStore, "mqtt.ssl.key.store.path", "The client's key and certificate, as PEM, PKCS#12 or JKS.")
	k.Password(&c.keyStorePassword, "mqtt.ssl.key.store.password", "The password of the key store.")
	k.Password(&c.keyPassword, "mqtt.ssl.key.password", "The password of the key.")
	k.Group("Messages")
	k.List(&c.filters, "mqtt.topics", "", "The topic filters to subscribe to, with the wildcards + and #.").Required()
	k.Int(&c.qos, "mqtt.qos", 1, "The highest quality of service to receive. Messages with 0 are not acknowledged and may be lost.").Min(0).Max(2)
	k.String(&c.topic, "kafka.topic", "mqtt", "The Kafka topic to write to.").Importance("HIGH")
	k.Int(&c.maxMessage, "mqtt.max.message.bytes", 8<<20, "The largest message, with its topic, that is read into memory. A larger one is subject to errors.tolerance.").Min(1024)
	k.NoEffect("messages wait in the broker and not in a queue of the task", "records.buffer.queue.")
	k.NoEffect("the worker reconnects with back-off and without a limit", "max.retry.time.ms", "mqtt.connect.retry.time.ms")
	k.NoEffect("there is no license to check", "confluent.license", "confluent.topic", "confluent.topic.")
	k.Validate(func() error { return c.parseServers(uris) })
	k.Validate(c.check)
}

// parseServers quotes no URI, because one may hold a password.
func (c *connector) parseServers(uris []string) error {
	const key = "mqtt.server.uri"
	for _, uri := range uris {
		u, err := url.Parse(uri)
		if err != nil || u.Hostname() == "" {
			return connect.Invalid(key, "a broker is tcp://HOST:PORT or ssl://HOST:PORT")
		}
		if u.User != nil {
			return connect.Invalid(key, "put credentials in mqtt.username and mqtt.password")
		}
		switch u.Scheme {
		case "tcp", "mqtt":
			if c.trustStore != "" || c.keyStore != "" {
				return connect.Invalid(key, "mqtt.ssl.* is set, but %s:// does not use TLS; use ssl://", u.Scheme)
			}
			c.servers = append(c.servers, server{address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "1883")), tls: false})
		case "ssl", "tls", "mqtts":
			c.servers = append(c.servers, server{address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "8883")), tls: true})
		default:
			return connect.Invalid(key, "%s:// is not supported; use tcp:// or ssl://", u.Scheme)
		}
	}
	if len(c.servers) == 0 {
		return connect.Invalid(key, "it names no broker")
	}
	return nil
}

func (c *connector) check() error {
	switch {
	case c.topic == "":
		return connect.Invalid("kafka.topic", "it must not be empty")
	case len(c.filters) == 0:
		return connect.Invalid("mqtt.topics", "it names no topic")
	}
	for _, filter := range c.filters {
		levels := strings.Split(filter, "/")
		for i, level := range levels {
			if (strings.ContainsAny(level, "+#\x00") && level != "+" && (level != "#" || i < len(levels)-1)) || len(filter) > math.MaxUint16 {
				return connect.Invalid("mqtt.topics", "%q is not a topic filter: a wildcard is a whole level, and # is the last", filter)
			}
		}
	}
	return nil
}
