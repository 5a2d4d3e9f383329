package console_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/connectors"
	"barnabas/internal/services/console/schemas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

func TestSchemasAreCheckedRegisteredComparedAndDeleted(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	registry, _ := registrytest.Start(t, addr)
	r := rigFor(t, addr, map[string]string{"schema.registry.url": registry})
	record := func(fields string) schemas.Definition {
		return schemas.Definition{Schema: `{"type":"record","name":"R","fields":[{"name":"a","type":"int"}` + fields + `]}`}
	}
	breaking := record(`,{"name":"price","type":"int"}`)
	for _, name := range []string{"a/b?c%s", ".."} {
		query := "?subject=" + url.QueryEscape(name)
		var c schemas.Check
		r.Must("POST", "/api/schemas/check"+query, record(""), &c)
		if !c.Compatible || c.Diff != nil {
			t.Errorf("a first version: %s", r.Body)
		}
		r.refuses(404, "", "GET", "/api/schemas/subject"+query, nil)
		r.Must("POST", "/api/schemas"+query, record(""), nil)
		r.Must("POST", "/api/schemas/check"+query, breaking, &c)
		if c.Compatible || !strings.Contains(c.Messages[0], "price") || c.Diff.Added != 4 {
			t.Errorf("a new field without a default: %s", r.Body)
		}
		r.refuses(409, "price", "POST", "/api/schemas"+query, breaking)
		r.Must("PUT", "/api/schemas/compatibility"+query, schemas.Level{Level: "NONE"}, nil)
		r.Must("POST", "/api/schemas"+query, breaking, nil)
		var list backend.Paged[schemas.Row]
		r.Must("GET", "/api/schemas", nil, &list)
		if list.Total != 1 || list.Rows[0] != (schemas.Row{Subject: name, Type: "AVRO", Version: 2, ID: 2, Compatibility: "NONE"}) {
			t.Errorf("%s", r.Body)
		}
		var d schemas.Diff
		r.Must("GET", "/api/schemas/diff"+query+"&from=2&to=1", nil, &d)
		if d.Removed != 4 || d.Added != 0 {
			t.Errorf("%s", r.Body)
		}
		r.Must("PUT", "/api/schemas/compatibility"+query, schemas.Level{}, nil)
		r.refuses(400, "positive", "DELETE", "/api/schemas"+query+"&version=", nil)
		r.Must("DELETE", "/api/schemas"+query+"&version=2", nil, nil)
		var s schemas.Subject
		r.Must("GET", "/api/schemas/subject"+query, nil, &s)
		if len(s.Versions) != 1 || s.Compatibility != "" || s.DefaultCompatibility != "BACKWARD" {
			t.Errorf("%s", r.Body)
		}
		r.Must("DELETE", "/api/schemas"+query, nil, nil)
	}
	r.refuses(400, "needs a name", "PUT", "/api/schemas/compatibility", schemas.Level{Level: "NONE"})
	r.refuses(422, "Invalid schema", "POST", "/api/schemas?subject=s", schemas.Definition{Schema: "{"})
}

// revealingWorker responds like Apache Kafka's worker, which returns secrets in the clear. It is
// rebalancing at the first change.
func revealingWorker(t *testing.T, saved chan<- connectors.Config) string {
	const config = `{"name":"db","connector.class":"C","pin":"s3cret-pin","url":"jdbc:x://h/d?password=s3cret-url","api.token":"${env:T}","table":"t"}`
	var rebalanced atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := 200
		body := map[string]string{
			"GET /connectors":                          `{"db":{"info":{"config":` + config + `},"status":{"connector":{"state":"RUNNING"},"tasks":[{"state":"FAILED","trace":"s3cret-pin"}]}}}`,
			"GET /connectors/db":                       `{"type":"sink","config":` + config + `}`,
			"GET /connectors/db/config":                config,
			"GET /connectors/db/status":                `{"connector":{"state":"RUNNING"},"tasks":[{"id":0,"state":"FAILED","trace":"wrong pin s3cret-pin"}]}`,
			"GET /connector-plugins/C/config":          `[{"name":"pin","type":"PASSWORD"},{"name":"table","type":"STRING"}]`,
			"PUT /connector-plugins/C/config/validate": `{"configs":[{"definition":{"name":"pin","type":"PASSWORD"},"value":{"name":"pin","value":"s3cret-pin","errors":["s3cret-pin is too short"]}}]}`,
		}[r.Method+" "+r.URL.Path]
		switch {
		case r.Method == "PUT" && r.URL.Path == "/connectors/db/config" && !rebalanced.Swap(true):
			status = 409
			body = `{"error_code":409,"message":"a rebalance is expected"}`
		case r.Method == "PUT" && r.URL.Path == "/connectors/db/config":
			var next connectors.Config
			if err := json.NewDecoder(r.Body).Decode(&next); err != nil {
				t.Error(err)
			}
			saved <- next
		case body == "":
			status = 404
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestSecretsOfAWorkerThatRevealsThemAreMaskedAndKept(t *testing.T) {
	t.Parallel()
	saved := make(chan connectors.Config, 1)
	r := rigFor(t, testnode.Start(t).Addr(), map[string]string{"connect.url": revealingWorker(t, saved)})
	expect := func(part string) {
		t.Helper()
		if body := string(r.Body); strings.Contains(body, "s3cret") || !strings.Contains(body, part) {
			t.Errorf("got %s, want %s and no secret", body, part)
		}
	}
	r.Must("GET", "/api/connectors", nil, nil)
	expect(`"failing":1`)
	var c connectors.Connector
	r.Must("GET", "/api/connectors/describe?name=db", nil, &c)
	expect("wrong pin [hidden]")
	expect(`"api.token":"${env:T}"`)
	r.Must("POST", "/api/connectors/validate?name=db", c.Config, nil)
	expect("[hidden] is too short")
	expect(`"name":"table"`)

	c.Config["table"] = "u"
	r.Must("PUT", "/api/connectors?name=db", c.Config, nil)
	if got := <-saved; got["pin"] != "s3cret-pin" || !strings.HasSuffix(got["url"], "s3cret-url") || got["table"] != "u" {
		t.Errorf("saved %v", got)
	}
	r.refuses(400, "no stored secret", "POST", "/api/connectors", c.Config)
	c.Config["connector.class"] = "Other"
	r.refuses(400, "would show the secret in pin", "PUT", "/api/connectors?name=db", c.Config)
	r.refuses(400, "action must be", "POST", "/api/connectors/action?name=db", connectors.Action{Action: "../x"})
}
