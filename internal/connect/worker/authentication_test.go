package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/testnode"
)

func TestWorkersWithBasicAuthenticationForwardAndSign(t *testing.T) {
	r := newRig(t, testnode.Start(t).Addr())
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("alice=a,b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	lines := []string{"rest.extension.classes=" + basicAuthExtension, "authentication.users.file=" + users}
	if _, err := r.tryDistributed(append(lines, "connect.protocol=eager")...); err == nil || !strings.Contains(err.Error(), "needs connect.protocol=sessioned") {
		t.Errorf("unsigned requests between workers: %v", err)
	}
	leader := r.distributed(lines...).urls[0]
	follower := r.distributed(lines...).urls[0]
	as := func(login, url string) string { return strings.Replace(url, "//", "//"+login+"@", 1) }
	r.expect(follower, "GET /connectors", "401 ")
	r.expect(as("alice:a", follower), "GET /admin/loggers", "401 ")
	r.expect(follower, "GET /livez", "200 ")
	r.expect(leader, "POST /connectors/x/tasks []", "400 ", "sign")
	// One of two connectors runs on the follower, which sends its tasks to the leader.
	for _, name := range []string{"one", "two"} {
		r.expect(as("alice:a,b", follower), "PUT /connectors/"+name+`/config {"connector.class":"test.Open"}`, "201 ")
	}
	for _, name := range []string{"one", "two"} {
		r.await(as("alice:a,b", follower), "/connectors/"+name+"/status", `"tasks":[{"id":0`)
	}
}

func TestMemberWithAnOlderProtocolDoesNotTurnOffSignatures(t *testing.T) {
	r := newRig(t, testnode.Start(t).Addr())
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("alice=a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	leader := r.distributed("rest.extension.classes="+basicAuthExtension, "authentication.users.file="+users).urls[0]
	r.distributed("connect.protocol=compatible")
	alice := strings.Replace(leader, "//", "//alice:a@", 1)
	// One of the connectors runs on the older member, whose signed tasks are accepted.
	for _, name := range []string{"one", "two"} {
		r.expect(alice, "PUT /connectors/"+name+`/config {"connector.class":"test.Open"}`, "201 ")
	}
	for _, name := range []string{"one", "two"} {
		r.await(alice, "/connectors/"+name+"/status", `"tasks":[{"id":0`)
	}
	r.expect(leader, "POST /connectors/one/tasks []", "400 ", "sign")
}
