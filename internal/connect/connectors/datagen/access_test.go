package datagen

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
)

func TestOnlyAllowedFilesAreRead(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "schema.avsc")
	must(t, os.WriteFile(path, []byte(`"int"`), 0o600))
	for _, c := range []struct {
		allowed, path string
		want          error
	}{
		{allowed: dir, path: path},
		{allowed: t.TempDir(), path: path, want: localfs.ErrNotAllowed},
		{allowed: t.TempDir(), path: path + ".missing", want: fs.ErrNotExist}, // it may name a quickstart
	} {
		var source connector
		_, err := source.UseFiles(localfs.Within([]string{c.allowed}))
		must(t, err)
		if _, err := source.readFile(c.path); !errors.Is(err, c.want) {
			t.Errorf("%s within %s: %v", c.path, c.allowed, err)
		}
	}
}

func TestAnOwnerDoesNotLearnWhichOtherFilesExist(t *testing.T) {
	home := t.TempDir()
	must(t, os.WriteFile(filepath.Join(home, "own"), []byte("own"), 0o600))
	var source connector
	source.Confine(&confine.Limits{Files: localfs.Home(home, nil)})
	if data, err := source.readFile("own"); string(data) != "own" {
		t.Errorf("a relative path: %q, %v", data, err)
	}
	if _, err := source.readFile(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, localfs.ErrNotAllowed) {
		t.Errorf("a missing file elsewhere: %v", err)
	}
}
