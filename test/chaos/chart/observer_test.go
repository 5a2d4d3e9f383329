package chart

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/kit/kube"
	"barnabas/test/kit/sandbox"
)

var nodeIDs = []int32{0, 1, 2, 100}

// slowStart is how long slowDownStarts keeps a new node from fetching.
const slowStart = 8 * time.Second

// slowChain is the chain of each machine's firewall that holds back new pods.
const slowChain = "SLOW-STARTS"

// resetKafkaConnections ends a rule of iptables that keeps pods from the brokers, but not from the controllers.
var resetKafkaConnections = []string{"--protocol", "tcp", "--dport", "9092", "--jump", "REJECT", "--reject-with", "tcp-reset"}

// observer checks each stop of a node against the cluster's own metadata.
type observer struct {
	*installation
	workers sync.WaitGroup

	// owned by the goroutine that watches the pods
	nodes     map[string]*apiPod // by name
	addressed map[string]bool    // the UIDs of the pods that have had an address

	mu                  sync.Mutex
	stopped, violations []string // guarded by mu
}

// newObserver is newInstallation with the tree's image. It watches the pods until the test ends.
func newObserver(t *testing.T, zones ...string) *observer {
	o := &observer{installation: newInstallation(t, zones...), nodes: map[string]*apiPod{}, addressed: map[string]bool{}}
	o.loadPresentImage()
	must(t, o.iptables("--new-chain", slowChain))
	must(t, o.iptables("--append", append([]string{slowChain, "--source", kube.PodRange}, resetKafkaConnections...)...))
	watch := o.Command("kubectl", "get", "--raw", corePath+"/pods?watch=true&resourceVersion=0")
	events, err := watch.StdoutPipe()
	must(t, err)
	must(t, watch.Start())
	o.workers.Go(func() { o.watch(json.NewDecoder(events)) })
	t.Cleanup(func() {
		err := watch.Process.Kill()
		o.workers.Wait()
		_ = watch.Wait() // reports the signal
		must(t, err)
	})
	return o
}

// watch handles each change of a pod, in the order of the API server.
func (o *observer) watch(events *json.Decoder) {
	for {
		var event struct {
			Type   string
			Object apiPod
		}
		err := events.Decode(&event)
		if o.t.Context().Err() != nil {
			return
		}
		if err != nil {
			o.t.Errorf("the watch of the pods has ended: %v", err)
			return
		}
		p := &event.Object
		if p.Status.PodIP != "" && !o.addressed[p.Metadata.UID] {
			o.addressed[p.Metadata.UID] = true
			o.workers.Go(func() { o.letFetch(p) })
		}
		if !p.isNode() {
			continue
		}
		before := o.nodes[p.Metadata.Name]
		o.nodes[p.Metadata.Name] = p
		if event.Type == "DELETED" {
			delete(o.nodes, p.Metadata.Name)
		}
		wasRunning := before != nil && !before.stopping()
		if wasRunning && (p.stopping() || event.Type == "DELETED") {
			o.recordStop(p.Metadata.Name)
		}
	}
}

func (o *observer) recordStop(name string) {
	problem := o.otherNodeDown(name)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stopped = append(o.stopped, strings.TrimPrefix(name, prefix+"-"))
	if problem != "" {
		o.violations = append(o.violations, name+" was stopped while "+problem)
	}
}

// otherNodeDown names another node that is not running, or not in the ISR of one of its partitions.
func (o *observer) otherNodeDown(stopping string) string {
	for i, name := range nodePods {
		if name == stopping {
			continue
		}
		p := o.nodes[name]
		if p == nil || p.stopping() || p.Status.PodIP == "" {
			return name + " was down"
		}
		client := o.connect(kgo.SeedBrokers(p.Status.PodIP + ":9092"))
		ctx, cancel := context.WithTimeout(o.t.Context(), 10*time.Second)
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
		cancel()
		if err != nil {
			return fmt.Sprintf("%s did not respond: %v", name, err)
		}
		for _, t := range response.Topics {
			for _, partition := range t.Partitions {
				if slices.Contains(partition.Replicas, nodeIDs[i]) && !slices.Contains(partition.ISR, nodeIDs[i]) {
					return name + " was not in sync"
				}
			}
		}
	}
	return ""
}

// takeStops returns the stops and violations since the last call.
func (o *observer) takeStops() (stopped string, violations []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	stopped = strings.Join(o.stopped, " ")
	violations = o.violations
	o.stopped = nil
	o.violations = nil
	return stopped, violations
}

// expectStops ends a phase of the test, in which these pods were stopped in this order.
func (o *observer) expectStops(phase, want string) {
	o.t.Helper()
	if stopped, violations := o.takeStops(); stopped != want || len(violations) > 0 {
		o.t.Fatalf("%s: stopped %q, want %q; violations: %q", phase, stopped, want, violations)
	}
	o.t.Logf("%s: stopped %q", phase, want)
}

// slowDownStarts keeps each starting node from fetching for some seconds, in which it serves but is not
// in sync. A pod's address is known only after its start, so the firewall holds back every pod until
// letFetch has added it.
func (o *observer) slowDownStarts() {
	o.t.Helper()
	for _, name := range nodePods {
		must(o.t, o.iptables("--insert", slowChain, "--source", o.find(name).Status.PodIP, "--jump", "RETURN"))
	}
	must(o.t, o.iptables("--insert", "FORWARD", "--jump", slowChain))
}

func (o *observer) endSlowStarts() {
	must(o.t, o.iptables("--delete", "FORWARD", "--jump", slowChain))
}

// letFetch exempts a new pod from slowDownStarts, a node only after slowStart.
func (o *observer) letFetch(p *apiPod) {
	if p.isNode() {
		select {
		case <-time.After(slowStart):
		case <-o.t.Context().Done():
			return
		}
	}
	if err := o.iptables("--insert", slowChain, "--source", p.Status.PodIP, "--jump", "RETURN"); err != nil {
		o.t.Error(err)
	}
}

// iptables changes the firewall of every machine.
func (o *observer) iptables(command string, rule ...string) (err error) {
	for _, m := range o.Machines {
		err = errors.Join(err, m.Run("iptables", append([]string{"--wait", command}, rule...)...))
	}
	return err
}

// containerd runs a command of ctr for the container of a pod, on its machine.
func (o *observer) containerd(p *apiPod, command ...string) string {
	o.t.Helper()
	m := o.Machines[slices.IndexFunc(o.Machines, func(m *kube.Machine) bool { return m.Name == p.Spec.NodeName })]
	id := strings.TrimPrefix(p.Status.ContainerStatuses[0].ContainerID, "containerd://")
	out, err := sandbox.Output(m.Enter("ctr", slices.Concat([]string{"--namespace=k8s.io"}, command, []string{id})...))
	must(o.t, err)
	return out
}
