package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/offline/storage"
	"barnabas/internal/cli/tool"
	quorumtool "barnabas/internal/cli/tools/quorum"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/node/datadirs"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests follow docs/operate/recover-quorum.md step by step.

// recoveryDrill is a cluster whose nodes have configuration files, as the tools need.
type recoveryDrill struct {
	*plan
	static  bool
	running map[int]*fixture
	more    []string // further settings of every node
}

func newRecoveryDrill(t *testing.T, static bool, roles ...string) *recoveryDrill {
	return &recoveryDrill{plan: newPlan(t, 3, roles...), static: static, running: map[int]*fixture{}}
}

func (d *recoveryDrill) settings(id int) []string {
	listeners := "listeners=PLAINTEXT://" + d.clients[id]
	switch d.roles[id] {
	case combined:
		listeners += ",CONTROLLER://" + d.controllers[id]
	case "controller":
		listeners = "listeners=CONTROLLER://" + d.controllers[id]
	}
	quorum := "controller.quorum.bootstrap.servers=" + strings.Join(d.cluster.Addresses(), ",")
	if d.static {
		quorum = fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", d.controllers[1], d.controllers[2], d.controllers[3])
	}
	return append([]string{fmt.Sprint("node.id=", id), "process.roles=" + d.roles[id], "controller.listener.names=CONTROLLER", listeners, quorum,
		"log.dirs=" + d.dirs[id], "broker.heartbeat.interval.ms=200"}, d.more...)
}

func (d *recoveryDrill) configFile(id int) string {
	path := filepath.Join(d.t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte(strings.Join(d.settings(id), "\n")), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return path
}

// start starts nodes with their usual command and waits until they serve.
func (d *recoveryDrill) start(ids ...int) {
	d.t.Helper()
	for _, id := range ids {
		o, log := options(d.t, d.dirs[id], d.settings(id)...)
		o.Cluster = d.cluster
		if d.static {
			o.Cluster = datadirs.Cluster{ID: d.cluster.ID}
		}
		n := launch(d.t, o, log)
		d.t.Cleanup(func() { _ = n.Kill() })
		d.running[id] = n
	}
	for _, id := range ids {
		d.running[id].awaitServing()
	}
}

func (d *recoveryDrill) kill(ids ...int) {
	d.t.Helper()
	for _, id := range ids {
		if err := d.running[id].Kill(); err != nil {
			d.t.Fatal(err)
		}
	}
}

// recoverQuorum runs barnabas storage recover-quorum on a node and checks its exit code and output.
func (d *recoveryDrill) recoverQuorum(id, wantCode int, want string, flags ...string) string {
	d.t.Helper()
	var out bytes.Buffer
	code := storage.Run(append([]string{"recover-quorum", "--config", d.configFile(id)}, flags...), &out, &out)
	if code != wantCode || !strings.Contains(out.String(), want) {
		d.t.Fatalf("node %d: exit code %d, want %d and %q:\n%s", id, code, wantCode, want, &out)
	}
	return out.String()
}

// position reads the two lines by which an operator chooses the node.
func (d *recoveryDrill) position(id int) (p raft.Position) {
	d.t.Helper()
	_, text, _ := strings.Cut(d.recoverQuorum(id, 0, "Last epoch:"), "Last epoch:")
	if _, err := fmt.Sscanf(text, "%d\nLog end offset: %d", &p.Epoch, &p.Offset); err != nil {
		d.t.Fatal(err)
	}
	return p
}

// addControllers runs barnabas metadata-quorum add-controller for each node.
func (d *recoveryDrill) addControllers(ids ...int) {
	d.t.Helper()
	for _, id := range ids {
		var out bytes.Buffer
		args := []string{"--bootstrap-server", d.clients[id], "--command-config", d.configFile(id), "add-controller"}
		if code := quorumtool.MetadataQuorum(args, tool.IO{Context: testwait.Context(d.t), Stdout: &out, Stderr: &out}); code != 0 {
			d.t.Fatalf("adding node %d: %s", id, &out)
		}
	}
	for _, id := range ids {
		d.running[id].awaitVoters(3)
	}
}

// createOn creates a topic of one partition with the given replicas, and waits until they know it.
func (d *recoveryDrill) createOn(topic string, replicas ...int32) {
	d.t.Helper()
	n := d.running[int(replicas[0])]
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}
	c, done := n.client()
	defer done()
	if resp, err := req.RequestWith(testwait.Context(d.t), c); err != nil || resp.Topics[0].ErrorCode != 0 {
		d.t.Fatalf("%+v, %v", resp, err)
	}
	for _, id := range replicas {
		d.running[int(id)].partition(topic)
	}
}

func (d *recoveryDrill) awaitInSync(id int, topic string, replicas int) {
	d.t.Helper()
	testwait.Until(d.t, fmt.Sprint(topic, " has a leader and ", replicas, " in-sync replicas"), func() bool {
		p := d.running[id].partition(topic)
		return p.Leader != kafka.NoBroker && p.RecoveryState == kafka.Recovered && len(p.ISR) == replicas
	})
}

// checkSurvivesLossOf stops a node, and checks that the others elect a controller and take writes.
func (d *recoveryDrill) checkSurvivesLossOf(lost, other int, topic string, records int) {
	d.t.Helper()
	d.running[lost].stop()
	n := d.running[other]
	n.produce(topic, records, 10)
	n.consume(topic, records+10)
	testwait.Until(d.t, "another controller is active", func() bool {
		id := n.ActiveController()
		return id != kafka.NoBroker && id != kafka.BrokerID(lost)
	})
}

func (d *recoveryDrill) copyDirectory(from, to string) {
	d.t.Helper()
	if err := os.RemoveAll(to); err != nil {
		d.t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		d.t.Fatal(err)
	}
}

// execute runs a command of barnabas storage on a stopped node, and checks its exit code and output.
func (d *recoveryDrill) execute(id, wantCode int, want string, args ...string) {
	d.t.Helper()
	var out bytes.Buffer
	code := storage.Run(append(args, "--config", d.configFile(id), "--execute"), &out, &out)
	if code != wantCode || !strings.Contains(out.String(), want) {
		d.t.Fatalf("node %d: exit code %d, want %d and %q:\n%s", id, code, wantCode, want, &out)
	}
}

// copyMetadataLog gives a node a copy of another's metadata log.
func (d *recoveryDrill) copyMetadataLog(from, to int) {
	d.t.Helper()
	d.execute(to, 0, "Done.", "put-back", "--from", d.metadataLog(from))
}

func (d *recoveryDrill) metadataLog(id int) string {
	return filepath.Join(d.dirs[id], "__cluster_metadata-0")
}

func TestRecoveryAfterTwoOfThreeDisksAreLost(t *testing.T) {
	t.Parallel()
	for name, static := range map[string]bool{"dynamic": false, "static": true} {
		t.Run(name, func(t *testing.T) {
			d := newRecoveryDrill(t, static, combined, combined, combined)
			d.start(1, 2, 3)
			d.createOn("t", 2, 3, 1)
			d.running[1].produce("t", 0, 100)
			d.kill(2, 3)
			d.dirs[2] = t.TempDir()
			d.dirs[3] = t.TempDir()
			d.recoverQuorum(1, 1, "Stop the node first", "--execute")

			d.kill(1)
			before := d.position(1)
			if d.position(1) != before {
				t.Fatal("printing the plan has changed the log")
			}
			d.recoverQuorum(1, 0, "Leave out every node that lost its metadata")
			d.recoverQuorum(1, 0, "Recovered.", "--execute")
			d.start(1)
			d.start(2, 3)
			d.addControllers(2, 3)

			d.awaitInSync(2, "t", 3)
			d.running[2].consume("t", 100)
			d.checkSurvivesLossOf(1, 2, "t", 100)
		})
	}
}

func TestRecoveryOfStaticVotersThatCannotBecomeDynamic(t *testing.T) {
	t.Parallel()
	d := newRecoveryDrill(t, true, combined, combined, combined)
	format := func(id int) {
		var out bytes.Buffer
		if storage.Run([]string{"format", "--config", d.configFile(id), "--cluster-id", d.cluster.ID, "--release-version", "3.8"}, &out, &out) != 0 {
			t.Fatal(&out)
		}
	}
	for id := 1; id <= 3; id++ {
		format(id)
	}
	d.start(1, 2, 3)
	d.createOn("t", 2, 3, 1)
	d.running[1].produce("t", 0, 100)
	d.kill(2, 3, 1)

	d.recoverQuorum(1, 0, "Keep the static voters", "--execute")
	for id := 2; id <= 3; id++ {
		d.dirs[id] = t.TempDir()
		format(id)
		d.copyMetadataLog(1, id)
	}
	d.start(1, 2, 3)
	d.awaitInSync(2, "t", 3)
	d.checkSurvivesLossOf(1, 2, "t", 100)
}

func TestRecoveryOfABackupOnOtherHosts(t *testing.T) {
	t.Parallel()
	old := newRecoveryDrill(t, false, combined, combined, combined)
	old.start(1, 2, 3)
	old.createOn("t", 1, 2, 3)
	old.running[1].produce("t", 0, 100)
	old.kill(1, 2, 3)

	d := newRecoveryDrill(t, false, combined, combined, combined)
	best := 1
	for id := 1; id <= 3; id++ {
		d.copyDirectory(old.dirs[id], d.dirs[id])
		if d.position(id).Compare(d.position(best)) > 0 {
			best = id
		}
	}
	others := []int{best%3 + 1, (best+1)%3 + 1}
	d.recoverQuorum(best, 0, "at CONTROLLER://"+d.controllers[best]+" the only voter", "--execute")
	d.start(best)
	d.start(others...)
	d.addControllers(others...)

	d.awaitInSync(others[0], "t", 3)
	d.checkSurvivesLossOf(best, others[0], "t", 100)
}

func TestStaticVotersRestoredOnOtherHostsNeedNoRecovery(t *testing.T) {
	t.Parallel()
	old := newRecoveryDrill(t, true, combined, combined, combined)
	old.start(1, 2, 3)
	old.createOn("t", 1, 2, 3)
	old.running[1].produce("t", 0, 100)
	for id := 1; id <= 3; id++ {
		old.running[id].stop()
	}

	d := newRecoveryDrill(t, true, combined, combined, combined)
	for id := 1; id <= 3; id++ {
		d.copyDirectory(old.dirs[id], d.dirs[id])
	}
	d.start(1, 2, 3)
	d.awaitInSync(1, "t", 3)
	d.running[1].consume("t", 100)
}

// outliveVoter kills voter 1, whose metadata has it as the leader of t, and lets the cluster go on
// without it. Then all nodes fail, and voters 2 and 3 lose their disks.
func outliveVoter(t *testing.T) *recoveryDrill {
	d := newRecoveryDrill(t, false, combined, combined, combined, "broker")
	d.start(1, 2, 3, 4)
	d.createOn("t", 1, 4)
	d.running[1].produce("t", 0, 100)
	// A node that is being killed in this process can still fetch the record that fences it.
	outdated := filepath.Join(t.TempDir(), "metadata")
	d.copyDirectory(d.metadataLog(1), outdated)
	d.kill(1)
	d.copyDirectory(outdated, d.metadataLog(1))
	d.running[4].awaitFenced(1)
	d.running[4].produce("t", 100, 100)
	d.createOn("late", 4)
	d.running[4].produce("late", 0, 50)
	d.kill(2, 3, 4)
	d.dirs[2] = t.TempDir()
	d.dirs[3] = t.TempDir()
	if d.position(4).Compare(d.position(1)) <= 0 {
		t.Fatal("the broker is not ahead")
	}
	return d
}

func TestRecoveryFromAnOutdatedVoterKeepsWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	d := outliveVoter(t)
	lost := d.running[4].Image()
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	if p := d.running[1].partition("t"); p.Leader != kafka.NoBroker {
		t.Fatalf("a replica leads before the other has shown its log: %+v", p)
	}
	d.startRefused(4, "late", "recovered from a log that lacks")
	d.setMetadataAside(4)
	d.start(4)
	d.awaitInSync(1, "t", 2)
	d.running[1].consume("t", 200)

	now := d.running[4].Image()
	if now.Topics.ByName("t").Partition(0).LeaderEpoch <= lost.Topics.ByName("t").Partition(0).LeaderEpoch+100 ||
		now.Cluster.Broker(1).Epoch <= kafka.BrokerEpoch(lost.Position.Offset) {
		t.Errorf("an epoch of the lost records can be given out again: %+v, %+v", now.Topics.ByName("t").Partition(0), now.Cluster.Broker(1))
	}
	c, _ := d.running[4].client(kgo.DefaultProduceTopic("t"))
	if id, _, err := c.ProducerID(testwait.Context(t)); err != nil || kafka.ProducerID(id) < lost.NextProducerID+1_000_000 {
		t.Errorf("producer id %d, and the lost records gave out those below %d: %v", id, lost.NextProducerID, err)
	}

	d.createOn("late", 4)
	d.running[4].produce("late", 0, 1)
	d.running[4].stop()
	d.start(4)
	strays, err := filepath.Glob(filepath.Join(d.dirs[4], "late-0.*-stray", "*.log"))
	if err != nil || len(strays) != 1 {
		t.Fatalf("stray segments %v: %v", strays, err)
	}
	if content, err := os.ReadFile(strays[0]); err != nil || len(content) == 0 {
		t.Errorf("the stray segment has %d bytes: %v", len(content), err)
	}
}

func TestRecoveryFromTheMetadataOfABroker(t *testing.T) {
	t.Parallel()
	d := outliveVoter(t)
	d.recoverQuorum(4, 1, "this node is no controller", "--execute")
	d.copyMetadataLog(4, 1)
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	d.start(4)
	d.awaitInSync(1, "t", 2)
	d.running[1].consume("t", 200)
	d.running[1].consume("late", 50)
}
