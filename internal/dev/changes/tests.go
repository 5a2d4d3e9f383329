package main

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"barnabas/internal/dev/gitdiff"
)

// anyTest matches the name of every test.
const anyTest = ".*"

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// changedTests returns a line "DIRECTORY PATTERN" for each package with added or edited tests. A changed
// helper or table counts as an edit of the tests in its file. If that file has none, or if test data has
// changed, all tests of the package count.
func changedTests(tree fs.FS, changed gitdiff.Changes) (lines []string, err error) {
	names := map[string][]string{} // by directory
	for file, ranges := range changed {
		dir, isTestData := packageOf(file)
		switch {
		case isTestData && hasTests(tree, dir):
			names[dir] = append(names[dir], anyTest)
		case !isTestData && strings.HasSuffix(file, "_test.go"):
			found, err := testsOfFile(tree, file, ranges)
			if err != nil {
				return nil, err
			}
			names[dir] = append(names[dir], found...)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(names)) {
		tests := slices.Compact(slices.Sorted(slices.Values(names[dir])))
		if slices.Contains(tests, anyTest) {
			tests = []string{anyTest}
		}
		if len(tests) > 0 {
			lines = append(lines, dir+" ^("+strings.Join(tests, "|")+")$")
		}
	}
	return lines, nil
}

// testsOfFile returns the tests to which some lines of a file belong. A deleted file has none.
func testsOfFile(tree fs.FS, file string, ranges []gitdiff.Lines) ([]string, error) {
	source, err := fs.ReadFile(tree, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var all, edited []string
	helperEdited := false
	for _, declaration := range parsed.Decls {
		lines := gitdiff.Lines{First: positions.Position(declaration.Pos()).Line, Last: positions.Position(declaration.End()).Line}
		isEdited := slices.ContainsFunc(ranges, lines.Overlaps)
		name, isTest := nameOfTest(declaration)
		if isTest {
			all = append(all, name)
		}
		switch {
		case isEdited && isTest:
			edited = append(edited, name)
		case isEdited && !isImport(declaration):
			helperEdited = true
		}
	}
	switch {
	case !helperEdited:
		return edited, nil
	case len(all) == 0:
		return []string{anyTest}, nil
	}
	return all, nil
}

func nameOfTest(declaration ast.Decl) (name string, isTest bool) {
	function, isFunction := declaration.(*ast.FuncDecl)
	if !isFunction || function.Recv != nil {
		return "", false
	}
	name = function.Name.Name
	return name, testName.MatchString(name) && name != "TestMain"
}

func isImport(declaration ast.Decl) bool {
	general, isGeneral := declaration.(*ast.GenDecl)
	return isGeneral && general.Tok == token.IMPORT
}
