package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/httpd"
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
	c.clusters[0].signIn.recheck = 0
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
	cookie, err := ss.add(login)
	if err != nil {
		t.Fatal(err)
	}
	return sha256.Sum256([]byte(cookie))
}

func TestRevokedSessionEndsWhileSignInsAreWaiting(t *testing.T) {
	t.Parallel()
	ss := startSessions(t)
	key := addSession(t, ss, "PLAIN", credentials{User: "root", Password: "former"})
	for range cap(ss.logins.Slots) {
		ss.logins.Slots <- struct{}{}
	}
	if _, err := ss.use(t.Context(), key); err == nil {
		t.Error("the session is still valid")
	}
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
	err := Run(ctx, properties, httpd.Environment{Log: slog.New(slog.NewTextHandler(&log, nil)), Ready: func(urls []string) {
		defer cancel()
		response, err := http.Post(strings.Replace(urls[0], "://", "://dora:secret@", 1)+"/api/topics", "application/json", strings.NewReader(`{"name":"t"}`))
		if err != nil {
			t.Error(err)
			return
		}
		_ = response.Body.Close()
	}})
	if err != nil || !strings.Contains(log.String(), `"change requested" user=dora`) {
		t.Errorf("error %v, log:\n%s", err, &log)
	}
}

func TestASessionEndsAtEachOfItsLimits(t *testing.T) {
	t.Parallel()
	ss := startSessions(t)
	ss.config.signIn.recheck = time.Hour
	for name, age := range map[string]func(*signedIn){
		"idle":     func(s *signedIn) { s.lastUse = s.lastUse.Add(-ss.config.signIn.idle - time.Second) },
		"lifetime": func(s *signedIn) { s.started = s.started.Add(-ss.config.signIn.lifetime - time.Second) },
		"recheck":  func(s *signedIn) { s.verified = s.verified.Add(-40 * time.Minute) },
	} {
		key := addSession(t, ss, "PLAIN", credentials{User: "root", Password: "former"})
		var err error
		// The use in between must not postpone the next check of the password.
		for i := 0; i < 2 && err == nil; i++ {
			ss.mu.Lock()
			age(ss.byKey[key])
			ss.mu.Unlock()
			_, err = ss.use(t.Context(), key)
		}
		if err == nil {
			t.Errorf("%s: the session is still valid", name)
		}
	}
}

func TestANameWithAColonIsNotForwardedAsAnotherUsers(t *testing.T) {
	login, err := credentials{User: "root:a", Password: "b"}.login("PLAIN")
	if err != nil || login.Authorization != "" {
		t.Errorf("other services get %q (%v)", login.Authorization, err)
	}
}

func TestRevokedSessionEndsWhileTheBootstrapServerIsDown(t *testing.T) {
	t.Parallel()
	ss := startSessions(t)
	key := addSession(t, ss, "PLAIN", credentials{User: "root", Password: "root"})
	s, err := ss.use(t.Context(), key)
	if err == nil {
		_, err = s.session.MetadataOf(t.Context(), []string{})
	}
	if err != nil {
		t.Fatal(err)
	}
	down, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = down.Close() })
	ss.config.backend.Client["bootstrap.servers"] = down.Addr().String()
	s.login, err = credentials{User: "root", Password: "former"}.login("PLAIN")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ss.use(t.Context(), key); err == nil {
		t.Error("the session is still valid")
	}
}
