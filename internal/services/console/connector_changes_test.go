package console_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/services/console/connectors"
	"barnabas/internal/testnode"
)

// workerWithConfig starts a console and a worker that, like Apache Kafka's, reveals the configuration
// in stored. received gets the body of the last request that is not a GET.
func workerWithConfig(t *testing.T, stored, received *atomic.Value) rig {
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		config, _ := stored.Load().(string)
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body)
			received.Store(string(body))
			return
		}
		_, _ = io.WriteString(w, map[string]string{"/connectors/db": `{"config":` + config + `}`, "/connectors/db/config": config}[r.URL.Path])
	}))
	t.Cleanup(worker.Close)
	return rigFor(t, testnode.Start(t).Addr(), map[string]string{"connect.url": worker.URL})
}

func TestAConnectorChangesOnlyFromTheConfigurationThatWasSeen(t *testing.T) {
	t.Parallel()
	var stored, received atomic.Value
	r := workerWithConfig(t, &stored, &received)
	stored.Store(`{"connector.class":"C","url":"a","password":"one"}`)
	seen := r.havingSeen(r.nextBasis("/api/connectors/describe?name=db", ""))
	edited := connectors.Config{"connector.class": "C", "url": "a", "password": "[hidden]", "tasks.max": "2"}

	stored.Store(`{"connector.class":"C","url":"b","password":"one"}`)
	seen.refuses(412, "configuration of db", "PUT", "/api/connectors?name=db", edited)
	seen.refuses(412, "configuration of db", "DELETE", "/api/connectors?name=db", nil)
	seen.refuses(412, "configuration of db", "POST", "/api/connectors/action?name=db", connectors.Action{Action: "resume"})
	if body := received.Load(); body != nil {
		t.Errorf("the worker got the change %q", body)
	}

	// The basis says nothing about a secret, and another user's new one stays.
	stored.Store(`{"connector.class":"C","url":"a","password":"two"}`)
	seen.Must("PUT", "/api/connectors?name=db", edited, nil)
	if body, _ := received.Load().(string); !strings.Contains(body, `"two"`) {
		t.Errorf("the worker got %s", body)
	}
}

func TestValidationSendsNoStoredSecretToAPlugin(t *testing.T) {
	t.Parallel()
	var stored, received atomic.Value
	r := workerWithConfig(t, &stored, &received)
	stored.Store(`{"connector.class":"C","host":"db","password":"s3cret","url":"https://db/?key=s3cret"}`)
	edited := connectors.Config{"connector.class": "C", "host": "d", "password": "[hidden]", "url": "https://d/?key=[hidden]"}
	var form connectors.Form
	r.Must("POST", "/api/connectors/validate?name=db", edited, &form)
	if body := received.Load(); body != `{"connector.class":"C","host":"d"}` || len(form.Warnings) != 1 {
		t.Errorf("the worker got %s, and the form is %+v", body, form)
	}
}
