package chart

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"barnabas/test/chaos/rig"
	"barnabas/test/kit"
)

const (
	release = "kafka"
	prefix  = release + "-barnabas"
	domain  = "." + namespace + ".svc.cluster.local"
	hosts   = 14
	// missingTag is the tag of an image that cannot be pulled.
	missingTag = "missing"
)

// nodePods are the pods of the nodes. That at index i is always host i+1; other pods get a free host.
var nodePods = []string{prefix + "-0", prefix + "-1", prefix + "-2", prefix + "-broker-100"}

// apiPod is a pod as the API server reports it.
type apiPod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels, Annotations          map[string]string
	}
	Spec   podSpec
	Status struct{ Phase string }
}

// running is a pod that the machine has accepted.
type running struct {
	apiPod
	host    int
	deleted chan struct{}

	// guarded by machine.mu
	process  *os.Process
	ready    bool
	stopping bool
	starts   int
}

// machine stands in for the scheduler, the kubelet and DNS. It runs each pod of the namespace as a
// process, restarts it, reports its readiness probe, and stops it with SIGTERM when it is deleted.
type machine struct {
	*controlPlane
	router *rig.Router
	root   string // has a root directory for each pod name, which keeps the volumes
	// beforeStart and beforeStop are called for the pods of nodes.
	beforeStart, beforeStop func(*running)

	mu   sync.Mutex
	pods map[string]*running // guarded by mu; by name
}

func newMachine(t *testing.T) *machine {
	if *kubernetesVersion == "" {
		t.Skip("runs with -kubernetes VERSION")
	}
	router, err := rig.NewRouter(hosts, 1)
	must(t, err)
	t.Cleanup(func() { must(t, router.Close()) })
	m := &machine{controlPlane: startControlPlane(t), router: router, root: t.TempDir(), pods: map[string]*running{}}
	images := map[string]string{"current": os.Getenv(kit.BinaryVariable)}
	for number := range releaseCommits {
		images[number] = releasedBinary(number)
	}
	for name, path := range images {
		binary, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(m.root, name), binary, 0o755))
	}
	return m
}

// run accepts pods until the test ends.
func (m *machine) run() {
	var workers sync.WaitGroup
	ctx := m.t.Context()
	workers.Go(func() {
		for seen := map[string]bool{}; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			var list struct{ Items []apiPod }
			m.report(m.send("GET", corePath+"/pods", "", &list))
			for _, p := range list.Items {
				if r := m.find(p.Metadata.Name); r == nil && !seen[p.Metadata.UID] {
					seen[p.Metadata.UID] = true
					r = m.accept(p)
					workers.Go(func() { m.runPod(ctx, r) })
				} else if r != nil && p.Metadata.DeletionTimestamp != "" {
					select {
					case r.deleted <- struct{}{}:
					default:
					}
				}
			}
		}
	})
	m.t.Cleanup(workers.Wait)
}

func (m *machine) report(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Error(err)
	}
}

// find returns a copy of a pod's state, or nil.
func (m *machine) find(name string) *running {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pods[name] == nil {
		return nil
	}
	return new(*m.pods[name])
}

func (m *machine) locked(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
}

func (m *machine) accept(p apiPod) *running {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &running{apiPod: p, host: slices.Index(nodePods, p.Metadata.Name) + 1, deleted: make(chan struct{}, 1)}
	for host := len(nodePods) + 1; r.host == 0; host++ {
		if !slices.ContainsFunc(slices.Collect(maps.Values(m.pods)), func(other *running) bool { return other.host == host }) {
			r.host = host
		}
	}
	m.pods[p.Metadata.Name] = r
	return r
}

func (r *running) isNode() bool { return r.host <= len(nodePods) }

// runPod runs a pod until it is deleted or ctx ends.
func (m *machine) runPod(ctx context.Context, r *running) {
	path := corePath + "/pods/" + r.Metadata.Name
	defer m.locked(func() { delete(m.pods, r.Metadata.Name) })
	if m.send("POST", path+"/binding", fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"name": "machine"}}`, r.Metadata.Name), nil) != nil {
		return // the pod has been deleted
	}
	p, err := m.prepare(r)
	m.report(errors.Join(err, m.publishHosts(), m.setStatus(r, "Running", false)))
	log := filepath.Join(m.root, r.Metadata.UID+".log")
	m.t.Cleanup(func() {
		if output, _ := os.ReadFile(log); m.t.Failed() {
			m.t.Logf("%s:\n%s", r.Metadata.Name, tail(output))
		}
	})
	for pause := time.Duration(0); ; pause = time.Second {
		select {
		case <-ctx.Done():
			return
		case <-r.deleted:
		case <-time.After(pause):
			if strings.HasSuffix(r.Spec.Containers[0].Image, ":"+missingTag) {
				continue
			}
			deleted, err := m.runContainer(ctx, r, p, log)
			if !deleted && r.Spec.RestartPolicy == "Never" {
				m.report(m.setStatus(r, map[bool]string{true: "Succeeded", false: "Failed"}[err == nil], false))
				return
			}
			if !deleted {
				m.report(m.setStatus(r, "Running", false))
				continue
			}
		}
		m.report(m.send("DELETE", path, `{"gracePeriodSeconds": 0}`, nil))
		return
	}
}

// runContainer runs the pod's process once, and returns the result of its exit.
func (m *machine) runContainer(ctx context.Context, r *running, p pod, log string) (deleted bool, err error) {
	output, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return false, err
	}
	defer func() { m.report(output.Close()) }()
	cmd := &exec.Cmd{Path: p.argv[0], Args: p.argv, Dir: "/", Stdout: output, Stderr: output,
		Env:         append(p.env, "HOME=/data", "KUBERNETES_SERVICE_HOST="+rig.Address(0, 0), "KUBERNETES_SERVICE_PORT="+apiPort),
		SysProcAttr: &syscall.SysProcAttr{Chroot: filepath.Join(m.root, p.name), Credential: &syscall.Credential{Uid: p.user, Gid: p.user}}}
	if r.isNode() {
		m.beforeStart(r)
	}
	if err := m.router.Start(r.host, cmd); err != nil {
		m.report(err)
		return false, err
	}
	m.locked(func() {
		r.process = cmd.Process
		r.starts++
	})
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for failures := 0; ; {
		select {
		case err := <-exited:
			return false, err
		case <-ctx.Done():
			return false, errors.Join(cmd.Process.Kill(), <-exited)
		case <-r.deleted:
			m.locked(func() { r.stopping = true })
			if r.isNode() {
				m.beforeStop(r)
			}
			return true, m.terminate(ctx, cmd.Process, exited)
		case <-time.After(300 * time.Millisecond):
		}
		// As by default in Kubernetes, one success makes a pod ready, and three failures undo that.
		failures++
		if r.Spec.RestartPolicy != "Never" && probe(r.host, p.probe) {
			failures = 0
		}
		if (failures == 0 && !r.ready) || (failures == 3 && r.ready) {
			m.report(m.setStatus(r, "Running", failures == 0))
		}
	}
}

// terminate stops a process, also one that a test has frozen. The grace period is shorter than the chart's.
func (m *machine) terminate(ctx context.Context, process *os.Process, exited chan error) error {
	err := errors.Join(process.Signal(syscall.SIGTERM), process.Signal(syscall.SIGCONT))
	select {
	case result := <-exited:
		return errors.Join(err, result)
	case <-ctx.Done():
	case <-time.After(30 * time.Second):
		m.t.Logf("process %d is killed after its grace period", process.Pid)
	}
	return errors.Join(err, process.Kill(), <-exited)
}

func probe(host int, portAndPath string) bool {
	if portAndPath == "" {
		return true
	}
	client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + rig.Address(host, 0) + portAndPath)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

func (m *machine) setStatus(r *running, phase string, ready bool) error {
	m.locked(func() { r.ready = ready })
	return m.send("PATCH", corePath+"/pods/"+r.Metadata.Name+"/status",
		fmt.Sprintf(`{"status": {"phase": %q, "podIP": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
			phase, rig.Address(r.host, 0), map[bool]string{true: "True", false: "False"}[ready], time.Now().UTC().Format(time.RFC3339)), nil)
}

// prepare fills the pod's root directory and resolves its variables.
func (m *machine) prepare(r *running) (pod, error) {
	c := r.Spec.Containers[0]
	root := filepath.Join(m.root, r.Metadata.Name)
	fields := map[string]string{"metadata.name": r.Metadata.Name, "status.podIP": rig.Address(r.host, 0),
		"metadata.labels['apps.kubernetes.io/pod-index']": r.Metadata.Labels["apps.kubernetes.io/pod-index"]}
	image := "current"
	if _, tag, _ := strings.Cut(c.Image, ":"); releaseCommits[tag] != "" {
		image = tag
	}
	binary := filepath.Join(root, "barnabas")
	err := errors.Join(os.MkdirAll(filepath.Join(root, "etc"), 0o755), os.RemoveAll(binary), os.Link(filepath.Join(m.root, image), binary))
	for _, e := range c.Env {
		if ref := e.ValueFrom.SecretKeyRef; ref.Name != "" {
			fields[ref.Name+"/"+ref.Key] = string(m.readSecret(ref.Name)[ref.Key])
		}
	}
	for _, mount := range c.VolumeMounts {
		dir := filepath.Join(root, mount.MountPath)
		err = errors.Join(err, os.MkdirAll(dir, 0o755), os.Chown(dir, int(r.Spec.SecurityContext.RunAsUser), -1))
		for name, content := range m.volumeFiles(r, mount.Name) {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o644))
		}
	}
	return r.Spec.pod(m.t, r.Metadata.Name, fields), err
}

func (m *machine) volumeFiles(r *running, name string) map[string][]byte {
	for _, v := range r.Spec.Volumes {
		switch {
		case v.Name != name:
		case v.Secret.SecretName != "":
			return m.readSecret(v.Secret.SecretName)
		case v.Projected != nil:
			var request struct{ Status struct{ Token string } }
			m.report(m.send("POST", corePath+"/serviceaccounts/"+r.Spec.ServiceAccountName+"/token", "{}", &request))
			return map[string][]byte{"token": []byte(request.Status.Token), "ca.crt": m.authority, "namespace": []byte(namespace)}
		}
	}
	return nil
}

func (m *machine) readSecret(name string) map[string][]byte {
	var secret struct{ Data map[string][]byte }
	m.report(m.send("GET", corePath+"/secrets/"+name, "", &secret))
	return secret.Data
}

// publishHosts gives each pod the names of the nodes, and those of the Services for the pods that they select.
func (m *machine) publishHosts() error {
	var services struct{ Items []object }
	if err := m.send("GET", corePath+"/services", "", &services); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	text := "127.0.0.1 localhost\n"
	for i, name := range nodePods {
		text += fmt.Sprintln(rig.Address(i+1, 0), name+"."+prefix+"-nodes"+domain)
	}
	for _, r := range m.pods {
		var workload object
		workload.Spec.Template.Metadata.Labels = r.Metadata.Labels
		for _, s := range services.Items {
			if s.selects(workload) {
				text += fmt.Sprintln(rig.Address(r.host, 0), s.Metadata.Name+domain)
			}
		}
	}
	for name := range m.pods {
		path := filepath.Join(m.root, name, "etc", "hosts")
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+".new", []byte(text), 0o644), os.Rename(path+".new", path)); err != nil {
			return err
		}
	}
	return nil
}
