package mysql

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"barnabas/internal/connect/localfs"
)

func TestAHistoryFileOutsideTheAllowedDirectoriesIsNotRead(t *testing.T) {
	dir := t.TempDir()
	c := Connector{history: historyStore{file: filepath.Join(dir, "history")}}
	if err := os.WriteFile(c.history.file, []byte("{}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for allowed, want := range map[string]error{dir: nil, t.TempDir(): localfs.ErrNotAllowed} {
		_, err := c.UseFiles(localfs.Within([]string{allowed}))
		err = errors.Join(err, c.history.read(t.Context(), func(int64, []byte) error { return nil }))
		if !errors.Is(err, want) {
			t.Errorf("within %s: %v", allowed, err)
		}
	}
}
