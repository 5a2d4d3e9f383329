package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheManualIsPrintedByPageAndSection(t *testing.T) {
	for _, c := range []struct {
		args, begins, stderr string
	}{
		{args: "", begins: "# Barnabas manual\n"},
		{args: "operate/disks", begins: "# Disks"},
		{args: "../operate/disks.md#lost-records", begins: "## Lost records\n"},
		{args: "operate/disk", stderr: "no page"},
		{args: "operate/disks#absent", stderr: "no section"},
	} {
		stdout, stderr, exit := call(strings.Fields("barnabas manual " + c.args)...)
		if !strings.HasPrefix(stdout, c.begins) || !strings.Contains(stderr, c.stderr) || (exit == 0) != (c.stderr == "") {
			t.Errorf("%s: exit %d\n%.100s%s", c.args, exit, stdout, stderr)
		}
	}
	const wanted = "## The `a.b` key\n```sh\n# a comment\n```\n### Below\ntext\n"
	if got := section("# Title\n"+wanted+"## Next\n", "the-ab-key"); got != wanted {
		t.Errorf("got %q", got)
	}
}

func TestWordsFindAPageOrListTheCandidates(t *testing.T) {
	for _, c := range []struct {
		args           []string
		stdout, stderr string
		exit           int
	}{
		{args: []string{"profiles"}, stdout: "# Profiles\n", stderr: "start/profiles"},
		{args: []string{"Profile"}, stdout: "# Profiles\n"},
		{args: []string{"reset offsets"}, stdout: "barnabas group seek billing"},
		{args: []string{"offsets", "reset"}, stderr: "# Reset offsets with `group seek`", exit: 1},
		{args: []string{"quickstart"}, stderr: " matches:\n  barnabas manual start/quickstart ", exit: 1},
		{args: []string{"BARNABAS_CONFIG_DIR", "replaces"}, stdout: "## The files\n"},
		{args: []string{"a"}, stderr: " more; ", exit: 1},
		{args: []string{"xyzzy"}, stderr: "no page about", exit: 1},
		{args: []string{"?"}, stderr: "no page about", exit: 1},
	} {
		stdout, stderr, exit := call(append([]string{"barnabas", "manual"}, c.args...)...)
		if !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) || exit != c.exit {
			t.Errorf("%q: exit %d\n%.100s%s", c.args, exit, stdout, stderr)
		}
	}
}

// A user may have only the binary, so a message cites a page by the command that prints it.
func TestMessagesCitePagesThatTheBinaryPrints(t *testing.T) {
	citation := regexp.MustCompile(`barnabas manual ([a-z-]+/[\w/#-]+)`)
	quotedPath := regexp.MustCompile("(?m)^\\s*[^/\\s].*[\"`].*\\bdocs/[\\w/-]+\\.md[^\"`\\n]*[\"`]")
	cited := 0
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasPrefix(path, "../dev/") {
			return err
		}
		source, err := os.ReadFile(path)
		if !strings.Contains(string(source), "docs/") && !strings.Contains(string(source), "barnabas manual") {
			return err
		}
		if line := quotedPath.Find(source); line != nil {
			t.Errorf("%s: write barnabas manual PAGE in %s", path, line)
		}
		for _, m := range citation.FindAllSubmatch(source, -1) {
			cited++
			if _, err := readManual(string(m[1])); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
		return err
	})
	if err != nil || cited == 0 {
		t.Errorf("%d citations, %v", cited, err)
	}
}
