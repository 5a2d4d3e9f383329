package updater

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// fakeAPI serves the StatefulSets v and b. Each letter of voters and brokers is a pod: o is outdated
// and n new, in upper case if it is ready. T is ready and terminating, and - is missing.
type fakeAPI struct {
	voters, brokers string
	change          func(*statefulSet)
	refusal         string // the message with which a change is refused
	changes         []string
}

func (f *fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var response any
	switch name := path.Base(r.URL.Path); {
	case r.Header.Get("Authorization") != "Bearer secret":
		w.WriteHeader(http.StatusUnauthorized)
	case r.Method == http.MethodGet && name == "pods":
		response = map[string]any{"items": append(podsOf("v", 0, f.voters), podsOf("b", 100, f.brokers)...)}
	case r.Method == http.MethodGet:
		response = f.set(name)
	case f.refusal != "":
		w.WriteHeader(http.StatusTooManyRequests)
		response = map[string]string{"message": f.refusal}
	default:
		preconditions := map[string]string{http.MethodPost: `{"uid":"u"}`, http.MethodDelete: `{"resourceVersion":"7","uid":"u"}`}
		if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), `"preconditions":`+preconditions[r.Method]) {
			w.WriteHeader(http.StatusConflict)
		}
		f.changes = append(f.changes, r.Method+" "+strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/shop/pods/"))
	}
	_ = json.NewEncoder(w).Encode(response) // the client reports a failure
}

func (f *fakeAPI) set(name string) statefulSet {
	set := statefulSet{Metadata: metadata{Name: name, Annotations: map[string]string{checksumAnnotation: "sum"}}}
	set.Spec.UpdateStrategy.Type = "OnDelete"
	set.Status.UpdateRevision = "n"
	set.Spec.Replicas = len(f.voters)
	if name == "b" {
		set.Spec.Replicas = len(f.brokers)
		set.Spec.Ordinals.Start = 100
		if f.change != nil {
			f.change(&set)
		}
	}
	return set
}

func podsOf(set string, start int, letters string) (pods []pod) {
	for i, letter := range strings.Split(letters, "") {
		p := pod{Metadata: metadata{Name: fmt.Sprint(set, "-", start+i), UID: "u", ResourceVersion: "7",
			Labels: map[string]string{"controller-revision-hash": strings.ToLower(letter)}}}
		p.Status.Conditions = []condition{{Type: "Initialized", Status: "True"}, {Type: "Ready", Status: "False"}}
		if strings.Contains("ONT", letter) {
			p.Status.Conditions[1].Status = "True"
		}
		if letter == "T" {
			p.Metadata.DeletionTimestamp = "2026-01-01T00:00:00Z"
		}
		if letter != "-" {
			pods = append(pods, p)
		}
	}
	return pods
}

// advance returns the changes of one step, or else its error or what it waits for.
func (f *fakeAPI) advance(t *testing.T) string {
	server := httptest.NewServer(f)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	u := &updater{api: &apiClient{http: server.Client(), url: server.URL, namespace: "shop", tokenFile: token},
		log: slog.New(slog.DiscardHandler), sets: []string{"v", "b"}, checksum: "sum"}
	waitingFor, err := u.advance(t.Context())
	switch {
	case err != nil:
		return err.Error()
	case len(f.changes) > 0:
		return strings.Join(f.changes, ", ")
	}
	return waitingFor
}

func TestNextPod(t *testing.T) {
	for _, c := range []struct{ name, voters, brokers, want string }{
		{"complete", "NNN", "NN", ""},
		{"brokers first", "OOO", "OO", "POST b-101/eviction"},
		{"then voters", "OOO", "NN", "POST v-2/eviction"},
		{"a single node", "O", "", "POST v-0/eviction"},
		{"a broker catches up", "OOO", "n", "pod b-100 to become ready"},
		{"the last pod catches up", "nNN", "N", "pod v-0 to become ready"},
		{"a drain", "TOO", "O", "pod v-0 to be created"},
		{"a missing pod", "O-o", "O", "pod v-1 to be created"},
		{"a first start", "nnn", "n", "pod b-100 to become ready"},
		{"a pod was down before, or is rolled back", "oOO", "O", "DELETE v-0"},
		{"a bad revision does not spread to a voter that fails", "oOn", "", "pod v-2 to become ready"},
		{"nor from a broker", "oOO", "n", "pod b-100 to become ready"},
		{"no node has ever started", "ooo", "o", "DELETE v-2"},
		{"one voter is no majority", "oon", "n", "DELETE v-1"},
		{"two are", "onn", "O", "pod v-2 to become ready"},
		{"two of five are not", "oooNn", "", "DELETE v-2"},
		{"the voters are scaled to zero", "", "O", "POST b-100/eviction"},
	} {
		f := fakeAPI{voters: c.voters, brokers: c.brokers}
		if got := f.advance(t); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestWaitsForEveryStatefulSet(t *testing.T) {
	for name, change := range map[string]func(*statefulSet){
		"other values":   func(s *statefulSet) { s.Metadata.Annotations = nil },
		"other strategy": func(s *statefulSet) { s.Spec.UpdateStrategy.Type = "RollingUpdate" },
		"not observed":   func(s *statefulSet) { s.Metadata.Generation = 2 },
	} {
		f := fakeAPI{voters: "OOO", brokers: "O", change: change}
		if got := f.advance(t); !strings.Contains(got, "StatefulSet b") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRefusedEvictionIsReported(t *testing.T) {
	f := fakeAPI{voters: "OOO", refusal: "the budget is used"}
	if got := f.advance(t); !strings.HasSuffix(got, "v-2/eviction: the budget is used") {
		t.Error(got)
	}
}
