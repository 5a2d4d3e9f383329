package node

import (
	"bytes"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/transactions"

	"github.com/twmb/franz-go/pkg/kgo"
)

// leaveTransactionOpen writes a committed record, one in an open transaction, and a plain one to t.
func (d *recoveryDrill) leaveTransactionOpen() {
	n := d.running[1]
	c, done := n.client(kgo.TransactionalID("app"), kgo.TransactionTimeout(10*time.Minute))
	defer done()
	n.transact(c, kgo.TryCommit, keyless("t", 0, "before"))
	if err := c.BeginTransaction(); err != nil {
		d.t.Fatal(err)
	}
	if err := c.ProduceSync(testwait.Context(d.t), keyless("t", 0, "open")).FirstErr(); err != nil {
		d.t.Fatal(err)
	}
	if err := n.write(keyless("t", 0, "after")); err != nil {
		d.t.Fatal(err)
	}
}

// restartApplication commits a record with the same transactional id, and checks that consumers
// read past the transaction that was open.
func (d *recoveryDrill) restartApplication() {
	n := d.running[1]
	c, done := n.client(kgo.TransactionalID("app"))
	defer done()
	n.transact(c, kgo.TryCommit, keyless("t", 0, "restarted"))
	if got := n.committedRecords(3, "t"); !maps.Equal(got, map[string]int{"before": 1, "after": 1, "restarted": 1}) {
		d.t.Errorf("consumers read %v", got)
	}
}

func (d *recoveryDrill) transactionsTool(args string) string {
	d.t.Helper()
	var out bytes.Buffer
	all := append([]string{"--bootstrap-server", d.clients[1]}, strings.Fields(args)...)
	if transactions.Transactions(all, tool.IO{Context: testwait.Context(d.t), Stdout: &out, Stderr: &out}) != 0 {
		d.t.Fatalf("%s: %s", args, &out)
	}
	return out.String()
}

func newTransactionDrill(t *testing.T) *recoveryDrill {
	d := newRecoveryDrill(t, false, combined, combined, combined)
	d.more = []string{"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=3"}
	d.start(1, 2, 3)
	d.createOn("t", 1, 2, 3)
	return d
}

func (d *recoveryDrill) recoverFromFirstNode() {
	d.dirs[2] = d.t.TempDir()
	d.dirs[3] = d.t.TempDir()
	d.recoverQuorum(1, 0, "Recovered.", "--execute")
	d.start(1)
	d.start(2, 3)
	d.awaitInSync(1, "t", 3)
}

func TestACoordinatorThatKeepsItsLogEndsATransactionAfterARecovery(t *testing.T) {
	t.Parallel()
	d := newTransactionDrill(t)
	d.leaveTransactionOpen()
	d.awaitInSync(1, "__transaction_state", 3)
	d.kill(2, 3, 1)
	d.recoverFromFirstNode()
	d.awaitInSync(1, "__transaction_state", 3)
	d.restartApplication()
}

func TestTheRecoveryProcedureEndsATransactionWhoseCoordinatorIsLost(t *testing.T) {
	t.Parallel()
	d := newTransactionDrill(t)
	outdated := filepath.Join(t.TempDir(), "metadata") // it lacks __transaction_state
	d.copyDirectory(d.metadataLog(1), outdated)
	d.leaveTransactionOpen()
	d.kill(2, 3, 1)
	d.copyDirectory(outdated, d.metadataLog(1))
	d.recoverFromFirstNode()

	const options = "--topic t --partition 0 --start-offset 2"
	d.running[1].awaitDoctor(options)
	if found := d.transactionsTool("find-hanging --topic t --max-transaction-timeout 0"); strings.Count(found, "\n") != 2 {
		t.Errorf("find-hanging prints:\n%s", found)
	}
	d.transactionsTool("abort " + options)
	d.restartApplication()
}
