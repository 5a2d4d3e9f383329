package main

import (
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"barnabas/internal/dev/gitdiff"
)

const guard = `package guard

const strict = true && !false

type namedBool bool

func inRange(n int, open namedBool) namedBool {
	return open || (n >= 0 &&
		n < 10)
}

func sign(n int) int {
	switch {
	case n == 1, n == 2:
		return 1
	case n == -1:
		return -1
	}
	return 0
}

func untested(a, b bool) bool { return a && b }
`

const guardTest = `package guard

import "testing"

func TestWithin(t *testing.T) {
	if !inRange(5, false) || inRange(10, false) {
		t.Fail()
	}
}

func TestSign(t *testing.T) {
	sign(7)
	if sign(1) != 1 {
		t.Fail()
	}
}
`

// enterModule makes a module with some files the working directory.
func enterModule(t *testing.T, files map[string]string) {
	t.Helper()
	tree := fstest.MapFS{"go.mod": {Data: []byte("module guard\n\ngo 1.27\n")}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", tree); err != nil {
		t.Fatal(err)
	}
}

func reportOnGuard(t *testing.T, skip string) (string, error) {
	var out strings.Builder
	err := tryPackage(t.Context(), ".", gitdiff.Changes{"guard.go": {gitdiff.WholeFile()}}, filter{run: ".", skip: skip}, &out)
	return out.String(), err
}

func TestReportNamesTheOperandsThatNoTestNeeds(t *testing.T) {
	enterModule(t, map[string]string{"guard.go": guard, "guard_test.go": guardTest})
	const want = `guard.go:8: survives dropped: open
guard.go:8: survives dropped: n >= 0
guard.go:14: survives negated: n == 2
guard.go:14: survives dropped: n == 2
guard.go:16: survives negated: n == -1
guard.go:22: unreached: a
guard.go:22: unreached: b
.: 17 mutants, 8 caught (0 by a timeout), 5 survived, 4 unreached
`
	if got, err := reportOnGuard(t, ""); err != nil || got != want {
		t.Errorf("got %v and\n%swant\n%s", err, got, want)
	}
}

func TestATestThatFailsWithoutAMutantIsAnErrorUnlessItIsSkipped(t *testing.T) {
	enterModule(t, map[string]string{"guard.go": guard, "guard_test.go": strings.Replace(guardTest, "!= 1", "== 1", 1)})
	if _, err := reportOnGuard(t, ""); !strings.Contains(fmt.Sprint(err), "TestSign fails without a mutant") {
		t.Errorf("got %v", err)
	}
	if got, err := reportOnGuard(t, "Sign"); err != nil || !strings.Contains(got, "unreached: n == 1") {
		t.Errorf("without that test: got %v and\n%s", err, got)
	}
}

func TestAPackageWithoutTestsReachesNothing(t *testing.T) {
	enterModule(t, map[string]string{"guard.go": guard})
	if got, err := reportOnGuard(t, ""); err != nil || !strings.HasSuffix(got, "0 survived, 17 unreached\n") {
		t.Errorf("got %v and\n%s", err, got)
	}
}

func TestOnlyChangedOperandsOfTheProductAreMutated(t *testing.T) {
	enterModule(t, map[string]string{"a/guard.go": guard, "a/same.go": guard, "b/gone.go": guard})
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m first"} {
		if out, err := exec.Command("git", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, out)
		}
	}
	for name, text := range map[string]string{"a/guard.go": strings.Replace(guard, "n < 10", "n < 20", 1), "a/guard_test.go": guardTest} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove("b/gone.go"); err != nil {
		t.Fatal(err)
	}
	for paths, want := range map[string][]string{
		"":          {"(n >= 0 && n < 20)", "n < 20"},
		"./a":       {"(n >= 0 && n < 20)", "n < 20"},
		"a/same.go": nil,
	} {
		packages, err := choose("HEAD", strings.Fields(paths))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, lines := range packages {
			operands, _, err := instrument(lines)
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range operands {
				got = append(got, o.text)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("with the paths %q: got %q, want %q", paths, got, want)
		}
	}
}
