package console_test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/openidtest"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// company is a provider, a broker that trusts it, and a console behind a proxy. The console has the
// clusters prod and other. The user root is a super user.
type company struct {
	t        *testing.T
	provider *openidtest.Provider
	proxied  *consoletest.Console

	mu       sync.Mutex
	received strings.Builder // all that browsers were sent, but streams; guarded by mu
}

func startCompany(t *testing.T, provider *openidtest.Provider, settings ...string) *company {
	t.Helper()
	node := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Topic("payroll", 1),
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"), kafkatest.Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root;`),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("super.users", "User:root;User:id-root;User:ANONYMOUS"),
		kafkatest.Config("sasl.oauthbearer.jwks.endpoint.url", provider.KeysURL), kafkatest.Config("barnabas.oauthbearer.allowed.urls", provider.KeysURL),
		kafkatest.Config("sasl.oauthbearer.clock.skew.seconds", "2"),
		kafkatest.Config("sasl.oauthbearer.expected.issuer", provider.URL), kafkatest.Config("sasl.oauthbearer.expected.audience", "kafka"))
	p := &proxy{prefix: "/kafka", strip: true}
	properties := pairs("clusters=prod,other", "authentication.method=OIDC", "cluster.prod.oidc.audience=kafka", "public.url="+p.listen(t))
	for _, prefix := range []string{"cluster.prod.", "cluster.other."} {
		maps.Copy(properties, pairs(prefix+"bootstrap.servers="+node.Addr(), prefix+"client.security.protocol=SASL_PLAINTEXT", prefix+"oidc.issuer="+provider.URL,
			prefix+"oidc.client.id="+openidtest.ClientID, prefix+"oidc.ssl.truststore.location="+provider.TrustStore))
	}
	maps.Copy(properties, pairs(settings...))
	c := &company{t: t, provider: provider, proxied: p.serve(t, consoletest.Start(t, properties))}
	t.Cleanup(c.checkNoSecretHasLeaked)
	return c
}

func (c *company) checkNoSecretHasLeaked() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, secret := range c.provider.Secrets() {
		for place, text := range map[string]string{"the log": c.proxied.Log(), "a browser": c.received.String()} {
			if strings.Contains(text, secret) {
				c.t.Errorf("%s has the secret %s", place, secret)
			}
		}
	}
}

// RoundTrip records what a browser is sent.
func (c *company) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.proxied.HTTP.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	dump, err := httputil.DumpResponse(response, !strings.HasSuffix(r.URL.Path, "/tail"))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received.Write(dump)
	for _, cookie := range response.Cookies() {
		decoded, _ := base64.RawURLEncoding.DecodeString(cookie.Value)
		c.received.Write(decoded)
	}
	return response, err
}

// browser returns a browser without cookies in a cluster. It follows no redirect.
func (c *company) browser(cluster string) *consoletest.Console {
	browser := inCluster(c.proxied.Browser(), cluster)
	browser.HTTP.Transport = c
	browser.HTTP.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return browser
}

// leave returns the provider's page for a sign-in.
func leave(browser *consoletest.Console, page string) string {
	var redirect struct{ URL string }
	browser.Must("POST", "/api/session", object{"page": page}, &redirect)
	return redirect.URL
}

// comeBack opens the callback as a link from another site, and returns the page that it leads to.
func (c *company) comeBack(browser *consoletest.Console, callback *url.URL) string {
	c.t.Helper()
	response, body := send(c.t, browser.At(""), "GET", callback.String(), "", "Sec-Fetch-Site", "cross-site")
	if response.StatusCode != http.StatusSeeOther {
		c.t.Fatalf("the callback: status %d: %s", response.StatusCode, body)
	}
	return strings.TrimPrefix(response.Header.Get("Location"), browser.URL)
}

func (c *company) signIn(user string) *consoletest.Console {
	c.t.Helper()
	browser := c.browser("prod")
	c.comeBack(browser, c.provider.Authorize(leave(browser, "/"), user))
	if got := sessionOf(browser); got.User != user {
		c.t.Fatalf("%s has not signed in: %+v", user, got)
	}
	return browser
}

func sessionOf(browser *consoletest.Console) (session struct{ User, Failure string }) {
	browser.Must("GET", "/api/session", nil, &session)
	return session
}

func TestKafkasACLsDecideForUsersOfAProvider(t *testing.T) {
	t.Parallel()
	c := startCompany(t, openidtest.Start(t))
	root := c.signIn("root")
	alice := c.signIn("alice")
	root.Must("POST", "/api/acls", []access.ACL{{Principal: "User:id-alice", Host: "*", ResourceType: "TOPIC", Name: "t", PatternType: "LITERAL", Operations: []string{"READ"}, Permission: "ALLOW"}}, nil)
	alice.Until("alice to see the topic", func() bool { return topicNames(alice) == "t" })
	if names := topicNames(root); names != "payroll,t" {
		t.Errorf("root sees %s", names)
	}
	alice.Must("POST", "/api/topics/t/search", object{}, nil)
	for _, request := range []string{"POST /api/topics/payroll/search", "POST /api/topics/t/records", "DELETE /api/topics/t"} {
		if method, path, _ := strings.Cut(request, " "); alice.Do(method, path, object{}, nil) != 403 {
			t.Errorf("%s as alice: %s", request, alice.Body)
		}
	}
	testwait.Contains(t, alice.Log, `"principal":"User:id-alice","address":"127.0.0.1","request":"DeleteTopic","resource":"TOPIC:t","details":{"cluster":"prod","forwarded_for":"127.0.0.1","user":"alice"},"error":"403 `)
	if status := root.At(c.browser("other").URL).Do("GET", "/api/topics", nil, nil); status != 401 {
		t.Errorf("the other cluster after signing in to prod: status %d", status)
	}

	alice.Must("DELETE", "/api/session", nil, nil)
	if _, valid := c.provider.Refreshes(); valid != 1 || alice.Do("GET", "/api/topics", nil, nil) != 401 {
		t.Errorf("after one of two users has signed out, %d refresh tokens are valid: %s", valid, alice.Body)
	}
	if !strings.Contains(leave(alice, "/"), "prompt=login") || strings.Contains(leave(root, "/"), "prompt=") {
		t.Error("the provider must ask for the password only after a sign-out")
	}
}

func TestASignInBelongsToOneBrowserAndOneCluster(t *testing.T) {
	t.Parallel()
	c := startCompany(t, openidtest.Start(t))
	browser := c.browser("prod")
	response, _ := send(t, browser, "POST", "/api/session", "{}")
	if cookie := response.Cookies()[0]; cookie.SameSite != http.SameSiteLaxMode || !cookie.HttpOnly || !cookie.Secure || cookie.Path != "/kafka/clusters/prod/oidc/callback" {
		t.Errorf("the cookie of a pending sign-in is %v", cookie)
	}
	firstTab := c.provider.Authorize(leave(browser, "/topics/t?q=a%26b"), "alice")
	secondTab := c.provider.Authorize(leave(browser, "//other.test/"), "alice")

	victim := c.browser("prod")
	c.comeBack(victim, firstTab)
	if got := sessionOf(victim); got.User != "" || !strings.Contains(got.Failure, "not started in this browser") {
		t.Errorf("another browser has the session %+v", got)
	}
	var cookies []string
	for _, cookie := range browser.HTTP.Jar.Cookies(firstTab) {
		cookies = append(cookies, cookie.String())
	}
	other := c.browser("other")
	send(t, other, "GET", "/oidc/callback?"+firstTab.RawQuery, "", "Cookie", strings.Join(cookies, "; "))
	if got := sessionOf(other); got.User != "" || !strings.Contains(got.Failure, "not started in this browser") {
		t.Errorf("another cluster has the session %+v", got)
	}

	if first, second := c.comeBack(browser, firstTab), c.comeBack(browser, secondTab); first != "/topics/t?q=a%26b" || second != "/" || sessionOf(browser).User != "alice" {
		t.Errorf("the tabs return to %q and %q: %s", first, second, browser.Body)
	}
	send(t, victim, "GET", "/oidc/callback?"+firstTab.RawQuery, "", "Cookie", strings.Join(cookies, "; "))
	if got := sessionOf(victim); got.User != "" || !strings.Contains(got.Failure, "already been used") {
		t.Errorf("a replay with the cookie has the session %+v", got)
	}
	victim.Do("POST", "/api/session", object{"token": c.provider.Secrets()[2]}, nil)
	if sessionOf(victim).User != "" {
		t.Error("a token that was pasted has opened a session")
	}
}

func TestATokenThatKafkaRefusesIsExplained(t *testing.T) {
	t.Parallel()
	c := startCompany(t, openidtest.Start(t))
	expect := func(want string) {
		t.Helper()
		browser := c.browser("other") // which asks for no audience
		page := c.comeBack(browser, c.provider.Authorize(leave(browser, "/groups"), "root"))
		if got := sessionOf(browser); got.User != "" || page != "/groups" || !strings.Contains(got.Failure, want) {
			t.Errorf("the page is %s, and the session %+v", page, got)
		}
	}
	expect(fmt.Sprintf(`Its audience is "account", and its issuer is %q. They must match the brokers' sasl.oauthbearer.expected.audience`, c.provider.URL))
	c.provider.Change(func(b *openidtest.Behavior) {
		b.IDClaims = func(o object) { delete(o, "at_hash") }
		b.Response = func(o object) { o["access_token"] = "opaque" }
	})
	expect("It is not a JWT")
}

func TestTheConsoleStartsWhileItsProviderIsDownOrNotTrusted(t *testing.T) {
	t.Parallel()
	provider := openidtest.Start(t)
	provider.Change(func(b *openidtest.Behavior) { b.Down = true })
	c := startCompany(t, provider, "cluster.other.oidc.ssl.truststore.location=")
	for cluster, want := range map[string]string{"prod": "503 Service Unavailable", "other": "unknown authority"} {
		if browser := c.browser(cluster); browser.Do("POST", "/api/session", object{}, nil) != 503 || !strings.Contains(string(browser.Body), want) {
			t.Errorf("%s: %s", cluster, browser.Body)
		}
	}
	testwait.Equal(t, "the warnings", 2, func() int { return strings.Count(c.proxied.Log(), "nobody can sign in") })
	provider.Change(func(b *openidtest.Behavior) { b.Down = false })
	c.signIn("alice")
}

func TestASessionOutlivesItsTokensUntilARefreshIsRefused(t *testing.T) {
	t.Parallel()
	openidtest.EachDialect(t, testASessionOutlivesItsTokensUntilARefreshIsRefused)
}

func testASessionOutlivesItsTokensUntilARefreshIsRefused(t *testing.T, d openidtest.Dialect) {
	provider := openidtest.StartDialect(t, d)
	provider.Change(func(b *openidtest.Behavior) { b.Lifetime = 3 * time.Second })
	c := startCompany(t, provider, "cluster.prod.oidc.scopes="+strings.Join(d.UserScopes, ","))
	root := c.signIn("root")
	firstExpiry := time.Now().Add(5 * time.Second) // with the clock skew that the broker allows
	root.HTTP.Timeout = testwait.Limit
	tail, err := root.HTTP.Post(root.URL+"/api/topics/t/tail", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tail.Body.Close() }()
	// The broker ends the connections of the first token at its expiry, unless they authenticate again.
	root.Until("the first token to expire", func() bool {
		root.Must("GET", "/api/acls", nil, nil)
		return time.Now().After(firstExpiry)
	})
	root.Must("POST", "/api/topics/t/records", object{"value": object{"format": "text", "text": "refreshed"}}, nil)
	for lines := bufio.NewScanner(tail.Body); !strings.Contains(lines.Text(), "refreshed"); {
		if !lines.Scan() {
			t.Fatalf("the live tail has ended early: %v", lines.Err())
		}
	}
	provider.Change(func(b *openidtest.Behavior) { b.RefuseRefresh = true })
	if rest, err := io.ReadAll(tail.Body); err != nil || !strings.Contains(string(rest), `"end":"error"`) {
		t.Errorf("a live tail after a refused refresh: %.200s, %v", rest, err)
	}
	if status := root.Do("GET", "/api/topics", nil, nil); status != 401 {
		t.Errorf("after a refused refresh: status %d: %s", status, root.Body)
	}
	testwait.Contains(t, root.Log, "refused to refresh")
}

func TestATokenGoesOnlyToItsRecipients(t *testing.T) {
	t.Parallel()
	for recipient, wantToken := range map[string][]bool{
		"": {true, true, true}, "none": {false, false, false}, "schema.registry": {true, true, false}, "connect": {false, false, true},
	} {
		seen := make(chan string, 10)
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			seen <- r.Header.Get("Authorization")
			w.WriteHeader(http.StatusForbidden)
		}))
		t.Cleanup(service.Close)
		c := startCompany(t, openidtest.Start(t), "cluster.prod.schema.registry.url="+service.URL, "cluster.prod.connect.url="+service.URL, "cluster.prod.oidc.token.recipients="+recipient)
		root := c.signIn("root")
		for i, request := range []string{"GET /api/schemas", "POST /api/topics/t/records", "GET /api/connectors"} {
			method, path, _ := strings.Cut(request, " ")
			root.Do(method, path, object{"value": object{"format": "registry", "subject": "s"}}, nil)
			want := ""
			if wantToken[i] {
				want = "Bearer " + c.provider.Secrets()[1]
			}
			if len(seen) == 0 {
				t.Fatalf("%s has not reached the service: %s", request, root.Body)
			}
			for len(seen) > 0 {
				if got := <-seen; got != want {
					t.Errorf("with the recipient %q, %s sends %.20q", recipient, request, got)
				}
			}
		}
	}
}

func TestASharedPrincipalAndOtherMistakesOfASignInAreRefused(t *testing.T) {
	t.Parallel()
	address := silentAddress(t)
	refusesToStart(t, pairs("bootstrap.servers="+address, "client.security.protocol=SASL_SSL", "client.sasl.mechanism=OAUTHBEARER", "authentication.method=OIDC",
		"oidc.issuer=https://"+address, "oidc.client.id=console", "public.url=https://tools.test"), map[string]string{
		"client.security.protocol=SSL":                                    "one principal",
		"client.security.protocol=":                                       "one principal",
		"client.sasl.mechanism=PLAIN":                                     `"client.sasl.mechanism" cannot be used`,
		"client.sasl.jaas.config=shared":                                  `"client.sasl.jaas.config" cannot be used`,
		"client.sasl.oauthbearer.token.endpoint.url=https://" + address:   `"client.sasl.oauthbearer.token.endpoint.url" cannot be used`,
		"authentication.method=NONE":                                      "oidc.issuer is not supported: it needs authentication.method=OIDC",
		"authentication.method=KAFKA":                                     "it needs authentication.method=OIDC",
		"public.url=":                                                     "needs public.url",
		"public.url=http://tools.test":                                    "needs public.url",
		"oidc.client.id=":                                                 "needs oidc.client.id",
		"oidc.issuer=http://login.test":                                   "oidc.issuer must be",
		"oidc.ssl.truststore.location=missing.pem":                        "oidc.ssl.truststore.location",
		"oidc.token.recipients=registry":                                  "must be schema.registry, connect or none",
		"oidc.token.recipients=connect":                                   "connect.url must list https URLs",
		"oidc.token.recipients=connect\nconnect.url=http://worker.test":   "connect.url must list https URLs",
		"oidc.token.recipients=connect\nconnect.url=https://a:b@one.test": "credentials of its own",
	})
}

func TestSigningOutOfASessionThatHasEndedAsksForThePasswordToo(t *testing.T) {
	t.Parallel()
	c := startCompany(t, openidtest.Start(t))
	oldest := c.signIn("alice")
	for range 8 { // the oldest session of a user gives way
		c.signIn("alice")
	}
	if user := sessionOf(oldest).User; user != "" {
		t.Fatalf("the oldest session still belongs to %s", user)
	}
	oldest.Must("DELETE", "/api/session", nil, nil)
	if !strings.Contains(leave(oldest, "/"), "prompt=login") {
		t.Error("the next person at this browser would be signed in as alice")
	}
}

func TestATokenThatIsTooLargeForTheBrokersIsExplained(t *testing.T) {
	t.Parallel()
	provider := openidtest.Start(t)
	provider.Change(func(b *openidtest.Behavior) {
		b.IDClaims = func(claims openidtest.Object) { delete(claims, "at_hash") }
		b.Response = func(response openidtest.Object) { response["access_token"] = strings.Repeat("x", 20000) }
	})
	c := startCompany(t, provider, "cluster.prod.client.default.api.timeout.ms=1000", "cluster.prod.client.request.timeout.ms=1000")
	browser := c.browser("prod")
	c.comeBack(browser, provider.Authorize(leave(browser, "/"), "alice"))
	if got := sessionOf(browser); !strings.Contains(got.Failure, "20000 bytes") || !strings.Contains(got.Failure, "sasl.server.max.receive.size") {
		t.Errorf("%+v", got)
	}
}
