package restproxy_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The first record is null and needs no schema. The client leaves while the proxy looks up the
// schema of the second, so the first is in a response that nobody receives.
func TestRecordsOfAnAbandonedReadAreDeliveredAgain(t *testing.T) {
	t.Parallel()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ctx.Err() == nil {
			leave()
			<-r.Context().Done()
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(registry.Close)
	url, _ := start(t, "schema.registry.url="+registry.URL)
	const instance = "/consumers/g/instances/c"
	for _, step := range []struct{ path, format, body string }{
		{path: "/topics/t", format: "binary", body: `{"records":[{"value":null},{"value":null},{"value":"AAAAAAEC"}]}`},
		{path: "/consumers/g", format: "-", body: `{"name":"c","format":"avro","auto.offset.reset":"earliest"}`},
		{path: instance + "/assignments", format: "-", body: `{"partitions":[{"topic":"t","partition":0}]}`},
	} {
		if status, response := call("POST", url+step.path, step.format, step.body); status/100 != 2 {
			t.Fatalf("%s: got %d %s", step.path, status, response)
		}
	}

	records := url + instance + "/records?timeout=60000"
	request, err := http.NewRequestWithContext(ctx, "GET", records, nil)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := http.DefaultClient.Do(request); err == nil {
		t.Fatalf("the read has ended with %s (%v)", r.Status, r.Body.Close())
	} else if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if status, response := call("GET", records+"&max_bytes=1", "avro", ""); status != 200 || !strings.Contains(response, `"offset":0`) {
		t.Errorf("the next read gets %d %s", status, response)
	}
}
