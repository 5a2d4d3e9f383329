package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

// startRefused starts a node, and checks that it stops with the error and leaves its metadata
// log and its replica of the topic as they are.
func (d *recoveryDrill) startRefused(id int, topic, want string) {
	d.t.Helper()
	before := d.position(id)
	o, log := options(d.t, d.dirs[id], d.settings(id)...)
	o.Cluster = d.cluster
	n := launch(d.t, o, log)
	n.mayFail = true
	select {
	case <-n.Failed():
	case <-n.Serving():
		d.t.Fatalf("node %d serves with the other history", id)
	case <-time.After(testwait.Limit):
		d.t.Fatalf("node %d does not stop", id)
	}
	if err := n.Failure(); !strings.Contains(err.Error(), want) {
		d.t.Fatalf("node %d: %v, want %q", id, err, want)
	}
	n.stop()
	if after := d.position(id); after != before {
		d.t.Fatalf("the log of node %d ended at %v, and now at %v", id, before, after)
	}
	if _, err := os.Stat(filepath.Join(d.dirs[id], topic+"-0")); err != nil {
		d.t.Fatal(err)
	}
}

// setMetadataAside makes a stray of the metadata log of a stopped node.
func (d *recoveryDrill) setMetadataAside(id int) {
	d.t.Helper()
	d.execute(id, 0, "Done.", "set-aside", "--metadata")
}

func TestRecoveryIsRedoneFromANodeThatIsAhead(t *testing.T) {
	t.Parallel()
	d := outliveVoter(t)
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	d.start(2)
	d.startRefused(4, "late", "recovered from a log that lacks")
	first := d.running[1].partition("t").LeaderEpoch
	d.kill(1, 2)

	d.copyMetadataLog(4, 1)
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	d.start(2, 4)
	d.awaitInSync(1, "t", 2)
	d.running[1].consume("t", 200)
	d.running[1].consume("late", 50)
	if epoch := d.running[1].partition("t").LeaderEpoch; epoch < first+1000 {
		t.Errorf("leader epoch %d is too close to %d of the first recovery", epoch, first)
	}
}

func TestOldVotersThatAreAheadOfARecoveryJoinWithoutTheirLogs(t *testing.T) {
	t.Parallel()
	d := newRecoveryDrill(t, false, combined, combined, combined)
	d.start(1, 2, 3)
	d.createOn("t", 1, 2, 3)
	d.running[1].produce("t", 0, 100)
	d.running[1].stop()
	d.createOn("late", 2, 3)
	d.awaitInSync(2, "late", 2)
	d.running[2].produce("late", 0, 1)
	d.kill(2, 3)
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	for id := 2; id <= 3; id++ {
		d.startRefused(id, "late", "recovered from a log that lacks")
		d.setMetadataAside(id)
		d.start(id)
	}
	d.addControllers(2, 3)
	d.awaitInSync(2, "t", 3)
	d.running[2].consume("t", 100)
}

func TestARecoveryFromAnotherHistoryIsRefused(t *testing.T) {
	t.Parallel()
	d := newRecoveryDrill(t, false, combined, combined, combined)
	d.start(1, 2, 3)
	d.createOn("t", 1)
	d.running[1].produce("t", 0, 100)
	for id := 1; id <= 3; id++ {
		d.running[id].stop()
	}
	survivor := d.position(1)
	d.dirs[2] = t.TempDir()
	d.dirs[3] = t.TempDir()
	for round := 0; round == 0 || d.position(2).Epoch < survivor.Epoch || d.position(2).Offset < survivor.Offset; round++ {
		d.start(2, 3)
		d.createOn(fmt.Sprint("other", round), 2)
		d.kill(2, 3)
	}
	d.recoverQuorum(2, 0, "Recovered.", "--execute")
	d.start(2)
	d.startRefused(1, "t", "none of this node's 1 topics")
	d.kill(2)

	d.setMetadataAside(2)
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	d.start(2)
	d.awaitInSync(1, "t", 1)
	d.running[1].consume("t", 100)
}
