package arch

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Streams and its storage engine are linked into users' programs only.
func TestTheBinaryLinksNeitherStreamsNorPebble(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"/cmd/barnabas").Output()
	packages := strings.Fields(string(out))
	if err != nil || !slices.Contains(packages, module+"/client") {
		t.Fatalf("go list printed %d packages (%v)", len(packages), err)
	}
	for _, pkg := range packages {
		if within(pkg, module+"/streams") || within(pkg, "github.com/cockroachdb") {
			t.Errorf("barnabas links %s", pkg)
		}
	}
}
