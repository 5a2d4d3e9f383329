package run

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/config"
	"barnabas/internal/node"
)

func TestRulesAreMarkedBeforeTheFirstStart(t *testing.T) {
	for _, c := range []struct {
		name              string
		autoFormat, wants bool
	}{
		{"a new node", true, true},
		{"a directory that will be refused", false, false},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		o := node.Options{AutoFormat: c.autoFormat, Config: &config.Broker{Node: config.Node{MetadataLogDir: dir}}}
		if err := markRules(o); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{config.RulesFile, config.AdoptedFile} {
			if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != c.wants {
				t.Errorf("%s: %s: %v", c.name, name, err)
			}
		}
	}
}

func TestPermissionErrorsGiveTheCommand(t *testing.T) {
	dir := "/etc" // root's
	want := `user: "0:0"`
	if os.Geteuid() == 0 {
		dir = t.TempDir()
		want = `user: "1001:0"`
		if err := os.Chown(dir, 1001, 0); err != nil {
			t.Fatal(err)
		}
	}
	denied := &fs.PathError{Op: "mkdir", Path: filepath.Join(dir, "orders-0"), Err: syscall.EACCES}
	err := explainPermission(denied, []string{dir})
	if text := err.Error(); !errors.Is(err, fs.ErrPermission) || !strings.Contains(text, want) || !strings.Contains(text, "chown -R ") || !strings.HasSuffix(text, " "+dir) {
		t.Errorf("got %v", err)
	}
}

func TestDirectoryWithOtherFilesIsNotFormatted(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "scripts"), 0o700); err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	code := Server(t.Context(), []string{"--auto-format", "--override=log.dirs=" + dir, "--override=barnabas.admin.listener=none",
		"--override=listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"}, &output, &output)
	entries, err := os.ReadDir(dir)
	if code != 1 || err != nil || len(entries) != 1 || !strings.Contains(output.String(), "KAFKA_LOG_DIRS") {
		t.Errorf("exit code %d, files %v, %v\n%s", code, entries, err, &output)
	}
}
