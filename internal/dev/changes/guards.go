package main

import (
	_ "embed"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"barnabas/internal/dev/gitdiff"
)

//go:embed guards.txt
var guardsText string

// guards maps a directory to the packages elsewhere whose tests guard it.
type guards map[string][]string

func parseGuards(text string) guards {
	all := guards{}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		dirs, packages, _ := strings.Cut(line, ":")
		for dir := range strings.FieldsSeq(dirs) {
			all[dir] = append(all[dir], strings.Fields(packages)...)
		}
	}
	return all
}

// guardingPackages returns the packages of the root module whose tests guard the changed files, as
// arguments of go test. A change of tests alone concerns only their own package.
func guardingPackages(tree fs.FS, elsewhere guards, changed gitdiff.Changes) []string {
	found := map[string]bool{}
	for file := range changed {
		dir, isTestData := packageOf(file)
		candidates := []string{dir}
		if !isTestData && !strings.HasSuffix(file, "_test.go") {
			for _, enclosing := range withParents(dir) {
				candidates = append(append(candidates, enclosing), elsewhere[enclosing]...)
			}
		}
		for _, candidate := range candidates {
			if hasTests(tree, candidate) && inRootModule(tree, candidate) {
				found["./"+candidate] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// packageOf returns the directory of the package to which a file belongs.
func packageOf(file string) (dir string, isTestData bool) {
	if dir, _, found := strings.Cut(file, "/testdata/"); found {
		return dir, true
	}
	return path.Dir(file), false
}

// withParents returns a directory and those above it, without the root.
func withParents(dir string) (all []string) {
	for ; dir != "."; dir = path.Dir(dir) {
		all = append(all, dir)
	}
	return all
}

func hasTests(tree fs.FS, dir string) bool {
	files, err := fs.Glob(tree, path.Join(dir, "*_test.go"))
	return err == nil && len(files) > 0
}

func inRootModule(tree fs.FS, dir string) bool {
	return !slices.ContainsFunc(withParents(dir), func(enclosing string) bool {
		_, err := fs.Stat(tree, path.Join(enclosing, "go.mod"))
		return err == nil
	})
}
