package console_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

// page sends the header of the application, with the time of its user's last action.
type page struct {
	http.RoundTripper
	lastAction func() time.Time
}

func (p page) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Set("Barnabas-Idle-Ms", strconv.FormatInt(time.Since(p.lastAction()).Milliseconds(), 10))
	return p.RoundTripper.RoundTrip(r)
}

// startTail starts a live tail of the topic t. The result waits for its end.
func startTail(t *testing.T, c *consoletest.Console) (awaitEnd func()) {
	t.Helper()
	c.HTTP.Timeout = testwait.Limit
	tail, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader("{}"))
	if err != nil || tail.StatusCode != http.StatusOK {
		t.Fatal(tail, err)
	}
	t.Cleanup(func() { _ = tail.Body.Close() })
	return func() {
		t.Helper()
		if _, err := io.Copy(io.Discard, tail.Body); err != nil {
			t.Errorf("the live tail has not ended: %v", err)
		}
	}
}

func TestOnlyAUsersActionsKeepASessionAlive(t *testing.T) {
	t.Parallel()
	node := secured.Start(t, kafkatest.Topic("t", 1))
	away := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT", "session.idle.ms": "2500"})
	working := away.Browser()
	left := time.Now()
	working.HTTP.Transport = page{RoundTripper: working.HTTP.Transport, lastAction: time.Now}
	away.HTTP.Transport = page{RoundTripper: away.HTTP.Transport, lastAction: func() time.Time { return left }}
	for _, c := range []*consoletest.Console{working, away} {
		c.Must("POST", "/api/session", object{"user": "root", "password": secured.Password("root")}, nil)
	}
	awaitEnd := startTail(t, away)
	away.Until("the idle session to end", func() bool {
		working.Must("GET", "/api/topics", nil, nil)
		return away.Do("GET", "/api/topics", nil, nil) == 401
	})
	awaitEnd()
	working.Must("GET", "/api/topics", nil, nil)
}

func TestAUserThatLeavesTheFileLosesItsTail(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("dora: d\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr(),
		"authentication.method": "BASIC", "authentication.users.file": users})
	awaitEnd := startTail(t, c.At(strings.Replace(c.URL, "://", "://dora:d@", 1)))
	if err := os.WriteFile(users, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	awaitEnd()
}
