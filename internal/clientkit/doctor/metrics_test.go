package doctor

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/balance"
)

func TestAnAdminListenerThatRefusesSaysWhatItNeeds(t *testing.T) {
	t.Parallel()
	login := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	plain := httptest.NewServer(login)
	secure := httptest.NewTLSServer(login)
	defer plain.Close()
	defer secure.Close()
	for _, c := range []struct {
		server *httptest.Server
		tls    func(string) *tls.Config
		want   string
	}{
		{server: secure, want: "expects HTTPS"},
		{server: plain, want: "basic.auth.user.info"},
		{server: plain, tls: func(host string) *tls.Config { return &tls.Config{ServerName: host} }, want: "does not use HTTPS"},
		{server: secure, tls: func(host string) *tls.Config { return &tls.Config{ServerName: host} }, want: "must have its authority"},
	} {
		e := &exam{Timeout: testwait.Limit, AdminTLS: c.tls, state: &balance.State{}, nodes: map[int32]*node{1: {host: "127.0.0.1"}}}
		if _, err := e.scrape(t.Context(), 1, c.server.Listener.Addr().String()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestExpiryIsNotedEarlyAndOnceForAllListeners(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		store string
		days  int
		want  Severity
	}{
		{"keystore", 29, ""}, {"keystore", 27, Note}, {"keystore", 13, Warning}, {"keystore", -1, Critical},
		{"truststore", 91, ""}, {"truststore", 89, Note}, {"truststore", 13, Warning},
	} {
		e := &exam{}
		expiry := float64(now.Unix() + int64(c.days)*86400)
		e.judgeCertificates(1, []sample{
			{labels: `{listener="admin",store="` + c.store + `"}`, value: expiry},
			{labels: `{listener="CLIENT",store="` + c.store + `"}`, value: expiry},
		}, now)
		got := e.report.Findings
		if (c.want == "" && len(got) != 0) || (c.want != "" && (len(got) != 1 || got[0].Severity != c.want || len(got[0].Examples) != 2)) {
			t.Errorf("%s in %d days: %v", c.store, c.days, got)
		}
	}
}
