package kit

import (
	"path/filepath"
	"strings"
)

const (
	etcdVersion    = "3.4.16"
	coreDNSVersion = "1.8.4"
)

// KubernetesVersion is the newest version of Kubernetes that the chart is tested with.
const KubernetesVersion = "1.34.3"

// fixedControllerManagers names the patch release whose controller manager replaces that of a version.
// The StatefulSet controller of 1.29.4 deletes a finished pod by name. With a stale cache that hits the
// pod's successor, so a node is stopped twice in a row. conda-forge has no later build of 1.29.
var fixedControllerManagers = map[string]string{"1.29.4": "1.29.15"}

// InstallKubernetes returns the directory of etcd, CoreDNS, kubectl and the programs of Kubernetes'
// control plane and machines. It installs them from conda-forge if needed.
func InstallKubernetes(version string) (string, error) {
	name := []string{"kubernetes", version, "etcd", etcdVersion, "coredns", coreDNSVersion}
	fixed, needsFix := fixedControllerManagers[version]
	if needsFix {
		name = append(name, "controller-manager", fixed)
	}
	return installed(name, func(dir string) error {
		err := commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge",
			"kubernetes-server=" + version, "kubernetes-node=" + version, "kubernetes-client=" + version, "etcd=" + etcdVersion, "coredns=" + coreDNSVersion})
		if err != nil || !needsFix {
			return err
		}
		return buildControllerManager(dir, fixed)
	}, "env/bin")
}

// buildControllerManager replaces the controller manager below dir with one from Kubernetes' Go module.
// That module takes its libraries from directories of its repository. They are published with the major version 0.
func buildControllerManager(dir, version string) error {
	return commands(dir, []string{"sh", "-ec", `
printf 'module controllermanager\ngo 1.23\nrequire k8s.io/kubernetes v%s\n' "$1" > go.mod
requirements=$(go list -mod=mod -m -f '{{.GoMod}}' k8s.io/kubernetes)
awk -v version="v0.$2" '$3 ~ /staging/ { print "replace", $1, "=>", $1, version }' "$requirements" >> go.mod
rm env/bin/kube-controller-manager
CGO_ENABLED=0 GOFLAGS=-mod=mod go build -tags providerless -ldflags "-X k8s.io/component-base/version.gitVersion=v$1" \
  -o env/bin/ k8s.io/kubernetes/cmd/kube-controller-manager`, "sh", version, strings.TrimPrefix(version, "1.")})
}
