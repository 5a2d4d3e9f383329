package kube

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"barnabas/test/kit"
	"barnabas/test/kit/sandbox"
)

// ZoneLabel is the label of a machine that has its zone.
const ZoneLabel = "topology.kubernetes.io/zone"

// maxMachines keeps the machines' addresses within their ranges.
const maxMachines = 200

// Options describe a cluster. The zero value is one machine without a zone, with the newest versions.
type Options struct {
	// Zones has an entry for each machine. A machine with an empty entry has no ZoneLabel.
	Zones []string
	// Kubernetes and Helm are versions. The defaults are kit.KubernetesVersion and kit.HelmVersion.
	Kubernetes, Helm string
}

// Cluster is a running Kubernetes. Its methods may be called concurrently.
type Cluster struct {
	// User has all rights.
	User
	// Outside reaches the API server, node ports and load balancers, but no pod or cluster address.
	// It resolves no names.
	Outside  *sandbox.Host
	Machines []*Machine

	dir      string
	programs programs
	client   *http.Client

	closing   chan struct{} // closed by Close
	closeOnce sync.Once
	workers   sync.WaitGroup
}

// programs are the directories of what a cluster runs.
type programs struct {
	kubernetes, helm string
	runtime          string // the root of Debian's packages
}

// Install downloads the programs that Start needs. Start does so too; a test that gives up its
// network calls Install before that.
func Install(options Options) error {
	_, err := install(options)
	return err
}

func install(options Options) (programs, error) {
	kubernetes, kubernetesErr := kit.InstallKubernetes(cmp.Or(options.Kubernetes, kit.KubernetesVersion))
	helm, helmErr := kit.InstallHelm(cmp.Or(options.Helm, kit.HelmVersion))
	runtime, runtimeErr := kit.UnpackDebian("containerd", "runc", "containernetworking-plugins", "catatonit")
	_, firewallErr := sandbox.UnpackFirewall()
	return programs{kubernetes: kubernetes, helm: filepath.Dir(helm), runtime: runtime}, errors.Join(kubernetesErr, helmErr, runtimeErr, firewallErr)
}

// Start starts a cluster with its files in dir, which the caller removes after Close. It returns
// when all machines are ready. After an error nothing is left running.
func Start(dir string, options Options) (*Cluster, error) {
	zones := options.Zones
	if len(zones) == 0 {
		zones = []string{""}
	}
	if len(zones) > maxMachines {
		return nil, fmt.Errorf("%d machines are more than the limit of %d", len(zones), maxMachines)
	}
	installed, err := install(options)
	if err != nil {
		return nil, err
	}
	c := &Cluster{dir: dir, programs: installed, closing: make(chan struct{})}
	if err := c.start(zones); err != nil {
		return nil, errors.Join(fmt.Errorf("start Kubernetes: %w\n%s", err, c.DaemonLogs()), c.Close())
	}
	return c, nil
}

func (c *Cluster) start(zones []string) error {
	if err := sandbox.InstallFirewall(filepath.Join(c.dir, "bin")); err != nil {
		return err
	}
	if err := c.startControlPlane(); err != nil {
		return err
	}
	for i, zone := range zones {
		host, err := c.startHost(fmt.Sprint("machine-", i+1))
		if err != nil {
			return err
		}
		c.Machines = append(c.Machines, newMachine(host, i+1, zone))
	}
	if err := c.onMachines(c.startMachine); err != nil {
		return err
	}
	return c.awaitNamespace("default")
}

func (c *Cluster) startHost(name string) (*sandbox.Host, error) {
	p := c.programs
	return sandbox.Start(filepath.Join(c.dir, name), filepath.Join(c.dir, "bin"), p.kubernetes, p.helm,
		filepath.Join(p.runtime, "usr/bin"), filepath.Join(p.runtime, "usr/sbin"))
}

// onMachines calls work for all machines at once.
func (c *Cluster) onMachines(work func(*Machine) error) error {
	errs := make([]error, len(c.Machines))
	var workers sync.WaitGroup
	for i, m := range c.Machines {
		workers.Go(func() { errs[i] = work(m) })
	}
	workers.Wait()
	return errors.Join(errs...)
}

// Close kills all pods and daemons. It may be called again.
func (c *Cluster) Close() error {
	c.closeOnce.Do(func() { close(c.closing) })
	c.workers.Wait()
	if c.client != nil {
		c.client.CloseIdleConnections()
	}
	err := c.onMachines(func(m *Machine) error { return m.Close() })
	if c.Outside != nil {
		err = errors.Join(err, c.Outside.Close())
	}
	return err
}

// DaemonLogs returns the end of the log of each part of Kubernetes.
func (c *Cluster) DaemonLogs() string {
	if c.Outside == nil {
		return ""
	}
	var logs strings.Builder
	logs.WriteString(c.Outside.Logs())
	for _, m := range c.Machines {
		logs.WriteString(m.Logs())
	}
	return logs.String()
}

// Describe returns what explains a failed test: the pods, the warnings of Kubernetes, and the end of
// each container's log. Call it before Close.
func (c *Cluster) Describe() string {
	var text strings.Builder
	for _, line := range []string{"get pods --all-namespaces --output=wide", "events --all-namespaces --types=Warning"} {
		out, err := c.Kubectl(strings.Fields(line)...)
		if err != nil {
			out = err.Error()
		}
		fmt.Fprintf(&text, "=== kubectl %s\n%s", line, out)
	}
	for _, m := range c.Machines {
		files, _ := filepath.Glob(filepath.Join(m.Dir, "log/pods/*/*/*.log")) // fails only for a malformed pattern
		for _, file := range files {
			fmt.Fprintf(&text, "=== %s\n%s\n", file, sandbox.Tail(file))
		}
	}
	return text.String()
}

// writeFiles writes files by their names in dir.
func writeFiles(dir string, files map[string]string) (err error) {
	for name, content := range files {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o600))
	}
	return err
}
