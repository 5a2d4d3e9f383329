package scenarios

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"barnabas/internal/cli/short"
)

func TestDeletingAUserNamesItsConnectors(t *testing.T) {
	s := startSecured(t)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := `{"a":{"info":{"config":{"barnabas.owner":"ann"}}},"b":{"info":{"config":{"barnabas.owner":"ben"}}},"c":{"info":{"config":{"barnabas.owner":"ann"}}}}`
		if user, _, _ := r.BasicAuth(); user == "ben" && r.URL.Path == "/metrics" {
			w.WriteHeader(http.StatusForbidden)
			body = `{"error_code":403,"message":"Forbidden"}`
		}
		_, _ = io.WriteString(w, body) // the client may have left
	}))
	defer worker.Close()
	s.expect(0, "user create ann --password secret")
	s.await(0, "user list ann")
	line := "user delete ann -X connect.url=" + worker.URL
	s.expect(short.ExitNotConfirmed, line, "ann owns 2 connectors, which will stop: a, c", "!not checked")
	s.expect(short.ExitNotConfirmed, line+" -X connect.basic.auth.user.info=ben:secret", "Connect was not checked", "no administrator's")
	s.expect(short.ExitNotConfirmed, "user delete ann", "Connect was not checked", "connect.url is not set")
	worker.Close()
	s.expect(0, line+" -y", "Connect was not checked", "ann deleted")
}
