package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"barnabas/internal/dev/gitdiff"
)

var repository = os.DirFS("../../..")

func TestGuardsNameWhatIsThere(t *testing.T) {
	for dir, packages := range parseGuards(guardsText) {
		if _, err := fs.Stat(repository, dir); err != nil {
			t.Errorf("guards.txt: %v", err)
		}
		for _, pkg := range packages {
			if !hasTests(repository, pkg) {
				t.Errorf("guards.txt: %s has no tests", pkg)
			}
		}
	}
}

func TestPackagesThatGuardAChange(t *testing.T) {
	tree := fstest.MapFS{
		"a/a_test.go": {}, "a/b/b_test.go": {}, "a/b/untested/x.go": {}, "scenarios/s_test.go": {},
		"suite/go.mod": {}, "suite/s/s_test.go": {},
	}
	elsewhere := parseGuards("# a: a/b\n\nother a/b: scenarios\n")
	for file, want := range map[string]string{
		"a/a.go":                "./a",
		"a/b/b.go":              "./a ./a/b ./scenarios",
		"a/b/untested/x.go":     "./a ./a/b ./scenarios",
		"a/b/b_test.go":         "./a/b",
		"a/b/testdata/in/x.txt": "./a/b",
		"suite/s/s.go":          "",
		"README.md":             "",
	} {
		if got := strings.Join(guardingPackages(tree, elsewhere, gitdiff.Changes{file: nil}), " "); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

func TestCommandsAndTheRestoreAreGuardedByTheirScenarios(t *testing.T) {
	for file, want := range map[string]string{
		"internal/cli/short/topic/alter.go":       "./internal/cli/short/scenarios",
		"internal/backup/restore/offsets.go":      "./internal/cli/tools/backups",
		"streams/internal/eventtime/watermark.go": "./streams/internal/backlogtest",
	} {
		if got := strings.Join(guardingPackages(repository, parseGuards(guardsText), gitdiff.Changes{file: nil}), " "); !strings.Contains(got, want) {
			t.Errorf("%s: %q lacks %s", file, got, want)
		}
	}
}

func TestTestsThatAChangeEdits(t *testing.T) {
	tree := fstest.MapFS{
		"a/a_test.go": {Data: []byte(`package a
import "testing"
func TestOne(t *testing.T) {
}
func TestTwo(t *testing.T) {
}
func helper() {}
`)},
		"a/main_test.go": {Data: []byte("package a\nfunc TestMain(m *testing.M) {}\n")},
	}
	for _, c := range []struct {
		name    string
		changed gitdiff.Changes
		want    string
	}{
		{"the last line of a test", gitdiff.Changes{"a/a_test.go": {{First: 4, Last: 4}}}, "a ^(TestOne)$"},
		{"an import and the first line of a test", gitdiff.Changes{"a/a_test.go": {{First: 2, Last: 2}, {First: 5, Last: 5}}}, "a ^(TestTwo)$"},
		{"a helper", gitdiff.Changes{"a/a_test.go": {{First: 7, Last: 7}}}, "a ^(TestOne|TestTwo)$"},
		{"a new file", gitdiff.Changes{"a/a_test.go": {gitdiff.WholeFile()}}, "a ^(TestOne|TestTwo)$"},
		{"a file without tests", gitdiff.Changes{"a/a_test.go": {{First: 4, Last: 4}}, "a/main_test.go": {{First: 2, Last: 2}}}, "a ^(.*)$"},
		{"test data", gitdiff.Changes{"a/testdata/script": nil}, "a ^(.*)$"},
		{"a deleted file and the product", gitdiff.Changes{"a/gone_test.go": {{First: 0, Last: 0}}, "a/a.go": {gitdiff.WholeFile()}}, ""},
	} {
		lines, err := changedTests(tree, c.changed)
		if got := strings.Join(lines, "\n"); err != nil || got != c.want {
			t.Errorf("%s: got %q (%v), want %q", c.name, got, err, c.want)
		}
	}
}
