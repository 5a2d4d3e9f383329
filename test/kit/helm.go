package kit

import "path/filepath"

// HelmVersion is the newest version of Helm that the chart is tested with.
const HelmVersion = "4.2.0"

// InstallHelm returns the path of helm, and installs it from conda-forge if needed.
func InstallHelm(helmVersion string) (string, error) {
	return installed([]string{"helm", helmVersion}, func(dir string) error {
		return commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge", "kubernetes-helm=" + helmVersion})
	}, "env/bin/helm")
}
