package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/coordinator/holdup"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// write appends one record in the producer's transaction, whether its coordinator knows
// the partition or not.
func (p *producer) write(topic string) {
	p.f.t.Helper()
	o := record.BatchOptions{Transactional: true, Producer: &record.Producer{ID: kafka.ProducerID(p.pid), Epoch: kafka.ProducerEpoch(p.epoch)}}
	testwait.Until(p.f.t, "a record in the transaction", func() bool { return p.f.produceBatch(topic, 0, &p.id, o) == kafka.ErrNone })
}

// TestTransactionsThatHoldConsumersUpAreTold: one line for each, with whose it is and the
// command that ends it.
func TestTransactionsThatHoldConsumersUpAreTold(t *testing.T) {
	t.Parallel()
	f := start(t, t.TempDir(), "transaction.state.log.num.partitions=1", "transaction.partition.verification.enable=false")
	c, _ := f.client()
	f.create("known", 1, nil)
	f.create("hanging", 1, nil)
	p := &producer{f: f, c: c, id: "my id"}
	p.init()
	p.add("known", 0)
	p.write("known")
	p.write("hanging") // which the coordinator is not told of
	began := time.Now()
	f.broker.watcher.ObserveTransactions(began)
	if strings.Contains(f.log.String(), "blocks read_committed") {
		t.Error("told of at once")
	}
	f.broker.watcher.ObserveTransactions(began.Add(holdup.Patience + time.Second))
	observe := func() { f.broker.watcher.ObserveTransactions(began.Add(2 * holdup.Patience)) }
	observe()
	known := fmt.Sprintf("barnabas transactions --bootstrap-server %s forceTerminateTransaction --transactionalId 'my id'", f.address())
	hanging := fmt.Sprintf("barnabas transactions --bootstrap-server %s abort --topic hanging --partition 0 --start-offset 0", f.address())
	for _, want := range []string{
		fmt.Sprintf(`topic=known partition=0 offset=0 producerId=%d producerEpoch=0`, p.pid), fmt.Sprintf("command=%q", known),
		fmt.Sprintf(`topic=hanging partition=0 offset=0 producerId=%d producerEpoch=0`, p.pid), fmt.Sprintf("command=%q", hanging),
	} {
		if n := strings.Count(f.log.Await(t, want), want); n != 1 {
			t.Errorf("the log has %d times %s", n, want)
		}
	}
	for topic, command := range map[string]string{"known": known, "hanging": hanging} {
		testwait.Contains(t, func() string {
			observe()
			_, body := f.get("/topics/why?topic=" + topic)
			return body
		}, command)
	}
	families := f.awaitObserved(observe, metrics.HeldUpPartitions, 2, "older_than", "1m")
	wantValue(t, families, metrics.HeldUpPartitions, 0, "older_than", "15m")
	wantValue(t, families, metrics.TransactionsOpen, 1, "older_than", "0s")
	wantValue(t, families, metrics.LateTransactions, 0)
	f.awaitObserved(func() { f.broker.watcher.ObserveTransactions(began.Add(time.Hour)) }, metrics.LateTransactions, 2)
}
