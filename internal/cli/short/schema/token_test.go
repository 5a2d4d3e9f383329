package schema_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

func TestATokenComesWithItsClusterAndPool(t *testing.T) {
	source, target := startRegistries(t)
	source.must(t, post("a", `"int"`))
	confluent := source.behind(t, func(w http.ResponseWriter, r *http.Request) bool {
		isRouted := r.Header.Get("Target-Sr-Cluster") == "lsrc-1" && r.Header.Get("Confluent-Identity-Pool-Id") == "pool-1"
		return !isRouted && respond(w, http.StatusUnauthorized, "")
	})
	file := filepath.Join(t.TempDir(), "source.properties")
	if err := os.WriteFile(file, []byte("bearer.auth.token=t\nbearer.auth.logical.cluster=lsrc-1\nbearer.auth.identity.pool.id=pool-1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if exit, out := runCopy(t.Context(), "--from-config", file, "--from", string(confluent), "--registry", string(target)); exit != 0 {
		t.Errorf("exit %d:\n%s", exit, out)
	}
}
