package restproxy

import (
	"errors"
	"log/slog"
	"maps"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/restproxy/apiv2"
	"barnabas/internal/services/restproxy/backend"
)

// DefaultPort is the port of the default listener.
const DefaultPort = 8082

type config struct {
	http      httpd.Config
	backend   backend.Config
	consumers apiv2.Config
	callers   callerConfig
	v2, v3    bool
}

func readConfig(properties map[string]string, log *slog.Logger) (config, error) {
	s := httpd.NewSettings(properties)
	c := config{http: httpd.ReadConfigWith(s, DefaultPort, access.Method), v2: s.Bool("api.v2.enable", true), v3: s.Bool("api.v3.enable", true)}
	// These come before the prefix consumer. is read.
	c.consumers = apiv2.Config{
		Slots:           make(chan struct{}, s.Int("consumer.instances.max", 256, 0, 1<<20)),
		InstanceTimeout: s.Millis("consumer.instance.timeout.ms", 5*time.Minute),
		RequestTimeout:  s.Millis("consumer.request.timeout.ms", time.Second),
		MaxBytes:        s.Int("consumer.request.max.bytes", 8<<20, 1, 1<<30),
	}
	s.Refuse("zookeeper.connect", "ZooKeeper is not supported; set bootstrap.servers")
	s.Refuse("kafka.rest.resource.extension.class", "Java classes cannot be loaded")
	for _, name := range []string{"api.endpoints.allowlist", "api.endpoints.blocklist"} {
		s.Refuse(name, "only whole versions can be turned off, with api.v2.enable and api.v3.enable")
	}
	for _, name := range []string{"rate.limit.enable", "api.v3.produce.rate.limit.enabled"} {
		s.Refuse(name, "rate limits are not implemented", "false")
	}
	c.backend = readClients(s)
	c.backend.Log = log
	if c.http.Authentication.ByService {
		c.callers = readCallers(s, c.backend)
	}
	if url := s.Text("schema.registry.url", ""); url != "" {
		registry, err := registryclient.ReadConfig(func(name string) string {
			if name == "schema.registry.url" {
				return url
			}
			return s.Text(name, "")
		})
		c.backend.Registry = &registry
		s.Fail(err)
	}
	return c, s.Finish(log)
}

// readClients reads the properties with the prefix client. for all clients, and those with the
// prefixes admin., producer. and consumer. for one.
func readClients(s *httpd.Settings) backend.Config {
	common := client.Properties{"bootstrap.servers": strings.Join(s.List("bootstrap.servers", ""), ","), "client.id": s.Text("client.id", "rest-proxy")}
	maps.Copy(common, s.Prefixed("client."))
	if common["bootstrap.servers"] == "" {
		s.Fail(errors.New("bootstrap.servers is required"))
	}
	with := func(prefix string, defaults client.Properties) client.Properties {
		maps.Copy(defaults, common)
		maps.Copy(defaults, s.Prefixed(prefix))
		return defaults
	}
	// A request waits for its records, so they do not linger, and an HTTP client gives up sooner
	// than Kafka's defaults do. With those, a new group would also skip records and return aborted ones.
	c := backend.Config{
		Admin:    with("admin.", client.Properties{"default.api.timeout.ms": "30000"}),
		Producer: with("producer.", client.Properties{"linger.ms": "0", "max.block.ms": "10000"}),
		Consumer: with("consumer.", client.Properties{"default.api.timeout.ms": "30000", "fetch.max.bytes": "2097152",
			"auto.offset.reset": "earliest", "isolation.level": "read_committed"}),
	}
	if c.Producer["acks"] == "0" {
		s.Fail(errors.New("producer.acks=0 is not supported: a response reports only records that Kafka has acknowledged"))
	}
	if c.Producer["transactional.id"] != "" {
		s.Fail(errors.New("producer.transactional.id is not supported: the API has no transactions"))
	}
	return c
}
