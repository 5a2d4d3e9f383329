package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/security/auditline"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// startSessions returns the sessions of a broker whose only user is root.
func startSessions(t *testing.T) *sessions {
	t.Helper()
	node := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root;`))
	c, err := readConfig(map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": "PLAIN"},
		slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ss := newSessions(c.clusters[0])
	t.Cleanup(ss.close)
	return ss
}

// addSession opens a session without checking its credentials.
func addSession(t *testing.T, ss *sessions, mechanism string, given credentials) sessionKey {
	t.Helper()
	login, err := given.login(mechanism)
	if err != nil {
		t.Fatal(err)
	}
	cookie, err := ss.add(login, "")
	if err != nil {
		t.Fatal(err)
	}
	return sha256.Sum256([]byte(cookie))
}

func TestOpaqueTokensDoNotEvictEachOther(t *testing.T) {
	t.Parallel()
	ss := startSessions(t)
	const users = maxSessionsPerUser + 1
	for i := range users {
		addSession(t, ss, tokenMechanism, credentials{Token: fmt.Sprint("opaque", i)})
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if len(ss.byKey) != users {
		t.Errorf("%d users have %d sessions", users, len(ss.byKey))
	}
}

func TestChangesAreLoggedWithTheBasicUser(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("dora: secret,admin\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	properties := map[string]string{"bootstrap.servers": testnode.Start(t).Addr(), "listeners": "http://127.0.0.1:0",
		"authentication.method": "BASIC", "authentication.users.file": users}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var log strings.Builder
	err := Run(ctx, properties, httpd.Environment{Log: slog.New(auditline.NewTextHandler(&log, nil)), Ready: func(urls []string) {
		defer cancel()
		response, err := http.Post(strings.Replace(urls[0], "://", "://dora:secret@", 1)+"/api/topics", "application/json", strings.NewReader(`{"name":"t"}`))
		if err != nil {
			t.Error(err)
			return
		}
		_ = response.Body.Close()
	}})
	if err != nil || !strings.Contains(log.String(), `"principal":"User:dora","address":"127.0.0.1","request":"CreateTopic","resource":"TOPIC:t"}`) {
		t.Errorf("error %v, log:\n%s", err, &log)
	}
}

func TestASessionEndsAtEachOfItsLimits(t *testing.T) {
	t.Parallel()
	ss := startSessions(t)
	for name, c := range map[string]struct {
		password     string
		idle, active time.Duration
		ends         bool
	}{
		"within all limits": {password: "root", idle: ss.config.signIn.idle - time.Minute, active: ss.config.signIn.lifetime - time.Minute},
		"idle":              {password: "root", idle: ss.config.signIn.idle + time.Second, ends: true},
		"lifetime":          {password: "root", active: ss.config.signIn.lifetime + time.Second, ends: true},
		"password":          {password: "former", ends: true},
	} {
		key := addSession(t, ss, "PLAIN", credentials{User: "root", Password: c.password})
		ss.mu.Lock()
		ss.byKey[key].lastUse = time.Now().Add(-c.idle)
		ss.byKey[key].started = time.Now().Add(-c.active)
		ss.mu.Unlock()
		_, _, err := ss.use(t.Context(), key, time.Now())
		if _, kept := ss.remove(key); httpd.HasStatus(err, 401) != c.ends || kept == c.ends {
			t.Errorf("%s: error %v, session kept: %t", name, err, kept)
		}
	}
}

func TestANameWithAColonIsNotForwardedAsAnotherUsers(t *testing.T) {
	login, err := credentials{User: "root:a", Password: "b"}.login("PLAIN")
	if err != nil || login.Authorization != "" {
		t.Errorf("other services get %q (%v)", login.Authorization, err)
	}
}

func TestEachChangingRouteHasANameInTheAuditLog(t *testing.T) {
	for _, route := range areaRoutes() {
		if route.Changes() != (route.Change != "") {
			t.Errorf("%s %s has the name %q", route.Method, route.Path, route.Change)
		}
	}
}

func TestATokenGoesByDefaultOnlyToAProtectedServiceWithoutALogin(t *testing.T) {
	for url, want := range map[string]bool{"https://one.test": true, "http://one.test": false, "https://a:b@one.test": false} {
		c, err := readConfig(map[string]string{
			"bootstrap.servers": "127.0.0.1:1", "client.security.protocol": "SASL_SSL", "authentication.method": "OIDC", "public.url": "https://console.test",
			"oidc.issuer": "https://login.test", "oidc.client.id": "console", "schema.registry.url": url, "connect.url": url,
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.clusters[0].openID; got.toRegistry != want || got.toConnect != want {
			t.Errorf("%s: the registry gets the token: %t; Connect: %t", url, got.toRegistry, got.toConnect)
		}
	}
}
