package arch

import (
	"go/ast"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/version"
)

const releasesPage = "docs/reference/releases.md"

// treeName returns the name of a file that eachFile has found, relative to the repository.
func treeName(path string) string {
	return strings.TrimPrefix(filepath.ToSlash(path), filepath.ToSlash(repository)+"/")
}

// Helm and Docker cannot read the version from the source, so their files repeat it.
func TestFilesRepeatTheVersion(t *testing.T) {
	release := version.Number[:strings.LastIndexByte(version.Number, '.')]
	label := "\nLABEL org.opencontainers.image.version=" + version.Number + "\n"
	for file, texts := range map[string][]string{
		"contrib/helm/barnabas/Chart.yaml":  {"\nversion: " + version.Number + "\n", "\nappVersion: \"" + version.Number + "\"\n"},
		"contrib/image/Containerfile":       {label},
		"contrib/image/Containerfile.shell": {label},
		releasesPage:                        {"| " + release + " | This tree |", "`Barnabas v" + version.Number + "`"},
		"docs/operate/upgrade.md":           {"Barnabas " + release + " opens"},
	} {
		for _, text := range texts {
			if !strings.Contains(readFile(t, repository, file), text) {
				t.Errorf("%s lacks %q", file, text)
			}
		}
	}
}

func TestPackagesGetTheVersion(t *testing.T) {
	out, err := exec.Command(filepath.Join(repository, "contrib", "package", "version")).CombinedOutput()
	if err != nil || string(out) != version.Number+"\n" {
		t.Errorf("contrib/package/version prints %q (%v), want %s", out, err, version.Number)
	}
}

var releaseRow = regexp.MustCompile(`(?m)^\| (\d+\.\d+) \| ([0-9a-f]{7})[0-9a-f]* \|$`)

// Pages and messages name a release by its number. A commit that stands alone in double quotes is
// a stored value, such as the origin of a schema.
func TestOnlyOneTableNamesTheCommitsOfReleases(t *testing.T) {
	releases := releaseRow.FindAllStringSubmatch(readFile(t, repository, releasesPage), -1)
	if len(releases) < 3 {
		t.Fatalf("%s has the commits of only %d releases", releasesPage, len(releases))
	}
	check := func(place, text string) {
		for _, r := range releases {
			number := r[1]
			commit := r[2]
			if strings.Count(text, commit) > strings.Count(text, `"`+commit+`"`) {
				t.Errorf("%s: write %s instead of the commit %s", place, number, commit)
			}
		}
	}
	eachFile(t, ".md", func(path, text string) {
		page := treeName(path)
		if page == releasesPage {
			text = releaseRow.ReplaceAllString(text, "")
		}
		check(page, text)
	})
	for _, ending := range []string{".tpl", ".yaml", "NOTES.txt"} { // the messages of the Helm chart
		eachFile(t, ending, func(path, text string) { check(treeName(path), text) })
	}
	sources(t, func(_, path string, file *ast.File, _ *token.FileSet) {
		for node := range ast.Preorder(file) {
			if literal, ok := node.(*ast.BasicLit); ok {
				check(treeName(path), literal.Value)
			}
		}
	})
}
