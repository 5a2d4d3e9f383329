package restproxy_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// startAsCaller runs a proxy that acts as its callers, and a broker with the super user root. The
// result makes the request "METHOD PATH [BODY]" and returns "STATUS BODY".
func startAsCaller(t *testing.T, settings ...string) func(login, request string) string {
	t.Helper()
	return callsTo(runAsCaller(t, startSecured(t), settings...))
}

// startSecured starts a node with the topic t, the super user root and the users alice and bob.
func startSecured(t *testing.T) (addr string) {
	t.Helper()
	return testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"), kafkatest.Config("connection.failed.authentication.delay.ms", "0"), kafkatest.Config("super.users", "User:root;User:ANONYMOUS"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=r user_root=r user_alice=a user_bob=b;`)).Addr()
}

// runAsCaller starts a proxy that logs in as its callers. Settings are pairs of a key and a value.
func runAsCaller(t *testing.T, addr string, settings ...string) (url string) {
	t.Helper()
	properties := map[string]string{"bootstrap.servers": addr, "authentication.method": "KAFKA",
		"client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": "PLAIN"}
	for i := 0; i < len(settings); i += 2 {
		properties[settings[i]] = settings[i+1]
	}
	url, _ = run(t, properties)
	return url
}

func callsTo(url string) func(login, request string) string {
	return func(login, request string) string {
		words := append(strings.SplitN(request, " ", 3), "")
		format := "json"
		if strings.HasPrefix(words[1], "/v3") || words[1] == "/readyz" {
			format = "-"
		}
		if strings.Contains(words[2], "value_schema") {
			format = "avro"
		}
		if strings.Contains(login, ":") {
			login = "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
		}
		response, err := open(words[0], url+words[1], format, strings.NewReader(words[2]), "Authorization", login)
		if err != nil {
			return err.Error()
		}
		defer func() { _ = response.Body.Close() }()
		body, _ := io.ReadAll(response.Body)
		return fmt.Sprint(response.StatusCode, " ", string(body))
	}
}

// expectCalls runs rows of a login, a request and a pattern. A pattern that starts with ~ is
// awaited, because ACLs reach the broker after their response.
func expectCalls(t *testing.T, call func(login, request string) string, rows [][3]string) {
	t.Helper()
	for _, row := range rows {
		pattern, await := strings.CutPrefix(row[2], "~")
		want := regexp.MustCompile("^" + pattern)
		compare := func() error {
			if got := call(row[0], row[1]); !want.MatchString(got) {
				return fmt.Errorf("%s as %q: %s, want %s", row[1], row[0], got, pattern)
			}
			return nil
		}
		if await {
			testwait.NoError(t, "a response", compare)
		} else if err := compare(); err != nil {
			t.Error(err)
		}
	}
}

func TestProxyActsAsItsCallerAndServesACLs(t *testing.T) {
	t.Parallel()
	call := startAsCaller(t)
	acls := regexp.MustCompile(`/v3/clusters/[^"/]+`).FindString(call("root:r", "GET /v3/clusters")) + "/acls"
	const (
		write    = `{"resource_type":"TOPIC","resource_name":"t","pattern_type":"LITERAL","principal":"User:alice","host":"*","operation":"WRITE","permission":"ALLOW"}`
		produce  = `POST /topics/t {"records":[{"value":1}]}`
		instance = "/consumers/g/instances/c"
	)
	expectCalls(t, call, [][3]string{
		{"", "GET /readyz", "200"}, {"", "GET /topics", "401"}, {"alice:wrong", "GET /topics", "401"}, {"Bearer token", "GET /topics", "401"},
		{"alice:" + strings.Repeat("x", 17<<10), "GET /topics", "401.*longer than"},
		{"root:r", produce, `200.*"offset":0`}, {"alice:a", produce, "403"}, {"alice:a", "GET /topics", `200 \[\]`},
		{"alice:a", "POST " + acls + " " + write, "403"}, {"alice:a", "GET " + acls, "403"},
		{"root:r", "POST " + acls + " " + strings.Replace(write, "WRITE", "ANY", 1), "400"},
		{"root:r", "POST " + acls + " " + strings.Replace(write, "TOPIC", "TABLE", 1), "400.*resource_type"},
		{"root:r", "POST " + acls + " " + strings.Replace(write, "User:", "user:", 1), "400.*User:alice"},
		{"root:r", "POST " + acls + " " + strings.Replace(write, `"t"`, `"t*"`, 1), "400"},
		{"root:r", "POST " + acls + " " + strings.Replace(write, `"*"`, `"localhost"`, 1), "400"},
		{"root:r", "POST " + acls + " " + write, "201"},
		{"root:r", "POST " + acls + `:batch {"data":[` + strings.Replace(write, "WRITE", "READ", 1) + "]}", "204"},
		{"root:r", "GET " + acls + "?principal=User:alice", `~200.*KafkaAclList.*"READ".*"WRITE"`}, {"root:r", "GET " + acls + "?principal=User:bob", `200.*"data":\[\]`},
		{"alice:a", produce, `~200.*"offset":1`}, {"bob:b", produce, "403"},
		{"alice:a", `POST /consumers/g {"name":"c"}`, "200"}, {"root:r", "DELETE " + instance, "404"}, {"alice:a", "DELETE " + instance, "204"},
		{"root:r", "DELETE " + acls, "400"},
		{"root:r", "DELETE " + acls + "?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY&principal=User:alice", `200.*"WRITE"`},
		{"alice:a", "GET /topics", `~200 \[\]`},
	})
}

func TestCallersAreLimitedAndKeepTheirInstances(t *testing.T) {
	t.Parallel()
	expectCalls(t, startAsCaller(t, "authentication.callers.max", "1", "authentication.cache.ms", "1"), [][3]string{
		{"root:r", "GET /topics", `200 \["t"\]`}, {"alice:a", `POST /consumers/g {"name":"c"}`, "200"},
		{"bASIC YWxpY2U6YQ==", "GET /consumers/g/instances/c/assignments", "200"}, {"bob:b", "GET /topics", "429"}, {"bob:wrong", "GET /topics", "401"},
		{"alice:a", "DELETE /consumers/g/instances/c", "204"}, {"bob:b", "GET /topics", "200"},
	})
}

func TestOnlyWritersRegisterSchemas(t *testing.T) {
	t.Parallel()
	registry, _ := registrytest.Start(t, testnode.Start(t).Addr())
	call := startAsCaller(t, "schema.registry.url", registry)
	cluster := regexp.MustCompile(`/v3/clusters/[^"/]+`).FindString(call("root:r", "GET /v3/clusters"))
	allow := func(user, operation string) string {
		return "POST " + cluster + `/acls {"resource_type":"TOPIC","resource_name":"t","pattern_type":"LITERAL","principal":"User:` + user +
			`","host":"*","operation":"` + operation + `","permission":"ALLOW"}`
	}
	v2 := func(topic string) string {
		return "POST /topics/" + topic + ` {"value_schema":"\"int\"","records":[{"value":1}]}`
	}
	v3 := func(more string) string {
		return "POST " + cluster + `/topics/t/records {"key":{"type":"AVRO","schema":"\"int\"","data":1` + more + "}}"
	}
	expectCalls(t, call, [][3]string{
		{"bob:b", v2("t"), "403"}, {"bob:b", v2("other"), "403"},
		{"root:r", allow("bob", "READ"), "201"}, {"root:r", allow("alice", "WRITE"), "201"}, {"alice:a", "GET /topics", `~200 \["t"\]`},
		{"bob:b", v2("t"), "403"}, {"bob:b", v3(""), `403.*"error_code":403`},
		{"alice:a", v3(`,"subject":"other-value"`), `403.*"error_code":403`},
		// The id is the first, so none of the requests above has registered its schema.
		{"alice:a", strings.Replace(v3(""), "int", "long", 1), `200.*"schema_id":1\b`},
		{"alice:a", v2("t"), `200.*"value_schema_id":2`}, {"alice:a", v3(`,"subject":"shared"`), `200.*"subject":"shared"`},
	})
}
