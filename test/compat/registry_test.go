package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// services is a node with a schema registry and a REST proxy.
type services struct {
	bootstrap       string
	registry, proxy *kit.Service
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startServices gives both services the further properties.
func startServices(t *testing.T, properties ...string) (s services) {
	t.Helper()
	binary, err := kit.BuildBarnabas(t.TempDir())
	noError(t, err)
	var apache *kit.Apache
	if *server == "apache" {
		apache, err = kit.InstallApache()
		noError(t, err)
	}
	s.bootstrap = startServer(t, apache, "group.initial.rebalance.delay.ms=0").Address()
	s.registry, err = binary.StartService(t, t.TempDir(), "schema-registry",
		append([]string{"kafkastore.bootstrap.servers=" + s.bootstrap, "kafkastore.timeout.ms=120000"}, properties...)...)
	noError(t, err)
	s.proxy, err = binary.StartService(t, t.TempDir(), "rest-proxy",
		append([]string{"bootstrap.servers=" + s.bootstrap, "schema.registry.url=" + s.registry.URL}, properties...)...)
	noError(t, err)
	return s
}

// succeed makes a request and returns the body of its 2xx response.
func succeed(t *testing.T, s *kit.Service, request, mediaType, body string) string {
	t.Helper()
	status, response, err := s.Call(request, mediaType, body)
	if err != nil || status/100 != 2 {
		t.Fatalf("%s: %d %.500s %v", request, status, response, err)
	}
	return response
}

// order is the value of every record. Version 1 of its schema refers to a schema of the customer,
// version 2 adds the note, and version 3 makes the id a number, which is incompatible.
type order struct {
	ID       string `json:"id"`
	Customer struct {
		Name string `json:"name"`
	} `json:"customer"`
	Note string `json:"note,omitempty"`
}

// orders returns the records of each topic. A client writes the first two, with versions 1 and 2,
// and the proxy the third.
func orders() []order {
	all := []order{{ID: "1"}, {ID: "2", Note: "new"}, {ID: "3", Note: "proxy"}}
	for i := range all {
		all[i].Customer.Name = "Zoë"
	}
	return all
}

type topicOrder struct {
	Topic string
	Value order
}

// serializers uses partition 0 of topics that are named WRITER-FORMAT.
type serializers interface {
	// write also fails unless the registry refuses version 3.
	write(t *testing.T, s services, topics []string)
	read(t *testing.T, s services, topics []string) []topicOrder
}

// script is started as PROGRAM write|read BOOTSTRAP REGISTRY TOPIC..., and prints a topicOrder for
// each record that it reads.
type script [2]string

func (p script) run(t *testing.T, command string, s services, topics []string) string {
	t.Helper()
	ctx := testwait.Context(t)
	out, err := kit.Run(exec.CommandContext(ctx, p[0], append([]string{p[1], command, s.bootstrap, s.registry.URL}, topics...)...))
	if err != nil || out.Exit != 0 {
		t.Fatalf("exit code %d, %v\n%s", out.Exit, err, out.Stderr)
	}
	return out.Stdout
}

func (p script) write(t *testing.T, s services, topics []string) { p.run(t, "write", s, topics) }

func (p script) read(t *testing.T, s services, topics []string) (all []topicOrder) {
	for line := range strings.Lines(p.run(t, "read", s, topics)) {
		var record topicOrder
		noError(t, json.Unmarshal([]byte(line), &record))
		all = append(all, record)
	}
	return all
}

func formatOf(topic string) string { return topic[strings.Index(topic, "-")+1:] }

func writeThroughProxy(t *testing.T, s services, topic string) {
	var latest struct{ ID, Version int }
	noError(t, json.Unmarshal([]byte(succeed(t, s.registry, "GET /subjects/"+topic+"-value/versions/latest", "", "")), &latest))
	value, err := json.Marshal(orders()[2])
	noError(t, err)
	response := succeed(t, s.proxy, "POST /topics/"+topic+"/partitions/0", "application/vnd.kafka."+formatOf(topic)+".v2+json",
		fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s}]}`, latest.ID, value))
	if latest.Version != 2 || !strings.Contains(response, `"offset":2,`) {
		t.Fatalf("%s has %d versions, and the proxy reports %s", topic, latest.Version, response)
	}
}

func readThroughProxy(t *testing.T, s services, topics []string) (all []topicOrder) {
	const instance = "/consumers/proxy/instances/reader"
	succeed(t, s.proxy, "POST /consumers/proxy", "", `{"name":"reader","format":"avro","auto.offset.reset":"earliest"}`)
	succeed(t, s.proxy, "POST "+instance+"/subscription", "", `{"topics":["`+strings.Join(topics, `","`)+`"]}`)
	for ctx := testwait.Context(t); len(all) < len(orders())*len(topics) && ctx.Err() == nil; {
		var more []topicOrder
		noError(t, json.Unmarshal([]byte(succeed(t, s.proxy, "GET "+instance+"/records", "", "")), &more))
		all = append(all, more...)
	}
	return all
}

// TestSerializersReadEachOther has each client and the proxy read what all of them wrote.
func TestSerializersReadEachOther(t *testing.T) {
	python, err := kit.InstallPythonSerializers()
	noError(t, err)
	nodeModules, err := kit.InstallNodeSerializers()
	noError(t, err)
	t.Setenv("NODE_PATH", nodeModules)
	s := startServices(t)
	clients := map[string]serializers{"python": script{python, "python/serializers.py"}, "node": script{"node", "node/serializers.js"}, "franz": franzSerde{}}
	readers := map[string]func(*testing.T, services, []string) []topicOrder{"proxy": readThroughProxy}
	var topics []string
	for _, name := range slices.Sorted(maps.Keys(clients)) {
		readers[name] = clients[name].read
		t.Run(name+" writes", func(t *testing.T) {
			own := []string{name + "-avro", name + "-jsonschema", name + "-protobuf"}
			for _, topic := range own {
				noError(t, createTopic(s.bootstrap, topic))
			}
			clients[name].write(t, s, own)
			for _, topic := range own {
				writeThroughProxy(t, s, topic)
			}
			topics = append(topics, own...)
		})
	}
	for name, read := range readers {
		t.Run(name+" reads", func(t *testing.T) {
			t.Parallel()
			got := map[string][]order{}
			for _, record := range read(t, s, topics) {
				got[record.Topic] = append(got[record.Topic], record.Value)
			}
			for _, topic := range topics {
				if !slices.Equal(got[topic], orders()) {
					t.Errorf("%s has %+v", topic, got[topic])
				}
			}
		})
	}
}
