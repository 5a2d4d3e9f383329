package rabbitmq

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/security/credentials/tlsconfig"
)

const (
	tlsPrefix = "rabbitmq.https."
	// maxShortString is AMQP's limit, in bytes, for names and most properties.
	maxShortString = 255
	// minFrameSize is the smallest frame_max for which RabbitMQ 4.1 does not close the socket.
	minFrameSize = 8192

	defaultConnectTimeout   = time.Minute
	defaultHandshakeTimeout = 10 * time.Second
	defaultHeartbeatSeconds = 60
	defaultTLSVersion       = "TLSv1.3"
)

// endpoint holds the keys that the source and the sink share.
type endpoint struct {
	addresses                        []string
	username, password, virtualHost  string
	connectTimeout, handshakeTimeout time.Duration
	heartbeatSeconds, frameSize      int
	protocol                         string
	// tlsKeys holds the values by the names of Kafka's ssl.* properties.
	tlsKeys map[string]*string
	limits  *confine.Limits
}

// Confine implements confine.Plugin.
func (e *endpoint) Confine(limits *confine.Limits) { e.limits = limits }

func (e *endpoint) defineEndpoint(k *connect.Keys) {
	var hosts []string
	var port int
	k.Group("Connection")
	k.List(&hosts, "rabbitmq.host", "localhost", "The broker, or several nodes of a cluster, each as HOST or HOST:PORT. The first that accepts the connection is used.").Importance("HIGH")
	k.Int(&port, "rabbitmq.port", 5672, "The port of a host that has none. TLS usually needs 5671.").Min(1).Max(math.MaxUint16)
	k.String(&e.username, "rabbitmq.username", "guest", "The user name.").Importance("HIGH")
	k.String(&e.password, "rabbitmq.password", "guest", "The password.").Type("PASSWORD").Importance("HIGH")
	k.String(&e.virtualHost, "rabbitmq.virtual.host", "/", "The virtual host.").Check(checkShortString)
	k.Millis(&e.connectTimeout, "rabbitmq.connection.timeout.ms", defaultConnectTimeout, "The time limit for connecting to one host, and for opening the channel and its consumers. 0 means the default.").Min(0)
	k.Millis(&e.handshakeTimeout, "rabbitmq.handshake.timeout.ms", defaultHandshakeTimeout, "The time limit for the TLS handshake and the login. 0 means the default.").Min(0)
	k.Int(&e.heartbeatSeconds, "rabbitmq.requested.heartbeat.seconds", defaultHeartbeatSeconds, "The heartbeat timeout to request. A broker that is silent for twice as long is considered lost. 0 means the default.").Min(0).Max(math.MaxUint16)
	k.Int(&e.frameSize, "rabbitmq.requested.frame.max", 0, "The largest frame, in bytes. 0 means the broker's limit. Less than 8192, which RabbitMQ 4.1 and later refuse, counts as 8192.").Min(0)
	k.NoEffect("a task uses one channel", "rabbitmq.requested.channel.max")
	k.NoEffect("closing has a fixed time limit", "rabbitmq.shutdown.timeout.ms")
	k.NoEffect("the worker reconnects with back-off and without a limit",
		"rabbitmq.automatic.recovery.enabled", "rabbitmq.topology.recovery.enabled", "rabbitmq.network.recovery.interval.ms")
	k.NoEffect("there is no license to check", "confluent.license", "confluent.license.", "confluent.topic", "confluent.topic.")
	e.defineTLS(k)
	k.Validate(func() error {
		e.connectTimeout = cmp.Or(e.connectTimeout, defaultConnectTimeout)
		e.handshakeTimeout = cmp.Or(e.handshakeTimeout, defaultHandshakeTimeout)
		e.heartbeatSeconds = cmp.Or(e.heartbeatSeconds, defaultHeartbeatSeconds)
		if e.frameSize > 0 {
			e.frameSize = max(e.frameSize, minFrameSize)
		}
		return errors.Join(e.parseHosts(hosts, strconv.Itoa(port)), e.checkTLS(), e.limits.CheckLocations(tlsPrefix, e.tlsValues()))
	})
}

func (e *endpoint) defineTLS(k *connect.Keys) {
	e.tlsKeys = map[string]*string{}
	define := func(name, fallback, doc string) *connect.Key {
		e.tlsKeys[name] = new(string)
		return k.String(e.tlsKeys[name], tlsPrefix+name, fallback, doc)
	}
	k.Group("TLS")
	k.String(&e.protocol, "rabbitmq.security.protocol", "PLAINTEXT", "Whether the connection uses TLS.").OneOf("PLAINTEXT", "SSL")
	define("ssl.truststore.location", "", "The trusted certificates, as PEM, PKCS#12 or JKS. The default is those of the system.")
	define("ssl.truststore.password", "", "The password of the trust store.").Type("PASSWORD")
	define("ssl.truststore.type", "", "JKS, PKCS12 or PEM. The format is detected from the content.")
	define("ssl.truststore.certificates", "", "The trusted certificates as PEM text, instead of a file.").Type("PASSWORD")
	define("ssl.keystore.location", "", "The client's key and certificate, as PEM, PKCS#12 or JKS.")
	define("ssl.keystore.password", "", "The password of the key store.").Type("PASSWORD")
	define("ssl.keystore.type", "", "JKS, PKCS12 or PEM. The format is detected from the content.")
	define("ssl.keystore.key", "", "The client's key as PEM text, instead of a file.").Type("PASSWORD")
	define("ssl.keystore.certificate.chain", "", "The certificates of that key as PEM text.").Type("PASSWORD")
	define("ssl.key.password", "", "The password of the key.").Type("PASSWORD")
	define("ssl.protocol", defaultTLSVersion, "The highest version of TLS.")
	define("ssl.enabled.protocols", "", "The allowed versions, of TLSv1.2 and TLSv1.3. The default is both.").Type("LIST")
	define("ssl.cipher.suites", "", "The allowed cipher suites. The default is all that are secure.").Type("LIST")
	define("ssl.endpoint.identification.algorithm", "https", "An empty value turns off the check of the broker's host name.")
	k.NoEffect("it selects a part of Java's TLS", tlsPrefix+"ssl.provider", tlsPrefix+"ssl.keymanager.algorithm",
		tlsPrefix+"ssl.trustmanager.algorithm", tlsPrefix+"ssl.secure.random.implementation")
	k.Refuse(tlsPrefix+"ssl.engine.factory.class", "Java classes cannot be loaded", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory")
	k.Refuse(tlsPrefix+"ssl.truststorefile", "use "+tlsPrefix+"ssl.truststore.location")
	k.NoEffect("use "+tlsPrefix+"ssl.keystore.location", tlsPrefix+"ssl.keystorefile")
	k.Refuse("rabbitmq.ssl", "use rabbitmq.security.protocol=SSL", "false")
}

// parseHosts quotes no host, because a URI in its place may hold a password.
func (e *endpoint) parseHosts(hosts []string, defaultPort string) error {
	for _, text := range hosts {
		host, port, err := net.SplitHostPort(text)
		if err != nil {
			host = strings.Trim(text, "[]")
			port = defaultPort
		}
		if _, err := strconv.ParseUint(port, 10, 16); err != nil || host == "" || strings.ContainsAny(text, "/@ ") {
			return connect.Invalid("rabbitmq.host", "a broker is HOST or HOST:PORT, not a URI")
		}
		e.addresses = append(e.addresses, net.JoinHostPort(host, port))
	}
	if len(e.addresses) == 0 {
		return connect.Invalid("rabbitmq.host", "it names no broker")
	}
	return nil
}

// checkTLS checks the TLS settings that need no store.
func (e *endpoint) checkTLS() error {
	if e.protocol != "SSL" {
		return nil
	}
	if key, err := tlsconfig.CheckProtocols(e.tlsValues()); err != nil {
		return connect.Invalid(tlsPrefix+key, "%v", err)
	}
	return nil
}

func (e *endpoint) tlsValues() props.Map {
	values := props.Map{}
	for name, value := range e.tlsKeys {
		values[name] = *value
	}
	return values
}

// loadTLS reads the stores. It returns nil if the connection does not use TLS.
func (e *endpoint) loadTLS(log *slog.Logger) (*tlsconfig.Config, error) {
	values := e.tlsValues()
	if e.protocol != "SSL" {
		if values["ssl.truststore.location"]+values["ssl.truststore.certificates"]+values["ssl.keystore.location"]+values["ssl.keystore.key"] != "" {
			log.Warn("the connection is not encrypted: the stores have no effect without rabbitmq.security.protocol=SSL")
		} else if values["ssl.enabled.protocols"]+values["ssl.cipher.suites"] != "" || values["ssl.protocol"] != defaultTLSVersion {
			log.Warn("the connection is not encrypted: the TLS versions and cipher suites have no effect without rabbitmq.security.protocol=SSL")
		}
		return nil, nil
	}
	config, err := e.limits.LoadTLS(values)
	if err != nil {
		return nil, connect.Fatal(fmt.Errorf("%sssl.*: %w", tlsPrefix, err))
	}
	return config, nil
}

func checkShortString(text string) error {
	if len(text) > maxShortString {
		return fmt.Errorf("it has %d bytes, and AMQP allows %d", len(text), maxShortString)
	}
	return nil
}

// parseNameMap reads a JSON object that maps queues to topics, or topics to queues.
func parseNameMap(key, text string) (names map[string]string, err error) {
	if text == "" {
		return nil, nil
	}
	if json.Unmarshal([]byte(text), &names) != nil {
		return nil, connect.Invalid(key, `it must be a JSON object of names, such as {"a":"b"}`)
	}
	for from, to := range names {
		if to == "" || len(to) > maxShortString {
			return nil, connect.Invalid(key, "the name for %q must have 1 to %d bytes", from, maxShortString)
		}
	}
	return names, nil
}
