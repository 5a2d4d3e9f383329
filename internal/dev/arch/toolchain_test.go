package arch

import (
	"regexp"
	"strings"
	"testing"
)

var toolchainLine = regexp.MustCompile(`(?m)^toolchain go(\S+)$`)

// A security fix of Go raises the toolchain line, which only builds in this tree follow. A higher
// go line would stop the build of every module that imports this one and names an older Go.
func TestModulesAskForOneToolchain(t *testing.T) {
	root := readFile(t, repository, "go.mod")
	if !strings.Contains(root, "\ngo 1.27.0\n") {
		t.Error("go.mod must keep the line go 1.27.0; raise the toolchain line instead")
	}
	want := toolchainLine.FindStringSubmatch(root)
	if want == nil {
		t.Fatal("go.mod asks for no toolchain")
	}
	eachFile(t, "go.mod", func(path, text string) {
		if got := toolchainLine.FindString(text); got != "" && got != want[0] {
			t.Errorf("%s has %q, want %q", treeName(path), got, want[0])
		}
	})
	if !strings.Contains(readFile(t, repository, "docs/start/install.md"), "asks for Go "+want[1]+",") {
		t.Errorf("docs/start/install.md does not name Go %s", want[1])
	}
}
