package registry_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode/secured"
)

// startSecured starts a registry that accepts Kafka's credentials. Its own login has the ACLs that keep accepts.
func startSecured(t *testing.T, node *secured.Node, keep func(resourceType string) bool) (url string, log *registryLog) {
	t.Helper()
	node.AddUsers(t, serviceacl.Registry, "shop", "bill", "reader")
	for _, entry := range (serviceacl.Names{RegistryTopic: "_schemas", RegistryGroup: "schema-registry"}).Of(serviceacl.Registry) {
		if keep(entry.ResourceType) {
			node.AddACLs(t, fmt.Sprint(serviceacl.Registry, " ALLOW ", entry.Operation, " ", entry.ResourceType, " ", entry.ResourceName))
		}
	}
	settings := []string{"authentication.method=KAFKA"}
	for key, value := range node.Login(serviceacl.Registry) {
		settings = append(settings, "kafkastore."+key+"="+value)
	}
	log = &registryLog{}
	url, _ = registrytest.StartWithLog(t, node.Addr(), io.MultiWriter(log, t.Output()), settings...)
	return url, log
}

// callAs returns "STATUS BODY". The user is "-" for none, and "a>b" for a on behalf of b.
func callAs(t *testing.T, user, method, url, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	user, other, limited := strings.Cut(user, ">")
	if limited {
		request.Header.Set(access.OnBehalfOf, other)
	}
	if user != "-" {
		request.SetBasicAuth(user, secured.Password(user))
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(response.Body)
	if err := cmp.Or(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func hasParts(got string, parts []string) bool {
	status, body, _ := strings.Cut(got, " ")
	matches := status == parts[0]
	for _, part := range parts[1:] {
		switch part[0] {
		case '=':
			matches = matches && body == part[1:]
		case '!':
			matches = matches && !strings.Contains(body, part[1:])
		default:
			matches = matches && strings.Contains(body, part)
		}
	}
	return matches
}

// TestRights runs the files in testdata/rights. The user root is an administrator, shop has all rights on the
// topics "shop.*", bill has them on "billing", and reader may read "shop.orders". A line is one of:
//
//	let NAME RECORD FIELD...                    as in TestScripts
//	acl USER ALLOW OPERATION TYPE NAME          creates an ACL
//	USER METHOD PATH [BODY] => STATUS PART...   as in TestScripts; the response does not contain !PART
//	log => PART...                              waits for a line of the log with each part
func TestRights(t *testing.T) {
	files, err := filepath.Glob("testdata/rights/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			runRightsScript(t, file)
		})
	}
}

func runRightsScript(t *testing.T, file string) {
	script, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	node := secured.Start(t)
	node.AddACLs(t, "shop ALLOW ALL TOPIC shop.*", "bill ALLOW ALL TOPIC billing", "reader ALLOW READ TOPIC shop.orders")
	url, log := startSecured(t, node, func(string) bool { return true })
	names := map[string]string{}
	for n, line := range strings.Split(string(script), "\n") {
		request, want, _ := strings.Cut(os.Expand(line, func(name string) string { return names[name] }), " => ")
		switch words := strings.Fields(request); {
		case len(words) == 0 || words[0] == "#":
		case words[0] == "let":
			names[words[1]] = record(words[2], words[3:]...)
		case words[0] == "acl":
			node.AddACLs(t, strings.Join(words[1:], " "))
		case words[0] == "log":
			testwait.Until(t, line, func() bool { return log.has(t, strings.Fields(want)) })
		default:
			if got := callAs(t, words[0], words[1], url+words[2], strings.Join(words[3:], " ")); !hasParts(got, strings.Fields(want)) {
				t.Errorf("%s:%d: %s\ngot %s", file, n+1, line, got)
			}
		}
	}
}

func TestARegistryThatCannotReadTheACLsServesOnlyAdministrators(t *testing.T) {
	t.Parallel()
	node := secured.Start(t)
	url, _ := startSecured(t, node, func(resourceType string) bool { return resourceType != "CLUSTER" })
	for request, want := range map[string]string{"- /readyz": "503 Describe", "shop /subjects": "503 Describe", "root /subjects": "200"} {
		user, path, _ := strings.Cut(request, " ")
		if got := callAs(t, user, "GET", url+path, ""); !hasParts(got, strings.Fields(want)) {
			t.Errorf("%s: %s, want %s", request, got, want)
		}
	}
	node.AddACLs(t, serviceacl.Registry+" ALLOW DESCRIBE CLUSTER kafka-cluster")
	for _, path := range []string{"/subjects", "/readyz"} {
		if got := callAs(t, "shop", "GET", url+path, ""); !hasParts(got, []string{"200"}) {
			t.Errorf("%s: %s", path, got)
		}
	}
}
