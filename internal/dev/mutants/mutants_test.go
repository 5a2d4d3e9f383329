package mutants

import (
	"cmp"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/mutation"
)

var plant = flag.Bool("plant", false, "inject the faults and run their tests")

// fault replaces a text that occurs once in a file. In the new text, PLANTED is true only while
// this fault is switched on. All paths start at the repository's root.
type fault struct {
	name      string
	invariant string // "DIRECTORY NUMBER", if the fault breaks a numbered invariant
	file      string
	is        string
	becomes   string
	test      string // a pattern of the names of the tests that find it
	testDir   string // default: the directory of the file
}

const (
	root           = "../../.."
	switchVariable = "BARNABAS_PLANTED_FAULT"
	switchSource   = "package %s\n\nimport \"os\"\n\nvar plantedFault = os.Getenv(%q)\n"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (f fault) packageOfTest() string { return cmp.Or(f.testDir, path.Dir(f.file)) }

func (a area) overlay(t *testing.T) mutation.Overlay {
	t.Helper()
	files := mutation.Overlay{}
	for _, f := range a.faults {
		if !strings.Contains(f.becomes, "PLANTED") || f.test == "" {
			t.Errorf("%s: the fault has no switch or no test", f.name)
		}
		file := must(filepath.Abs(filepath.Join(root, f.file)))
		becomes := strings.ReplaceAll(f.becomes, "PLANTED", fmt.Sprintf("(plantedFault == %q)", f.name))
		if err := files.Replace(file, f.is, becomes); err != nil {
			t.Errorf("%s: %v", f.name, err)
			continue
		}
		source := must(parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly))
		files[filepath.Join(filepath.Dir(file), "planted_fault.go")] = fmt.Sprintf(switchSource, source.Name.Name, switchVariable)
	}
	return files
}

func TestFaultsCanBePlanted(t *testing.T) {
	for _, a := range areas {
		a.overlay(t)
	}
}

var invariantLine = regexp.MustCompile(`(?m)^// {1,2}(\d+)\. `)

// invariants returns the numbered invariants in and below a directory, as "DIRECTORY NUMBER".
func invariants(t *testing.T, tree string) (all []string) {
	t.Helper()
	repository := os.DirFS(root)
	err := fs.WalkDir(repository, tree, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Base(name) != "doc.go" {
			return err
		}
		_, list, _ := strings.Cut(string(must(fs.ReadFile(repository, name))), "nvariants")
		for _, m := range invariantLine.FindAllStringSubmatch(list, -1) {
			all = append(all, path.Dir(name)+" "+m[1])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestEachInvariantHasAFault(t *testing.T) {
	for _, a := range areas {
		broken := map[string]bool{}
		for _, f := range a.faults {
			broken[f.invariant] = true
		}
		for _, tree := range a.trees {
			for _, invariant := range invariants(t, tree) {
				if !broken[invariant] {
					t.Errorf("%s: no fault breaks the invariant %s", a.name, invariant)
				}
			}
		}
	}
}

func TestPlantedFaultsAreFound(t *testing.T) {
	if !*plant {
		t.Skip("takes minutes; -plant runs it")
	}
	for _, a := range areas {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel() // a test that finds a fault by waiting in vain takes testwait.Limit
			b := builds{dir: t.TempDir(), binaries: map[string]string{}, passed: map[string]bool{}}
			b.overlay = must(a.overlay(t).Write(b.dir))
			for _, f := range a.faults {
				t.Run(f.name, func(t *testing.T) { b.find(t, f) })
			}
		})
	}
}

// builds holds the test binaries of one area. Each is built when a fault first needs it.
type builds struct {
	dir, overlay string
	binaries     map[string]string // by package
	passed       map[string]bool   // packages and patterns whose tests pass without a fault
}

var failedTest = regexp.MustCompile(`--- FAIL: (\S+)`)

func (b builds) find(t *testing.T, f fault) {
	if key := f.packageOfTest() + " " + f.test; !b.passed[key] {
		if out, err := b.run(t, f, ""); err != nil {
			t.Fatalf("the tests fail without the fault too: %v\n%.3000s", err, out)
		}
		b.passed[key] = true
	}
	out, err := b.run(t, f, f.name)
	failed := failedTest.FindSubmatch(out)
	if failed == nil {
		t.Fatalf("no test finds it (%v):\n- %s\n+ %s\n%.3000s", err, f.is, f.becomes, out)
	}
	t.Logf("found by %s", failed[1])
}

// run runs the fault's tests with a fault switched on, or with none. Go prints the failure of a parallel
// subtest only when all its siblings have ended, so the timeout allows for several waits of testwait.Limit.
func (b builds) run(t *testing.T, f fault, switchedOn string) ([]byte, error) {
	pkg := f.packageOfTest()
	command := exec.Command(b.binary(t, pkg), "-test.run=^("+f.test+")$", "-test.failfast", "-test.timeout=15m")
	command.Dir = filepath.Join(root, pkg)
	command.Env = append(os.Environ(), switchVariable+"="+switchedOn, "RAPID_SEED=1", "RAPID_NOFAILFILE=true")
	return command.CombinedOutput()
}

func (b builds) binary(t *testing.T, pkg string) string {
	if b.binaries[pkg] == "" {
		binary := filepath.Join(b.dir, fmt.Sprintf("%d.test", len(b.binaries)))
		build := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", b.overlay, "-o", binary, "barnabas/"+pkg)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		b.binaries[pkg] = binary
	}
	return b.binaries[pkg]
}
