package restproxy_test

import (
	"bufio"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

func basic(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }

// follow opens the events of the topic t, and returns the stream after its first record.
func follow(t *testing.T, url, login string) io.Reader {
	t.Helper()
	expectCalls(t, callsTo(url), [][3]string{{login, `POST /topics/t {"records":[{"value":1}]}`, "200"}})
	response, err := open("GET", url+"/topics/t/events?from=earliest", "-", nil, "Accept", "text/event-stream", "Authorization", basic(login))
	check(t, err)
	t.Cleanup(func() { _ = response.Body.Close() })
	events := bufio.NewReader(response.Body)
	_, err = events.ReadString('}')
	check(t, err)
	return events
}

func expectRevocation(t *testing.T, since time.Time, streams ...io.Reader) {
	t.Helper()
	for _, stream := range streams {
		limit := time.AfterFunc(testwait.Limit, func() { panic("a stream has outlived its user") })
		rest, err := io.ReadAll(stream)
		limit.Stop()
		if err != nil || !strings.Contains(string(rest), `"error_code":401`) {
			t.Errorf("the stream ends with %q, %v", rest, err)
		}
	}
	t.Logf("the streams ended after %v", time.Since(since))
}

// A broker leaves the connections of a replaced password open for a while, as Apache Kafka's do for a deleted user.
func TestAChangedPasswordEndsRequestsStreamsAndInstances(t *testing.T) {
	t.Parallel()
	node := secured.Start(t, kafkatest.Topic("t", 1))
	node.AddUsers(t, "carol")
	node.AddACLs(t, "carol ALLOW ALL TOPIC t")
	url := runAsCaller(t, node.Addr(), "client.sasl.mechanism", "SCRAM-SHA-512", "authentication.cache.ms", "0.5")
	call := callsTo(url)
	carol := "carol:" + secured.Password("carol")
	root := "root:" + secured.Password("root")
	expectCalls(t, call, [][3]string{{carol, `POST /consumers/g {"name":"c"}`, "200"}, {root, `POST /consumers/g {"name":"c"}`, "200"}})
	events := follow(t, url, carol)
	records, more := io.Pipe()
	defer func() { _ = more.Close() }()
	cluster := clusterOf(func(_, request string) string { return call(root, request) })
	reports, err := open("POST", url+cluster+"/topics/t/records", "-", io.MultiReader(strings.NewReader("{}"), records), "Authorization", basic(carol))
	check(t, err)
	defer func() { _ = reports.Body.Close() }()

	check(t, node.Admin.AlterUserSCRAMCredentials(t.Context(), client.SetSCRAMPassword("carol", client.SCRAMCredential{Mechanism: "SCRAM-SHA-512"}, "new")))
	expectRevocation(t, time.Now(), events, reports.Body)
	expectCalls(t, call, [][3]string{
		{carol, "GET /consumers/g/instances/c/assignments", "401"}, {root, "GET /consumers/g/instances/c/assignments", "200"},
		{root, "GET /metrics", `~(?s).*\nrest_proxy_consumers 1\n`}, {"carol:new", "GET /topics", "200"},
	})
}

func TestAUserThatLeavesTheFileLosesItsStream(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	check(t, os.WriteFile(users, []byte("dora: d\n"), 0o600))
	url, _ := run(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr(),
		"authentication.method": "BASIC", "authentication.users.file": users})
	events := follow(t, url, "dora:d")
	check(t, os.WriteFile(users, nil, 0o600))
	expectRevocation(t, time.Now(), events)
}

func TestTheRegistryGetsTheCallersLoginUnlessTheProxyHasOne(t *testing.T) {
	t.Parallel()
	addr := startSecured(t)
	for name, c := range map[string]struct {
		needsLogin bool
		own, want  string
	}{
		"a registry with logins": {needsLogin: true, want: ";root;"},
		"one without":            {want: ";"},
		"the proxy's own login":  {needsLogin: true, own: "proxy:p", want: "proxy;"},
	} {
		users := new(testwait.Log)
		registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, _, _ := r.BasicAuth()
			_, _ = io.WriteString(users, user+";")
			if c.needsLogin && user == "" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			http.Error(w, `{"error_code":40301,"message":"It needs Write."}`, http.StatusForbidden)
		}))
		t.Cleanup(registry.Close)
		call := callsTo(runAsCaller(t, addr, "schema.registry.url", registry.URL, "schema.registry.basic.auth.user.info", c.own))
		expectCalls(t, call, [][3]string{{"root:r", `POST /topics/t {"value_schema":"\"int\"","records":[{"value":1}]}`, "403.*It needs Write"}})
		if users.String() != c.want {
			t.Errorf("%s: the registry saw %q, want %q", name, users, c.want)
		}
	}
}

func TestChangesAreLoggedWithTheirCaller(t *testing.T) {
	t.Parallel()
	log := new(testwait.Log)
	url, stop := runWithLog(t, map[string]string{"bootstrap.servers": startSecured(t), "authentication.method": "KAFKA",
		"client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": "PLAIN"}, log)
	call := callsTo(url)
	topics := clusterOf(call) + "/topics"
	expectCalls(t, call, [][3]string{
		{"root:r", "POST " + topics + ` {"topic_name":"dry","validate_only":true}`, "200"}, {"root:r", `POST /topics/t {"records":[{"value":1}]}`, "200"},
		{"root:r", "POST " + topics + ` {"topic_name":"n"}`, "201"}, {"root:r", "PUT " + topics + `/t/configs/retention.ms {"value":"1"}`, "204"},
		{"alice:a", "DELETE " + topics + "/t", "403"},
	})
	stop()
	for _, want := range []string{
		`"service":"rest_proxy","event":"change","principal":"User:root","address":"127.0.0.1","request":"CreateTopic","resource":"TOPIC:n"}`,
		`"request":"AlterConfigs","resource":"TOPIC:t","details":{"keys":"retention.ms"}}`,
		`"principal":"User:alice","address":"127.0.0.1","request":"DeleteTopic","resource":"TOPIC:t","error":"40301 Forbidden"}`,
	} {
		if !strings.Contains(log.String(), want) || strings.Count(log.String(), `"event":"change"`) != 3 {
			t.Errorf("want three changes, one with %s, in\n%s", want, log)
		}
	}
}
