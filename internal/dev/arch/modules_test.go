package arch

import (
	"regexp"
	"strings"
	"testing"
)

var anyRequirement = regexp.MustCompile(`(?m)^(?:\t|require )(\S+) (v\S+)`)

// With another version of one library, everything that imports it is compiled once more. The linter
// takes the highest version of any module, so that would include the whole product. test/peers is not
// in the gate.
func TestModulesAgreeOnVersions(t *testing.T) {
	type use struct{ version, file string }
	first := map[string]use{}
	eachFile(t, "go.mod", func(path, text string) {
		if strings.Contains(path, "test/peers/") {
			return
		}
		for _, m := range anyRequirement.FindAllStringSubmatch(text, -1) {
			library := m[1]
			version := m[2]
			other, seen := first[library]
			if !seen {
				first[library] = use{version: version, file: path}
			} else if other.version != version {
				t.Errorf("%s requires %s %s, but %s requires %s; use the higher one in both", path, library, version, other.file, other.version)
			}
		}
	})
	if len(first) == 0 {
		t.Fatal("no go.mod has a requirement")
	}
}
