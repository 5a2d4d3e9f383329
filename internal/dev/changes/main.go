// Command changes finds the tests that belong to a change, for ".ci/run quick" and ".ci/run repeat".
// It runs at the root of the repository, and compares the working tree with a commit:
//
//	changes packages COMMIT  the root module's packages whose tests guard the change, one a line
//	changes tests COMMIT     the tests that the change adds or edits, as lines of "DIRECTORY PATTERN"
//
// Files:
//
//	main.go    the command line
//	guards.go  which packages guard a directory, by guards.txt
//	tests.go   which tests a changed line belongs to
package main

import (
	"fmt"
	"os"

	"barnabas/internal/dev/gitdiff"
)

func main() {
	if len(os.Args) != 3 || (os.Args[1] != "packages" && os.Args[1] != "tests") {
		fmt.Fprintln(os.Stderr, "usage: changes packages|tests COMMIT")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "changes:", err)
		os.Exit(1)
	}
}

func run(kind, commit string) error {
	changed, err := gitdiff.Since(commit)
	if err != nil {
		return err
	}
	tree := os.DirFS(".")
	var lines []string
	if kind == "packages" {
		lines = guardingPackages(tree, parseGuards(guardsText), changed)
	} else {
		lines, err = changedTests(tree, changed)
	}
	for _, line := range lines {
		fmt.Println(line)
	}
	return err
}
