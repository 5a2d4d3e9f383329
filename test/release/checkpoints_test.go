package release

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const oldCopiesFile = "old-copy-checkpoint"

// TestReleasedCheckpointsAreUsed opens a cluster that the release left in the middle of an incident,
// with the files that Apache Kafka does not have. Node 1 is the controller. Node 2 has truncated
// committed records of the topic unclean, and has an old copy of the topic copied.
func TestReleasedCheckpointsAreUsed(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.3"), func(t *testing.T, r release) {
		archive := r.file("checkpoints.tar.gz")
		if recording() {
			recordIncident(t, b, archive)
		}
		c := newIncidentCluster(t, b, "127.0.0.1")
		unpackCluster(t, archive, c)
		data := c.Node(2).DataDir()
		requireCheckpoints(t, r, c.Node(2))
		rescued := rescueCutFiles(t, data)

		check(t, c.Start())
		check(t, c.WaitFullISR())
		testwait.NoError(t, "the migration of the checkpoints", func() error {
			left, err := filepath.Glob(filepath.Join(data, "[co]*-checkpoint"))
			if want := []string{filepath.Join(data, "cleaner-offset-checkpoint"), filepath.Join(data, committedBatchesFile)}; !slices.Equal(left, want) {
				return errors.Join(err, fmt.Errorf("the checkpoints are not migrated: %v", left))
			}
			return nil
		})
		expectDescription(t, r.file("checkpoints.txt"), func() ([]string, error) { return describe(t, c.Addresses(), (*reader).replicatedTopics) })

		execute(t, rescued, b.Binary, "restore-records", "--bootstrap-server", c.Bootstrap(), "--topic", "unclean", "--partition", "0", "--files", "*.cut")
		values := awaitValues(t, newClient(t, c.Node(2).Address()), "unclean", func(values []string) bool { return len(values) >= 3 })
		expectLines(t, values, []string{"replicated", "after the election", "truncated"})
		_, err := c.WaitEqualReplicas()
		check(t, err)
		expectNoDamage(t, c.Nodes...)
	})
}

func newIncidentCluster(t *testing.T, b *kit.Barnabas, host string) *kit.Cluster {
	c, err := kit.NewCluster(b, t.TempDir(), kit.ClusterOptions{Controllers: 1, Brokers: 2, StaticVoters: true,
		Properties: append([]string{"replica.high.watermark.checkpoint.interval.ms=100"}, timeless...)})
	check(t, err)
	for _, n := range c.Nodes {
		n.Host = host
		listener := "PLAINTEXT://" + n.Address()
		if n.Port == 0 {
			listener = "CONTROLLER://" + n.ControllerAddress()
		}
		check(t, n.AddProperties("listeners="+listener, "advertised.listeners="+listener, "controller.quorum.voters=1@"+c.Node(1).ControllerAddress()))
	}
	c.EndWith(t)
	return c
}

func recordIncident(t *testing.T, b *kit.Barnabas, archive string) {
	c := newIncidentCluster(t, b, recordingHost)
	affected := c.Node(2)
	other := c.Node(3)
	produce := func(n *kit.Node, topic, value string, acks kgo.Acks) {
		cl := newClient(t, n.Address(), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite())
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value), Timestamp: future}).FirstErr())
	}
	check(t, c.Start())
	check(t, c.CreateTopic("unclean", 1, 2, "min.insync.replicas=1", "unclean.leader.election.enable=true"))
	produce(affected, "unclean", "replicated", kgo.AllISRAcks())
	check(t, other.Stop())
	produce(affected, "unclean", "truncated", kgo.AllISRAcks())
	check(t, affected.Stop())
	check(t, other.Start())
	produce(other, "unclean", "after the election", kgo.AllISRAcks())
	check(t, c.Start())
	check(t, c.WaitFullISR())

	check(t, c.CreateTopic("copied", 1, 2, "min.insync.replicas=2"))
	produce(affected, "copied", "replicated", kgo.AllISRAcks())
	check(t, other.Stop())
	produce(affected, "copied", "never committed", kgo.LeaderAck())
	replica := filepath.Join(affected.DataDir(), "copied-0")
	old := t.TempDir()
	check(t, os.CopyFS(old, os.DirFS(replica)))
	check(t, affected.Stop())
	check(t, os.RemoveAll(replica))
	check(t, os.CopyFS(replica, os.DirFS(old)))
	check(t, affected.Start())
	check(t, c.WaitBrokers())
	check(t, c.Stop())
	packCluster(t, archive, c)
}

// requireCheckpoints fails if a node lacks the checkpoints of its release. In 0.4, one replaced the two of 0.3.
func requireCheckpoints(t *testing.T, r release, n *kit.Node) {
	if r.has("0.4") {
		requireFile(t, filepath.Join(n.DataDir(), committedBatchesFile))
		return
	}
	requireFile(t, filepath.Join(n.DataDir(), "committed-epoch-checkpoint"))
	if !strings.Contains(fmt.Sprint(readLines(t, filepath.Join(n.DataDir(), oldCopiesFile))), "copied 0") {
		t.Fatal("the archive has no old copy")
	}
}

// rescueCutFiles moves the files of truncated records to a new directory, as the manual says. A node
// deletes them after a week.
func rescueCutFiles(t *testing.T, data string) (dir string) {
	files, err := filepath.Glob(filepath.Join(data, "unclean-0.*.committed.cut"))
	check(t, err)
	dir = t.TempDir()
	for _, file := range files {
		check(t, os.Rename(file, filepath.Join(dir, filepath.Base(file))))
	}
	return dir
}
