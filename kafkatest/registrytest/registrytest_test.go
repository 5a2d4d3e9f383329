package registrytest_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"barnabas/kafkatest/registrytest"
)

func TestRegistriesApplyTheRulesAndShareNothing(t *testing.T) {
	first := registrytest.Start(t)
	second := registrytest.Start(t)
	const ints, texts = `{"schema":"\"int\""}`, `{"schema":"\"string\""}`
	for _, step := range []struct {
		method, url, body string
		status            int
		want              string
	}{
		{method: "POST", url: first + "/subjects/a/versions", body: ints, status: 200, want: `"id":1`},
		{method: "POST", url: first + "/subjects/b/versions", body: ints, status: 200, want: `"id":1`},
		{method: "POST", url: first + "/subjects/a/versions", body: texts, status: 409, want: "incompatible"},
		{method: "PUT", url: first + "/config/a", body: `{"compatibility":"NONE"}`, status: 200, want: "NONE"},
		{method: "POST", url: first + "/subjects/a/versions", body: texts, status: 200, want: `"id":2`},
		{method: "GET", url: first + "/schemas/ids/2", status: 200, want: "string"},
		{method: "GET", url: second + "/schemas/ids/1", status: 404, want: "40403"},
	} {
		request, err := http.NewRequestWithContext(t.Context(), step.method, step.url, strings.NewReader(step.body))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		err = errors.Join(err, response.Body.Close())
		if err != nil || response.StatusCode != step.status || !strings.Contains(string(body), step.want) {
			t.Fatalf("%+v: status %d, %s, %v", step, response.StatusCode, body, err)
		}
	}
}
