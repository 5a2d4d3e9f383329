package release

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"barnabas/test/kit"
)

var (
	record   = flag.String("record", "", "number of a release; its baselines in testdata are replaced")
	long     = flag.Bool("long", false, "also run the tests that build releases or need other servers")
	binaries = flag.String("binaries", "", "directory that keeps the binaries of the releases between runs")
)

// release is a released version. Its number names its directory in testdata.
type release struct{ number, commit string }

var (
	// releases lists all releases, oldest first.
	releases = []release{
		{"0.1", "9564dad"},
		{"0.2", "e911f70"},
		{"0.3", "5bd11fac"},
		{"0.4", "c78d3718"},
		{"0.5", "b5cf7162"},
	}
	// platformReleases are those with replication, security, the services and Streams.
	platformReleases = since("0.2")
	lastRelease      = releases[len(releases)-1]
)

// since returns the release with a number and all later ones. It returns none for an unknown number.
func since(number string) []release {
	first := slices.IndexFunc(releases, func(r release) bool { return r.number == number })
	if first < 0 {
		return nil
	}
	return releases[first:]
}

func numbered(number string) release { return since(number)[0] }

// has reports whether r has what the release with a number added. Every release has "".
func (r release) has(number string) bool { return number == "" || slices.Contains(since(number), r) }

// These paths are absolute, because commands run in other directories.
var (
	repository string
	scratch    string // holds what is built once for all tests
)

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) (err error) {
	// The tests mostly wait for processes, so by default more of them run at once than there are cores.
	if err := flag.Set("test.parallel", "8"); err != nil {
		return err
	}
	flag.Parse()
	if recording() && since(*record) == nil {
		return fmt.Errorf("add %s to the list of releases first", *record)
	}
	repository, err = filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		return err
	}
	scratch, err = os.MkdirTemp("", "release-")
	if err != nil {
		return err
	}
	m.Run() // its result is the exit code when TestMain returns
	return os.RemoveAll(scratch)
}

func recording() bool { return *record != "" }

// needLong skips a test that is not part of the gate. Such tests run one at a time.
func needLong(t *testing.T) {
	if !*long || recording() {
		t.Skip("runs with -long")
	}
}

// eachRelease runs a subtest for each release, or only for the one that is recorded.
func eachRelease(t *testing.T, of []release, test func(*testing.T, release)) {
	if len(of) == 0 {
		t.Fatal("no release is tested")
	}
	for _, r := range of {
		if recording() && r.number != *record {
			continue
		}
		t.Run(r.number, func(t *testing.T) {
			if recording() {
				check(t, os.MkdirAll(r.file(""), 0o755))
			}
			test(t, r)
		})
	}
}

// eachReleaseInParallel is eachRelease for subtests that share nothing.
func eachReleaseInParallel(t *testing.T, of []release, test func(*testing.T, release)) {
	eachRelease(t, of, func(t *testing.T, r release) {
		t.Parallel()
		test(t, r)
	})
}

// file is the path of a baseline of stored state.
func (r release) file(name string) string {
	return filepath.Join(repository, "test", "release", "testdata", r.number, name)
}

// interfaceFile is the path of a baseline of the last release's interfaces.
func interfaceFile(name string) string {
	return filepath.Join(repository, "test", "release", "testdata", "interfaces", name)
}

// needLastRelease skips a test of interfaces while the state of an earlier release is recorded.
func needLastRelease(t *testing.T) {
	if recording() && *record != lastRelease.number {
		t.Skip("only the last release has baselines of its interfaces")
	}
}

// creating has a *sync.Mutex for each path that once was called with.
var creating sync.Map

// once calls create if nothing is at path yet, and returns path. Other callers wait meanwhile.
func once(path string, create func(path string)) string {
	lock, _ := creating.LoadOrStore(path, new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	if _, err := os.Stat(path); err != nil {
		create(path)
	}
	return path
}

// source extracts the source tree of the release from the git history.
func (r release) source(t *testing.T) string {
	return once(filepath.Join(scratch, r.number), func(dir string) {
		execute(t, repository, "git", "archive", "--format=tar.gz", "-o", dir+".tar.gz", r.commit)
		check(t, kit.Untar(dir+".tar.gz", dir))
	})
}

func (r release) binary(t *testing.T) *kit.Barnabas {
	path, err := filepath.Abs(filepath.Join(cmp.Or(*binaries, scratch), "barnabas-"+r.number))
	check(t, err)
	return &kit.Barnabas{Binary: once(path, func(path string) { build(t, r.source(t), path, "./cmd/barnabas") })}
}

// tree is the source tree under test. While a release is recorded, it is that release.
func tree(t *testing.T) string {
	if recording() {
		return numbered(*record).source(t)
	}
	return repository
}

// binary is the program built from tree.
func binary(t *testing.T) *kit.Barnabas {
	if recording() {
		return numbered(*record).binary(t)
	}
	if path := os.Getenv(kit.BinaryVariable); path != "" {
		return &kit.Barnabas{Binary: path}
	}
	return &kit.Barnabas{Binary: program(t, "barnabas", "./cmd/barnabas")}
}

// program builds a package or some files against tree, once for all tests, and returns its path.
func program(t *testing.T, name string, sources ...string) string {
	return once(filepath.Join(scratch, name), func(path string) { build(t, tree(t), path, sources...) })
}

// build leaves out the debugging information, which takes much of a link's time.
func build(t *testing.T, dir, output string, sources ...string) {
	execute(t, dir, append([]string{"go", "build", "-trimpath", "-ldflags=-s -w", "-o", output}, sources...)...)
}

// execute runs a command in dir and returns its standard output. It fails the test unless the
// command succeeds.
func execute(t *testing.T, dir string, line ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.Dir = dir
	out, err := kit.Run(cmd)
	if err != nil || out.Exit != 0 {
		t.Fatalf("%q: exit %d, %v\n%s%s", line, out.Exit, err, out.Stdout, out.Stderr)
	}
	return out.Stdout
}
