package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/workload"
	"barnabas/test/kit"
)

const (
	streamsSession   = 10 * time.Second
	streamsHeartbeat = 2 * time.Second
	streamsInterval  = time.Second // between two assignments
	streamsInstances = 3
	streamsThreads   = 2
	// Words has four subtopologies, of which three have state, and topics of two partitions.
	wordsTasks    = 8
	wordsStandbys = 6
)

// TestStreamsGroupIsExactlyOnce runs three instances of java/Words.java with
// group.protocol=streams and one standby on three nodes. Each round kills an instance, and then
// the group's coordinator, while records arrive. Each input makes one output, so the outputs
// are known exactly.
func TestStreamsGroupIsExactlyOnce(t *testing.T) {
	t.Logf("seed %d", *seed)
	ctx, done := context.WithTimeout(t.Context(), time.Duration(5+2**restarts)*time.Minute)
	defer done()
	a := newStreamsApplication(t)
	for i := range a.instances {
		a.start(i, t.TempDir())
	}
	a.awaitStable(ctx)
	for round := range *restarts {
		i := a.rng.IntN(streamsInstances)
		dir := a.instances[i].dir
		if round%2 == 1 {
			dir = t.TempDir()
		}
		a.killInstance(ctx, i)
		a.start(i, dir)
		a.killCoordinator(ctx) // while the instance joins
		a.awaitStable(ctx)
	}
	a.waitFor(ctx, 1)
	for _, instance := range a.instances {
		check(t, instance.program.end())
	}
	a.checkCounts(ctx)
	a.checkTotals(ctx)
	checkCleanup(t, ctx, a.adm, internalTopics)
	a.checkReplicas(ctx)
	check(t, a.cluster.Crashed())
}

// TestStreamsGroupMigratesOffline follows the manual from the classic protocol to a streams
// group and back. The outputs are exact only if offsets and state survive.
func TestStreamsGroupMigratesOffline(t *testing.T) {
	ctx, done := context.WithTimeout(t.Context(), 10*time.Minute)
	defer done()
	a := newStreamsApplication(t)
	dir := t.TempDir()
	for _, protocol := range []string{"classic", "streams", "classic"} {
		a.protocol = protocol
		a.start(0, dir)
		a.trade(ctx, 300)
		a.waitFor(ctx, 1)
		check(t, a.instances[0].program.end())
		waitFor(t, ctx, "an empty group of type "+protocol, func() bool {
			groups, err := a.adm.ListGroupsByType(ctx, []string{protocol}, "Empty")
			return err == nil && slices.Contains(groups.Groups(), "words")
		})
	}
	a.checkCounts(ctx)
	a.checkTotals(ctx)
}

// streamsApplication is the instances of Words, their cluster and their input.
type streamsApplication struct {
	*shop
	cluster     *kit.Cluster
	java        *kit.Apache
	classes     string
	instances   [streamsInstances]streamsInstance
	started     int
	coordinator *kit.Node // as last known, or nil
	protocol    string    // of the next start
}

type streamsInstance struct {
	name    string // the prefix of its client IDs; no two starts share one
	dir     string
	program *clientProgram
}

func newStreamsApplication(t *testing.T) *streamsApplication {
	java, err := kit.InstallApache()
	check(t, err)
	classes := t.TempDir() // compiled once, so that instances start quickly
	if out, err := java.Program("256m", "com.sun.tools.javac.Main", "-proc:none", "-d", classes, "java/Words.java").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c := startCluster(t,
		fmt.Sprint("group.streams.min.session.timeout.ms=", streamsSession.Milliseconds()),
		fmt.Sprint("group.streams.session.timeout.ms=", streamsSession.Milliseconds()),
		fmt.Sprint("group.streams.min.heartbeat.interval.ms=", streamsHeartbeat.Milliseconds()),
		fmt.Sprint("group.streams.heartbeat.interval.ms=", streamsHeartbeat.Milliseconds()),
		fmt.Sprint("group.streams.assignment.interval.ms=", streamsInterval.Milliseconds()),
		"group.streams.num.standby.replicas=1")
	for _, topic := range []string{"lines", "orders", "payments", "counts", "totals"} {
		check(t, c.CreateTopic(topic, 2, 3))
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...))
	check(t, err)
	t.Cleanup(cl.Close)
	return &streamsApplication{cluster: c, java: java, classes: classes, protocol: "streams", shop: &shop{
		T:       t,
		address: c.Addresses()[0],
		cl:      cl,
		adm:     kadm.NewClient(cl),
		rng:     rand.New(rand.NewPCG(*seed, 1)),
		counts:  map[string]int{},
		totals:  map[string]tradedTotal{},
	}}
}

func (a *streamsApplication) start(i int, dir string) {
	a.started++
	name := fmt.Sprint("instance", a.started)
	p := newProgram(a.T, a.java.Program("256m", "-cp", a.classes+":"+a.java.ClassPath(), "Words", a.cluster.Bootstrap(), dir,
		"group.protocol="+a.protocol, "replication.factor=3", "client.id="+name, fmt.Sprint("num.stream.threads=", streamsThreads)))
	check(a.T, p.start(func([]byte) error { return nil }))
	a.instances[i] = streamsInstance{name: name, dir: dir, program: p}
}

// placement is the group as its coordinator describes it. Tasks are named as in Kafka Streams.
type placement struct {
	state    string
	members  map[string]int      // by instance
	active   map[string]string   // the instance of each task
	standbys map[string][]string // the instances of each task
}

func (a *streamsApplication) describe(ctx context.Context) (placement, error) {
	p := placement{members: map[string]int{}, active: map[string]string{}, standbys: map[string][]string{}}
	g, err := a.askCoordinator(ctx)
	if err != nil {
		return p, err
	}
	p.state = g.State
	for _, m := range g.Members {
		instance, _, _ := strings.Cut(m.ClientID, "-")
		p.members[instance]++
		for _, task := range taskNames(m.Assignment.ActiveTasks) {
			if other, ok := p.active[task]; ok {
				a.Fatalf("task %s is active on %s and %s", task, other, instance)
			}
			p.active[task] = instance
		}
		for _, task := range taskNames(m.Assignment.StandbyTasks) {
			p.standbys[task] = append(p.standbys[task], instance)
		}
	}
	for task, instances := range p.standbys {
		if slices.Contains(instances, p.active[task]) {
			a.Fatalf("%s has task %s as active and as standby task", p.active[task], task)
		}
	}
	return p, nil
}

// askCoordinator looks for the coordinator only after a failure, since that opens connections.
func (a *streamsApplication) askCoordinator(ctx context.Context) (g kmsg.StreamsGroupDescribeResponseGroup, err error) {
	if a.coordinator == nil || !a.coordinator.Running() {
		a.coordinator, err = a.cluster.GroupCoordinator("words")
		check(a.T, err)
	}
	req := &kmsg.StreamsGroupDescribeRequest{Groups: []string{"words"}}
	resp, err := req.RequestWith(ctx, a.cl.Broker(int(a.coordinator.ID)))
	if err == nil {
		g = resp.Groups[0]
		err = kerr.ErrorForCode(g.ErrorCode)
	}
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		a.coordinator = nil
	}
	return g, err
}

func taskNames(tasks []kmsg.TaskIDs) (names []string) {
	for _, t := range tasks {
		for _, partition := range t.Partitions {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, partition))
		}
	}
	return names
}

// await sends input until the group is as wanted. It also returns the last moment at which the
// group is known not to have been so, which a slow test cannot make later than the truth.
func (a *streamsApplication) await(ctx context.Context, what string, wanted func(placement) bool) (p placement, notYet time.Time) {
	a.Helper()
	var err error
	for deadline := time.Now().Add(2 * stallLimit); time.Now().Before(deadline) && ctx.Err() == nil; workload.Sleep(ctx, 100*time.Millisecond) {
		asked := time.Now()
		p, err = a.describe(ctx)
		if err == nil {
			if wanted(p) {
				return p, notYet
			}
			notYet = asked
		}
		if len(p.active) > 0 { // no backlog builds up before the first assignment
			a.trade(ctx, 1)
		}
	}
	a.Fatalf("no %s: %+v, %v", what, p, errors.Join(err, a.cluster.Crashed()))
	return p, notYet
}

// awaitStable waits until all threads are members, all tasks and standbys are assigned, and the
// application has processed what it was sent so far.
func (a *streamsApplication) awaitStable(ctx context.Context) {
	began := time.Now()
	members := map[string]int{}
	for _, instance := range a.instances {
		members[instance.name] = streamsThreads
	}
	stable := func(p placement) bool {
		return p.state == "Stable" && maps.Equal(p.members, members) && len(p.active) == wordsTasks && len(p.standbys) == wordsStandbys
	}
	a.await(ctx, "stable group", stable)
	a.waitFor(ctx, 1)
	p, _ := a.await(ctx, "stable group", stable)
	a.Logf("stable after %v: active %v, standby %v", time.Since(began).Round(time.Millisecond), p.active, p.standbys)
}

// killInstance kills an instance at work, and checks that others get its active tasks in time.
func (a *streamsApplication) killInstance(ctx context.Context, i int) {
	lost := a.instances[i]
	before, _ := a.await(ctx, "description", func(placement) bool { return true })
	a.trade(ctx, 300)
	workload.Sleep(ctx, time.Duration(a.rng.IntN(200))*time.Millisecond)
	check(a.T, lost.program.signal(syscall.SIGKILL))
	killed := time.Now()
	_, notYet := a.await(ctx, "replacement of "+lost.name, func(p placement) bool {
		for task, instance := range before.active {
			if now, ok := p.active[task]; instance == lost.name && (!ok || now == lost.name) {
				return false
			}
		}
		return true
	})
	took := max(0, notYet.Sub(killed)).Round(time.Millisecond)
	a.Logf("%s was killed and replaced after %v", lost.name, took)
	if limit := streamsSession + streamsInterval + streamsHeartbeat; took > limit {
		a.Errorf("%s was replaced after %v, but the limit is %v", lost.name, took, limit)
	}
}

// killCoordinator kills the node that coordinates the group, and starts it again once another
// one answers. The node also coordinates a third of the transactions, on average.
func (a *streamsApplication) killCoordinator(ctx context.Context) {
	node, err := a.cluster.GroupCoordinator("words")
	check(a.T, err)
	a.trade(ctx, 300)
	workload.Sleep(ctx, time.Duration(a.rng.IntN(5000))*time.Millisecond)
	a.trade(ctx, 300)
	if *apache { // see restart
		check(a.T, node.Stop())
	} else {
		check(a.T, node.Kill())
	}
	killed := time.Now()
	a.await(ctx, "new coordinator", func(placement) bool { return true })
	a.Logf("node %d was killed, and another coordinator answered after %v", node.ID, time.Since(killed).Round(time.Millisecond))
	a.trade(ctx, 100)
	check(a.T, node.Start())
	check(a.T, a.cluster.WaitBrokers())
	check(a.T, a.cluster.WaitFullISR())
}

// checkReplicas checks that the internal topics have the application's replication factor.
func (a *streamsApplication) checkReplicas(ctx context.Context) {
	topics, err := a.adm.ListTopics(ctx, slices.Collect(maps.Keys(internalTopics))...)
	check(a.T, err)
	for name := range internalTopics {
		if partitions := topics[name].Partitions; len(partitions) != 2 || partitions.NumReplicas() != 3 {
			a.Errorf("%s has %d partitions with %d replicas", name, len(partitions), partitions.NumReplicas())
		}
	}
}
