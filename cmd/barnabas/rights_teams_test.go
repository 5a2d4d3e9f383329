package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/properties"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/worker/rest"
)

// teamServices are named as barnabas dev prints them.
func teamServices() []string { return []string{"schema-registry", "rest-proxy", "connect", "console"} }

// teams is a secured development cluster. The users shop and pay have all rights on their own prefixes.
// The user deleted was an administrator, and had logged in to every service.
type teams struct {
	t         *testing.T
	urls      map[string]string
	passwords map[string]string
	browsers  map[string]*http.Client
	// names fill the rows of the administrator, and othersNames those of all others. Both name things of shop.
	names, othersNames map[string]string
}

func startTeams(t *testing.T) *teams {
	t.Helper()
	dir := t.TempDir()
	dev, _ := startDev(t, dir, "--port", "0", "--nodes", "1", "--secure")
	ts := &teams{t: t, urls: map[string]string{}, passwords: map[string]string{}, browsers: map[string]*http.Client{}}
	for _, service := range teamServices() {
		ts.urls[service] = dev.await(t, service+` +(https://\S+)`)[1]
	}
	web := readProperties(t, dir+"/security/admin-http.properties")
	_, ts.passwords["admin"], _ = strings.Cut(web["basic.auth.user.info"], ":")
	delete(web, "basic.auth.user.info")
	admin, err := client.NewAdmin(readProperties(t, dir+"/security/admin.properties"))
	must(t, err)
	defer func() { must(t, admin.Close()) }()
	for _, user := range []string{"shop", "pay", "deleted"} {
		ts.passwords[user] = user + "-password"
		must(t, admin.AlterUserSCRAMCredentials(t.Context(), client.SetSCRAMPassword(user, client.SCRAMCredential{Mechanism: "SCRAM-SHA-512"}, ts.passwords[user])))
		must(t, admin.CreateACLs(t.Context(), aclsOfTeam(user)...))
	}
	for _, caller := range matrixCallers() {
		ts.browsers[caller], err = rest.NewClient(web)
		must(t, err)
		ts.browsers[caller].Jar, err = cookiejar.New(nil)
		must(t, err)
		if caller != "nobody" {
			ts.await(204, "console", caller, "POST /api/session", fmt.Sprintf(`{"user":%q,"password":%q}`, caller, ts.passwords[caller]))
		}
	}
	ts.awaitEveryService(200, "deleted")
	must(t, admin.AlterUserSCRAMCredentials(t.Context(), client.DeleteSCRAMPassword("deleted", "SCRAM-SHA-512")))
	ts.awaitEveryService(401, "deleted")
	return ts
}

func readProperties(t *testing.T, path string) map[string]string {
	t.Helper()
	list, err := properties.Read(path)
	must(t, err)
	return properties.Map(list)
}

func aclsOfTeam(user string) (acls []client.ACL) {
	all := client.ACL{ResourceName: user + ".", PatternType: "PREFIXED", Principal: "User:" + user, Host: "*", Operation: "ALL", Permission: "ALLOW"}
	for _, all.ResourceType = range []string{"TOPIC", "GROUP", "TRANSACTIONAL_ID"} {
		acls = append(acls, all)
	}
	if user == "deleted" {
		all.ResourceType = "CLUSTER"
		all.ResourceName = "kafka-cluster"
		all.PatternType = "LITERAL"
		acls = append(acls, all)
	}
	return acls
}

// namesOfShop returns the values of the rows' parameters. The administrator has a set of its own,
// so that it finds what the owner has already deleted.
func namesOfShop(set string) map[string]string {
	topic := "shop." + set + ".orders"
	group := "shop." + set + ".readers"
	return map[string]string{
		"set": set, "topic": topic, "topic_name": topic, "subject": topic + "-value", "connector": "shop-" + set,
		"group": group, "consumer_group_id": group, "instance": "reader", "context": ".empty", "id": "1", "version": "1",
		"partition": "0", "partition_id": "0", "offset": "0", "task": "0", "broker_id": "1", "name": "compression.type",
		"plugin": "DatagenConnector", "logger": "root", "file": "absent.js",
	}
}

func (ts *teams) namesFor(caller string) map[string]string {
	if caller == "admin" {
		return ts.names
	}
	return ts.othersNames
}

func (ts *teams) awaitEveryService(status int, caller string) {
	ts.t.Helper()
	for _, service := range teamServices() {
		ts.await(status, service, caller, "GET /openapi.json", "")
	}
}

func (ts *teams) await(want int, service, caller, request, body string) {
	ts.t.Helper()
	testwait.NoError(ts.t, request, func() error {
		if status, response := ts.send(service, caller, request, body); status != want {
			return fmt.Errorf("%s as %s: %d %s", service, caller, status, response)
		}
		return nil
	})
}

// send makes the request "METHOD PATH". Of a stream that has no end, it returns only the status.
func (ts *teams) send(service, caller, request, body string) (status int, response string) {
	ts.t.Helper()
	ctx, cancel := context.WithCancel(testwait.Context(ts.t))
	defer cancel()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(ctx, method, ts.urls[service]+path, strings.NewReader(body))
	must(ts.t, err)
	r.Header.Set("Content-Type", "application/json")
	if service == "rest-proxy" && strings.HasPrefix(path, "/topics/") {
		r.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
	}
	if strings.HasSuffix(r.URL.Path, "/events") {
		r.Header.Set("Accept", "text/event-stream")
	}
	if service != "console" && caller != "nobody" {
		r.SetBasicAuth(caller, ts.passwords[caller])
	}
	got, err := ts.browsers[caller].Do(r)
	must(ts.t, err)
	defer func() { must(ts.t, got.Body.Close()) }()
	if got.StatusCode == http.StatusOK && (strings.HasSuffix(r.URL.Path, "/events") || strings.HasSuffix(r.URL.Path, "/tail")) {
		return got.StatusCode, ""
	}
	text, err := io.ReadAll(got.Body)
	must(ts.t, err)
	return got.StatusCode, string(text)
}
