package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/workload"
	"barnabas/test/kit"
)

var (
	faults  = flag.Int("faults", 100, "how many kills and freezes the cluster goes through")
	keepDir = flag.String("keep", "", "directory in which the cluster's data and logs are left")
)

// clusterProperties shorten the timeouts, so that faults follow each other quickly, and
// make segments roll, the cleaner run, snapshots appear and leaders move back meanwhile.
var clusterProperties = []string{
	"min.insync.replicas=2",
	"broker.heartbeat.interval.ms=250",
	"broker.session.timeout.ms=2000",
	"replica.lag.time.max.ms=4000",
	"replica.fetch.backoff.ms=100",
	"controller.quorum.fetch.timeout.ms=1500",
	"leader.imbalance.check.interval.seconds=5",
	"group.consumer.min.heartbeat.interval.ms=500",
	"group.consumer.heartbeat.interval.ms=500",
	"group.consumer.min.session.timeout.ms=10000",
	"group.consumer.session.timeout.ms=10000",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
	"offsets.topic.num.partitions=6",
	"offsets.topic.segment.bytes=1048576",
	"transaction.state.log.num.partitions=6",
	"transaction.state.log.segment.bytes=1048576",
	"log.segment.bytes=1048576",
	"log.cleaner.backoff.ms=1000",
	"metadata.log.max.record.bytes.between.snapshots=50000",
}

const (
	transformersPerGroup = 2
	inputPause           = 20 * time.Millisecond
	compactedTopic       = "compacted"
)

// TestClusterIsExactlyOnceUnderFaults runs three nodes with three replicas and
// min.insync.replicas=2. Java, librdkafka and franz-go each have an idempotent producer
// and transactional consume-transform-produce loops, once for each group protocol.
// Leaders, the active controller and coordinators are killed and frozen, one at a time.
func TestClusterIsExactlyOnceUnderFaults(t *testing.T) {
	t.Logf("seed %d", *seed)
	c := startCluster(t)
	pipelines := startPipelines(t, c)
	stopCompacted := writeCompacted(t, c)
	n := &nemesis{t: t, cluster: c, pipelines: pipelines, rng: rand.New(rand.NewPCG(*seed, 0))}
	n.awaitRecovery()
	began := time.Now()
	for i, f := range n.plan(*faults) {
		n.inject(i+1, f)
	}
	t.Logf("%d faults in %v", *faults, time.Since(began).Round(time.Second))
	stopCompacted()
	for _, p := range pipelines {
		p.stopWhenRead()
	}
	for _, p := range pipelines {
		p.verify()
	}
	check(t, c.WaitFullISR())
	equal, err := c.WaitEqualReplicas()
	check(t, err)
	t.Logf("equal replicas: %d partitions with %d batches; %d partitions compared by content", equal.Partitions, equal.Batches, equal.Compacted)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T, properties ...string) *kit.Cluster {
	dir := t.TempDir()
	if *keepDir != "" {
		var err error
		dir, err = os.MkdirTemp(*keepDir, "cluster")
		check(t, err)
		t.Logf("the nodes are in %s", dir)
	}
	c, err := kit.NewCluster(chosenServer(t), dir, kit.ClusterOptions{Combined: 3, Properties: slices.Concat(clusterProperties, properties)})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	return c
}

// pipeline is the clients of one library and group protocol, with topics, a group and a
// history of their own.
type pipeline struct {
	*world
	name string
}

// transactionalID is that of one of the pipeline's transformers.
func (p pipeline) transactionalID(i int) string { return fmt.Sprint(p.name, "-", i) }

func startPipelines(t *testing.T, c *kit.Cluster) (all []pipeline) {
	java, err := kit.InstallApache()
	check(t, err)
	python, err := kit.InstallPython()
	check(t, err)
	for _, library := range []string{"java", "librdkafka", "franz-go"} {
		for _, protocol := range []string{"classic", "consumer"} {
			p := pipeline{name: library + "-" + protocol}
			p.world = emptyWorld(t, c.Bootstrap(), p.name+"-")
			check(t, errors.Join(c.CreateTopic(p.Inputs, partitions, 3), c.CreateTopic(p.Outputs, partitions, 3)))
			p.watch()
			args := []string{p.Address, protocol, strconv.Itoa(transformersPerGroup), fmt.Sprint(p.Began.UnixNano()), p.name + "-", fmt.Sprint(inputPause.Milliseconds())}
			switch library {
			case "java":
				p.startProgram(java.Program("256m", append([]string{"java/Transform.java"}, args...)...))
			case "librdkafka":
				p.startProgram(exec.Command(python, append([]string{"python/transform.py"}, args...)...))
			default:
				p.startFranzGo(protocol)
			}
			all = append(all, p)
		}
		// The Java programs compile themselves first, which takes several times as long beside other clients.
		for _, p := range all {
			p.awaitProgress(c, 0, 0)
		}
	}
	return all
}

func (p pipeline) startProgram(cmd *exec.Cmd) {
	program := newProgram(p.t, cmd)
	check(p.t, program.start(p.addEvent(map[string]int64{})))
	p.run("program", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return program.end()
		case <-program.ended:
			if p.t.Failed() {
				return nil // killed by the test's cleanup
			}
			return errors.Join(errors.New("it has ended by itself"), program.failed)
		}
	})
}

func (p pipeline) startFranzGo(protocol string) {
	if protocol == "consumer" {
		p.Options = append(p.Options, kgo.ServerSideBalancer())
	}
	p.run("feeder", func(ctx context.Context) error { return p.Feed(ctx, 2000, inputPause) })
	p.run("counter", func(ctx context.Context) error { return p.Count(ctx, 20*time.Millisecond) })
	for i := range transformersPerGroup {
		p.transform(p.transactionalID(i))
	}
}

// writeCompacted updates and deletes keys of a compacted topic until stop is called, so
// that the replicas' cleaners run during the faults.
func writeCompacted(t *testing.T, c *kit.Cluster) (stop func()) {
	check(t, c.CreateTopic(compactedTopic, partitions, 3, "cleanup.policy=compact", "segment.ms=2000", "min.cleanable.dirty.ratio=0.1"))
	w := emptyWorld(t, c.Bootstrap(), compactedTopic+"-")
	w.run("writer", func(ctx context.Context) error {
		cl, err := workload.NewClient(w.Address, kgo.DefaultProduceTopic(compactedTopic))
		if err != nil {
			return err
		}
		defer cl.Close()
		for n := 0; ctx.Err() == nil; n++ {
			r := kgo.KeyStringRecord(strconv.Itoa(n%101), strconv.Itoa(n))
			if n%7 == 0 {
				r.Value = nil
			}
			cl.Produce(ctx, r, nil)
			workload.Sleep(ctx, inputPause)
		}
		return nil
	})
	return w.end
}
