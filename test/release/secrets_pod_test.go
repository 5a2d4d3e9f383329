package release

import (
	"encoding/json"
	"encoding/pem"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// secret is the part of a Kubernetes Secret that kubernetes-secrets uses.
type secret struct {
	Metadata struct {
		ResourceVersion string            `json:"resourceVersion"`
		Labels          map[string]string `json:"labels,omitempty"`
	} `json:"metadata"`
	Data map[string][]byte `json:"data"`
}

// secrets has the Secrets of a namespace by name.
type secrets map[string]secret

// inPod runs a command with the service account and the hosts file of a directory. It needs root.
const inPod = `mount --bind "$0/run" /var/run && mount --bind "$0/hosts" /etc/hosts && exec "$@"`

// keepSecrets runs kubernetes-secrets of the chart's release k against a mock API server. It returns the Secrets
// when the command connects to Kafka, which a round does after it has written them all.
func keepSecrets(t *testing.T, b *kit.Barnabas, before secrets, services string) secrets {
	api := &mockSecretsAPI{secrets: maps.Clone(before)}
	server := httptest.NewTLSServer(api)
	defer server.Close()
	kafka := listenAsFirstNode(t)
	dir := t.TempDir()
	account := filepath.Join(dir, "run", "secrets", "kubernetes.io", "serviceaccount")
	check(t, os.MkdirAll(account, 0o755))
	check(t, os.WriteFile(filepath.Join(account, "ca.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	writeLines(t, filepath.Join(account, "namespace"), []string{"shop"})
	writeLines(t, filepath.Join(account, "token"), []string{"token"})
	writeLines(t, filepath.Join(dir, "hosts"), []string{kafka.Addr().(*net.TCPAddr).IP.String() + " k-0.k-nodes.shop.svc.cluster.test"})

	line := []string{"--mount", "sh", "-c", inPod, dir, b.Binary, "kubernetes-secrets"}
	for _, setting := range []string{"name=k", "namespace=shop", "cluster.domain=cluster.test", "services=" + services, "password.secret=passwords", "dir=" + t.TempDir()} {
		line = append(line, "--override", setting)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", line...)
	host, port, _ := strings.Cut(server.Listener.Addr().String(), ":")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}
	cmd.Stderr = t.Output()
	check(t, cmd.Start())
	check(t, kafka.SetDeadline(time.Now().Add(testwait.Limit)))
	conn, err := kafka.Accept()
	check(t, cmd.Process.Kill())
	_ = cmd.Wait() // it reports the kill
	check(t, err)
	check(t, conn.Close())

	api.mu.Lock()
	defer api.mu.Unlock()
	return api.secrets
}

// listenAsFirstNode finds a loopback address on which the chart's fixed port is free.
func listenAsFirstNode(t *testing.T) *net.TCPListener {
	var err error
	for host := range byte(200) {
		var listener *net.TCPListener
		listener, err = net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 78, host+1), Port: 9096})
		if err == nil {
			t.Cleanup(func() { check(t, listener.Close()) })
			return listener
		}
	}
	t.Fatal(err)
	return nil
}

// mockSecretsAPI serves GET, merge patches and the server-side apply that creates a Secret. Its namespace has no pods.
type mockSecretsAPI struct {
	mu      sync.Mutex
	secrets secrets // guarded by mu
}

func (api *mockSecretsAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	api.mu.Lock()
	defer api.mu.Unlock()
	name := path.Base(r.URL.Path)
	if name == "pods" {
		_, _ = w.Write([]byte(`{"items":[]}`)) // the client reports a failure
		return
	}
	stored, exists := api.secrets[name]
	if !exists && !r.URL.Query().Has("fieldManager") {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if r.Method == http.MethodPatch {
		stored.Data = maps.Clone(stored.Data)
		// Decoding adds to the maps, and gives a removed entry the value nil.
		if err := json.NewDecoder(r.Body).Decode(&stored); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		maps.DeleteFunc(stored.Data, func(_ string, value []byte) bool { return value == nil })
		stored.Metadata.ResourceVersion = "1" // there is only one writer
		api.secrets[name] = stored
	}
	_ = json.NewEncoder(w).Encode(stored) // the client reports a failure
}
