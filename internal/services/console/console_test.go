package console_test

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/console"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type object = map[string]any

// send makes a request with the given header names and values, and returns the response's body too.
func send(t *testing.T, c *consoletest.Console, method, path, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	request, err := http.NewRequest(method, c.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
		if pair[0] == "Host" {
			request.Host = pair[1]
		}
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response, string(text)
}

func TestDeepLinksServeTheApplicationAndForeignRequestsAreRefused(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t).Addr(), "host.name": "console.test"})
	response, index := send(t, c, "GET", "/groups/a%2Fb/members", "")
	policy := response.Header.Get("Content-Security-Policy")
	if !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		t.Errorf("the policy is %q", policy)
	}
	files := regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(index, -1)
	if len(files) == 0 {
		t.Fatalf("the page names no files: %s", index)
	}
	for _, file := range files {
		_, decompressed := send(t, c, "GET", file[1], "")
		if response, plain := send(t, c, "GET", file[1], "", "Accept-Encoding", "identity"); response.StatusCode != 200 || plain != decompressed {
			t.Errorf("%s: status %d, or its encodings differ", file[1], response.StatusCode)
		}
	}
	for _, test := range []struct {
		header, value string
		want          int
	}{
		{"Host", "rebound.test", 403}, {"Origin", "http://other.test", 403}, {"Origin", "null", 403},
		{"Sec-Fetch-Site", "cross-site", 403}, {"Sec-Fetch-Site", "same-site", 403}, {"Content-Type", "text/plain", 415},
		{"Host", "console.test", 200}, {"Origin", c.URL, 409}, // only the first request that is accepted creates the topic
	} {
		if response, body := send(t, c, "POST", "/api/topics", `{"name":"t"}`, test.header, test.value); response.StatusCode != test.want {
			t.Errorf("%s: %s: status %d, want %d: %s", test.header, test.value, response.StatusCode, test.want, body)
		}
	}
	for _, path := range []string{"/api/nothing", "/assets/nothing.js", "/assets/..%2Fassets.go"} {
		if status := c.Do("GET", path, nil, nil); status != 404 {
			t.Errorf("%s: status %d", path, status)
		}
	}
}

// eachRoute calls f for every route of the API but those of the session.
func eachRoute(c *consoletest.Console, f func(method, path string)) {
	var document struct{ Paths map[string]object }
	c.Must("GET", "/openapi.json", nil, &document)
	for path, methods := range document.Paths {
		for method := range methods {
			if strings.HasPrefix(path, "/api/") && path != "/api/session" {
				f(strings.ToUpper(method), regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "t"))
			}
		}
	}
}

func TestReadOnlyModeRefusesEveryChange(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr(), "read.only": "true"})
	harmless := regexp.MustCompile(`^POST .*/(search|tail|download|records/t/t|encodings/describe|reset-preview|copy-preview|return-preview|plan|validate|compatibility|check|changes/outcome)$`)
	refused := 0
	eachRoute(c, func(method, path string) {
		if method == "GET" || harmless.MatchString(method+" "+path) {
			return
		}
		refused++
		if c.Do(method, path, object{}, nil) != 403 || !strings.Contains(string(c.Body), "read-only") {
			t.Errorf("%s %s: %s", method, path, c.Body)
		}
	})
	c.Must("POST", "/api/topics/t/search", object{}, nil)
	if refused < 6 {
		t.Errorf("only %d routes were tried", refused)
	}
}

// startSecured runs a console with sign-in, and a broker with the super user root.
func startSecured(t *testing.T, settings ...string) *consoletest.Console {
	t.Helper()
	addr := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"), kafkatest.Config("super.users", "User:root;User:ANONYMOUS"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root user_alice=alice;`)).Addr()
	// Nobody may get the rights of the login in the client's properties.
	properties := map[string]string{"bootstrap.servers": addr, "client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": "PLAIN",
		"client.sasl.jaas.config": jaas.PlainModule + " required username=root password=root;"}
	for pair := range slices.Chunk(settings, 2) {
		properties[pair[0]] = pair[1]
	}
	return consoletest.Start(t, properties)
}

func signIn(c *consoletest.Console, user string) *consoletest.Console {
	browser := c.Browser()
	browser.Must("POST", "/api/session", object{"user": user, "password": user}, nil)
	return browser
}

func TestUsersHaveTheirOwnRights(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 1)
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen <- r.Header.Get("Authorization")
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer registry.Close()
	c := startSecured(t, "schema.registry.url", registry.URL)
	root := signIn(c, "root")
	alice := signIn(c, "alice")
	eachRoute(root, func(method, path string) {
		if response, _ := send(t, c, method, path, ""); response.StatusCode != 401 || strings.Contains(response.Header.Get("WWW-Authenticate"), "Basic") {
			t.Errorf("%s %s without a session: status %d, %v", method, path, response.StatusCode, response.Header)
		}
	})
	if status := c.Do("POST", "/api/session", object{"user": "root", "password": "alice"}, nil); status != 401 {
		t.Errorf("a wrong password: status %d", status)
	}
	var ofRoot, ofAlice struct{ Total int }
	root.Must("GET", "/api/topics", nil, &ofRoot)
	alice.Must("GET", "/api/topics", nil, &ofAlice)
	if ofRoot.Total != 1 || ofAlice.Total != 0 {
		t.Errorf("root sees %d topics and alice %d", ofRoot.Total, ofAlice.Total)
	}
	for _, request := range []string{"GET /api/topics/t", "GET /api/topics/t/retention", "POST /api/topics/t/search", "POST /api/topics/t/records", "DELETE /api/topics/t"} {
		if method, path, _ := strings.Cut(request, " "); alice.Do(method, path, object{}, nil) != 403 {
			t.Errorf("%s as alice: %s", request, alice.Body)
		}
	}
	root.Do("POST", "/api/topics/t/records", object{"value": object{"format": "registry", "subject": "s"}}, nil)
	if got := <-seen; got != "Basic cm9vdDpyb290" {
		t.Errorf("the registry received %q", got)
	}
}

func TestSessionsEnd(t *testing.T) {
	t.Parallel()
	c := startSecured(t, "sessions.max", "9")
	response, _ := send(t, c, "POST", "/api/session", `{"user":"root","password":"root"}`)
	cookie := response.Cookies()[0]
	if !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode {
		t.Errorf("the cookie is %v", cookie)
	}
	first := signIn(c, "alice")
	for range 8 {
		signIn(c, "alice")
	}
	if status := first.Do("GET", "/api/topics", nil, nil); status != 401 {
		t.Errorf("a user's oldest of nine sessions: status %d", status)
	}
	if status := c.Browser().Do("POST", "/api/session", object{"user": "root", "password": "root"}, nil); status != 429 {
		t.Errorf("a session beyond sessions.max: status %d", status)
	}

	tail, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tail.Body.Close() }()
	c.Must("DELETE", "/api/session", nil, nil)
	if rest, err := io.ReadAll(tail.Body); err != nil || !strings.Contains(string(rest), "session has ended") {
		t.Errorf("a live tail after signing out: %s, %v", rest, err)
	}
	if response, _ := send(t, c, "GET", "/api/topics", "", "Cookie", cookie.Name+"="+cookie.Value); response.StatusCode != 401 {
		t.Errorf("the cookie after signing out: status %d", response.StatusCode)
	}

	brief := signIn(startSecured(t, "session.lifetime.ms", "50"), "root")
	brief.Until("the session to expire", func() bool { return brief.Do("GET", "/api/topics", nil, nil) == 401 })
}

func TestChangedPasswordEndsTheSession(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"),
		kafkatest.Config("listener.name.plaintext.scram-sha-512.sasl.jaas.config", jaas.ScramModule+" required;"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root;`))
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": node.Addr(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config": jaas.PlainModule + " required username=root password=root;"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	setPassword := func(password string) {
		altered, err := admin.Engine().AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "bob", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
		if err != nil || altered.Error() != nil {
			t.Fatal(err, altered.Error())
		}
	}
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT", "authentication.cache.ms": "1"})
	setPassword("old")
	c.Until("the user to exist", func() bool { return c.Do("POST", "/api/session", object{"user": "bob", "password": "old"}, nil) == 204 })
	c.Must("GET", "/api/topics", nil, nil)
	// This session makes no request after it has started a live tail.
	silent := c.Browser()
	silent.Must("POST", "/api/session", object{"user": "bob", "password": "old"}, nil)
	silent.HTTP.Timeout = testwait.Limit
	tail, err := silent.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tail.Body.Close() }()
	// A record shows that the tail's connections are open, and those outlive the password.
	c.Must("POST", "/api/topics/t/records", object{"value": object{"format": "text", "text": "connected"}}, nil)
	for lines := bufio.NewScanner(tail.Body); !strings.Contains(lines.Text(), "connected"); {
		if !lines.Scan() {
			t.Fatalf("the live tail has ended early: %v", lines.Err())
		}
	}
	setPassword("new")
	if rest, err := io.ReadAll(tail.Body); err != nil || !strings.Contains(string(rest), `"end":"error"`) {
		t.Errorf("a live tail after the change: %.200s, %v", rest, err)
	}
	c.Until("the session to end", func() bool { return c.Do("GET", "/api/topics", nil, nil) == 401 })
}

func TestBadConfigurationsAreRefused(t *testing.T) {
	t.Parallel()
	for want, properties := range map[string]map[string]string{
		"--bootstrap-server":          {},
		"connect.url must list URLs":  {"connect.url": "worker:8083"},
		"access.control.allow.origin": {"access.control.allow.origin": "*"},
		"SASL_SSL":                    {"authentication.method": "KAFKA"},
		"cannot sign in":              {"client.security.protocol": "SASL_SSL", "client.sasl.mechanism": "GSSAPI"},
	} {
		if err := console.Run(context.Background(), properties, httpd.Environment{Log: slog.New(slog.DiscardHandler)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", properties, err, want)
		}
	}
}
