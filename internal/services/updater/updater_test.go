package updater

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/services/kubeapi"
)

// fakeAPI serves the StatefulSets v and b. Each letter of voters and brokers is a pod: o is outdated
// and n new, in upper case if it is ready. T is ready and terminating, and - is missing.
// In nodes, which has the voters first, l is a node that lags and x one behind a proxy that refuses.
type fakeAPI struct {
	voters, brokers string
	nodes           string
	pods            []pod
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
		response = map[string]any{"items": f.pods}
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

// serveNode gives the pod at index i an admin listener. Every other one has TLS.
func (f *fakeAPI) serveNode(t *testing.T, i int) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case i >= len(f.nodes) || r.URL.RequestURI() != "/readyz?in-sync=true":
		case f.nodes[i] == 'l':
			http.Error(w, `{"state": "serving", "waitingFor": "the ISR"}`, http.StatusServiceUnavailable)
		case f.nodes[i] == 'x':
			http.Error(w, "no route", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	c := container{Ports: []containerPort{{Name: "admin", ContainerPort: server.Listener.Addr().(*net.TCPAddr).Port}}}
	if i%2 == 0 {
		server.Start()
		c.ReadinessProbe.HTTPGet.Scheme = "HTTP"
	} else {
		server.StartTLS()
		c.ReadinessProbe.HTTPGet.Scheme = "HTTPS"
	}
	f.pods[i].Spec.Containers = []container{{}, c}
	f.pods[i].Status.PodIP = "127.0.0.1"
}

// start returns a function that takes one step at a time after the start. It returns the changes
// so far, or else the step's error or what it waits for.
func (f *fakeAPI) start(t *testing.T) (advance func(time.Duration) string) {
	f.pods = append(podsOf("v", 0, f.voters), podsOf("b", 100, f.brokers)...)
	for i := range f.pods {
		f.serveNode(t, i)
	}
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	u := &updater{api: &apiClient{Client: &kubeapi.Client{HTTP: server.Client(), URL: server.URL, Namespace: "shop", TokenFile: token}},
		nodes: newNodeClient(), log: slog.New(slog.DiscardHandler), sets: []string{"v", "b"}, checksum: "sum"}
	return func(after time.Duration) string {
		waitingFor, err := u.advance(t.Context(), time.Unix(1, 0).Add(after))
		switch {
		case err != nil:
			return err.Error()
		case len(f.changes) > 0:
			return strings.Join(f.changes, ", ")
		}
		return waitingFor
	}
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
		if got := f.start(t)(0); got != c.want {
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
		if got := f.start(t)(0); !strings.Contains(got, "StatefulSet b") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRefusedEvictionIsReported(t *testing.T) {
	f := fakeAPI{voters: "OOO", refusal: "the budget is used"}
	if got := f.start(t)(0); !strings.HasSuffix(got, "v-2/eviction: the budget is used") {
		t.Error(got)
	}
}

func TestNodesThatFallOutOfSync(t *testing.T) {
	for _, c := range []struct{ name, voters, brokers, nodes, want string }{
		{"an outdated one goes first", "OOO", "O", "l...", "POST v-0/eviction"},
		{"also if it does not respond", "OOO", "O", ".x..", "POST v-1/eviction"},
		{"an updated one is awaited", "OOO", "N", "...l", "pod b-100 to be in sync: it waits for the ISR"},
		{"also beside an outdated one", "NOO", "N", "l.l.", "pod v-0 to be in sync: it waits for the ISR"},
		{"two outdated ones are awaited", "OOO", "O", "ll..", "pod v-1 to be in sync: it waits for the ISR"},
		{"no node can be reached", "OOO", "O", "xxxx", "POST b-100/eviction"},
		{"a complete update stays complete", "NNN", "N", "l...", ""},
		{"a failed pod is still rolled back", "OOO", "o", "ll..", "DELETE b-100"},
	} {
		f := fakeAPI{voters: c.voters, brokers: c.brokers, nodes: c.nodes}
		if got := f.start(t)(0); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestLaggingNodesDoNotBlockTheirRepair(t *testing.T) {
	f := fakeAPI{voters: "OOO", nodes: "ll."}
	advance := f.start(t)
	advance(0)
	f.pods[2].Status.Conditions = nil // any other state starts the wait again
	f.pods[2].Metadata.Labels["controller-revision-hash"] = "n"
	advance(time.Minute)
	f.pods[2].Status.Conditions = []condition{{Type: "Ready", Status: "True"}}
	advance(outOfSyncTimeout)
	if got := advance(2*outOfSyncTimeout - time.Second); !strings.Contains(got, "to be in sync") {
		t.Errorf("before the time: %q", got)
	}
	if got := advance(2 * outOfSyncTimeout); got != "POST v-1/eviction" {
		t.Errorf("after the time: %q", got)
	}

	advance = (&fakeAPI{voters: "OON", nodes: "l.l"}).start(t)
	advance(0)
	if got := advance(outOfSyncTimeout); !strings.Contains(got, "v-2 to be in sync") {
		t.Errorf("an updated node lags: %q", got)
	}
}
