package console_test

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/console"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// silentAddress returns the address of a server that accepts connections and never responds.
func silentAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener.Addr().String()
}

// pairs returns the properties of lines that have the form KEY=VALUE.
func pairs(lines ...string) map[string]string {
	properties := map[string]string{}
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		properties[key] = value
	}
	return properties
}

func inCluster(c *consoletest.Console, name string) *consoletest.Console {
	return c.At(c.URL + "/clusters/" + name)
}

func topicNames(c *consoletest.Console) string {
	var list struct{ Rows []struct{ Name string } }
	c.Must("GET", "/api/topics", nil, &list)
	var names []string
	for _, row := range list.Rows {
		names = append(names, row.Name)
	}
	return strings.Join(names, ",")
}

func TestARequestActsOnlyOnTheClusterInItsPath(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, pairs("clusters=test,prod,dead", "scans.max=1",
		"cluster.test.bootstrap.servers="+testnode.Start(t, kafkatest.Topic("a", 1)).Addr(), "cluster.test.client.fetch.max.byts=1",
		"cluster.prod.bootstrap.servers="+testnode.Start(t, kafkatest.Topic("b", 1)).Addr(), "cluster.prod.read.only=true",
		"cluster.prod.connect.url=http://"+silentAddress(t), "cluster.dead.bootstrap.servers="+silentAddress(t)))
	test := inCluster(c, "test")
	prod := inCluster(c, "prod")

	// Requests hang in the dead cluster for the whole test.
	ctx, cancel := context.WithCancel(t.Context())
	var hanging sync.WaitGroup
	defer hanging.Wait()
	defer cancel()
	for range 3 {
		request := httptest.NewRequestWithContext(ctx, "POST", c.URL+"/clusters/dead/api/topics/a/search", strings.NewReader("{}"))
		request.RequestURI = ""
		hanging.Go(func() {
			if response, err := c.HTTP.Do(request); err == nil {
				_ = response.Body.Close()
			}
		})
	}

	if a, b := topicNames(test), topicNames(prod); a != "a" || b != "b" {
		t.Errorf("test has the topics %s, and prod %s", a, b)
	}
	test.Must("POST", "/api/topics", object{"name": "new"}, nil)
	for path, want := range map[string]int{"/clusters/prod": 403, "": 404, "/clusters/other": 404, "/clusters/TEST": 404, "/clusters/": 404} {
		if status := c.Do("POST", path+"/api/topics", object{"name": "wrong"}, nil); status != want {
			t.Errorf("a change below %q: status %d, want %d: %s", path, status, want, c.Body)
		}
	}
	if a, b := topicNames(test), topicNames(prod); a != "a,new" || b != "b" {
		t.Errorf("after the change test has the topics %s, and prod %s", a, b)
	}
	tail, err := c.HTTP.Post(test.URL+"/api/topics/a/tail", "application/json", strings.NewReader("{}"))
	if err != nil || tail.StatusCode != 200 {
		t.Fatal(tail, err)
	}
	defer func() { _ = tail.Body.Close() }()
	prod.Must("POST", "/api/topics/b/search", object{}, nil) // the tail has the only slot of test
	c.Must("GET", "/readyz", nil, nil)

	type session struct {
		Cluster           string
		Clusters          []string
		ReadOnly, Connect bool
	}
	for path, want := range map[string]session{"": {}, "/clusters/test": {Cluster: "test"}, "/clusters/prod": {Cluster: "prod", ReadOnly: true, Connect: true}} {
		var got session
		c.Must("GET", path+"/api/session", nil, &got)
		if got.Cluster != want.Cluster || got.ReadOnly != want.ReadOnly || got.Connect != want.Connect || !slices.Equal(got.Clusters, []string{"test", "prod", "dead"}) {
			t.Errorf("the session below %q is %+v", path, got)
		}
	}
	for _, line := range []string{`"request":"CreateTopic","resource":"TOPIC:[^"]*","details":{"cluster":"test"}}`, `level=WARN .*fetch.max.byts.* cluster=test`} {
		testwait.Until(t, "the log line "+line, func() bool { return regexp.MustCompile(line).MatchString(c.Log()) })
	}
}

func TestEachClusterHasItsOwnSignIn(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root;`)).Addr()
	secured := func(name string) []string {
		prefix := "cluster." + name + "."
		return []string{prefix + "bootstrap.servers=" + addr, prefix + "client.security.protocol=SASL_PLAINTEXT", prefix + "client.sasl.mechanism=PLAIN",
			prefix + "client.sasl.jaas.config=" + jaas.PlainModule + " required username=root password=root;"}
	}
	expect := func(c *consoletest.Console, path string, want int, challenge string, headers ...string) {
		t.Helper()
		response, body := send(t, c, "GET", path, "", headers...)
		if response.StatusCode != want || !strings.HasPrefix(response.Header.Get("WWW-Authenticate"), challenge) {
			t.Errorf("%s: status %d, want %d: %v %.100s", path, response.StatusCode, want, response.Header["Www-Authenticate"], body)
		}
	}
	// Both names lead to one broker, so only the console keeps them apart.
	c := consoletest.Start(t, pairs(slices.Concat(secured("a"), secured("a2"), []string{"clusters=a,a2", "authentication.skip.paths=/metrics"})...))
	response, _ := send(t, c, "POST", "/clusters/a/api/session", `{"user":"root","password":"root"}`)
	cookie := response.Cookies()[0]
	if cookie.Path != "/clusters/a/" {
		t.Errorf("the cookie is %v", cookie)
	}
	expect(c, "/clusters/a/api/topics", 200, "")
	expect(c, "/clusters/a2/api/topics", 401, "Cookie", "Cookie", cookie.Name+"="+cookie.Value)
	c.Must("DELETE", "/clusters/a2/api/session", nil, nil)
	expect(c, "/clusters/a/openapi.json", 200, "")
	expect(c, "/openapi.json", 401, "Cookie")
	expect(c, "/metrics", 200, "")
	expect(c, "/api/topics", 404, "")

	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("dora: secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c = consoletest.Start(t, pairs(slices.Concat(secured("own"), secured("shared"), []string{"clusters=own,shared", "read.only=true", "cluster.shared.read.only=false",
		"authentication.method=BASIC", "authentication.users.file=" + users, "cluster.own.authentication.method=KAFKA"})...))
	const dora = "Basic ZG9yYTpzZWNyZXQ="
	for _, path := range []string{"/api/session", "/metrics", "/clusters/shared/api/session", "/clusters/shared/api/topics"} {
		expect(c, path, 401, "Basic")
		expect(c, path, 200, "", "Authorization", dora)
	}
	expect(c, "/clusters/own/api/topics", 401, "Cookie", "Authorization", dora)
	for path, want := range map[string]int{"/api/session": http.StatusNotFound, "/api/topics": http.StatusForbidden} {
		if response, body := send(t, c, "POST", "/clusters/shared"+path, `{"name":"t"}`, "Authorization", dora); response.StatusCode != want {
			t.Errorf("POST %s: status %d: %s", path, response.StatusCode, body)
		}
	}
}

// refusesToStart expects that each change of valid properties is refused with its text.
func refusesToStart(t *testing.T, valid map[string]string, wantByChange map[string]string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	run := func(changes ...string) error {
		properties := pairs("listeners=http://127.0.0.1:0")
		maps.Copy(properties, valid)
		maps.Copy(properties, pairs(changes...))
		return console.Run(ctx, properties, httpd.Environment{Log: slog.New(slog.DiscardHandler), Ready: func([]string) {}})
	}
	if err := run(); err != nil {
		t.Fatal(err)
	}
	for change, want := range wantByChange {
		if err := run(strings.Split(change, "\n")...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", change, err, want)
		}
	}
}

func TestMistakesInClustersAndThePublicURLAreRefused(t *testing.T) {
	t.Parallel()
	refusesToStart(t, pairs("clusters=prod", "cluster.prod.bootstrap.servers="+silentAddress(t)), map[string]string{
		"cluster.prod.readonly=true":                      `"cluster.prod.readonly" is unknown`,
		"cluster.prod.scans.max=1":                        `"cluster.prod.scans.max" is unknown`,
		"cluster.prd.read.only=true":                      `"cluster.prd.read.only" must have the form`,
		"clusters.prod.read.only=true":                    `"clusters.prod.read.only" must have the form`,
		"prod.read.only=true":                             `"prod.read.only" must have the form`,
		"cluster.prod.read.only=yes":                      `cluster.prod.*: read.only: "yes"`,
		"cluster.prod.client.security.protocol=TLS":       "cluster.prod.client.*",
		"clusters=prod,test":                              "cluster.test.*: bootstrap.servers is not set",
		"clusters=prod,prod":                              "unique name",
		"clusters=prod,eu.west":                           "unique name",
		"bootstrap.servers=127.0.0.1:1":                   "set cluster.NAME.bootstrap.servers",
		"client.sasl.jaas.config=secret":                  "set cluster.NAME.client.sasl.jaas.config",
		"authentication.method=KAFKA":                     "cluster.prod.*: authentication.method=KAFKA needs",
		"cluster.prod.authentication.method=BASIC":        "for the whole console",
		"public.url=/kafka":                               "public.url must be a URL",
		"public.url=https://user:password@tools.test":     "public.url must be a URL",
		"public.url=https://tools.test/a/../b":            "segments",
		`public.url=https://tools.test/"><b>`:             "segments",
		"public.url=https://tools.test/api/kafka-console": "cannot begin with /api",
	})
}

func TestOpenPathsApplyIfOnlyOneClusterHasSignIn(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, pairs("clusters=test,prod", "authentication.method=NONE", "authentication.skip.paths=/metrics",
		"cluster.test.bootstrap.servers="+silentAddress(t), "cluster.prod.bootstrap.servers="+silentAddress(t),
		"cluster.prod.authentication.method=KAFKA", "cluster.prod.client.security.protocol=SASL_PLAINTEXT"))
	c.Must("GET", "/metrics", nil, nil)
}

func TestOpenPathsNeverOpenTheAPIOfAClusterWithSignIn(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, pairs("clusters=prod", "public.url=http://localhost/kafka", "authentication.skip.paths=/*,/kafka/metrics,/clusters/prod/*",
		"cluster.prod.bootstrap.servers="+silentAddress(t), "cluster.prod.client.security.protocol=SASL_PLAINTEXT"))
	prod := c.At(c.URL + "/kafka/clusters/prod")
	eachRoute(prod, func(method, path string) {
		if status := prod.Do(method, path, object{}, nil); status != 401 {
			t.Errorf("%s %s: status %d", method, path, status)
		}
	})
	if log := testwait.Contains(t, c.Log, "path=/kafka/metrics", "path=/clusters/prod/*"); strings.Contains(log, "path=/*") {
		t.Errorf("exactly the entries that match nothing must get a warning:\n%s", log)
	}
}

func TestLikelySlipsInAConfigurationAreReported(t *testing.T) {
	t.Parallel()
	server := silentAddress(t)
	valid := pairs("clusters=test,prod", "public.url=http://localhost", "cluster.test.bootstrap.servers="+server, "cluster.prod.bootstrap.servers="+server,
		"cluster.prod.authentication.method=OIDC", "cluster.prod.client.security.protocol=SASL_PLAINTEXT", "cluster.prod.oidc.issuer=http://"+silentAddress(t),
		"cluster.prod.oidc.client.id=console", "cluster.prod.oidc.client.secret=${env:HIDDEN}", "Wrapped.HIDDEN~1=", "wrappedhidden==", "some.key=")
	log := testwait.Contains(t, consoletest.Start(t, valid).Log, "same bootstrap server", "bootstrap_servers="+server, "was not resolved", "some.key", "without a value")
	if strings.Contains(strings.ToLower(log), "hidden") {
		t.Errorf("the log has a secret:\n%s", log)
	}
	refusesToStart(t, valid, map[string]string{"readonly=true": "write read.only", "readOnly=true": "write read.only"})
}
