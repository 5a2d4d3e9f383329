package provider

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReferencesStayInTheirDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "bytes"), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	if value, ok, err := lookupInDirectory(dir, "../"+filepath.Base(dir)+"/bytes", nil); ok || err != nil {
		t.Errorf("a key that is a path: %q, %v", value, err)
	}
	if within("/etc/../secret", []string{"/etc"}) || !within("/etc/a/../b", []string{"/etc"}) {
		t.Error("allowed.paths can be left by ..")
	}
}
