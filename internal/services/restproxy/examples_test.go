package restproxy_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// schema is a schema of the OpenAPI document. One without a type is the user's payload.
type schema struct {
	Ref        string `json:"$ref"`
	AllOf      []*schema
	Type       string
	Properties map[string]*schema
	Items      *schema
}

// resolved returns s with the components in place of references to them.
func (s *schema) resolved(components map[string]*schema) *schema {
	switch {
	case s == nil:
		return nil
	case s.Ref != "":
		return components[path.Base(s.Ref)].resolved(components)
	case len(s.AllOf) > 0:
		return s.AllOf[0].resolved(components)
	}
	result := &schema{Type: s.Type, Items: s.Items.resolved(components), Properties: map[string]*schema{}}
	for name, member := range s.Properties {
		result.Properties[name] = member.resolved(components)
	}
	return result
}

// uncovered lists the members, at any depth, that none of the values has.
func (s *schema) uncovered(at string, values []any) (missing []string) {
	if s.Items != nil {
		var items []any
		for _, value := range values {
			items = append(items, value.([]any)...)
		}
		return s.Items.uncovered(at+"[]", items)
	}
	for name, member := range s.Properties {
		var given []any
		for _, value := range values {
			if v, has := value.(object)[name]; has {
				given = append(given, v)
			}
		}
		if given == nil {
			missing = append(missing, at+"."+name)
		}
		missing = append(missing, member.uncovered(at+"."+name, given)...)
	}
	return missing
}

// example is a request of the OpenAPI document.
type example struct {
	method, path, mediaType string
	schema                  *schema
	body                    any
}

// exampleRig is a proxy on a cluster that has what the examples name.
type exampleRig struct {
	rig
	registry string
}

const exampleInstance = "/consumers/billing/instances/c"

func startExampleRig(t *testing.T) exampleRig {
	t.Helper()
	addr := testnode.Start(t, kafkatest.Topic("orders", 3, "compression.type=lz4"), kafkatest.Config("super.users", "User:ANONYMOUS"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")).Addr()
	registry, _ := registrytest.Start(t, addr)
	r := exampleRig{rig: rigOn(t, addr, "schema.registry.url="+registry, "consumer.fetch.max.wait.ms=10"), registry: registry}
	for p := range 2 {
		r.must(fmt.Sprint("POST /topics/orders/partitions/", p), "avro", `{"key_schema":"\"string\"","value_schema":"\"long\"","records":[{},{}]}`)
	}
	r.must("POST /consumers/billing", "-", `{"name":"c","auto.commit.enable":false}`)
	r.assign()
	return r
}

// assign puts the instance in the middle of the first two partitions. The third is empty.
func (r exampleRig) assign() {
	r.must("DELETE "+exampleInstance+"/subscription", "-", "")
	r.must("POST "+exampleInstance+"/assignments", "-",
		`{"partitions":[{"topic":"orders","partition":0},{"topic":"orders","partition":1},{"topic":"orders","partition":2}]}`)
	r.must("POST "+exampleInstance+"/positions", "-", `{"offsets":[{"topic":"orders","partition":0,"offset":1},{"topic":"orders","partition":1,"offset":1}]}`)
}

func (r exampleRig) committedOffsets() string {
	return r.must("GET "+exampleInstance+"/offsets", "-", `{"partitions":[{"topic":"orders","partition":0},{"topic":"orders","partition":1}]}`)
}

// state describes all that a body can change, except for the instance's positions.
func (r exampleRig) state() []string {
	_, schemas := call("GET", r.registry+"/schemas", "-", "")
	state := []string{schemas, r.committedOffsets(), regexp.MustCompile(`(?m)^rest_proxy_consumers \d+`).FindString(r.must("GET /metrics", "-", ""))}
	for _, page := range []string{
		"/topics", "/topics/orders", "/topics/orders/partitions/0/offsets", "/topics/orders/partitions/1/offsets",
		exampleInstance + "/subscription", exampleInstance + "/assignments",
		r.v3 + "/acls", r.v3 + "/broker-configs", r.v3 + "/brokers/1/configs/compression.type",
	} {
		state = append(state, r.must("GET "+page, "-", ""))
	}
	return state
}

// examples returns each example of each operation once, and requires that they have all members of its body.
func (r exampleRig) examples() (all []example) {
	var document struct {
		Paths map[string]map[string]struct {
			RequestBody struct {
				Content map[string]struct {
					Schema   *schema
					Examples map[string]struct{ Value any }
				}
			}
		}
		Components struct{ Schemas map[string]*schema }
	}
	check(r.t, json.Unmarshal([]byte(r.must("GET /openapi.json", "-", "")), &document))
	names := strings.NewReplacer("/v3/clusters/{cluster_id}", r.v3, "{topic}", "orders", "{topic_name}", "orders", "{partition}", "1",
		"{group}", "billing", "{instance}", "c", "{broker_id}", "1", "{name}", "compression.type")
	for route, operations := range document.Paths {
		for method, operation := range operations {
			var body *schema
			values := map[string]any{}
			for _, mediaType := range slices.Sorted(maps.Keys(operation.RequestBody.Content)) {
				content := operation.RequestBody.Content[mediaType]
				body = content.Schema.resolved(document.Components.Schemas)
				for name, e := range content.Examples {
					if values[name] == nil {
						all = append(all, example{method: strings.ToUpper(method), path: names.Replace(route), mediaType: mediaType, schema: body, body: e.Value})
					}
					values[name] = e.Value
				}
			}
			if body == nil {
				continue
			}
			if missing := body.uncovered("", slices.Collect(maps.Values(values))); missing != nil {
				r.t.Errorf("%s %s has no example with %s", method, route, missing)
			}
		}
	}
	if len(all) == 0 {
		r.t.Fatal("the document has no examples")
	}
	slices.SortFunc(all, func(a, b example) int {
		return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(r.encode(a.body), r.encode(b.body)))
	})
	return all
}

var failureCode = regexp.MustCompile(`"error_code":([45]\d+)`)

// send returns the first error code in the response, or "", and the response.
func (r exampleRig) send(e example, body any) (code, response string) {
	got, err := open(e.method, r.url+e.path, "-", strings.NewReader(r.encode(body)), "Content-Type", e.mediaType)
	check(r.t, err)
	text, err := io.ReadAll(got.Body)
	check(r.t, err)
	check(r.t, got.Body.Close())
	if match := failureCode.FindSubmatch(text); match != nil {
		code = string(match[1])
	}
	return code, string(text)
}

// expectAccepted sends a body to an instance that can take it.
func (r exampleRig) expectAccepted(e example, body any) {
	if strings.HasSuffix(e.path, "/subscription") {
		r.must("DELETE "+exampleInstance+"/subscription", "-", "")
	} else if strings.HasPrefix(e.path, exampleInstance) {
		r.assign()
	}
	if code, response := r.send(e, body); code != "" {
		r.t.Errorf("%s %s %s: got %s", e.method, e.path, r.encode(body), response)
	}
}

// mistake is a value with one slip. For a misspelling, wrong is the name that replaces right.
type mistake struct {
	value        any
	wrong, right string
}

// misspellings drops, swaps, replaces and adds a letter, and writes a name of several words in camel case.
func misspellings(name string) []string {
	all := []string{name[:1] + name[2:], name[1:2] + name[:1] + name[2:], "q" + name[1:], name + "s"}
	camel := regexp.MustCompile(`[._].`).ReplaceAllStringFunc(name, func(s string) string { return strings.ToUpper(s[1:]) })
	if camel != name {
		all = append(all, camel)
	}
	return all
}

// mistakes returns the value with each member misspelled, and without each wrapper in turn.
func mistakes(s *schema, value any) (all []mistake) {
	if items, isList := value.([]any); isList {
		all = append(all, mistake{value: items[0]})
		for i, item := range items {
			for _, m := range mistakes(s.Items, item) {
				m.value = slices.Replace(slices.Clone(items), i, i+1, m.value)
				all = append(all, m)
			}
		}
	}
	for name, declared := range s.Properties {
		member, given := value.(object)[name]
		if !given {
			continue
		}
		replace := func(with object) object {
			changed := maps.Clone(value.(object))
			delete(changed, name)
			maps.Copy(changed, with)
			return changed
		}
		all = append(all, mistake{value: member})
		for _, wrong := range misspellings(name) {
			all = append(all, mistake{value: replace(object{wrong: member}), wrong: wrong, right: name})
		}
		// The members of a header cannot move into its record, which has a value of its own.
		if inner := firstObject(member); inner != nil && len(replace(inner)) == len(replace(nil))+len(inner) {
			all = append(all, mistake{value: replace(inner)})
		}
		for _, m := range mistakes(declared, member) {
			m.value = replace(object{name: m.value})
			all = append(all, m)
		}
	}
	return all
}

// firstObject returns an object, the first object of a list, or nil.
func firstObject(value any) object {
	if items, isList := value.([]any); isList {
		value = items[0]
	}
	inner, _ := value.(object)
	return inner
}

// Each member of an example has an effect, so no mistake in one is harmless. The exception is a
// record's partition if the path names one: there a misspelling must be accepted.
func TestMistakesInTheExamplesAreRefusedAndChangeNothing(t *testing.T) {
	t.Parallel()
	r := startExampleRig(t)
	examples := r.examples()
	before := r.state()
	count := 0
	var harmless []example
	for _, e := range examples {
		want := "422"
		if strings.HasSuffix(e.path, "/records") {
			want = "400"
		}
		for _, m := range mistakes(e.schema, e.body) {
			if m.right == "partition" && strings.HasSuffix(e.path, "/partitions/1") {
				harmless = append(harmless, example{method: e.method, path: e.path, mediaType: e.mediaType, body: m.value})
				continue
			}
			count++
			code, response := r.send(e, m.value)
			refused := code == "400" || strings.HasPrefix(code, "422")
			if m.wrong != "" {
				refused = code == want && strings.Contains(response, `\"`+m.wrong+`\"`) && strings.Contains(response, `\"`+m.right+`\"`)
			}
			if !refused {
				t.Errorf("%s %s %s: got %s", e.method, e.path, r.encode(m.value), strconv.Quote(response))
			}
		}
	}
	t.Logf("%d mistakes in %d examples", count, len(examples))
	for i, after := range r.state() {
		if after != before[i] {
			t.Errorf("%s has become %s", before[i], after)
		}
	}
	r.must("POST "+exampleInstance+"/offsets", "-", "")
	if positions := r.committedOffsets(); strings.Count(positions, `"offset":1,`) != 2 {
		t.Errorf("the positions have become %s", positions)
	}
	for _, e := range slices.Concat(examples, harmless) {
		r.expectAccepted(e, e.body)
	}
}

// withExtras adds common members to each object that does not declare them.
func withExtras(s *schema, value any) any {
	if items, isList := value.([]any); isList {
		var extended []any
		for _, item := range items {
			extended = append(extended, withExtras(s.Items, item))
		}
		return extended
	}
	if len(s.Properties) == 0 {
		return value
	}
	extended := object{"id": 7, "kind": "Order", "metadata": object{"self": "x"}, "timestamp": 1769860800000, "tags": []any{"a"}, "comment": nil}
	maps.DeleteFunc(extended, func(name string, _ any) bool { return s.Properties[name] != nil })
	for name, member := range value.(object) {
		extended[name] = withExtras(s.Properties[name], member)
	}
	return extended
}

func TestExamplesWithExtraMembersAreAccepted(t *testing.T) {
	t.Parallel()
	r := startExampleRig(t)
	for _, e := range r.examples() {
		r.expectAccepted(e, withExtras(e.schema, e.body))
	}
}

func TestARefusedRequestCreatesNoTopic(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	for _, row := range [][3]string{
		{"/topics/new", "json", `{"records":[{"item":"tea"}]}`},
		{r.v3 + "/topics/new/records:batch", "-", `{"entries":[{"id":"a","item":"tea"}]}`},
	} {
		if status, response := call("POST", r.url+row[0], row[1], row[2]); status != 422 {
			t.Errorf("%s: got %d %s", row[0], status, response)
		}
	}
	if topics := r.must("GET /topics", "-", ""); strings.Contains(topics, "new") {
		t.Errorf("the topics are %s", topics)
	}
}

func TestABodyThatIsNotUTF8IsRefused(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	for body, want := range map[string]int{`{"value":"5","note":"M` + "\xfc" + `ller"}`: 400, `{"valeu":"` + "\xfc" + `"}`: 400, `{"value":"5","note":"\ud800"}`: 204} {
		if status, response := call("PUT", r.url+r.v3+"/topics/t/configs/retention.ms", "-", body); status != want {
			t.Errorf("%q: got %d %s", body, status, response)
		}
	}
}

func TestTheDefaultOfAMisspelledSettingIsTheProxys(t *testing.T) {
	t.Parallel()
	url, _ := start(t, "consumer.enable.auto.commit=false", "consumer.auto.offset.reset=latest")
	for body, want := range map[string]int{
		`{"enable.auto.commit":false,"autoOffsetReset":"latest"}`: 200,
		`{"enable.auto.commit":true}`:                             422,
		`{"autoOffsetReset":"earliest"}`:                          422,
	} {
		if status, response := call("POST", url+"/consumers/g", "-", body); status != want {
			t.Errorf("%s: got %d %s", body, status, response)
		}
	}
}
