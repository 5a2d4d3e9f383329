package oracle

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transactionsScene plays what the tool for transactions says.
var transactionsScene = scene{
	name: "transactions", before: []string{"topics --create --topic tx --partitions 1"}, files: []string{"transactions.txt"},
	prepare: map[string]func(*testing.T, stage){"transactions.txt 1": transactionsOfTheSamples},
}

// transactionsOfTheSamples aborts the one of txdone, and leaves that of txopen open.
func transactionsOfTheSamples(t *testing.T, st stage) {
	t.Helper()
	for _, id := range []string{"txdone", "txopen"} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(st.node.Address()), kgo.TransactionalID(id), kgo.DefaultProduceTopic("tx"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if id == "txdone" {
			if err := cl.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
				t.Fatal(err)
			}
		}
	}
}
