package connectors

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/security/credentials/jaas"
)

const ownedConnector = `{"name":"a","type":"sink","config":{"name":"a","connector.class":"X","barnabas.owner":"shop","barnabas.owner.login":"SCRAM"}}`

// serveOwned is a worker that accepts the login shop:secret, and has one connector with an owner and one without.
func serveOwned(w http.ResponseWriter, r *http.Request) {
	body := map[string]string{
		"GET /connectors":          `{"a":{"info":` + ownedConnector + `},"b":{"info":{"type":"sink","config":{"connector.class":"Y"}}}}`,
		"GET /connectors/a":        ownedConnector,
		"GET /connectors/a/config": `{"name":"a","connector.class":"X","barnabas.owner":"shop","barnabas.owner.login":"SCRAM"}`,
	}[r.Method+" "+r.URL.Path]
	if user, password, _ := r.BasicAuth(); user+":"+password != "shop:secret" {
		w.WriteHeader(http.StatusUnauthorized)
		body = `{"error_code":401,"message":"Unauthorized"}`
	} else if body == "" {
		body = "{}"
	}
	_, _ = io.WriteString(w, body) // the client may have left
}

// saveProfile stores the current profile, with Kafka's login and the certificate of a server that it names as its worker.
func saveProfile(t *testing.T) shell {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "prod")
	server := httptest.NewTLSServer(http.HandlerFunc(serveOwned))
	t.Cleanup(server.Close)
	s := shell{T: t, url: server.URL, dir: t.TempDir()}
	s.write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	err := profile.Save(&profile.Profile{Name: "prod", Properties: map[string]string{
		profile.ServersKey: "kafka.test:9093", profile.ConnectKey: server.URL, "ssl.truststore.location": filepath.Join(s.dir, "ca.pem"),
		"sasl.jaas.config": jaas.ScramModule + ` required username="shop" password="secret";`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOnlyTheProfilesWorkerGetsItsKafkaLogin(t *testing.T) {
	s := saveProfile(t)
	var out strings.Builder
	if exit := Connect([]string{"pause", "a"}, tool.IO{Context: t.Context(), Stdout: &out, Stderr: &out}); exit != 0 {
		t.Errorf("without --url: %s", &out)
	}
	s.expect("pause a --profile prod", "exit 0")
	other := httptest.NewServer(http.HandlerFunc(serveOwned))
	defer other.Close()
	s.url = other.URL
	s.expect("pause a --profile prod", "exit 1", "needs a login", "connect.url")
}

func TestOwnerIsShownAndIsNoChangeUnlessItIsNamed(t *testing.T) {
	s := saveProfile(t)
	s.expect("list", "CLASS OWNER\na sink UNASSIGNED none X shop\nb sink UNASSIGNED none Y -\n")
	s.expect("describe a", "Owner: shop\n")
	s.write("a.json", `{"name":"a","connector.class":"X"}`)
	s.expect("apply DIR/a.json", "is unchanged")
	s.expect("apply DIR/a.json --owner shop", "is unchanged")
	s.expect("apply DIR/a.json --owner pay", "was updated")
	s.expect("apply DIR/a.json --owner=", "was updated")
	cluster, err := profile.Resolve("prod", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(ListByOwner(t.Context(), cluster)); got != "map[:[b] shop:[a]] <nil>" {
		t.Errorf("got %s", got)
	}
}
