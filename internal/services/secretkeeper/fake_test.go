package secretkeeper

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/services/kubeapi"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a keeper with a real node and a fake API server. Requests arrive one at a time.
type world struct {
	*keeper
	t       *testing.T
	kafka   *client.Admin
	secrets map[string]*secret
	// pods is a JSON list. patchedPods has the names of those that were patched, and podAnnotations the last patch.
	pods           string
	patchedPods    []string
	podAnnotations map[string]string
	// servicePods is a JSON list of the services' pods, and outsideServices has Services as JSON by their names.
	servicePods     string
	outsideServices map[string]string
	// restarted has the names of the Deployments that were patched.
	restarted []string
	writes    int
	// beforePatch, if set, runs once before a Secret is changed.
	beforePatch func(*secret)
	// unreadable names a Secret for which the API server fails.
	unreadable string
}

func newWorld(t *testing.T) *world {
	n := testnode.Start(t, kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), kafkatest.Config("super.users", "User:ANONYMOUS"))
	w := newWorldWithoutKafka(t)
	w.connection = func(_, _ []byte) client.Properties { return client.Properties{"bootstrap.servers": n.Addr()} }
	var err error
	w.kafka, err = client.NewAdmin(w.connection(nil, nil))
	must(t, err)
	t.Cleanup(func() { must(t, w.kafka.Close()) })
	return w
}

// newWorldWithoutKafka is for the steps of a round before the users and ACLs.
func newWorldWithoutKafka(t *testing.T) *world {
	w := &world{t: t, secrets: map[string]*secret{}}
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("token"), 0o600))
	w.keeper = &keeper{
		name: "k", namespace: "shop", clusterDomain: "local", voters: 1, services: []string{connect, registry, proxy, console}, dir: t.TempDir(),
		kafkaLogins: []string{connect, registry, proxy}, selector: "release",
		registryTopic: "_schemas", registryGroup: "registry", connectGroup: "connect", connectTopics: []string{"_configs"},
		api: &kubeapi.Client{HTTP: server.Client(), URL: server.URL, TokenFile: token},
		log: slog.New(slog.DiscardHandler),
	}
	return w
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	name := path.Base(r.URL.Path)
	var sent secret
	_ = json.NewDecoder(r.Body).Decode(&sent) // a GET has no body
	switch {
	case name == w.unreadable && r.Method == http.MethodGet:
		out.WriteHeader(http.StatusInternalServerError)
		return
	case name == "pods" && r.URL.Query().Get("labelSelector") == w.selector:
		_, _ = fmt.Fprintf(out, `{"items": [%s]}`, w.servicePods) // the client reports a failure
		return
	case strings.Contains(r.URL.Path, "/services/"):
		_, _ = fmt.Fprint(out, w.outsideServices[name]) // likewise
		return
	case strings.Contains(r.URL.Path, "/deployments/"):
		w.restarted = append(w.restarted, name)
		return
	case name == "pods":
		_, _ = fmt.Fprintf(out, `{"items": [%s]}`, w.pods) // the client reports a failure
		return
	case strings.Contains(r.URL.Path, "/pods/"):
		w.patchedPods = append(w.patchedPods, name)
		w.podAnnotations = sent.Metadata.Annotations
		return
	case w.secrets[name] == nil && r.URL.Query().Has("fieldManager"):
		w.store(name, &sent)
	case w.secrets[name] == nil:
		out.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodPatch && !w.patch(name, sent):
		out.WriteHeader(http.StatusConflict)
	}
	_ = json.NewEncoder(out).Encode(w.secrets[name]) // likewise
}

func (w *world) store(name string, s *secret) {
	w.writes++
	s.Metadata.ResourceVersion = fmt.Sprint(w.writes)
	w.secrets[name] = s
}

func (w *world) patch(name string, sent secret) (accepted bool) {
	s := w.secrets[name]
	if w.beforePatch != nil {
		w.beforePatch(s)
		w.beforePatch = nil
		w.store(name, s)
	}
	if version := sent.Metadata.ResourceVersion; version != "" && version != s.Metadata.ResourceVersion {
		return false
	}
	data := entries{}
	maps.Copy(data, s.Data)
	maps.Copy(data, sent.Data)
	maps.DeleteFunc(data, func(_ string, value []byte) bool { return value == nil })
	s.Data = data
	w.store(name, s)
	return true
}

// entry returns an entry of the Secret k-suffix.
func (w *world) entry(suffix, key string) string {
	if s := w.secrets["k-"+suffix]; s != nil {
		return string(s.Data[key])
	}
	return ""
}

// succeed runs a round some days from now.
func (w *world) succeed(days int) {
	w.t.Helper()
	must(w.t, w.keep(w.t.Context(), time.Now().AddDate(0, 0, days)))
}

func (w *world) succeedWithNotice(text string) {
	w.t.Helper()
	w.succeed(0)
	if !strings.Contains(strings.Join(w.notices, "\n"), text) {
		w.t.Fatalf("want a notice with %q, got %q", text, w.notices)
	}
}

// fail is succeed for a round whose error has a text.
func (w *world) fail(days int, text string) {
	w.t.Helper()
	if err := w.keep(w.t.Context(), time.Now().AddDate(0, 0, days)); err == nil || !strings.Contains(err.Error(), text) {
		w.t.Fatalf("want an error with %q, got %v", text, err)
	}
}

// accepts returns why a client that has trust rejects a key store some days from now, or nil.
func accepts(trust, keyStore string, days int, hosts ...string) error {
	chain, err := chainOf([]byte(keyStore))
	if err != nil {
		return err
	}
	if missing := missingHosts(chain[0], hosts); len(missing) > 0 {
		return fmt.Errorf("it lacks %s", missing)
	}
	return verify(chain, []byte(trust), time.Now().AddDate(0, 0, days))
}
