package chart

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"barnabas/test/chaos/rig"
	"barnabas/test/kit"
	"barnabas/test/kit/kube"
	"barnabas/test/kit/sandbox"
)

var (
	kubernetesVersion = flag.String("kubernetes", "", "also run the tests that need Kubernetes, with this version")
	helmVersion       = flag.String("helm", kit.HelmVersion, "the version of Helm")
	prebuiltReleases  = flag.String("binaries", "", "absolute path of a directory with barnabas-RELEASE for each release; by default they are built")
)

// The releases that the tests upgrade from. Each number is also the tag of its image.
const (
	lastRelease = "0.5"
	// releaseWithoutUpdater has the chart that leaves updates to Kubernetes.
	releaseWithoutUpdater = "0.2"
)

var releaseCommits = map[string]string{releaseWithoutUpdater: "e911f70", lastRelease: "b5cf7162"}

// These variables pass paths into the namespaces, from which nothing can be installed.
const (
	helmVariable     = "CHART_HELM"
	releasesVariable = "CHART_RELEASES" // has the source tree of each release, with its binary
)

func TestMain(m *testing.M) {
	flag.Parse()
	code, err := prepareAndRun(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func prepareAndRun(m *testing.M) (code int, err error) {
	if os.Getenv(helmVariable) != "" {
		return rig.Isolate(m.Run)
	}
	dir, err := os.MkdirTemp("", "chart-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	built, err := kit.BuildBarnabas(dir)
	if err != nil {
		return 0, err
	}
	path, err := kit.InstallHelm(*helmVersion)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(os.Setenv(helmVariable, path), os.Setenv(kit.BinaryVariable, built.Binary)); err != nil {
		return 0, err
	}
	if *kubernetesVersion == "" {
		return rig.Isolate(m.Run)
	}
	if err := prepareKubernetes(dir); err != nil {
		return 0, err
	}
	return sandbox.Supervise(func() (int, error) { return rig.Isolate(m.Run) })
}

// prepareKubernetes installs Kubernetes, and puts the releases into dir. The tests' own directories go
// there too, so that they are removed after a timeout.
func prepareKubernetes(dir string) error {
	if err := kube.Install(kube.Options{Kubernetes: *kubernetesVersion, Helm: *helmVersion}); err != nil {
		return err
	}
	for number := range releaseCommits {
		if err := prepareRelease(number, filepath.Join(dir, number)); err != nil {
			return err
		}
	}
	return errors.Join(os.Setenv(releasesVariable, dir), os.Setenv("TMPDIR", dir))
}

func prepareRelease(number, source string) error {
	if out, err := exec.Command("git", "-C", "../../..", "archive", "--format=tar.gz", "-o", source+".tar.gz", releaseCommits[number]).CombinedOutput(); err != nil {
		return fmt.Errorf("git archive: %w\n%s", err, out)
	}
	if err := kit.Untar(source+".tar.gz", source); err != nil {
		return err
	}
	if *prebuiltReleases != "" {
		return os.Symlink(filepath.Join(*prebuiltReleases, "barnabas-"+number), filepath.Join(source, "barnabas"))
	}
	_, err := kit.BuildBarnabasFrom(source, source)
	return err
}

func releasedSource(number string) string { return filepath.Join(os.Getenv(releasesVariable), number) }

func releasedChart(number string) string {
	return filepath.Join(releasedSource(number), "contrib", "helm", "barnabas")
}

func releasedBinary(number string) string { return filepath.Join(releasedSource(number), "barnabas") }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
