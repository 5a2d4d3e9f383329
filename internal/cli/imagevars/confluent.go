package imagevars

import (
	"cmp"
	"maps"
	"strings"
)

// Registry returns the variables of confluentinc/cp-schema-registry.
func Registry() *Service {
	return &Service{Command: "schema-registry", Prefix: "SCHEMA_REGISTRY_", jvmVariable: "SCHEMA_REGISTRY_OPTS", read: readRegistry,
		clusterKeys: []string{"kafkastore.bootstrap.servers"},
		marks:       []string{"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", "SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL"},
		hints:       []string{"SCHEMA_REGISTRY_LISTENERS", "SCHEMA_REGISTRY_HOST_NAME", "SCHEMA_REGISTRY_KAFKA_BROKERS"}}
}

// Proxy returns the variables of confluentinc/cp-kafka-rest.
func Proxy() *Service {
	return &Service{Command: "rest-proxy", Prefix: "KAFKA_REST_", jvmVariable: "KAFKAREST_OPTS", read: readProxy,
		clusterKeys: []string{"bootstrap.servers", "client.bootstrap.servers"},
		marks:       []string{"KAFKA_REST_BOOTSTRAP_SERVERS", "KAFKA_REST_ZOOKEEPER_CONNECT"},
		hints:       []string{"KAFKA_REST_LISTENERS", "KAFKA_REST_HOST_NAME"}}
}

func readRegistry(r *reader) {
	r.Image = "confluentinc/cp-schema-registry"
	r.readPrefixed()
	maps.Copy(r.Properties, r.overrides)
	r.requireBrokers("kafkastore.bootstrap.servers", "kafkastore.connection.url")
	r.readHTTP("8081")
	jvm := r.readJVM()
	jvm.applyToUsers(r, r.usesBasicAuthentication())
	jvm.applyToClient(r, "kafkastore.")
	r.readWait(r.text("kafkastore.bootstrap.servers"), "kafkastore.")
}

func readProxy(r *reader) {
	r.Image = "confluentinc/cp-kafka-rest"
	r.readPrefixed()
	maps.Copy(r.Properties, r.overrides)
	r.requireBrokers("bootstrap.servers", "zookeeper.connect")
	r.readHTTP("8082")
	if protocol := r.text("security.protocol"); protocol != "" && !strings.EqualFold(protocol, "PLAINTEXT") && r.text("client.security.protocol") == "" {
		r.failf("KAFKA_REST_SECURITY_PROTOCOL does not protect the connection to Kafka: set KAFKA_REST_CLIENT_SECURITY_PROTOCOL and the other KAFKA_REST_CLIENT_* variables")
	}
	// Confluent's proxy hands the keys of its Kafka clients to its serializers too.
	for _, key := range r.keysBelow("client.") {
		if strings.HasPrefix(key, "schema.registry.") || strings.HasPrefix(key, "basic.auth.") || strings.HasPrefix(key, "bearer.auth.") {
			r.setDefault(key, r.take("client."+key))
		}
	}
	r.setDefault("schema.registry.url", "http://localhost:8081")
	jvm := r.readJVM()
	jvm.applyToUsers(r, r.usesBasicAuthentication())
	jvm.applyToRegistryClient(r, "")
	if strings.EqualFold(r.text("authentication.method"), "KAFKA") {
		return // the proxy has no user of its own, with which it could wait for the cluster
	}
	jvm.applyToClient(r, "client.")
	for _, prefix := range []string{"producer.", "consumer.", "admin."} {
		jvm.applyToClient(r, prefix, "client.")
	}
	r.readWait(r.text("bootstrap.servers"), "client.", "admin.")
}

// requireBrokers checks that the brokers are named. ZooKeeper's address only served to find them.
func (r *reader) requireBrokers(key, zooKeeperKey string) {
	switch zooKeeper := r.take(zooKeeperKey); {
	case zooKeeper == "":
		r.require(key)
	case r.text(key) == "":
		r.failf("%s is not supported: there is no ZooKeeper; set %s", r.variable(zooKeeperKey), r.variable(key))
	default:
		r.warnf("%s has no effect: there is no ZooKeeper", r.variable(zooKeeperKey))
	}
}

func (r *reader) usesBasicAuthentication() bool {
	return strings.EqualFold(r.text("authentication.method"), "BASIC")
}

// readHTTP applies the defaults of Confluent's HTTP server, and refuses those of its protections that
// the services would only warn about.
func (r *reader) readHTTP(defaultPort string) {
	r.setDefault("listeners", "http://0.0.0.0:"+cmp.Or(r.take("port"), defaultPort))
	r.setDefault("host.name", r.env.Text("HOST")) // of Mesos
	if r.usesBasicAuthentication() {
		r.setDefault("authentication.roles", "*")
	}
	for _, key := range r.keysBelow("listener.name.") {
		r.failf("%s is not supported: all listeners share the %sSSL_* variables", r.variable("listener.name."+key), r.service.Prefix)
	}
	for _, key := range []string{"dos.filter.enabled", "network.traffic.rate.limit.enable", "sni.check.enabled", "ssl.spire.enabled"} {
		if value := r.take(key); value != "" && !strings.EqualFold(value, "false") {
			r.failf("%s is not supported: this protection is not implemented", r.variable(key))
		}
	}
}
