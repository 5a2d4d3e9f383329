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
)

var (
	kubernetesVersion = flag.String("kubernetes", "", "also run the tests that need a control plane, with this version")
	helmVersion       = flag.String("helm", kit.HelmVersion, "the version of Helm")
	prebuiltRelease   = flag.String("released", "", "the binary of release "+releasedTag+"; by default it is built")
)

// releasedTag is the commit of the release that the tests upgrade from, and the tag of its image.
const releasedTag = "e911f70"

// These variables pass paths into the namespaces, from which nothing can be installed.
const (
	helmVariable           = "CHART_HELM"
	kubernetesVariable     = "CHART_KUBERNETES"
	releasedChartVariable  = "CHART_RELEASED_CHART"
	releasedBinaryVariable = "CHART_RELEASED_BINARY"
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
	if *kubernetesVersion != "" {
		if err := prepareKubernetes(dir); err != nil {
			return 0, err
		}
	}
	return rig.Isolate(m.Run)
}

// prepareKubernetes installs the control plane, and puts the release's chart and binary into dir.
func prepareKubernetes(dir string) error {
	programs, err := kit.InstallKubernetes(*kubernetesVersion)
	if err != nil {
		return err
	}
	source := filepath.Join(dir, releasedTag)
	if out, err := exec.Command("git", "-C", "../../..", "archive", "--format=tar.gz", "-o", source+".tar.gz", releasedTag).CombinedOutput(); err != nil {
		return fmt.Errorf("git archive: %w\n%s", err, out)
	}
	if err := kit.Untar(source+".tar.gz", source); err != nil {
		return err
	}
	released := &kit.Barnabas{Binary: *prebuiltRelease}
	if released.Binary == "" {
		released, err = kit.BuildBarnabasFrom(source, source)
		if err != nil {
			return err
		}
	}
	return errors.Join(os.Setenv(kubernetesVariable, programs), os.Setenv(releasedBinaryVariable, released.Binary),
		os.Setenv(releasedChartVariable, filepath.Join(source, "contrib", "helm", "barnabas")))
}
