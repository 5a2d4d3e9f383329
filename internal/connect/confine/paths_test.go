package confine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/connect/localfs"
	"barnabas/internal/security/credentials/props"
)

func TestStoresAreReadOnlyFromTheOwnersDirectory(t *testing.T) {
	home := t.TempDir()
	canary := filepath.Join(t.TempDir(), "canary")
	err := errors.Join(os.WriteFile(canary, []byte("canary"), 0o600), os.WriteFile(filepath.Join(home, "own"), []byte("own"), 0o600),
		os.Symlink(canary, filepath.Join(home, "link")))
	if err != nil {
		t.Fatal(err)
	}
	outside := errors.New("outside")
	limits := &Limits{Files: localfs.Home(home, outside)}
	for _, path := range []string{canary, "link", "../" + filepath.Base(filepath.Dir(canary)) + "/canary"} {
		if _, err := limits.ReadStore(path); !errors.Is(err, outside) {
			t.Errorf("ReadStore(%s): %v", path, err)
		}
		if _, err := limits.LoadTLS(props.Map{"ssl.keystore.location": " " + path}); !errors.Is(err, outside) {
			t.Errorf("LoadTLS(%s): %v", path, err)
		}
	}
	if data, err := limits.ReadStore("own"); string(data) != "own" {
		t.Errorf("a relative path: %q, %v", data, err)
	}
	if data, err := (*Limits)(nil).ReadStore(canary); string(data) != "canary" {
		t.Errorf("without an owner: %q, %v", data, err)
	}
	// CheckPaths skips what looks like the content of a store, so the readers must refuse it.
	disguised := filepath.Dir(canary) + "/;base64,"
	if err := os.Rename(canary, disguised); err != nil {
		t.Fatal(err)
	}
	_, readErr := limits.ReadStore(disguised)
	_, loadErr := limits.LoadTLS(props.Map{"ssl.truststore.location": disguised})
	for _, err := range []error{readErr, loadErr} {
		if err == nil || !strings.Contains(err.Error(), "must be") {
			t.Errorf("a path that looks like a data URL: %v", err)
		}
	}
}
