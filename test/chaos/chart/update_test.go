package chart

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/rig"
)

var nodeIDs = []int32{0, 1, 2, 100}

// observer checks each stop of a node against the cluster's own metadata.
type observer struct {
	*machine
	// slow keeps a starting node from fetching for some seconds, in which it serves but is not in sync.
	slow atomic.Bool

	stopped, violations []string // guarded by mu
}

func newObserver(t *testing.T) *observer {
	o := &observer{machine: newMachine(t)}
	o.beforeStart = func(r *running) {
		if o.slow.Load() {
			remove := o.router.Add(rig.Rule{From: []int{r.host}, To: []int{1, 2, 3, 4}, Port: 9092, Reset: 1})
			time.AfterFunc(8*time.Second, func() { remove() })
		}
	}
	o.beforeStop = func(r *running) {
		problem := o.otherNodeDown(r)
		o.locked(func() {
			o.stopped = append(o.stopped, strings.TrimPrefix(r.Metadata.Name, prefix+"-"))
			if problem != "" {
				o.violations = append(o.violations, r.Metadata.Name+" was stopped while "+problem)
			}
		})
	}
	o.run()
	return o
}

// otherNodeDown names another node that is not running, or not in the ISR of one of its partitions.
func (o *observer) otherNodeDown(stopping *running) string {
	client := connect(o.t) // an earlier client has connections to processes that have ended
	for i, name := range nodePods {
		if i+1 == stopping.host {
			continue
		}
		if r := o.find(name); r == nil || r.stopping {
			return name + " was down"
		}
		ctx, cancel := context.WithTimeout(o.t.Context(), 10*time.Second)
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[i])
		cancel()
		if err != nil {
			return fmt.Sprintf("%s did not respond: %v", name, err)
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if slices.Contains(p.Replicas, nodeIDs[i]) && !slices.Contains(p.ISR, nodeIDs[i]) {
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

// awaitNodes waits until all nodes are ready and match.
func (o *observer) awaitNodes(match func(*running) bool) {
	o.t.Helper()
	testwait.NoError(o.t, "the nodes are ready", func() error {
		for _, name := range nodePods {
			if r := o.find(name); r == nil || !r.ready || r.stopping || !match(r) {
				return fmt.Errorf("%s is not", name)
			}
		}
		return nil
	})
}

func (o *observer) await(name, what string, match func(*running) bool) {
	o.t.Helper()
	testwait.NoError(o.t, what, func() error {
		if r := o.find(name); r == nil || !match(r) {
			return fmt.Errorf("%s: %+v", name, r)
		}
		return nil
	})
}

func anyPod(*running) bool { return true }

func (o *observer) installReleased(number string, values ...string) {
	must(o.t, o.helm(append([]string{"install", release, releasedChart(number), "--set", "brokers=1,image.tag=" + number}, values...)...))
	o.awaitNodes(anyPod)
}

func (o *observer) upgrade(args ...string) error {
	return o.helm(append([]string{"upgrade", release, chartDir, "--reuse-values", "--timeout=4m"}, args...)...)
}

// annotate changes the pod templates as kubectl rollout restart does, and returns a match for the new pods.
func (o *observer) annotate(value string) func(*running) bool {
	const key = "kubectl.kubernetes.io/restartedAt"
	for _, set := range []string{prefix, prefix + "-broker"} {
		must(o.t, o.send("PATCH", appsPath+"/statefulsets/"+set, fmt.Sprintf(`{"spec": {"template": {"metadata": {"annotations": {%q: %q}}}}}`, key, value), nil))
	}
	return func(r *running) bool { return r.Metadata.Annotations[key] == value }
}

func (o *observer) evict(name string) error {
	return o.send("POST", corePath+"/pods/"+name+"/eviction", fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, name), nil)
}

// TestReleasedChartStopsSeveralNodes shows that the observer and the writer see an unsafe update.
func TestReleasedChartStopsSeveralNodes(t *testing.T) {
	o := newObserver(t)
	o.installReleased(releaseWithoutUpdater)
	w := startWriter(t)
	o.slow.Store(true)
	must(t, o.helm("upgrade", release, releasedChart(releaseWithoutUpdater), "--reuse-values", "--set", `config.num\.partitions=2`))
	testwait.NoError(t, "a write is refused", func() error {
		if w.belowMinISR.Load() == 0 {
			return fmt.Errorf("none was")
		}
		return nil
	})
	stopped, violations := o.takeStops()
	if len(violations) == 0 {
		t.Errorf("no violation in the stops of %s", stopped)
	}
	t.Log(violations)
}

func TestUpdatesStopOneNodeAtATime(t *testing.T) {
	o := newObserver(t)
	o.installReleased(releaseWithoutUpdater, "--set", `config.num\.partitions=2,config.replica\.lag\.time\.max\.ms=10000`)
	w := startWriter(t)

	must(t, o.upgrade("--wait"))
	o.expectStops("this chart with the released image", "")

	o.slow.Store(true)
	must(t, o.upgrade("--wait", "--set", "image.tag=next,podLabels.team=shop,podAnnotations.note=x"))
	o.expectStops("a new image", "broker-100 2 1 0")
	if r := o.find(nodePods[0]); r == nil || !r.ready || r.Metadata.Labels["team"] != "shop" || r.Metadata.Annotations["note"] != "x" {
		t.Fatalf("after helm upgrade --wait: %+v", r)
	}
	o.slow.Store(false)

	o.restartWithAFrozenNode()
	o.restartWithALaggingNode()
	o.rollBackABadSetting()
	o.drainDuringAnUpdate()
	w.stop()
	if n := w.belowMinISR.Load(); n > 0 {
		t.Errorf("%d writes were refused for lack of in-sync replicas", n)
	}

	restarted := o.annotate("all at once")
	must(t, o.send("DELETE", corePath+"/pods?labelSelector=app.kubernetes.io/component=node", "", nil))
	o.awaitNodes(restarted)
	w.expectRecords()
}

func (o *observer) restartWithAFrozenNode() {
	must(o.t, o.find(nodePods[0]).process.Signal(syscall.SIGSTOP))
	o.await(nodePods[0], "the frozen node fails its probe", func(r *running) bool { return !r.ready })
	o.awaitNodes(o.annotate("with a frozen node"))
	o.expectStops("a restart while a node is not ready", "0 broker-100 2 1")
}

// restartWithALaggingNode keeps a ready node from fetching until its pod is stopped. The updater is
// restarted in the middle of that update.
func (o *observer) restartWithALaggingNode() {
	remove := o.router.Add(rig.Rule{From: []int{2}, To: []int{1, 3, 4}, Port: 9092, Reset: 1})
	testwait.NoError(o.t, "the node leaves an ISR", func() error {
		if probe(2, ":9095/readyz?in-sync=true") {
			return fmt.Errorf("%s is in sync", nodePods[1])
		}
		return nil
	})
	lagging := o.find(nodePods[1])
	if !lagging.ready {
		o.t.Fatal("the lagging node is not ready")
	}
	restarted := o.annotate("with a lagging node")
	o.await(nodePods[1], "the lagging node is replaced", restarted)
	remove()
	must(o.t, o.send("DELETE", corePath+"/pods?labelSelector=app.kubernetes.io/component=updater", "", nil))
	o.awaitNodes(restarted)
	o.expectStops("a restart while a ready node is out of sync", "1 broker-100 2 0")
}

func (o *observer) rollBackABadSetting() {
	must(o.t, o.upgrade("--set", `config.log\.retention\.ms=soon`))
	o.await(nodePods[3], "the first node keeps failing", func(r *running) bool { return r.starts >= 8 })
	o.expectStops("a bad setting", "broker-100")
	must(o.t, o.helm("rollback", release, "--wait"))
	o.awaitNodes(anyPod)
	// The failing pod is deleted between two runs of its container, or during one.
	if stopped, violations := o.takeStops(); strings.TrimPrefix(stopped, "broker-100") != "" || len(violations) > 0 {
		o.t.Fatalf("the rollback stopped %q; violations: %q", stopped, violations)
	}
}

// drainDuringAnUpdate retries the evictions of a voter and a broker, as the drains of two machines do.
func (o *observer) drainDuringAnUpdate() {
	restarted := o.annotate("with drains")
	pending := []string{nodePods[0], nodePods[3]}
	testwait.NoError(o.t, "the drains end", func() error {
		pending = slices.DeleteFunc(pending, func(name string) bool { return o.evict(name) == nil })
		if len(pending) > 0 {
			return fmt.Errorf("%s remain", pending)
		}
		return nil
	})
	o.awaitNodes(restarted)
	stopped, violations := o.takeStops()
	if len(violations) > 0 {
		o.t.Fatalf("drains: %q", violations)
	}
	o.t.Logf("an update with drains: stopped %q", stopped)
}
