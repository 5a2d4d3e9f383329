package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/mutation"
)

// binary is the test binary of a package, with all its mutants.
type binary struct {
	dir     string // of the package
	scratch string
}

// test is a top-level test, and what it did without a mutant.
type test struct {
	name   string
	took   time.Duration
	values map[observation]bool
}

// observation says that the operand with a number had a value.
type observation struct {
	number int
	value  bool
}

func (b binary) path() string { return filepath.Join(b.scratch, "mutants.test") }

func (b binary) build(ctx context.Context, files mutation.Overlay) error {
	overlay, err := files.Write(b.scratch)
	if err != nil {
		return err
	}
	command := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", b.path())
	command.Dir = b.dir
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// run gives the process a temporary directory of its own, because a test that is killed leaves its files.
func (b binary) run(ctx context.Context, variable string, args ...string) (out []byte, err error) {
	temporary, err := os.MkdirTemp(b.scratch, "")
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, b.path(), args...)
	command.Dir = b.dir
	command.Env = append(os.Environ(), variable, "TMPDIR="+temporary, "RAPID_SEED=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	command.WaitDelay = time.Second
	out, err = command.CombinedOutput()
	return out, errors.Join(err, os.RemoveAll(temporary))
}

var testName = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\w*$`)

// filter has the values of -test.run and -test.skip.
type filter struct{ run, skip string }

// observe runs some tests without a mutant, and returns them, fastest first.
func (b binary) observe(ctx context.Context, f filter) (tests []test, err error) {
	if _, err := os.Stat(b.path()); errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the package has no tests
	}
	list, err := b.run(ctx, mutantVariable+"=", "-test.list="+f.run)
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, list)
	}
	for _, name := range testName.FindAllString(string(list), -1) {
		t, err := b.observeTest(ctx, name, f.skip)
		if err != nil {
			return nil, err
		}
		tests = append(tests, t)
	}
	slices.SortStableFunc(tests, func(a, b test) int { return cmp.Compare(a.took, b.took) })
	return tests, nil
}

// observeTest records no value for a test that matches skip, so no mutant runs it.
func (b binary) observeTest(ctx context.Context, name, skip string) (test, error) {
	record := filepath.Join(b.scratch, "record")
	if err := os.WriteFile(record, nil, 0o600); err != nil {
		return test{}, err
	}
	start := time.Now()
	if out, err := b.run(ctx, recordVariable+"="+record, "-test.run=^"+name+"$", "-test.skip="+skip, "-test.timeout=10m"); err != nil {
		return test{}, fmt.Errorf("%s fails without a mutant: %w\n%s", name, err, out)
	}
	t := test{name: name, took: time.Since(start), values: map[observation]bool{}}
	lines, err := os.ReadFile(record)
	if err != nil {
		return test{}, err
	}
	for line := range strings.Lines(string(lines)) {
		var o observation
		if _, err := fmt.Sscan(line, &o.number, &o.value); err != nil {
			return test{}, fmt.Errorf("the record of %s: %w", name, err)
		}
		t.values[o] = true
	}
	return t, nil
}

// A test with a mutant may take slowdown times as long as without, plus grace for a busy machine.
const (
	slowdown = 5
	grace    = 3 * time.Second
)

// try runs one test with a mutant.
func (b binary) try(ctx context.Context, t test, m mutant) (outcome, error) {
	limited, cancel := context.WithTimeout(ctx, slowdown*t.took+grace)
	defer cancel()
	variable := fmt.Sprintf("%s=%d %t %t", mutantVariable, m.number, m.onFalse, m.onTrue)
	_, err := b.run(limited, variable, "-test.run=^"+t.name+"$", "-test.failfast")
	_, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return survived, ctx.Err()
	case !exited:
		return survived, err
	case limited.Err() != nil:
		return timedOut, nil
	}
	return failed, nil
}
