package release

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// profileLogin has a password that a properties file and a JAAS entry must both escape.
var profileLogin = login{user: "alice", password: `pass "word" \ ü=#;`, mechanism: kadm.ScramSha512}

// TestReleasedProfilesAreUsed compares the profiles of the release. It then gives the current one the
// addresses of a node and of a mock registry, which both require the saved login.
func TestReleasedProfilesAreUsed(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.4"), func(t *testing.T, r release) {
		archive := r.file("profiles.tar.gz")
		if recording() {
			recordProfiles(t, b, archive)
		}
		s := newShell(t, b)
		unpack(t, archive, s.config)
		var facts []string
		for _, command := range []string{"profile list", "profile show", "profile show secure"} {
			document := strings.ReplaceAll(s.mustRun(strings.Fields(command+" -o json")...), s.config, "/CONFIG")
			facts = append(facts, jsonFacts(t, command+" $", document)...)
		}
		expectKept(t, r.file("profiles.txt"), facts)

		s.mustRun("profile", "set", "current", "bootstrap.servers="+startNodeWithLogin(t, b), "schema.registry.url="+startMockRegistry(t))
		testwait.NoError(t, "a login with the profile", func() error { // The broker learns of the user a moment later.
			if out := s.run("topic", "list"); out.Exit != 0 || !strings.Contains(out.Stdout, "orders") {
				return fmt.Errorf("%+v", out)
			}
			return nil
		})
		s.mustRun("topics", "--profile", "current", "--describe", "--topic", "orders")
		s.mustRun("schema", "list")
	})
}

func recordProfiles(t *testing.T, b *kit.Barnabas, archive string) {
	s := newShell(t, b)
	s.mustRun("profile", "create", "current", "-b", recordingHost+":9092", "--user", profileLogin.user, "--password", profileLogin.password,
		"--registry", "http://"+recordingHost+":8081", "-X", "basic.auth.user.info=reader:"+profileLogin.password, "--use")
	s.mustRun("profile", "create", "secure", "-b", recordingHost+":9093,"+recordingHost+":9094", "--tls", "--user", "bob", "--password", "secret",
		"--mechanism", "PLAIN", "--registry", "https://"+recordingHost+":8082", "-X", "client.id=operator")
	pack(t, archive, s.config, ".")
}

// startNodeWithLogin starts a node with the topic orders, and returns the address of a listener for profileLogin.
func startNodeWithLogin(t *testing.T, b *kit.Barnabas) string {
	address := freeAddress(t)
	node, err := kit.PrepareNode(b, t.TempDir(), slices.Concat(timeless, []string{
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	})...)
	check(t, err)
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s,SASL_PLAINTEXT://%s", node.Address(), node.ControllerAddress(), address)
	check(t, node.AddProperties("listeners="+listeners, "advertised.listeners="+listeners))
	node.EndWith(t)
	check(t, node.Format())
	check(t, node.Start())
	admin := kadm.NewClient(newClient(t, node.Address()))
	user := kadm.UpsertSCRAM{User: profileLogin.user, Mechanism: profileLogin.mechanism, Iterations: 4096, Password: profileLogin.password}
	altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user})
	check(t, errors.Join(err, altered.Error()))
	createTopic(t, admin, "orders", 1)
	return address
}

// startMockRegistry returns the URL of a registry that has no subjects, and requires the profile's login.
func startMockRegistry(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "reader" || password != profileLogin.password {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = fmt.Fprint(w, "[]")
	}))
	t.Cleanup(server.Close)
	return server.URL
}
