package httpd

import (
	"encoding/base64"
	"log/slog"
	"strings"
	"testing"
)

func TestAMetricsUserGetsNothingElse(t *testing.T) {
	users := writeFile(t, "alice: a\nscraper: s\n")
	s, _ := start(t, "authentication.method=BASIC", UsersFileKey+"="+users, metricsUsersKey+"=scraper")
	for _, c := range []struct {
		request, login string
		want           int
	}{
		{request: "GET /metrics", login: "scraper:s", want: 200},
		{request: "GET /metrics", login: "scraper:wrong", want: 401},
		{request: "POST /echo/1", login: "scraper:s", want: 403},
		{request: "POST /echo/1", login: "alice:a", want: 200},
	} {
		status, text, _ := call(s, c.request, strings.NewReader(`{"name":"x"}`), "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(c.login)))
		if status != c.want {
			t.Errorf("%s as %s: %d %s, want %d", c.request, c.login, status, text, c.want)
		}
	}
	misspelled := NewSettings(map[string]string{"authentication.method": "BASIC", UsersFileKey: users, metricsUsersKey: "scrapper"})
	ReadAuthentication(misspelled)
	if err := misspelled.Finish(slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), `no user "scrapper"`) {
		t.Errorf("a misspelled user: %v", err)
	}
}

func TestAFileBesideTheServicesMethodOpensOnlyTheMetrics(t *testing.T) {
	service := Service{Name: "test", Authenticate: func(r *Request) error {
		if r.Header.Get("Authorization") != basic("ann:own") {
			return Errorf(401, "Unknown.")
		}
		return nil
	}}
	s := startWith(t, service, slog.New(slog.DiscardHandler), map[string]string{"authentication.method": "OWN", UsersFileKey: writeFile(t, "scraper: s\nann: file\n")})
	for c, want := range map[[2]string]int{
		{"/metrics", "scraper:s"}: 200, {"/metrics", "scraper:wrong"}: 401, {"/openapi.json", "scraper:s"}: 401,
		{"/metrics", "ann:own"}: 200, {"/openapi.json", "ann:own"}: 200, {"/openapi.json", "ann:file"}: 401,
	} {
		if status, text, _ := call(s, "GET "+c[0], nil, "Authorization", basic(c[1])); status != want {
			t.Errorf("%v: %d %s, want %d", c, status, text, want)
		}
	}
}
