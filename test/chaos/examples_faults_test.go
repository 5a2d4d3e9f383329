package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/test/chaos/workload"
	"barnabas/test/kit"
)

// exampleFaults has three instances of each example on a cluster of three nodes.
type exampleFaults struct {
	*exampleLoad
	cluster *kit.Cluster
	hosts   [][]*instance // each has one instance of each example, and they fail together
	chance  *rand.Rand
}

// TestExamplesAreExactUnderFaults kills instances, with and without their state directories, and
// brokers, -kills times in all. After every third kill it freezes an instance until its tasks have
// moved, so that it wakes up as a zombie.
func TestExamplesAreExactUnderFaults(t *testing.T) {
	t.Logf("seed %d", *seed)
	programs := buildExamples(t)
	c := startCluster(t, "default.replication.factor=3", "group.min.session.timeout.ms=1000")
	for _, topic := range []string{linesTopic, countsTopic, "orders", "customers", "revenue"} {
		check(t, c.CreateTopic(topic, examplePartitions, 3))
	}
	f := &exampleFaults{exampleLoad: newExampleLoad(t, c.Bootstrap()), cluster: c, chance: rand.New(rand.NewPCG(*seed, 3))}
	f.spread = true
	standbys := fmt.Sprint("num.standby.replicas=", *seed%2)
	for _, threads := range []string{"1", "1", "2"} {
		f.hosts = append(f.hosts, startExamples(t, programs, c.Bootstrap(), standbys, "num.stream.threads="+threads, "acceptable.recovery.lag=200",
			"session.timeout.ms=3000", "heartbeat.interval.ms=200", "transaction.timeout.ms=5000", "repartition.purge.interval.ms=1000"))
	}
	kinds := []func() string{f.killInstance, f.killInstanceAndState, f.killBroker}
	for i := range *kills {
		if i%len(kinds) == 0 {
			f.chance.Shuffle(len(kinds), func(a, b int) { kinds[a], kinds[b] = kinds[b], kinds[a] })
		}
		f.round(kinds[i%len(kinds)])
		if i%len(kinds) == len(kinds)-1 {
			f.round(f.freezeInstance)
		}
	}
	f.checkCounts()
	f.checkRevenue()
	for _, in := range slices.Concat(f.hosts...) {
		in.end(syscall.SIGTERM)
		if strings.Contains(in.logged(), wiped) {
			t.Errorf("%v has discarded local state", in.args)
		}
	}
}

// round injects one fault into the orders of one minute. Instances are not in step with each other,
// so the next minute begins when this one's orders are repartitioned; otherwise some could be late.
func (f *exampleFaults) round(inject func() string) {
	began := time.Now()
	f.nextMinute()
	stop := f.flow()
	f.awaitMembers(len(f.hosts))
	f.awaitRead("wordcount", linesTopic)
	f.awaitRead("orders", "orders")
	workload.Sleep(f.ctx, time.Duration(f.chance.IntN(300))*time.Millisecond)
	fault := inject()
	f.awaitRead("wordcount", linesTopic)
	stop()
	f.awaitRead("orders", "orders")
	f.t.Logf("%s: %v", fault, time.Since(began).Round(100*time.Millisecond))
}

// awaitMembers waits until both groups are stable with n members.
func (f *exampleFaults) awaitMembers(n int) {
	f.t.Helper()
	f.await(fmt.Sprintf("each group has %d members", n), func(ctx context.Context) error {
		groups, err := f.adm.DescribeGroups(ctx, "wordcount", "orders")
		for _, g := range groups {
			if g.State != "Stable" || len(g.Members) != n {
				return fmt.Errorf("%s is %s with %d members (%v)", g.Group, g.State, len(g.Members), g.Err)
			}
		}
		return err
	})
}

func (f *exampleFaults) killHost() (int, []*instance) {
	i := f.chance.IntN(len(f.hosts))
	for _, in := range f.hosts[i] {
		in.end(syscall.SIGKILL)
	}
	return i, f.hosts[i]
}

func (f *exampleFaults) killInstance() string {
	i, host := f.killHost()
	away := f.chance.IntN(3) == 0
	if away {
		f.awaitMembers(len(f.hosts) - 1)
		f.awaitRead("wordcount", linesTopic)
	}
	for _, in := range host {
		in.start()
	}
	return fmt.Sprintf("killed instance %d (until its tasks had moved: %t)", i, away)
}

func (f *exampleFaults) killInstanceAndState() string {
	i, host := f.killHost()
	for _, in := range host {
		check(f.t, os.RemoveAll(in.stateDir))
		in.start()
	}
	return fmt.Sprintf("killed instance %d and deleted its state", i)
}

// killBroker kills a node, and in one case of three also an instance while the node is down.
func (f *exampleFaults) killBroker() string {
	node := f.cluster.Nodes[f.chance.IntN(len(f.cluster.Nodes))]
	check(f.t, node.Kill())
	fault := fmt.Sprint("killed node ", node.ID)
	if f.chance.IntN(3) == 0 {
		fault += " and " + f.killInstance()
	}
	if f.chance.IntN(2) == 0 {
		f.awaitRead("wordcount", linesTopic)
	}
	check(f.t, node.Start())
	check(f.t, f.cluster.WaitFullISR())
	return fault
}

func (f *exampleFaults) freezeInstance() string {
	i := f.chance.IntN(len(f.hosts))
	signal := func(s syscall.Signal) {
		for _, in := range f.hosts[i] {
			check(f.t, in.cmd.Process.Signal(s))
		}
	}
	signal(syscall.SIGSTOP)
	f.awaitMembers(len(f.hosts) - 1)
	if f.chance.IntN(2) == 0 { // otherwise its transactions may not have timed out yet
		f.awaitRead("wordcount", linesTopic)
	}
	signal(syscall.SIGCONT)
	return fmt.Sprint("froze instance ", i)
}
