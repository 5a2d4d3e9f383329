package mixed

import (
	"encoding/binary"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"barnabas/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var inject = flag.String("inject", "", "the loss that TestTheLoadNoticesALoss causes in this process")

// losses are caused while the second transaction is open. noticed matches the load's complaint.
var losses = map[string]struct {
	cause   func(*load)
	noticed string
}{
	"nothing":          {func(*load) {}, `(?m)^PASS`},
	"latest-records":   {cutLogs, `group classic(:| read)|produce:`},
	"earliest-records": {deleteFirstRecord, `partition 0 has "1" at offset 1, want record 0`},
	"offset":           {deleteTransactionalOffset, `waiting for the offset`},
	"transaction":      {abortOpenTransaction, `PRODUCER_FENCED|INVALID_PRODUCER_EPOCH`},
}

// TestTheLoadNoticesALoss runs the load in a child process for each loss, which must fail.
func TestTheLoadNoticesALoss(t *testing.T) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	if *inject != "" {
		runWithLoss(t, barnabas, losses[*inject].cause)
		return
	}
	var children sync.WaitGroup
	for name, loss := range losses {
		children.Go(func() {
			cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-inject="+name)
			cmd.Env = append(os.Environ(), kit.BinaryVariable+"="+barnabas.Binary)
			out, err := cmd.CombinedOutput()
			if (err == nil) != (name == "nothing") || !regexp.MustCompile(loss.noticed).Match(out) {
				t.Errorf("loss of %s: %v\n%.3000s", name, err, out)
			}
			t.Logf("loss of %s: %.300s", name, out)
		})
	}
	children.Wait()
}

func runWithLoss(t *testing.T, barnabas *kit.Barnabas, cause func(*load)) {
	c, err := kit.NewCluster(barnabas, t.TempDir(), kit.ClusterOptions{Combined: 3, FormatArgs: []string{"--release-version", "3.9"},
		Properties: []string{"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3"}})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	l := startLoadFor(t, c, true)
	l.openTransaction()()
	end := l.openTransaction()
	cause(l)
	end()
	l.awaitProgress()
	l.finish()
}

// cutLogs leaves only the first batch of a partition on every replica.
func cutLogs(l *load) {
	check(l.t, l.c.Kill())
	for _, n := range l.c.Nodes {
		segment := filepath.Join(n.DataDir(), recordsTopic+"-0", "00000000000000000000.log")
		data, err := os.ReadFile(segment)
		check(l.t, err)
		check(l.t, os.Truncate(segment, 12+int64(binary.BigEndian.Uint32(data[8:]))))
	}
	check(l.t, l.c.Start())
}

func deleteFirstRecord(l *load) {
	offsets := kadm.Offsets{}
	offsets.AddOffset(recordsTopic, 0, 1, -1)
	deleted, err := l.admin.DeleteRecords(l.t.Context(), offsets)
	check(l.t, err)
	check(l.t, deleted.Error())
}

// deleteTransactionalOffset removes the committed offset and that of the open transaction.
func deleteTransactionalOffset(l *load) {
	deleted, err := l.admin.DeleteOffsets(l.t.Context(), offsetsGroup, kadm.TopicsSet{recordsTopic: {0: {}}})
	check(l.t, err)
	check(l.t, deleted.Error())
}

func abortOpenTransaction(l *load) {
	_, _, err := l.newClient(kgo.TransactionalID("transaction-2")).ProducerID(l.t.Context())
	check(l.t, err)
}
