package registry

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/store"
)

// DefaultPort is the port of the default listener.
const DefaultPort = 8081

type config struct {
	http  httpd.Config
	store store.Config
	// access applies if http.Authentication.ByService is true.
	access access.Config
	// clusterName is the registry's name in /v1/metadata/id.
	clusterName string
	// writable is false for an instance that refuses changes.
	writable bool
}

func readConfig(properties map[string]string, log *slog.Logger) (config, error) {
	s := httpd.NewSettings(properties)
	c := config{http: httpd.ReadConfigWith(s, DefaultPort, access.Method), clusterName: s.Text("schema.registry.group.id", "schema-registry"),
		writable: s.Bool("leader.eligibility", s.Bool("master.eligibility", true))}
	// The deprecated key gives the default of the current one.
	level := s.Choice("avro.compatibility.level", catalog.Levels()...)
	level = s.Choice("schema.compatibility.level", append([]string{level}, slices.DeleteFunc(catalog.Levels(), func(l string) bool { return l == level })...)...)
	const replicationKey = "kafkastore.topic.replication.factor"
	leastReplicas := int64(1)
	if strings.TrimSpace(properties[replicationKey]) == "-1" { // the brokers' default
		leastReplicas = -1
	}
	replicas := s.Int(replicationKey, 3, leastReplicas, 1<<15-1)
	if strings.TrimSpace(properties[replicationKey]) == "" {
		replicas = adminops.UnsetReplicas
	}
	c.store = store.Config{
		Topic:             s.Text("kafkastore.topic", "_schemas"),
		ReplicationFactor: int16(replicas),
		SkipValidation:    s.Bool("kafkastore.topic.skip.validation", false),
		TopicConfigs:      s.Prefixed("kafkastore.topic.config."),
		// Confluent's default of 500 ms is a limit for each step, and too short for a failover.
		WriteTimeout: max(s.Millis("kafkastore.timeout.ms", time.Second), 20*time.Second),
		Defaults: catalog.Defaults{Level: catalog.Level(level), ModesAreFixed: !s.Bool("mode.mutability", true),
			ValidateFields: s.Bool("schema.validate.fields", false), LenientSchemas: !s.Bool("schema.validate.new.schemas", true)},
		Group:    c.clusterName,
		ReadOnly: !c.writable,
		Log:      log,
	}
	s.Refuse("kafkastore.connection.url", "ZooKeeper is not supported; set kafkastore.bootstrap.servers")
	for _, name := range []string{"resource.extension.class", "schema.registry.resource.extension.class", "init.resource.extension.class",
		"schema.providers", "kafkastore.update.handlers"} {
		s.Refuse(name, "Java classes cannot be loaded")
	}
	s.Refuse("metadata.encoder.secret", "sensitive metadata cannot be encrypted")
	c.store.Properties = clientProperties(s)
	if c.http.Authentication.ByService {
		c.access = access.ReadConfig(s, c.store.Properties)
	}
	return c, s.Finish(log)
}

// clientProperties returns the kafkastore.* keys that describe the connection.
func clientProperties(s *httpd.Settings) client.Properties {
	p := client.Properties{"client.id": s.Text("kafkastore.client.id", "schema-registry")}
	servers := s.List("kafkastore.bootstrap.servers", "")
	if len(servers) == 0 {
		s.Fail(errors.New("kafkastore.bootstrap.servers is required"))
		return p
	}
	p["bootstrap.servers"] = strings.Join(servers, ",")
	p["security.protocol"] = strings.ToUpper(s.Text("kafkastore.security.protocol", "PLAINTEXT"))
	for _, server := range servers {
		if protocol, _, named := strings.Cut(server, "://"); named && !strings.EqualFold(protocol, p["security.protocol"]) {
			s.Fail(fmt.Errorf("kafkastore.bootstrap.servers: %s does not match kafkastore.security.protocol=%s", server, p["security.protocol"]))
		}
	}
	if rack := s.Text("kafkastore.client.rack", ""); rack != "" {
		p["client.rack"] = rack
	}
	for _, prefix := range []string{"ssl.", "sasl."} {
		for name, value := range maps.All(s.Prefixed("kafkastore." + prefix)) {
			p[prefix+name] = value
		}
	}
	return p
}
