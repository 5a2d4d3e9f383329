// Command statements reports statements that do more than one thing in a line. It reads the Go
// files in and below the given directories, and prints "FILE:LINE:COLUMN: MESSAGE (statements)"
// for each finding. .ci/lint runs it; rules.go has the rules.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	for _, root := range os.Args[1:] {
		if err := filepath.WalkDir(root, visit); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

func visit(path string, entry fs.DirEntry, err error) error {
	if err != nil || !entry.IsDir() {
		return err
	}
	name := entry.Name()
	hidden := name != "." && strings.HasPrefix(name, ".")
	if hidden || name == "testdata" || name == "node_modules" {
		return fs.SkipDir
	}
	return checkDirectory(path)
}

func checkDirectory(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	for _, f := range check(files) {
		fmt.Printf("%s: %s (statements)\n", positions.Position(f.at), f.message)
	}
	return nil
}
