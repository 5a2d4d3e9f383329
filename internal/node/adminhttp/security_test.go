package adminhttp

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"barnabas/internal/httpd"
)

func TestExposedListenerIsLogged(t *testing.T) {
	basic := httpd.Authentication{Users: new(httpd.Users)}
	for i, c := range []struct {
		address  string
		security Security
		want     string
	}{
		{"127.0.0.1:1", Security{}, ""},
		{"[::]:1", Security{}, "without authentication"},
		{"[::]:1", Security{tls: &tls.Config{}}, "without authentication"},
		{"[::]:1", Security{authentication: basic}, "without TLS"},
		{"[::]:1", Security{tls: &tls.Config{}, authentication: basic}, ""},
		{"[::]:1", Security{tls: &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}}, ""},
	} {
		var log strings.Builder
		c.security.warnIfExposed(netip.MustParseAddrPort(c.address), slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("case %d: %q, want %q", i, got, c.want)
		}
	}
}

func TestOtherHostsCannotDebug(t *testing.T) {
	local := Options{LocalDebug: true}
	for _, c := range []struct {
		options              Options
		dialed, method, path string
		want                 int
	}{
		{local, "192.0.2.1", "PUT", "/loglevel", http.StatusForbidden},
		{local, "192.0.2.1", "GET", "/debug/pprof/heap", http.StatusForbidden},
		{local, "192.0.2.1", "GET", "/%64ebug/pprof/heap", http.StatusForbidden},
		{local, "192.0.2.1", "GET", "/metrics", http.StatusNoContent},
		{local, "192.0.2.1", "HEAD", "/readyz", http.StatusNoContent},
		{local, "127.0.0.1", "PUT", "/loglevel", http.StatusNoContent},
		{local, "::1", "GET", "/debug/pprof/heap", http.StatusNoContent},
		{Options{}, "192.0.2.1", "PUT", "/loglevel", http.StatusNoContent},
	} {
		s := &Server{options: c.options}
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.dialed)})
		request := httptest.NewRequestWithContext(ctx, c.method, c.path, nil)
		request.RemoteAddr = "127.0.0.6:1000"
		response := httptest.NewRecorder()
		s.limitDebugging(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })).ServeHTTP(response, request)
		if response.Code != c.want {
			t.Errorf("%s %s at %s: status %d, want %d", c.method, c.path, c.dialed, response.Code, c.want)
		}
	}
}
