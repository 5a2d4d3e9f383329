package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// exchange is a request of Confluent's Java client with the response that let it go on.
type exchange struct {
	place              string // the file, line and scenario
	method, path, body string
	status             int
	response           string
	setup              bool   // an operator has sent it
	authorization      string // the header, or empty
}

// readExchanges reads a file of testdata/java. These files hold the HTTP requests that KafkaAvroSerializer,
// KafkaProtobufSerializer, KafkaJsonSchemaSerializer and their deserializers sent to Barnabas's registry, with the
// responses. The schemas were written for these tests, and docs/reference/tested-clients.md has the version and the
// results. Each file starts with an empty registry, and has these lines:
//
//	# name              A scenario.
//	## settings         A new serializer writes one record with these settings, and a new deserializer reads it.
//	                    "url" is a suffix of schema.registry.url.
//	## setup            Requests that prepare the scenario, as an operator would send them.
//	METHOD PATH [BODY]  A request. A read is left out if the scenario already has it with the same response.
//	=> STATUS JSON      The status, and the members that the response must have. Messages and timestamps are left out.
//
// Schema texts are compared exactly, because the client parses them and builds its next requests from them. A recorded
// text is one with which the client is known to work. If a change alters one, try the new text with the Java client
// before you edit the recording.
func readExchanges(t *testing.T, format string) (all []exchange) {
	t.Helper()
	file := "testdata/java/" + format + ".txt"
	text, err := os.ReadFile(file)
	noError(t, err)
	scenario := ""
	setup := false
	for n, line := range strings.Split(string(text), "\n") {
		switch mark, rest, _ := strings.Cut(line, " "); mark {
		case "":
		case "##":
			setup = rest == "setup"
		case "#":
			scenario = rest
		case "=>":
			last := &all[len(all)-1]
			status, response, _ := strings.Cut(rest, " ")
			last.response = response
			last.status, err = strconv.Atoi(status)
			noError(t, err)
		default:
			path, body, _ := strings.Cut(rest, " ")
			all = append(all, exchange{place: fmt.Sprintf("%s:%d (%s)", file, n+1, scenario), method: mark, path: path, body: body, setup: setup})
		}
	}
	if len(all) == 0 {
		t.Fatalf("%s has no requests", file)
	}
	return all
}

// send makes the request with the Java client's headers.
func (e exchange) send(t *testing.T, registry *kit.Service) (status int, response string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), e.method, registry.URL+e.path, strings.NewReader(e.body))
	noError(t, err)
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	request.Header.Set("Accept", "text/html, image/gif, image/jpeg, */*; q=0.2")
	request.Header.Set("Confluent-Accept-Unknown-Properties", "true")
	if e.authorization != "" {
		request.Header.Set("Authorization", e.authorization)
	}
	result, err := (&http.Client{Timeout: testwait.Limit}).Do(request)
	noError(t, err)
	body, err := io.ReadAll(result.Body)
	noError(t, err)
	noError(t, result.Body.Close())
	return result.StatusCode, string(body)
}

// hasFields reports whether a JSON object has the members of want, or another value equals want.
func hasFields(got, want string) bool {
	var g, w any
	if json.Unmarshal([]byte(got), &g) != nil || json.Unmarshal([]byte(want), &w) != nil {
		return false
	}
	gotFields, _ := g.(map[string]any)
	wantFields, isObject := w.(map[string]any)
	if !isObject {
		return reflect.DeepEqual(g, w)
	}
	for name, value := range wantFields {
		if !reflect.DeepEqual(gotFields[name], value) {
			return false
		}
	}
	return true
}

// registries starts schema registries on one node.
type registries struct {
	binary    *kit.Barnabas
	bootstrap string
}

func startRegistries(t *testing.T) registries {
	t.Helper()
	binary, err := kit.BuildBarnabas(t.TempDir())
	noError(t, err)
	t.Setenv(kit.BinaryVariable, binary.Binary)
	var apache *kit.Apache
	if *server == "apache" {
		apache, err = kit.InstallApache()
		noError(t, err)
	}
	return registries{binary: binary, bootstrap: startServer(t, apache).Address()}
}

// start runs a registry that keeps its state in a topic of its own.
func (r registries) start(t *testing.T, topic string) *kit.Service {
	t.Helper()
	registry, err := r.binary.StartService(t, t.TempDir(), "schema-registry",
		"kafkastore.bootstrap.servers="+r.bootstrap, "kafkastore.topic="+topic, "kafkastore.timeout.ms=120000")
	noError(t, err)
	return registry
}

// TestSerializersOfJavaGetWhatTheyNeed replays the requests of Confluent's Java serializers. It
// stops at the first difference, because later requests are built from earlier responses.
func TestSerializersOfJavaGetWhatTheyNeed(t *testing.T) {
	cluster := startRegistries(t)
	for _, format := range []string{"avro", "protobuf", "json"} {
		t.Run(format, func(t *testing.T) {
			registry := cluster.start(t, format)
			for _, e := range readExchanges(t, format) {
				if status, response := e.send(t, registry); status != e.status || !hasFields(response, e.response) {
					t.Fatalf("%s: %s %s %s\ngot  %d %s\nwant %d %s", e.place, e.method, e.path, e.body, status, response, e.status, e.response)
				}
			}
		})
	}
}
