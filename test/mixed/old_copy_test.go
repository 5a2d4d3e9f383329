package mixed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// TestApacheTakesOverARestoredReplica gives Apache Kafka a log directory in which Barnabas has
// recorded an old copy. Barnabas then gets it back, with an entry that has become outdated.
func TestApacheTakesOverARestoredReplica(t *testing.T) {
	apache, err := kit.InstallApache()
	check(t, err)
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	c, err := kit.NewCluster(barnabas, t.TempDir(), kit.ClusterOptions{Controllers: 1, Brokers: 2})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	leader := c.Node(2)
	restored := c.Node(3)
	topics := []string{"a"}
	createLedBy(t, leader, restored, topics)

	replica := filepath.Join(restored.DataDir(), "a-0")
	backup := t.TempDir()
	produceToEach(t, c, topics)
	check(t, os.CopyFS(backup, os.DirFS(replica)))
	produceToEach(t, c, topics)
	check(t, restored.Stop())
	check(t, leader.Stop()) // replication would end the entry
	check(t, os.RemoveAll(replica))
	check(t, os.CopyFS(replica, os.DirFS(backup)))
	check(t, restored.Start())
	check(t, c.Await("the entry of the old copy", func() error { return listsOldCopy(restored, "a 0 1") }))
	check(t, restored.Stop())

	for i, server := range []kit.Server{apache, barnabas} {
		check(t, listsOldCopy(restored, "a 0 1"))
		check(t, restored.Switch(server))
		check(t, restored.Start())
		check(t, leader.Start())
		check(t, c.WaitFullISR())
		produceToEach(t, c, topics)
		end := int64(3 + i)
		check(t, c.Await("all records", func() error { return errors.Join(endsAt(leader, "a", end), endsAt(restored, "a", end)) }))
		_, err = c.WaitEqualReplicas()
		check(t, err)
		check(t, leader.Stop()) // the restored replica becomes the last leader
		check(t, restored.Stop())
	}
}

// listsOldCopy returns an error unless the node's checkpoint of old copies has the line.
func listsOldCopy(n *kit.Node, line string) error {
	text, err := os.ReadFile(filepath.Join(n.DataDir(), "old-copy-checkpoint"))
	if err == nil && !strings.Contains(string(text), "\n"+line+"\n") {
		return fmt.Errorf("the checkpoint of old copies is %q, without %q", text, line)
	}
	return err
}
