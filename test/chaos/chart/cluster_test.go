package chart

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/rig"
	"barnabas/test/kit"
)

// kubelet runs pods. The pod at index i is host i+1 of the router.
type kubelet struct {
	t      *testing.T
	router *rig.Router
	pods   []pod
	dir    string
}

func (k *kubelet) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// prepare creates the root directory of each pod. Only the volumes are writable.
func (k *kubelet) prepare() {
	hosts := "127.0.0.1 localhost\n"
	for i, p := range k.pods {
		hosts += fmt.Sprintln(rig.Address(i+1, 0), p.name, strings.Join(p.hostNames, " "))
	}
	binary, err := os.ReadFile(os.Getenv(kit.BinaryVariable))
	k.must(err)
	k.must(os.WriteFile(filepath.Join(k.dir, "barnabas"), binary, 0o755))
	for _, p := range k.pods {
		root := filepath.Join(k.dir, p.name)
		k.must(os.MkdirAll(filepath.Join(root, "etc"), 0o755))
		k.must(os.WriteFile(filepath.Join(root, "etc", "hosts"), []byte(hosts), 0o644))
		k.must(os.Link(filepath.Join(k.dir, "barnabas"), filepath.Join(root, "barnabas")))
		k.provision(p)
	}
}

// provision gives a pod empty volumes.
func (k *kubelet) provision(p pod) {
	for _, volume := range p.volumes {
		path := filepath.Join(k.dir, p.name, volume)
		k.must(os.RemoveAll(path))
		k.must(os.MkdirAll(filepath.Join(path, "lost+found"), 0o700))
		k.must(os.Chown(path, int(p.user), int(p.user)))
	}
}

func (k *kubelet) command(p pod, argv ...string) *exec.Cmd {
	return &exec.Cmd{Path: argv[0], Args: argv, Env: append([]string{"HOME=/data"}, p.env...), Dir: "/", SysProcAttr: &syscall.SysProcAttr{
		Chroot: filepath.Join(k.dir, p.name), Credential: &syscall.Credential{Uid: p.user, Gid: p.user}}}
}

func (k *kubelet) start(i int) (kill func()) {
	var output strings.Builder
	cmd := k.command(k.pods[i], k.pods[i].argv...)
	cmd.Stdout = &output
	cmd.Stderr = &output
	k.must(k.router.Start(i+1, cmd))
	kill = func() {
		_ = cmd.Process.Kill() // both fail at the second call
		_ = cmd.Wait()
	}
	k.t.Cleanup(func() {
		kill()
		if k.t.Failed() {
			k.t.Logf("%s:\n%s", k.pods[i].name, &output)
		}
	})
	return kill
}

// exec is kubectl exec in the first pod.
func (k *kubelet) exec(input, line string) (string, error) {
	var output strings.Builder
	cmd := k.command(k.pods[0], strings.Fields("/barnabas "+line+" --bootstrap-server kafka-barnabas."+namespace+".svc.cluster.local:9092")...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &output
	cmd.Stderr = &output
	k.must(k.router.Start(1, cmd))
	err := cmd.Wait()
	return output.String(), err
}

// shows waits until a tool succeeds and prints the text so many times.
func (k *kubelet) shows(line, text string, times int) {
	k.t.Helper()
	testwait.NoError(k.t, line, func() error {
		out, err := k.exec("", line)
		if err != nil || strings.Count(out, text) != times {
			return fmt.Errorf("%v, want %q %d times:\n%s", err, text, times, out)
		}
		return nil
	})
}

func (k *kubelet) awaitReady(i int) {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	testwait.NoError(k.t, k.pods[i].name+" is ready", func() error {
		response, err := client.Get("http://" + rig.Address(i+1, 0) + k.pods[i].probe)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return errors.Join(err, response.Body.Close())
	})
}

func TestPodsFormACluster(t *testing.T) {
	k := &kubelet{t: t, dir: t.TempDir(), pods: render(t, "--set", "brokers=1", "--set-json", `config={"log.retention.bytes":10000000000}`)}
	// The updater needs an API server.
	k.pods = slices.DeleteFunc(k.pods, func(p pod) bool { return slices.Contains(p.argv, "kubernetes-updater") })
	if len(k.pods) != 5 {
		t.Fatalf("%d pods, want the console, three combined nodes and a broker", len(k.pods))
	}
	var err error
	k.router, err = rig.NewRouter(len(k.pods), 1)
	k.must(err)
	t.Cleanup(func() { k.must(k.router.Close()) })
	k.prepare()
	kills := make([]func(), len(k.pods))
	for i := range k.pods {
		kills[i] = k.start(i)
	}
	for i := 1; i < len(k.pods); i++ {
		k.awaitReady(i)
	}
	k.shows("broker-api-versions", ".kafka-barnabas-nodes.shop.svc.cluster.local:9092 (id: ", 4)
	k.shows("configs --describe --all --entity-type brokers --entity-name 100", " log.retention.bytes=10000000000 ", 1)
	k.shows("topics --create --if-not-exists --topic orders --replica-assignment 0:1:2", "rror", 0)
	if out, err := k.exec("one\ntwo\n", "console-producer --topic orders"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	// A pod that comes back with a new volume refills it.
	kills[1]()
	k.provision(k.pods[1])
	k.start(1)
	k.awaitReady(1)
	k.shows("topics --describe --under-replicated-partitions", "Partition:", 0)
	k.shows("console-consumer --topic orders --partition 0 --offset earliest --max-messages 2", "one\ntwo\n", 1)

	// The console listens on its pod's loopback address, which only a process in the pod reaches.
	testwait.NoError(k.t, "the console serves", func() error {
		cmd := exec.Command("curl", "--fail", "--silent", "--noproxy", "*", "http://127.0.0.1:8080/readyz")
		k.must(k.router.Start(1, cmd))
		return cmd.Wait()
	})
}
