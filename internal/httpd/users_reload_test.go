package httpd

import (
	"bytes"
	"context"
	"encoding/base64"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

func basic(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }

func requestOf(t *testing.T, login string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", basic(login))
	return r
}

func rewrite(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestUsersFollowTheirFile(t *testing.T) {
	const before = "ann: first\nbob: second\n"
	logins := []string{"ann:first", "bob:second", "bob:sec", "bob:other"}
	for name, c := range map[string]struct {
		text     string
		lasts    time.Duration
		accepted string
		errors   int
	}{
		"a new password":                   {text: "ann: first\nbob: other", lasts: 4 * time.Second, accepted: "ann:first bob:other"},
		"without the last line":            {text: "ann: first\n", lasts: 4 * time.Second, accepted: "ann:first"},
		"without the last line and break":  {text: "ann: first", lasts: 4 * time.Second, accepted: "ann:first"},
		"without any user":                 {text: "", lasts: 4 * time.Second},
		"empty while it is being written":  {text: "", lasts: time.Second, accepted: "ann:first bob:second"},
		"cut off in a password":            {text: "ann: first\nbob: sec", lasts: time.Minute, accepted: "ann:first bob:second", errors: 1},
		"a shorter password with its line": {text: "ann: first\nbob: sec\n", lasts: 4 * time.Second, accepted: "ann:first bob:sec"},
		"broken":                           {text: "ann: OBF:planted\n", lasts: time.Minute, accepted: "ann:first bob:second", errors: 1},
	} {
		path := writeFile(t, before)
		users, err := ReadUsers(path, []string{"**"})
		if err != nil {
			t.Fatal(err)
		}
		ofBob, stop := users.Watch(t.Context(), requestOf(t, "bob:second"))
		rewrite(t, path, c.text)
		var log bytes.Buffer
		for passed := time.Duration(0); passed <= c.lasts; passed += reloadInterval {
			users.reload(time.Unix(1, 0).Add(passed), slog.New(slog.NewTextHandler(&log, nil)))
		}
		var accepted []string
		for _, login := range logins {
			if users.Check(requestOf(t, login)) == nil {
				accepted = append(accepted, login)
			}
		}
		if strings.Join(accepted, " ") != c.accepted || strings.Count(log.String(), "level=ERROR") != c.errors || strings.Contains(log.String(), "planted") {
			t.Errorf("%s: accepted %v, want %s; the log:\n%s", name, accepted, c.accepted, &log)
		}
		if !strings.Contains(c.accepted, "bob:second") {
			testwait.Until(t, name+": the end of bob's stream", func() bool { return HasStatus(context.Cause(ofBob), 401) })
		} else if ofBob.Err() != nil {
			t.Errorf("%s: bob's stream has ended", name)
		}
		stop()
	}
}

func TestAServerRevokesAUserThatAKeyStillNames(t *testing.T) {
	t.Parallel()
	path := writeFile(t, "ann: a\nscraper: s\n")
	s, _ := start(t, "authentication.method=BASIC", UsersFileKey+"="+path, metricsUsersKey+"=scraper")
	rewrite(t, path, "ann: a\n")
	testwait.Until(t, "the refusal", func() bool {
		status, _, _ := call(s, "GET /metrics", nil, "Authorization", basic("scraper:s"))
		return status == 401
	})
}
