package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"go/build"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"barnabas/internal/dev/gitdiff"
)

func main() {
	since := flag.String("since", "", "mutate only the lines that differ from this `commit`")
	var tests filter
	flag.StringVar(&tests.run, "run", ".", "run only the tests that match this `regexp`")
	flag.StringVar(&tests.skip, "skip", "", "leave out the tests that match this `regexp`")
	flag.Parse()
	if *since == "" && flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: operands [-since COMMIT] [-run REGEXP] [-skip REGEXP] [DIRECTORY|FILE]...")
		os.Exit(2)
	}
	if err := run(*since, tests, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "operands:", err)
		os.Exit(1)
	}
}

func run(since string, tests filter, paths []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	packages, err := choose(since, paths)
	if err != nil {
		return err
	}
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		if err := tryPackage(ctx, dir, packages[dir], tests, os.Stdout); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
	}
	return nil
}

// choose returns the lines to mutate, by the directory of their package.
func choose(since string, paths []string) (map[string]gitdiff.Changes, error) {
	lines, err := linesOf(paths)
	if err != nil {
		return nil, err
	}
	if since != "" {
		changed, err := gitdiff.Since(since)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(changed, func(file string, _ []gitdiff.Lines) bool { return len(paths) > 0 && lines[file] == nil })
		lines = changed
	}
	packages := map[string]gitdiff.Changes{}
	for file, ranges := range lines {
		dir := filepath.Dir(file)
		if !isCompiled(file) {
			continue
		}
		if packages[dir] == nil {
			packages[dir] = gitdiff.Changes{}
		}
		packages[dir][file] = ranges
	}
	return packages, nil
}

// linesOf returns all lines of some files, and of the files in some directories.
func linesOf(paths []string) (gitdiff.Changes, error) {
	lines := gitdiff.Changes{}
	for _, path := range paths {
		pattern := filepath.Clean(path)
		if filepath.Ext(path) != ".go" {
			pattern = filepath.Join(path, "*.go")
		}
		files, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		if len(files) == 0 {
			return nil, errors.New(path + " is neither a Go file nor a directory with some")
		}
		for _, file := range files {
			lines[file] = []gitdiff.Lines{gitdiff.WholeFile()}
		}
	}
	return lines, nil
}

// isCompiled reports whether a file exists and is part of its package on this system. Tests are not.
func isCompiled(file string) bool {
	pkg, err := build.ImportDir(filepath.Dir(file), 0)
	return err == nil && slices.Contains(pkg.GoFiles, filepath.Base(file))
}
