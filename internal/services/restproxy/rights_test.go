package restproxy_test

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy"
)

func clusterOf(call func(login, request string) string) string {
	return regexp.MustCompile(`/v3/clusters/[^"/]+`).FindString(call("root:r", "GET /v3/clusters"))
}

func TestALoginIsTrustedOnlyForItsOwnCredentials(t *testing.T) {
	t.Parallel()
	expectCalls(t, startAsCaller(t), [][3]string{
		{"root:r", "GET /topics", `200 \["t"\]`},
		{"root:x", "GET /topics", "401"}, {"bob:r", "GET /topics", "401"}, {"roo:tr", "GET /topics", "401"}, {"Bearer r", "GET /topics", "401"},
	})
}

func TestACallerWithARequestInProgressIsNotEvicted(t *testing.T) {
	t.Parallel()
	url := runAsCaller(t, startSecured(t), "authentication.callers.max", "1")
	stream, err := open("GET", url+"/topics/t/events", "-", nil, "Accept", "text/event-stream", "Authorization", "Basic cm9vdDpy")
	check(t, err)
	expectCalls(t, callsTo(url), [][3]string{{"alice:a", "GET /topics", "429"}})
	check(t, stream.Body.Close())
}

func TestEachFieldOfAnACLIsStoredAndSelects(t *testing.T) {
	t.Parallel()
	call := startAsCaller(t)
	acls := clusterOf(call) + "/acls"
	const base = `{"resource_type":"TOPIC","resource_name":"t","pattern_type":"LITERAL","principal":"User:a","host":"*","operation":"READ","permission":"ALLOW"}`
	all := []string{base}
	var deletions [][3]string
	for _, field := range [][3]string{
		{"resource_type", "TOPIC", "GROUP"}, {"resource_name", "t", "u"}, {"pattern_type", "LITERAL", "PREFIXED"}, {"principal", "User:a", "User:b"},
		{"host", "*", "127.0.0.9"}, {"operation", "READ", "WRITE"}, {"permission", "ALLOW", "DENY"},
	} {
		variant := strings.Replace(base, `"`+field[1]+`"`, `"`+field[2]+`"`, 1)
		all = append(all, variant)
		request := fmt.Sprintf("DELETE %s?%s=%s&resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY", acls, field[0], field[2])
		onlyVariant := `200 {"data":\[{"kind":"KafkaAcl","metadata":{[^}]*},"cluster_id":"[^"]*",` + regexp.QuoteMeta(variant[1:]) + `\]}$`
		deletions = append(deletions, [3]string{"alice:a", request, "403"}, [3]string{"root:r", request, onlyVariant})
	}
	expectCalls(t, call, [][3]string{{"root:r", "POST " + acls + `:batch {"data":[` + strings.Join(all, ",") + "]}", "204"}})
	expectCalls(t, call, deletions)
}

func TestAChangeThatKafkaRefusesIsReported(t *testing.T) {
	t.Parallel()
	call := startAsCaller(t, "schema.registry.url", "http://127.0.0.1:1")
	cluster := clusterOf(call)
	allow := "POST " + cluster + `/acls {"resource_type":"TOPIC","resource_name":"t","pattern_type":"LITERAL","principal":"User:alice","host":"*",` +
		`"operation":"WRITE","permission":"ALLOW"}`
	register := func(subject string) string {
		return "POST " + cluster + `/topics/t/records {"key":{"type":"AVRO","schema":"\"int\"","data":1,"subject":"` + subject + `"}}`
	}
	expectCalls(t, call, [][3]string{
		{"root:r", allow, "201"},
		{"alice:a", "GET /topics", `~200 \["t"\]`},
		{"alice:a", "DELETE " + cluster + "/topics/t", "403"},
		{"alice:a", "PATCH " + cluster + `/topics/t {"partitions_count":2}`, "403"},
		{"alice:a", "POST " + cluster + `/topics {"topic_name":"n"}`, "403"},
		{"alice:a", "PUT " + cluster + `/topics/t/configs/retention.ms {"value":"1"}`, "403"},
		{"alice:a", register("other-key"), `403.*"error_code":403`},
		{"alice:a", register("other-value "), `403.*"error_code":403`},
		{"alice:a", `POST /consumers/g {"name":"c"}`, "200"},
		{"alice:a", `POST /consumers/g/instances/c/offsets {"offsets":[{"topic":"t","partition":0,"offset":0}]}`, "403"},
	})
}

func TestSettingsThatWouldReportUnwrittenRecordsAreRefused(t *testing.T) {
	for key, value := range map[string]string{"producer.acks": "0", "client.acks": "0", "producer.transactional.id": "x"} {
		properties := map[string]string{"listeners": "http://127.0.0.1:0", "bootstrap.servers": "127.0.0.1:1", key: value}
		err := restproxy.Run(t.Context(), properties, httpd.Environment{Log: slog.New(slog.DiscardHandler), Ready: func([]string) { t.Fatal(key, "is accepted") }})
		if err == nil || !strings.Contains(err.Error(), "is not supported") {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestAVersionThatIsTurnedOffHasNoRoutes(t *testing.T) {
	for key, path := range map[string]string{"api.v2.enable": "/", "api.v3.enable": "/v3/clusters"} {
		url, _ := run(t, map[string]string{"bootstrap.servers": "127.0.0.1:1", key: "false"})
		if status, response := call("GET", url+path, "-", ""); status != 404 {
			t.Errorf("%s=false: got %d %s", key, status, response)
		}
	}
}
