package compat

import (
	"os/exec"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
	"barnabas/serde"
	"barnabas/serde/registry"
	"barnabas/test/kit"
)

// TestSerializersNeedOnlyTheRightsOfTheirTopics uses each naming strategy with a producer that has only
// Write on its topic, and a consumer that has only Read.
func TestSerializersNeedOnlyTheRightsOfTheirTopics(t *testing.T) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	must(t, err)
	var brokers kit.Server = barnabas
	if *server == "apache" {
		brokers, err = kit.InstallApache()
		must(t, err)
	}
	n := startSecureNode(t, brokers, func(n *secureNode) { must(t, n.AddProperties("super.users=User:node;User:service")) })
	for _, user := range []string{"service", "producer", "consumer"} {
		altered, err := n.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: scramPassword}})
		must(t, err, altered.Error())
	}
	start := func(t *testing.T, name string, topics ...string) *kit.Service {
		n.allowTopics(t, "producer", kadm.OpWrite, topics)
		n.allowTopics(t, "consumer", kadm.OpRead, topics)
		service, err := barnabas.StartService(t, t.TempDir(), "schema-registry", "authentication.method=KAFKA",
			"kafkastore.bootstrap.servers="+n.sasl, "kafkastore.topic=_"+name, "kafkastore.security.protocol=SASL_SSL",
			"kafkastore.ssl.truststore.location="+n.stores.File("trust.jks"), "kafkastore.ssl.truststore.password="+kit.StorePassword,
			"kafkastore.sasl.mechanism=SCRAM-SHA-512", "kafkastore.sasl.jaas.config="+kit.SCRAMModule+` required username=service password="`+scramPassword+`";`)
		must(t, err)
		return service
	}
	for _, format := range []string{"avro", "protobuf", "json"} {
		t.Run("java-"+format, func(t *testing.T) {
			exchanges := readExchanges(t, format)
			replayWithRights(t, start(t, format, topicsOf(exchanges)...), exchanges)
		})
	}
	t.Run("python", func(t *testing.T) {
		python, err := kit.InstallPythonSerializers()
		must(t, err)
		url := start(t, "python", "python-avro", "python-json", "python-protobuf").URL
		out, err := kit.Run(exec.CommandContext(testwait.Context(t), python, "python/serializer_rights.py", url, scramPassword))
		if err != nil || out.Exit != 0 {
			t.Fatalf("exit code %d, %v\n%s", out.Exit, err, out.Stderr)
		}
	})
	t.Run("go", func(t *testing.T) { serializeWithRights(t, start(t, "go", "go-orders").URL, "go-orders") })
}

func (n *secureNode) allowTopics(t *testing.T, user string, operation kadm.ACLOperation, topics []string) {
	created, err := n.admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+user).AllowHosts("*").Topics(topics...).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(operation))
	must(t, err)
	for _, c := range created {
		must(t, c.Err)
	}
}

// topicsOf returns the topics whose keys or values a recording has.
func topicsOf(exchanges []exchange) (topics []string) {
	subject := regexp.MustCompile(`(?:subjects/|subject=)([\w.-]+)-(?:key|value)\b`)
	seen := map[string]bool{}
	for _, e := range exchanges {
		if m := subject.FindStringSubmatch(e.path); m != nil && !seen[m[1]] {
			seen[m[1]] = true
			topics = append(topics, m[1])
		}
	}
	return topics
}

// replayWithRights sends a registration as the producer. A recording does not say who has sent a read, so both send it.
func replayWithRights(t *testing.T, service *kit.Service, exchanges []exchange) {
	for _, e := range exchanges {
		users := []string{"producer", "consumer"}
		if path, _, _ := strings.Cut(e.path, "?"); e.method == "POST" && strings.HasSuffix(path, "/versions") {
			users = users[:1]
		}
		if e.setup {
			users = []string{"service"}
		}
		for _, user := range users {
			e.authorization = basic(user, scramPassword)
			if status, response := e.send(t, service); status != e.status || !hasFields(response, e.response) {
				t.Fatalf("%s: %s: %s %s %s\ngot  %d %s\nwant %d %s", e.place, user, e.method, e.path, e.body, status, response, e.status, e.response)
			}
		}
	}
}

func serializeWithRights(t *testing.T, url, topic string) {
	site := &serde.Site{Context: testwait.Context(t), Topic: topic}
	sent := map[string]any{"id": "1"}
	for _, strategy := range []string{"TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"} {
		open := func(user string) serde.Serde[map[string]any] {
			c, err := registry.NewClient(map[string]string{"schema.registry.url": url, "basic.auth.user.info": user + ":" + scramPassword,
				"value.subject.name.strategy": "io.confluent.kafka.serializers.subject." + strategy})
			must(t, err)
			t.Cleanup(c.Close)
			s, err := registry.Avro[map[string]any](site.Context, c, `{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"string"}]}`)
			must(t, err)
			return s
		}
		data, err := open("producer").Append(site, nil, sent)
		must(t, err)
		if received, err := open("consumer").Decode(site, data); err != nil || !reflect.DeepEqual(received, sent) {
			t.Errorf("%s: %v, %v", strategy, received, err)
		}
	}
}
