package release

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// TestServicesAreKept describes the routes and metrics of the HTTP services, and the results of
// the short commands.
func TestServicesAreKept(t *testing.T) {
	t.Parallel()
	node, services := startServices(t, binary(t))
	for name, s := range services {
		expectFacts(t, name+"-routes", func(t *testing.T) []string { return serviceRoutes(t, s) })
	}
	expectFacts(t, "service-metrics", func(t *testing.T) (facts []string) {
		for name, s := range services {
			for _, fact := range metricFacts(request(t, s, "GET /metrics", "")) {
				facts = append(facts, name+" "+fact)
			}
		}
		return facts
	})
	expectFacts(t, "console-clusters", func(t *testing.T) []string { return consoleClusters(t, node, services) })
	expectFacts(t, "connector-gauges", connectorGauges)
	expectFacts(t, "short-commands", func(t *testing.T) []string { return shortCommandResults(t, node, services["schema-registry"]) })
	store := backupStore{dir: t.TempDir()}
	backup := startBackup(t, binary(t), node, "store="+store.url())
	expectFacts(t, "backup-routes", func(t *testing.T) []string { return serviceRoutes(t, backup) })
	expectFacts(t, "backup-metrics", func(t *testing.T) []string { return metricFacts(request(t, backup, "GET /metrics", "")) })
	standby := follow(t, binary(t), startNewNode(t, binary(t)), store)
	expectFacts(t, "standby-routes", func(t *testing.T) []string { return serviceRoutes(t, standby) })
	expectFacts(t, "standby-metrics", func(t *testing.T) []string { return metricFacts(request(t, standby, "GET /metrics", "")) })
}

// consoleClusters starts a console with a named cluster, which refuses a key that it does not know.
func consoleClusters(t *testing.T, node *kit.Node, services map[string]*kit.Service) (facts []string) {
	properties := []string{
		"clusters=a", "cluster.a.bootstrap.servers=" + node.Address(), "cluster.a.client.security.protocol=PLAINTEXT", "cluster.a.authentication.method=NONE",
		"cluster.a.read.only=true", "cluster.a.schema.registry.url=" + services["schema-registry"].URL, "cluster.a.connect.url=" + services["connect"].URL,
	}
	console, err := binary(t).StartService(t, t.TempDir(), "console", properties...)
	check(t, err)
	for _, property := range properties {
		key, _, _ := strings.Cut(property, "=")
		facts = append(facts, key+": accepted")
	}
	const route = "GET /clusters/a/api/topics"
	request(t, console, route, "")
	return append(facts, route+": 200")
}

var gaugeCall = regexp.MustCompile(`\.Gauge\("(\w+)"`)

// connectorGauges lists the names in kafka_connect_task_gauge by family of connectors. They come from
// the source, because a connector sets them only while it has its server.
func connectorGauges(t *testing.T) (facts []string) {
	connectors := os.DirFS(filepath.Join(tree(t), "internal", "connect", "connectors"))
	check(t, fs.WalkDir(connectors, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(connectors, path)
		family, _, _ := strings.Cut(path, "/")
		for _, m := range gaugeCall.FindAllSubmatch(text, -1) {
			facts = append(facts, family+" "+string(m[1]))
		}
		return err
	}))
	return facts
}

// startServices starts each service on one node. The worker runs a task, so that it has the
// metrics of tasks.
func startServices(t *testing.T, b *kit.Barnabas) (*kit.Node, map[string]*kit.Service) {
	dir := t.TempDir()
	node, err := kit.NewNode(b, dir, "offsets.topic.num.partitions=1")
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	bootstrap := "bootstrap.servers=" + node.Address()
	worker, err := kit.StartWorker(t, b, dir, kit.WorkerOptions{Bootstrap: node.Address()})
	check(t, err)
	services := map[string]*kit.Service{"connect": {URL: worker.URL}}
	for command, property := range map[string]string{"schema-registry": "kafkastore." + bootstrap, "rest-proxy": bootstrap, "console": bootstrap} {
		services[command], err = b.StartService(t, dir, command, property)
		check(t, err)
	}
	file := filepath.Join(dir, "lines")
	check(t, os.WriteFile(file, []byte("line\n"), 0o644))
	check(t, worker.Put("file", map[string]string{"connector.class": "FileStreamSource", "file": file, "topic": "lines"}))
	check(t, worker.WaitState("file", "RUNNING", 1))
	return node, services
}

// request calls a route such as "GET /subjects" and returns the body. The status must be 200.
func request(t *testing.T, s *kit.Service, route, body string) string {
	t.Helper()
	status, response, err := s.Call(route, "", body)
	check(t, err)
	if status != http.StatusOK {
		t.Fatalf("%s: %d %s", route, status, response)
	}
	return response
}

var labelName = regexp.MustCompile(`[{,](\w+)="`)

// metricFacts lists the types and label names of the metrics on a page, without those of the
// Go runtime and the process.
func metricFacts(page string) (facts []string) {
	for line := range strings.Lines(page) {
		metric, declared := strings.CutPrefix(strings.TrimSpace(line), "# TYPE ")
		if strings.HasPrefix(metric, "go_") || strings.HasPrefix(metric, "process_") || strings.HasPrefix(metric, "#") {
			continue
		}
		if declared {
			facts = append(facts, metric)
		}
		name, _, _ := strings.Cut(metric, "{")
		for _, label := range labelName.FindAllStringSubmatch(metric, -1) {
			facts = append(facts, name+" label "+label[1])
		}
	}
	return facts
}

// apiDocument is the part of an OpenAPI document that clients depend on.
type apiDocument struct {
	Paths map[string]map[string]struct {
		Parameters []struct {
			Name, In string
			Schema   apiSchema
		}
		RequestBody apiBody
		Responses   map[string]apiBody
	}
	Components struct{ Schemas map[string]*apiSchema }
}

type apiBody struct {
	Content map[string]struct{ Schema *apiSchema }
}

type apiSchema struct {
	Ref                         string `json:"$ref"`
	Type                        string
	Required                    []string
	AllOf                       []*apiSchema
	Properties                  map[string]*apiSchema
	Items, AdditionalProperties *apiSchema
}

// serviceRoutes lists routes, parameters, statuses, media types and JSON fields. They come from
// the OpenAPI document, which a service derives from the table that it routes requests by.
func serviceRoutes(t *testing.T, s *kit.Service) (facts []string) {
	for _, page := range []string{"GET /livez", "GET /readyz", "GET /metrics", "GET /openapi.json"} {
		request(t, s, page, "")
		facts = append(facts, page+": 200")
	}
	var d apiDocument
	check(t, json.Unmarshal([]byte(request(t, s, "GET /openapi.json", "")), &d))
	for path, operations := range d.Paths {
		for method, operation := range operations {
			route := strings.ToUpper(method) + " " + path + ": "
			for _, p := range operation.Parameters {
				facts = append(facts, fmt.Sprintf("%s%s %s %s", route, p.In, p.Name, p.Schema.Type))
			}
			facts = append(facts, d.body(route+"request", operation.RequestBody)...)
			for status, body := range operation.Responses {
				if status == "default" {
					facts = append(facts, d.body("any route: error", body)...)
					continue
				}
				facts = append(facts, route+status)
				facts = append(facts, d.body(route+status, body)...)
			}
		}
	}
	return facts
}

func (d *apiDocument) body(prefix string, body apiBody) (facts []string) {
	for mediaType, content := range body.Content {
		facts = append(facts, prefix+" "+mediaType)
		facts = append(facts, d.fields(prefix+" $", content.Schema, nil)...)
	}
	return facts
}

// fields lists the type of each value in a schema. A field of a request may become optional,
// but not required. within names the enclosing schemas, and ends the recursion.
func (d *apiDocument) fields(path string, s *apiSchema, within []string) (facts []string) {
	switch {
	case s == nil || slices.Contains(within, s.Ref):
		return nil
	case s.Ref != "":
		return d.fields(path, d.Components.Schemas[filepath.Base(s.Ref)], append(slices.Clone(within), s.Ref))
	case len(s.AllOf) > 0:
		return d.fields(path, s.AllOf[0], within)
	}
	facts = append(facts, strings.TrimSpace(path+" "+s.Type))
	for name, field := range s.Properties {
		facts = append(facts, d.fields(path+"."+name, field, within)...)
		if strings.Contains(path, ": request ") && !slices.Contains(s.Required, name) {
			facts = append(facts, path+"."+name+" is optional")
		}
	}
	return slices.Concat(facts, d.fields(path+"[]", s.Items, within), d.fields(path+".*", s.AdditionalProperties, within))
}
