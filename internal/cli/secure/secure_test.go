package secure

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/config"
)

func run(dir, line string) (string, int) {
	var out strings.Builder
	code := Run(append([]string{"--dir", dir}, strings.Fields(line)...), &out, &out)
	return out.String(), code
}

func TestFilesAreValidPrivateAndNeverOverwritten(t *testing.T) {
	dir := Dir(filepath.Join(t.TempDir(), "my cluster"))
	out, code := run(string(dir), "--hosts a.example,b.example,2001:db8::1,a.example")
	if code != 0 || strings.Count(out, " --initial-controllers ") != 3 || !strings.Contains(out, "server '"+dir.NodeFile(4, "server.properties")+"'") {
		t.Fatalf("exit %d: %s", code, out)
	}
	client, err := os.ReadFile(dir.File(ClientFile))
	if err != nil || !bytes.Contains(client, []byte("=a.example:9092,b.example:9092,[2001:db8::1]:9092,a.example:9192\n")) {
		t.Fatalf("%s, %v", client, err)
	}
	password := regexp.MustCompile(`password="(\w{26})"`).FindSubmatch(client)[1]
	err = filepath.Walk(string(dir), func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if (bytes.Contains(text, password) || bytes.Contains(text, []byte("PRIVATE KEY"))) && info.Mode().Perm() != 0o600 {
			t.Errorf("%s holds a secret and has mode %v", path, info.Mode())
		}
		if info.Name() == "server.properties" {
			if _, warnings, err := config.Load(config.Options{File: path}); err != nil || len(warnings) > 0 {
				t.Errorf("%s: %v, %v", path, warnings, err)
			}
		}
		return err
	})
	if err != nil || strings.Contains(out, string(password)) {
		t.Errorf("%v; the output is %s", err, out)
	}
	if out, code := run(string(dir), ""); code != 1 || !strings.Contains(out, "must be new or empty") {
		t.Errorf("the second run: exit %d, %s", code, out)
	}
}

func TestRejectedCommandLineWritesNothing(t *testing.T) {
	dir := t.TempDir()
	for line, want := range map[string]string{
		"--nodes 0": "--nodes must be", "--days 9999": "--days must be", "--hosts a --nodes 2": "omit --nodes", "--hosts a:9092": `"a:9092" is not`,
		"--hosts 0.0.0.0": "is not the DNS name", "--hosts a,,b": `"" is not`, "--nodes 2 --port 65500": "node 2 would need", "--data-dir a,b": "comma", "x": "unexpected",
	} {
		if out, code := run(dir, line); code != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d, %q; want %q", line, code, out, want)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the directory holds %v, %v", entries, err)
	}
}

func TestEachNodeHasAnAuditLogBesideItsData(t *testing.T) {
	dir := Dir(filepath.Join(t.TempDir(), "cluster"))
	if out, code := run(string(dir), "--nodes 2 --data-dir /var/lib/barnabas"); code != 0 {
		t.Fatal(out)
	}
	values, err := readProperties(dir.NodeFile(2, serverFile))
	if got := values["barnabas.audit.file"]; err != nil || got != "/var/lib/barnabas/node-2/audit.log" {
		t.Errorf("%q, %v", got, err)
	}
}
