package release

import (
	"bytes"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// goKind marks the changes of the Go API in breaks.txt.
const goKind = "go"

// exportFile holds the released types of a public package as compiler export data.
func exportFile(path string) string {
	return interfaceFile(strings.ReplaceAll(strings.TrimPrefix(path, "barnabas/"), "/", "_") + ".export")
}

func TestGoAPIIsCompatible(t *testing.T) {
	t.Parallel()
	needLastRelease(t)
	public := publicPackages(t)
	if recording() {
		for path, p := range public {
			var data bytes.Buffer
			check(t, gcexportdata.Write(&data, nil, p)) // without source positions
			check(t, os.WriteFile(exportFile(path), data.Bytes(), 0o644))
		}
	}
	check(t, compareFacts(t, "packages", slices.Collect(maps.Keys(public))))
	var changes []string
	for _, path := range readLines(t, interfaceFile("packages.txt")) {
		if public[path] != nil {
			changes = append(changes, incompatibleChanges(releasedPackage(t, path), public[path])...)
		}
	}
	check(t, judge(intendedBreaks(t), goKind, changes))
}

// publicPackages returns the packages of the tree that another module can import, by path.
// It leaves out the embedded manual, which is documented as no stable API.
func publicPackages(t *testing.T) map[string]*types.Package {
	listed, err := packages.Load(&packages.Config{Dir: tree(t), Mode: packages.NeedName}, "./...")
	check(t, err)
	var paths []string
	for _, p := range listed {
		if p.Name != "main" && p.PkgPath != "barnabas/docs" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			paths = append(paths, p.PkgPath)
		}
	}
	loaded, err := packages.Load(&packages.Config{Dir: tree(t), Mode: packages.NeedName | packages.NeedTypes}, paths...)
	check(t, err)
	if packages.PrintErrors(loaded) > 0 {
		t.Fatalf("the public packages do not load: %v", loaded)
	}
	public := map[string]*types.Package{}
	for _, p := range loaded {
		public[p.PkgPath] = p.Types
	}
	return public
}

func releasedPackage(t *testing.T, path string) *types.Package {
	data, err := os.ReadFile(exportFile(path))
	check(t, err)
	released, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, path)
	check(t, err)
	if released.Scope().Len() == 0 {
		t.Fatalf("the baseline of %s is empty", path)
	}
	return released
}
