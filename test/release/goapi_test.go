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

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// exportFile holds the released types of a public package as compiler export data.
func (r release) exportFile(path string) string {
	return r.file(strings.ReplaceAll(strings.TrimPrefix(path, "barnabas/"), "/", "_") + ".export")
}

func TestGoAPIIsCompatible(t *testing.T) {
	t.Parallel()
	public := publicPackages(t)
	eachRelease(t, releases, func(t *testing.T, r release) {
		if recording() {
			writeLines(t, r.file("packages.txt"), slices.Sorted(maps.Keys(public)))
			for path, p := range public {
				var data bytes.Buffer
				check(t, gcexportdata.Write(&data, nil, p)) // without source positions
				check(t, os.WriteFile(r.exportFile(path), data.Bytes(), 0o644))
			}
		}
		for _, path := range readLines(t, r.file("packages.txt")) {
			if public[path] == nil {
				t.Errorf("the package %s is missing", path)
				continue
			}
			for _, change := range apidiff.Changes(releasedPackage(t, r, path), public[path]).Changes {
				if !change.Compatible {
					t.Errorf("%s: %s", path, strings.TrimSpace(change.Message))
				}
			}
		}
	})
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

func releasedPackage(t *testing.T, r release, path string) *types.Package {
	data, err := os.ReadFile(r.exportFile(path))
	check(t, err)
	released, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, path)
	check(t, err)
	if released.Scope().Len() == 0 {
		t.Fatalf("the baseline of %s is empty", path)
	}
	return released
}
