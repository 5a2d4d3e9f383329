package transactions

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestTransactionsAreInspectedAndTerminatedAfterACrash(t *testing.T) {
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("t", 1))
	servers := strings.Join(cluster.Addrs(), ",")
	ctx := t.Context()
	const id = "tx\x1b[2J"
	want := func(exit int, pattern, line string, more ...string) {
		t.Helper()
		stdout, stderr, got := tooltest.Call(Transactions, append(strings.Fields("--bootstrap-server "+servers+" "+line), more...)...)
		all := strings.Join(strings.Fields(stdout+stderr), " ")
		if got != exit || !regexp.MustCompile(pattern).MatchString(all) || strings.Contains(all, "\x1b") || strings.Contains(all, "Exception") {
			t.Errorf("%s: exit %d, want %s in %q", line, got, pattern, all)
		}
	}
	want(1, "could not be found Hint", "describe --transactional-id", id) // There is no coordinator yet.

	p, err := client.NewProducer(client.Properties{"bootstrap.servers": servers, "transactional.id": id})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }() // It is fenced by then.
	err = errors.Join(p.InitTransactions(ctx), p.BeginTransaction())
	p.Send(ctx, client.ProducerRecord{Topic: "t", Value: []byte("v")}, nil)
	if err := errors.Join(err, p.Flush(ctx), cluster.Node(cluster.Leader("__transaction_state", 0)).Crash()); err != nil {
		t.Fatal(err)
	}

	want(0, `tx\\x1b\[2J \d \d+ Ongoing$`, "list --transactional-id-pattern tx.*")
	want(0, `TransactionState$`, "list --duration-filter 9223372036854775807")
	want(1, `^Failed to list transactions: .*regular expression`, "list --transactional-id-pattern (")
	want(0, `Ongoing 60000 \d+ \d+ t-0$`, "describe --transactional-id", id)
	want(0, `-1 0 \d+ 0$`, "describe-producers --topic t --partition 0")
	want(0, `Duration\(min\)$`, "find-hanging --topic t --max-transaction-timeout 0")
	want(1, `Could not find any open transactions starting at offset 5`, "abort --topic t --partition 0 --start-offset 5")
	want(1, `--producer-epoch 65536 is out of range`, "abort --topic t --partition 0 --producer-id 0 --producer-epoch 65536 --coordinator-epoch 0")
	want(0, `^$`, "forceTerminateTransaction --transactionalId", id)
	want(0, `None$`, "describe-producers --topic t --partition 0")
}
