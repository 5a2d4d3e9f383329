package worker

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode/secured"
)

// teamRig has a secured node with the users shop and pay. Its workers log in as the super user root.
type teamRig struct {
	*rig
	node *secured.Node
}

func newTeamRig(t *testing.T) teamRig {
	t.Parallel()
	node := secured.Start(t)
	node.AddUsers(t, "shop", "pay")
	return teamRig{rig: newRig(t, node.Addr()), node: node}
}

// lines returns the properties of a worker that accepts Kafka's credentials, followed by others.
func (r teamRig) lines(more ...string) []string {
	lines := []string{"authentication.method=KAFKA"}
	for key, value := range r.node.Login("root") {
		lines = append(lines, key+"="+value)
	}
	return append(lines, more...)
}

// as returns a worker's URL with the login of a user.
func as(user, url string) string {
	return strings.Replace(url, "//", "//"+user+":"+secured.Password(user)+"@", 1)
}

func TestTeamReachesOnlyItsOwnConnectorsOnEveryRoute(t *testing.T) {
	r := newTeamRig(t)
	leader := r.distributed(r.lines()...).urls[0]
	follower := r.distributed(r.lines()...).urls[0]
	shop := as("shop", follower)
	r.expect(as("pay", follower), `PUT /connectors/theirs/config {"connector.class":"Login","pin":"s3cr3t"}`, "201 ", `"barnabas.owner":"pay"`, `"barnabas.owner.login":"SCRAM"`)
	r.expect(as("root", follower), `PUT /connectors/admins/config {"connector.class":"Login"}`, "201 ")
	r.expect(shop, `POST /connectors {"name":"mine","config":{"connector.class":"Login"}}`, "201 ", `"barnabas.owner":"shop"`)
	for name, owner := range map[string]string{"theirs": "pay", "admins": "root", "mine": "shop"} {
		r.await(as(owner, follower), "/connectors/"+name+"/tasks/0/status", "RUNNING")
	}
	bodies := map[string]string{"config": `{"connector.class":"Login"}`, "offsets": `{"offsets":[{"partition":{},"offset":null}]}`}
	for _, route := range rest.New(rest.Config{}).Routes() {
		if !strings.Contains(route.Path, "{connector}") || route.Open {
			continue
		}
		if (route.Method == "GET") != (route.Change == "") {
			t.Errorf("%s %s is the change %q", route.Method, route.Path, route.Change)
		}
		for _, name := range []string{"theirs", "admins"} {
			path := strings.NewReplacer("{connector}", name, "{task}", "0").Replace(route.Path)
			r.expect(shop, route.Method+" "+path+" "+bodies[filepath.Base(path)], "404 ")
		}
	}
	r.expect(shop, "POST /connectors/theirs/restart?includeTasks=true", "404 ")
	r.expect(shop, "GET /connectors", `200 ["mine"]`)
	if got := r.expect(shop, "GET /connectors?expand=info&expand=status", `"mine"`); strings.Contains(got, "theirs") || strings.Contains(got, "admins") {
		t.Errorf("the list has others' connectors: %s", got)
	}
	r.expect(as("root", follower), "GET /connectors", `200 ["admins","mine","theirs"]`)
	r.expect(shop, "POST /connectors/mine/tasks/0/restart", "204 ")
	r.expect(shop, `PATCH /connectors/mine/config {"barnabas.owner":null}`, "403 ")
	r.expect(as("root", follower), `PATCH /connectors/mine/config {"port":"2"}`, "200 ", `"barnabas.owner":"shop"`)
	r.expect(as("root", follower), `PATCH /connectors/mine/config {"barnabas.owner":null}`, "200 ")
	r.expect(as("shop", leader), "GET /connectors", "200 []")
	r.log.Await(t, "CreateConnector", "CONNECTOR:mine", "User:shop")
}

func TestHiddenValueIsNotRestoredFromAnotherOwner(t *testing.T) {
	r := newTeamRig(t)
	base := r.distributed(r.lines()...).urls[0]
	r.expect(as("pay", base), `PUT /connectors/a/config {"connector.class":"Login","pin":"s3cr3t"}`, "201 ")
	const config = `{"name":"NAME","connector.class":"Login","pin":"[hidden]"}`
	for _, request := range []string{
		"PUT /connector-plugins/Login/config/validate " + config, "PUT /connectors/NAME/config " + config, `POST /connectors {"name":"NAME","config":` + config + "}",
	} {
		unused := r.expect(as("shop", base), strings.ReplaceAll(request, "NAME", "b"), "400 ")
		r.expect(as("shop", base), strings.ReplaceAll(request, "NAME", "a"), unused)
	}
	r.expect(as("pay", base), "PUT /connectors/a/config "+strings.ReplaceAll(config, "NAME", "a"), "200 ")
	const validate = `PUT /connector-plugins/Login/config/validate {"name":"a","connector.class":"Login"}`
	r.expect(as("shop", base), validate, `"name":"barnabas.owner","value":"shop"`)
	r.expect(as("root", base), validate, `"name":"barnabas.owner","value":"pay"`)
}

func TestLoggersAndMetricsAreForAdministrators(t *testing.T) {
	r := newTeamRig(t)
	urls := r.distributed(r.lines("admin.listeners=http://127.0.0.1:0")...).urls
	for request, base := range map[string]string{"GET /metrics": urls[0], "GET /metrics/": urls[1], "GET /admin/loggers": urls[1], `PUT /admin/loggers/root {"level":"INFO"}`: urls[1]} {
		r.expect(base, request, "401 ")
		r.expect(as("shop", base), request, "403 ", "User:shop needs ALTER on the cluster")
		r.expect(as("root", base), request, "200 ")
	}
	r.expect(as("nobody", urls[0]), "GET /connectors", "401 ")
	r.expect(as("shop", urls[0]), "GET /connector-plugins", "200 ")
	r.expect(urls[0], "POST /connectors/x/tasks []", "400 ", "sign")
	r.await(urls[0], "/readyz", "200 ")
}

func TestTeamsRequestIsNotServedByALeaderThatKnowsNoOwners(t *testing.T) {
	r := newTeamRig(t)
	leader := r.distributed(r.lines("authentication.method=NONE")...).urls[0]
	follower := r.distributed(r.lines()...).urls[0]
	r.expect(as("root", follower), `PUT /connectors/admins/config {"connector.class":"Login"}`, "201 ")
	r.expect(as("shop", follower), "DELETE /connectors/admins", "503 ", "release 0.6")
	r.expect(as("shop", follower), `PUT /connectors/a/config {"connector.class":"Login"}`, "503 ")
	r.expect(as("root", follower), `PUT /connectors/a/config {"connector.class":"Login","barnabas.owner":"shop"}`, "503 ")
	r.expect(leader, "GET /connectors", `200 ["admins"]`)
}

func TestOffsetsAndGroupsOfANameAreNotInherited(t *testing.T) {
	r := newTeamRig(t)
	base := r.distributed(r.lines()...).urls[0]
	shop := as("shop", base)
	pay := as("pay", base)
	const create = `POST /connectors {"name":"a","initial_state":"STOPPED","config":{"connector.class":"Open"}}`
	r.expect(pay, create, "201 ")
	r.expect(pay, `PATCH /connectors/a/offsets {"offsets":[{"partition":{"table":"cards"},"offset":{"id":7}}]}`, "200 ")
	r.expect(pay, "DELETE /connectors/a", "204 ")
	r.expect(shop, create, "400 ", "another owner")
	r.expect(pay, create, "201 ")
	r.expect(pay, "GET /connectors/a/offsets", "cards")
	r.expect(pay, "DELETE /connectors/a/offsets", "200 ")
	r.expect(pay, "DELETE /connectors/a", "204 ")
	r.expect(shop, create, "201 ")
	r.expect(shop, "GET /connectors/a/offsets", `"offsets":[]`)

	if err := r.node.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "pay.orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	if err := r.node.Admin.AlterConsumerGroupOffsets(t.Context(), "connect-b", client.Offsets{{Topic: "pay.orders"}: client.At(0)}); err != nil {
		t.Fatal(err)
	}
	r.expect(shop, `PUT /connectors/b/config {"connector.class":"Open"}`, "400 ", "another owner")
}

func TestStandaloneWorkerRemembersOwnersAcrossARestart(t *testing.T) {
	r := newTeamRig(t)
	p := r.properties(slices.Concat(r.lines(), []string{"offset.storage.file.filename=" + filepath.ToSlash(filepath.Join(t.TempDir(), "offsets"))})...)
	start := func() running {
		w, err := r.launch(func(ctx context.Context, env httpd.Environment) error {
			return RunStandalone(ctx, r.plugins(), p, nil, env)
		})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	const create = `POST /connectors {"name":"a","initial_state":"STOPPED","config":{"connector.class":"Open"}}`
	first := start()
	r.expect(as("pay", first.urls[0]), create, "201 ")
	r.expect(as("pay", first.urls[0]), `PATCH /connectors/a/offsets {"offsets":[{"partition":{"table":"cards"},"offset":{"id":7}}]}`, "200 ")
	if err := first.stop(); err != nil {
		t.Fatal(err)
	}
	base := start().urls[0]
	r.expect(as("shop", base), create, "400 ", "another owner")
	r.expect(as("pay", base), create, "201 ")
}
