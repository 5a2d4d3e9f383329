package registryclient

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"barnabas/internal/base/httpclient"
)

func TestFailureAtAnotherURLPointsToTheWorkersConnection(t *testing.T) {
	t.Parallel()
	serve := func(start func(http.Handler) *httptest.Server, status int) string {
		server := start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		return server.URL
	}
	untrusted := serve(httptest.NewTLSServer, http.StatusOK)
	wantsLogin := serve(httptest.NewServer, http.StatusUnauthorized)
	empty := serve(httptest.NewServer, http.StatusNotFound)
	for _, row := range []struct {
		worker, converter string
		isAdvised         bool
	}{
		{empty, untrusted, true},
		{empty, wantsLogin, true},
		{untrusted, strings.Replace(untrusted, "https", "http", 1), true},
		{empty, strings.Replace(empty, "http", "https", 1), true},
		{wantsLogin, empty, false},
		{wantsLogin, wantsLogin, false},
		{"", wantsLogin, false},
	} {
		inherited := Inheritance{Worker: Config{URLs: strings.Fields(row.worker), TLS: &tls.Config{MinVersion: tls.VersionTLS12}}}
		c, err := inherited.NewClient(func(name string) string { return map[string]string{urlKey: row.converter}[name] }, httpclient.New)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.ByID(t.Context(), 1, "")
		c.Close()
		if err == nil || strings.Contains(err.Error(), "omit schema.registry.url") != row.isAdvised || IsAccessRefused(err) != (row.converter == wantsLogin) {
			t.Errorf("%+v: %v", row, err)
		}
	}
}
