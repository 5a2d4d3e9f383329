package holdup

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyACompleteSearchMakesATransactionHang(t *testing.T) {
	described := func(producer int64, state string, partitions ...int32) kmsg.DescribeTransactionsResponseTransactionState {
		return kmsg.DescribeTransactionsResponseTransactionState{
			TransactionalID: "id", ProducerID: producer, State: state, StartTimestamp: 5000, TimeoutMillis: 60_000,
			Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: "t", Partitions: partitions}},
		}
	}
	search := Search{Producers: []kafka.ProducerID{0, 1, 2, 3, 4}, Found: []kmsg.DescribeTransactionsResponseTransactionState{
		described(0, "Ongoing", 9, 0), described(1, "PrepareEpochFence", 1), described(2, "Ongoing", 9), described(3, "CompleteCommit"),
	}}
	for complete, want := range map[bool][]Knowledge{
		true:  {UnderWay, UnderWay, Unknown, Unknown, Unknown, Unsure}, // nobody was asked about producer 5
		false: {UnderWay, UnderWay, Unsure, Unsure, Unsure, Unsure},
	} {
		samples := make([]Sample, len(want))
		for i := range samples {
			samples[i] = Sample{Topic: "t", Partition: int32(i), ProducerID: kafka.ProducerID(i)}
		}
		search.Complete = complete
		search.Attribute(samples)
		for i, s := range samples {
			if s.Knowledge != want[i] {
				t.Errorf("complete %v, producer %d: knowledge %d, want %d", complete, i, s.Knowledge, want[i])
			}
		}
		if got := samples[0].Transaction; got != (Transaction{
			ID:      "id",
			State:   txn.Ongoing,
			Since:   time.UnixMilli(5000),
			Timeout: time.Minute,
		}) {
			t.Errorf("transaction %+v", got)
		}
		if (&Row{Sample: samples[1]}).Endable() {
			t.Error("an abort is advised for a transaction that is ending")
		}
	}
}

func TestOldestProducersAreAskedAboutFirst(t *testing.T) {
	samples := make([]Sample, MaxProducers+1)
	for i := range samples {
		samples[i] = Sample{Topic: "t", Partition: int32(i), ProducerID: kafka.ProducerID(i)}
	}
	w := New()
	now := time.UnixMilli(0)
	w.Observe(now, samples[MaxProducers:])
	if got := w.Producers(now.Add(time.Second), samples); len(got) != MaxProducers || !slices.Equal(got[:2], []kafka.ProducerID{MaxProducers, 0}) {
		t.Errorf("%d producers, the first %v", len(got), got[:2])
	}
}
