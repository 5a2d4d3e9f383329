package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"barnabas/test/kit"
)

// registryCall is a request to the schema registry and what it must return.
type registryCall struct {
	route  string
	body   any
	status int
	id     int // of a registered schema
}

func avroOrder(fields string) map[string]any {
	return map[string]any{"schema": `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}` + fields + `]}`}
}

var (
	secondOrder = avroOrder(`,{"name":"note","type":"string","default":""}`)

	releasedRegistrations = []registryCall{
		{route: "POST /subjects/orders-value/versions", body: avroOrder(""), status: 200, id: 1},
		{route: "POST /subjects/orders-value/versions", body: secondOrder, status: 200, id: 2},
		{route: "POST /subjects/invoices-value/versions", status: 200, id: 3, body: map[string]any{
			"schema":     `{"type":"record","name":"Invoice","fields":[{"name":"order","type":"Order"}]}`,
			"references": []any{map[string]any{"name": "Order", "subject": "orders-value", "version": 1}},
			"metadata":   map[string]any{"properties": map[string]string{"owner": "billing"}},
		}},
		{route: "POST /subjects/clicks-value/versions", status: 200, id: 4,
			body: map[string]any{"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message Click { string page = 1; }`}},
		{route: "POST /subjects/pages-value/versions", status: 200, id: 5,
			body: map[string]any{"schemaType": "JSON", "schema": `{"type":"object","properties":{"title":{"type":"string"}}}`}},
		{route: "POST /subjects/:.staging:orders-value/versions", body: secondOrder, status: 200, id: 1},
		{route: "POST /subjects/hidden/versions", body: map[string]any{"schema": `"int"`}, status: 200, id: 6},
		{route: "DELETE /subjects/hidden", status: 200},
		{route: "POST /subjects/gone/versions", body: map[string]any{"schema": `"long"`}, status: 200, id: 7},
		{route: "DELETE /subjects/gone", status: 200},
		{route: "DELETE /subjects/gone?permanent=true", status: 200},
		{route: "PUT /config", body: map[string]any{"compatibility": "FORWARD"}, status: 200},
		{route: "PUT /config/orders-value", body: map[string]any{"compatibility": "FULL_TRANSITIVE"}, status: 200},
		{route: "PUT /mode/clicks-value", body: map[string]any{"mode": "READONLY"}, status: 200},
	}

	// laterRegistrations depend on the ids, references, levels and modes of the release.
	laterRegistrations = []registryCall{
		{route: "POST /subjects/orders-value/versions", body: secondOrder, status: 200, id: 2},
		{route: "POST /subjects/orders-value/versions", body: avroOrder(`,{"name":"total","type":"long"}`), status: 409},
		{route: "POST /subjects/orders-value/versions", body: avroOrder(`,{"name":"total","type":"long","default":0}`), status: 200, id: 8},
		{route: "DELETE /subjects/orders-value/versions/1", status: 422},
		{route: "DELETE /subjects/clicks-value", status: 422},
	}
)

// TestRegistryContinuesFromReleasedTopic starts a registry on the topic _schemas of the release.
func TestRegistryContinuesFromReleasedTopic(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, platformReleases, func(t *testing.T, r release) {
		archive := r.file("registry.tar.gz")
		if recording() {
			node := startNewNode(t, b)
			registry := startRegistry(t, b, node)
			callRegistry(t, registry, releasedRegistrations)
			check(t, registry.Kill())
			check(t, node.Stop())
			pack(t, archive, node.Dir, "data")
		}
		registry := startRegistry(t, b, openDirectory(t, b, archive))
		var facts []string
		for _, path := range []string{
			"/subjects?subjectPrefix=:*:", "/subjects?deleted=true", "/schemas?deleted=true&subjectPrefix=:*:", "/schemas/ids/3", "/contexts",
			"/subjects/orders-value/versions/1/referencedby", "/config", "/config/orders-value", "/mode/clicks-value",
		} {
			facts = append(facts, jsonFacts(t, "GET "+path+" $", request(t, registry, "GET "+path, ""))...)
		}
		expectKept(t, r.file("registry.txt"), facts)
		callRegistry(t, registry, laterRegistrations)
	})
}

func startRegistry(t *testing.T, b *kit.Barnabas, node *kit.Node) *kit.Service {
	registry, err := b.StartService(t, t.TempDir(), "schema-registry", "kafkastore.bootstrap.servers="+node.Address())
	check(t, err)
	return registry
}

func callRegistry(t *testing.T, registry *kit.Service, calls []registryCall) {
	for _, c := range calls {
		body, err := json.Marshal(c.body)
		check(t, err)
		if c.body == nil {
			body = nil
		}
		status, response, err := registry.Call(c.route, "", string(body))
		check(t, err)
		var registered struct{ ID int }
		if c.id != 0 {
			check(t, json.Unmarshal([]byte(response), &registered))
		}
		if status != c.status || registered.ID != c.id {
			t.Fatalf("%s: %d %s; want status %d and id %d", c.route, status, response, c.status, c.id)
		}
	}
}

// jsonFacts lists the values of a JSON text by path, and the length of each array. A later
// release may thus add fields, but no elements.
func jsonFacts(t *testing.T, path, text string) (facts []string) {
	var object map[string]json.RawMessage
	var array []json.RawMessage
	switch text[0] {
	case '{':
		check(t, json.Unmarshal([]byte(text), &object))
	case '[':
		check(t, json.Unmarshal([]byte(text), &array))
		facts = append(facts, fmt.Sprintf("%s has %d elements", path, len(array)))
	default:
		return []string{path + " = " + text}
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		facts = append(facts, jsonFacts(t, path+"."+name, string(object[name]))...)
	}
	for i, element := range array {
		facts = append(facts, jsonFacts(t, fmt.Sprintf("%s[%d]", path, i), string(element))...)
	}
	return facts
}
