package kit

import "path/filepath"

const etcdVersion = "3.4.16"

// InstallKubernetes returns the directory of etcd, kube-apiserver and kube-controller-manager, and
// installs them from conda-forge if needed.
func InstallKubernetes(version string) (string, error) {
	return installed([]string{"kubernetes", version, "etcd", etcdVersion}, func(dir string) error {
		return commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge",
			"kubernetes-server=" + version, "etcd=" + etcdVersion})
	}, "env/bin")
}
