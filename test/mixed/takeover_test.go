package mixed

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/test/kit"
)

var keep = flag.String("keep", "", "a directory that keeps the nodes of TestTakeover")

// TestTakeover replaces the nodes of an earlier Apache Kafka release by Barnabas, and back, under
// load. At each mixed stage it kills an active controller and a partition leader of each kind.
func TestTakeover(t *testing.T) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	for _, test := range []struct {
		release, name string
		cluster       kit.ClusterOptions
	}{
		{"3.7.2", "combined-static", kit.ClusterOptions{Combined: 3, StaticVoters: true}},
		{"3.7.2", "separate-static-from-3.3", kit.ClusterOptions{Controllers: 3, Brokers: 3, StaticVoters: true, FormatArgs: []string{"--release-version", "3.3"}}},
		{"3.8.1", "combined-static", kit.ClusterOptions{Combined: 3, StaticVoters: true}},
		{"3.9.1", "combined-dynamic", kit.ClusterOptions{Combined: 3}},
		{"3.9.1", "separate-static", kit.ClusterOptions{Controllers: 3, Brokers: 3, StaticVoters: true}},
		{"4.1.1", "combined-dynamic", kit.ClusterOptions{Combined: 3}},
	} {
		t.Run(test.release+"/"+test.name, func(t *testing.T) {
			apache, err := kit.InstallApacheVersion(test.release)
			check(t, err)
			apache.Heap = "256m"
			apache.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
			k := startTakeover(t, apache, barnabas, test.cluster)
			k.replaceAll(barnabas)
			k.replaceAll(apache)
			k.finish()
		})
	}
}

// takeover is a cluster of three voters and three brokers, combined or not.
type takeover struct {
	replacement
	apache   *kit.Apache
	barnabas *kit.Barnabas
	changes  int // of the topic inheritedTopic
}

func startTakeover(t *testing.T, apache *kit.Apache, barnabas *kit.Barnabas, o kit.ClusterOptions) *takeover {
	o.Properties = []string{
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "min.insync.replicas=2",
		"broker.heartbeat.interval.ms=500", "log.cleaner.dedupe.buffer.size=8388608",
		// Each kind of node starts from snapshots that the other has written.
		"metadata.log.max.record.bytes.between.snapshots=4096",
	}
	dir := t.TempDir()
	if *keep != "" {
		dir = filepath.Join(*keep, t.Name())
	}
	c, err := kit.NewCluster(apache, dir, o)
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	k := &takeover{apache: apache, barnabas: barnabas}
	k.replacement = replacement{t: t, c: c, load: startLoadFor(t, c, apache.Before(4, 0)), began: time.Now()}
	k.createInheritedTopic()
	return k
}

func (k *takeover) logf(format string, args ...any) {
	k.t.Logf("%5.1fs, %d records: %s", time.Since(k.began).Seconds(), partitions*k.load.acknowledged.Load(), fmt.Sprintf(format, args...))
}

func (k *takeover) describe(n *kit.Node) string {
	if n.Is(k.barnabas) {
		return fmt.Sprintf("%d (Barnabas)", n.ID)
	}
	return fmt.Sprintf("%d (%s)", n.ID, k.apache.Version)
}

// replaceAll replaces one voter and one broker in each of three steps.
func (k *takeover) replaceAll(kind kit.Server) {
	for step := range 3 {
		end := k.load.openTransaction()
		for _, n := range slices.Compact([]*kit.Node{k.c.Controllers()[step], k.c.Brokers()[step]}) {
			check(k.t, n.Stop())
			check(k.t, n.Switch(kind))
			check(k.t, k.c.Start())
			k.logf("replaced node %s", k.describe(n))
		}
		k.settle()
		end()
		if step < 2 {
			k.killLeaders()
			k.killLeaders()
		}
	}
	k.administer()
}

// killLeaders kills the active controller and a partition leader of the same kind, with a
// transaction open, and has a voter of the other kind elected.
func (k *takeover) killLeaders() {
	end := k.load.openTransaction()
	active, successor := k.killActiveController()
	leader := active
	if active.Port == 0 {
		leader = k.c.Brokers()[slices.IndexFunc(k.c.Brokers(), func(n *kit.Node) bool { return n.Is(k.barnabas) == active.Is(k.barnabas) })]
		check(k.t, leader.Kill())
		// The broker has to fetch a snapshot from the other kind of controller.
		check(k.t, os.RemoveAll(filepath.Join(leader.DataDir(), "__cluster_metadata-0")))
	}
	k.logf("killed controller %s and partition leader %s; %s is active", k.describe(active), k.describe(leader), k.describe(successor))
	k.load.awaitProgress()
	check(k.t, k.c.Start())
	k.settle()
	end()
	k.administer()
}

// killActiveController leaves a voter of the other kind with the only log that can win: the third
// voter is paused while the metadata changes. It tries again if an election gets in between.
func (k *takeover) killActiveController() (killed, successor *kit.Node) {
	for range 5 {
		active, err := k.c.ActiveController()
		check(k.t, err)
		others := slices.DeleteFunc(k.c.Controllers(), func(n *kit.Node) bool { return n == active })
		if others[0].Is(k.barnabas) == active.Is(k.barnabas) {
			slices.Reverse(others)
		}
		check(k.t, others[1].Freeze())
		k.changeInheritedTopic(active.ControllerAddress())
		k.changeInheritedTopic(active.ControllerAddress()) // the first can complete a fetch of the paused voter
		still, err := k.c.ActiveController()
		check(k.t, errors.Join(err, active.Kill(), others[1].Thaw()))
		elected, err := k.c.ActiveController()
		check(k.t, err)
		if still == active && elected.Is(k.barnabas) != active.Is(k.barnabas) {
			return active, elected
		}
		k.logf("killed controller %s, but %s is active; trying again", k.describe(active), k.describe(elected))
		check(k.t, k.c.Start())
		k.settle()
	}
	k.t.Fatal("no voter of the other kind was elected")
	return nil, nil
}

// apacheFault matches what Apache Kafka logs when it cannot read a record, gets a response that it does
// not expect, or follows a leader that lacks committed records. It survives some of these.
var apacheFault = regexp.MustCompile(`Encountered .*fault|Error loading (offsets|transactions)|Unknown message key|Unexpected error code|IllegalStateException|Truncating .* below high watermark`)

// deposedCoordinator begins the report of a bug in the releases that are taken over (KAFKA-20634). A
// replaced coordinator still gets the high watermark of its partition, which a new leader may lower.
const deposedCoordinator = "Execution of HighWatermarkUpdate failed due to New committed offset"

// firstFault returns the index of the first line that reports a fault, or -1.
func firstFault(lines []string) int {
	for i, line := range lines {
		known := i > 0 && strings.Contains(lines[i-1], deposedCoordinator) && strings.Contains(line, "must be greater than or equal to")
		if apacheFault.MatchString(line) && !known {
			return i
		}
	}
	return -1
}

func (k *takeover) finish() {
	k.load.finish()
	compared, err := k.c.WaitEqualReplicas()
	check(k.t, err)
	k.logf("equal replicas: %+v", compared)
	k.checkInheritedTopic()
	for _, n := range k.c.Nodes {
		log, err := os.ReadFile(n.LogFile())
		check(k.t, err)
		lines := strings.Split(string(log), "\n")
		if at := firstFault(lines); at >= 0 {
			k.t.Errorf("node %d: %s\nafter:\n%s", n.ID, lines[at], strings.Join(lines[max(0, at-200):at], "\n"))
		}
	}
}
