package worker

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/testnode"
)

func TestEveryRouteNeedsAPasswordOrASignature(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("alice=a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	base := r.distributed("rest.extension.classes="+basicAuthExtension, "authentication.users.file="+users).urls[0]
	api := rest.New(rest.Config{})
	parameters := strings.NewReplacer("{connector}", "a", "{task}", "0", "{plugin}", "Login", "{logger}", "root")
	for _, route := range slices.Concat(api.Routes(), api.AdminRoutes()) {
		switch request := route.Method + " " + parameters.Replace(route.Path); request {
		case "POST /connectors/a/tasks", "PUT /connectors/a/fence":
			r.expect(base, request, "400 ", "missing required signature")
		default:
			r.expect(base, request, "401 ")
		}
	}
}

func TestOffsetsOfAStoppedConnectorAreStoredAsTheyAreSent(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	base := r.distributed().urls[0]
	const (
		first  = `{"partition":{"p":1},"offset":{"f":0.5,"n":9007199254740993}}`
		second = `{"partition":{"p":2},"offset":{"s":"x"}}`
	)
	r.expect(base, `POST /connectors {"name":"a","initial_state":"STOPPED","config":{"connector.class":"Open"}}`, "201 ")
	r.expect(base, `PATCH /connectors/a/offsets {"offsets":[`+first+`,`+second+`]}`, "200 ")
	r.expect(base, "GET /connectors/a/offsets", "["+first+","+second+"]")
	r.expect(base, "PUT /connectors/a/pause", "202 ")
	r.expect(base, "DELETE /connectors/a/offsets", "400 ")
	r.expect(base, "PUT /connectors/a/stop", "204 ")
	r.expect(base, `PATCH /connectors/a/offsets {"offsets":[{"partition":{"p":1},"offset":null}]}`, "200 ")
	r.expect(base, "GET /connectors/a/offsets", "["+second+"]")
	r.expect(base, "DELETE /connectors/a/offsets", "200 ")
	r.expect(base, "GET /connectors/a/offsets", `"offsets":[]`)
}

func TestTasksOfAnEarlierConfigurationShowNoSecretOfEither(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	base := r.distributed().urls[0]
	for name, configs := range map[string][2]string{
		"was": {`{"connector.class":"Login","pin":"s3cr3t"}`, `{"connector.class":"Open"}`},
		"is":  {`{"connector.class":"Open","pin":"s3cr3t"}`, `{"connector.class":"Login","pin":"s3cr3t"}`},
	} {
		path := "/connectors/" + name
		r.expect(base, "PUT "+path+"/config "+configs[0], "201 ")
		r.await(base, path+"/tasks", `"pin"`)
		r.expect(base, "PUT "+path+"/pause", "202 ")
		r.await(base, path+"/status", `"connector":{"state":"PAUSED"`)
		r.expect(base, "PUT "+path+"/config "+configs[1], "200 ")
		r.expect(base, "GET "+path+"/tasks", `"pin":"[hidden]"`)
	}
}

func TestWorkerWithExactlyOnceSupportAcceptsOnlySourcesThatResumeExactly(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	base := r.distributed("exactly.once.source.support=enabled").urls[0]
	r.expect(base, `PUT /connectors/a/config {"connector.class":"Open","exactly.once.support":"required"}`, "400 ", "The connector does not support exactly-once")
}
