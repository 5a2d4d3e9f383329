package console_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/services/console/connectors"
	"barnabas/internal/testnode"
)

// workerWithSecrets starts a console and a worker that repeats its secrets in every text. Only the
// worker's definitions show that they are secrets. A request whose method and path contain the
// value of failing gets an error.
func workerWithSecrets(t *testing.T, failing *atomic.Value) (r rig, config connectors.Config) {
	config = connectors.Config{"name": "db", "connector.class": "C", "a": "abcd", "b": "abcd-s3cret"}
	stored, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	const text = `"abcd-s3cret, again abcd-s3cret"`
	// The limit of a trace falls inside the secret.
	long := `"` + strings.Repeat("x", 16<<10-len("abcd-s3cre")) + `abcd-s3cret"`
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := r.Method + " " + r.URL.Path
		body := map[string]string{
			"GET /connectors/db":                   `{"config":` + string(stored) + `}`,
			"GET /connectors/db/config":            string(stored),
			"GET /connectors/db/status":            `{"connector":{"trace":` + text + `},"tasks":[{"trace":` + text + `},{"trace":` + long + `}]}`,
			"GET /connector-plugins/C/config":      `[{"name":"a","type":"PASSWORD"},{"name":"b","type":"PASSWORD"}]`,
			"GET /connector-plugins/Public/config": `[]`,
			"PUT /connector-plugins/C/config/validate": `{"warnings":[` + text + `],"configs":[{"value":{"errors":[` + text + `]}},` +
				`{"definition":{"name":"c"},"value":{"name":"c","recommended_values":[` + text + `],"errors":[` + text + `]}}]}`,
		}[request]
		switch {
		case request == failing.Load() && r.Method == "GET":
			w.WriteHeader(http.StatusInternalServerError)
			body = ""
		case request == failing.Load():
			w.WriteHeader(http.StatusInternalServerError)
			body = `{"error_code":500,"message":` + text + `}`
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(worker.Close)
	return rigFor(t, testnode.Start(t).Addr(), map[string]string{"connect.url": worker.URL}), config
}

func TestNoTextOfAWorkerCarriesASecretToTheBrowser(t *testing.T) {
	t.Parallel()
	var failing atomic.Value
	r, config := workerWithSecrets(t, &failing)
	public := connectors.Config{"connector.class": "Public"}
	for _, step := range []struct {
		failing, request string
		body             any
		want             int
	}{
		{failing: "GET /connector-plugins/C/config", request: "GET /api/connectors/describe?name=db", want: 500},
		{request: "GET /api/connectors/describe?name=db", want: 200},
		{request: "POST /api/connectors/validate?name=db", body: config, want: 200},
		{failing: "PUT /connector-plugins/C/config/validate", request: "POST /api/connectors/validate?name=db", body: config, want: 200},
		{failing: "POST /connectors", request: "POST /api/connectors", body: config, want: 500},
		{failing: "PUT /connectors/db/config", request: "PUT /api/connectors?name=db", body: config, want: 500},
	} {
		failing.Store(step.failing)
		method, path, _ := strings.Cut(step.request, " ")
		status := r.Do(method, path, step.body, nil)
		// If only a part of the longer secret is matched, its rest follows the mask of the shorter one.
		if status != step.want || strings.Contains(string(r.Body), "s3cre") || strings.Contains(string(r.Body), "[hidden]-") {
			t.Errorf("%s while %q fails: %d %s", step.request, step.failing, status, strings.ReplaceAll(string(r.Body), "xx", ""))
		}
	}
	failing.Store("")
	public["b"] = "[hidden]"
	r.refuses(400, "would show the secret in b", "PUT", "/api/connectors?name=db", public)
}

func TestAnActionReachesOnlyWhatItNamesWithTheUsersCredentials(t *testing.T) {
	t.Parallel()
	var seen atomic.Value
	worker := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		seen.Store(user + " " + r.Method + " " + r.RequestURI)
	}))
	t.Cleanup(worker.Close)
	alice := signIn(startSecured(t, "connect.url", worker.URL), "alice")
	for action, want := range map[string]string{
		"pause": "PUT /connectors/a%2Fb/pause", "resume": "PUT /connectors/a%2Fb/resume", "stop": "PUT /connectors/a%2Fb/stop",
		"restart":        "POST /connectors/a%2Fb/restart?includeTasks=true",
		"restart-failed": "POST /connectors/a%2Fb/restart?includeTasks=true&onlyFailed=true",
		"restart-task":   "POST /connectors/a%2Fb/tasks/3/restart",
	} {
		alice.Must("POST", "/api/connectors/action?name=a/b", connectors.Action{Action: action, Task: 3}, nil)
		if got := seen.Load(); got != "alice "+want {
			t.Errorf("%s: the worker got %s", action, got)
		}
	}
}

func TestAChangeThatMayHaveArrivedIsNotSentToAnotherWorker(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	worker := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		requests.Add(1)
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(worker.Close)
	r := rigFor(t, testnode.Start(t).Addr(), map[string]string{"connect.url": worker.URL + "," + worker.URL})
	r.refuses(502, "did not respond", "POST", "/api/connectors/action?name=db", connectors.Action{Action: "restart"})
	if n := requests.Load(); n != 1 {
		t.Errorf("the request was sent %d times", n)
	}
}

func TestListCountsStalledTasks(t *testing.T) {
	t.Parallel()
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"db":{"status":{"connector":{"state":"RUNNING"},"tasks":[{"state":"RUNNING","trace":"retrying: refused\naltered: 2 records"},`+
			`{"state":"RUNNING","trace":"stalled: 3 retries\nskipped: 1 record"},{"state":"RESTARTING","trace":"stalled: 3 restarts"}]}}}`)
	}))
	t.Cleanup(worker.Close)
	r := rigFor(t, testnode.Start(t).Addr(), map[string]string{"connect.url": worker.URL})
	var list connectors.List
	r.Must("GET", "/api/connectors", nil, &list)
	if list.StalledTasks != 2 || len(list.Rows) != 1 || list.Rows[0].Stalled != 2 || list.Rows[0].Running != 2 {
		t.Errorf("the list is %+v", list)
	} else if row := list.Rows[0]; row.Skipping != 1 || row.Altering != 1 {
		t.Errorf("the row is %+v", row)
	}
}
