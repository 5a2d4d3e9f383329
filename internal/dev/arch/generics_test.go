package arch

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// Dozens of packages use each of these types, and each of them compiles the methods of all generic
// instances that the type leads to (docs/design/build-time.md). kgo.Client alone has more than the limit.
func TestCommonTypesLeadToFewGenericMethods(t *testing.T) {
	const limit = 40
	common := map[string][]string{
		module + "/client":                        {"Admin", "Consumer", "Option", "Producer", "ShareConsumer"},
		module + "/internal/kraft/metadata/image": {"Image"},
		module + "/internal/protocol/adminconn":   {"Conn"},
	}
	checked := declarationsOf(t, slices.Collect(maps.Keys(common)))
	for path, names := range common {
		scope := checked[path].Scope()
		for _, name := range names {
			reached := reachedTypes{}
			reached.add(scope.Lookup(name).Type())
			total, methods := reached.genericMethods()
			if total > limit {
				t.Errorf("%s.%s leads to %d methods of generic instances, want at most %d: %v", path, name, total, limit, methods)
			}
		}
	}
}

// reachedTypes holds the named types that the compiler loads with a type, by name.
type reachedTypes map[string]*types.Named

func (r reachedTypes) add(typ types.Type) {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		r.addNamed(typ)
	case *types.Map:
		r.add(typ.Key())
		r.add(typ.Elem())
	case interface{ Elem() types.Type }:
		r.add(typ.Elem())
	case *types.Struct:
		for field := range typ.Fields() {
			r.add(field.Type())
		}
	case *types.Interface:
		for method := range typ.Methods() {
			r.add(method.Type())
		}
	case *types.Signature:
		if typ.TypeParams().Len() == 0 { // A generic method is loaded only where it is called.
			r.add(typ.Params())
			r.add(typ.Results())
		}
	case *types.Tuple:
		for v := range typ.Variables() {
			r.add(v.Type())
		}
	}
}

func (r reachedTypes) addNamed(typ *types.Named) {
	if r[typ.String()] != nil {
		return
	}
	r[typ.String()] = typ
	r.add(typ.Underlying())
	for argument := range typ.TypeArgs().Types() {
		r.add(argument)
	}
	for method := range typ.Methods() {
		r.add(method.Type())
	}
}

func (r reachedTypes) genericMethods() (total int, byInstance map[string]int) {
	byInstance = map[string]int{}
	for name, typ := range r {
		if typ.TypeArgs().Len() > 0 && typ.NumMethods() > 0 {
			byInstance[name] = typ.NumMethods()
			total += typ.NumMethods()
		}
	}
	return total, byInstance
}

// checkedPackages holds type-checked packages by import path.
type checkedPackages map[string]*types.Package

func (c checkedPackages) Import(path string) (*types.Package, error) {
	if vendored := c["vendor/"+path]; c[path] == nil {
		return vendored, nil // only the standard library has such packages
	}
	return c[path], nil
}

// declarationsOf type-checks packages and their dependencies from source, so that the test compiles nothing.
func declarationsOf(t *testing.T, paths []string) checkedPackages {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles"}, paths...)...)
	list.Env = append(list.Environ(), "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list %v: %v", paths, err)
	}
	fset := token.NewFileSet()
	checked := checkedPackages{"unsafe": types.Unsafe}
	config := types.Config{Importer: checked, IgnoreFuncBodies: true}
	for listed := json.NewDecoder(bytes.NewReader(out)); listed.More(); {
		var pkg struct {
			ImportPath, Dir string
			GoFiles         []string
		}
		if err := listed.Decode(&pkg); err != nil {
			t.Fatal(err)
		}
		if checked[pkg.ImportPath] != nil {
			continue
		}
		files := make([]*ast.File, len(pkg.GoFiles))
		for i, name := range pkg.GoFiles {
			files[i], err = parser.ParseFile(fset, filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
		}
		checked[pkg.ImportPath], err = config.Check(pkg.ImportPath, fset, files, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
	return checked
}
