package holdup

import (
	"slices"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MaxProducers bounds the producers that coordinators are asked about at a time.
const MaxProducers = 1000

// Producers returns the producers to ask the coordinators about: those of the samples,
// the longest blocking first, and MaxProducers at most.
func (w *Watch) Producers(now time.Time, samples []Sample) []kafka.ProducerID {
	rows := make([]Row, len(samples))
	for i, s := range samples {
		rows[i] = w.next(now, s)
	}
	sorting.SortStableFunc(rows, func(a, b Row) int { return a.Since.Compare(b.Since) })
	var producers []kafka.ProducerID
	for _, r := range rows {
		if len(producers) < MaxProducers && !slices.Contains(producers, r.ProducerID) {
			producers = append(producers, r.ProducerID)
		}
	}
	return producers
}

// Search is what the transaction coordinators of the cluster know of some producers.
type Search struct {
	Producers []kafka.ProducerID
	Found     []kmsg.DescribeTransactionsResponseTransactionState
	// Complete is set if every coordinator has responded.
	Complete bool
}

// Attribute sets the Knowledge and Transaction of the samples. A sample becomes Unknown
// only if the search was complete and included its producer.
func (s *Search) Attribute(samples []Sample) {
	found := map[kafka.ProducerID][]int{} // indexes of s.Found
	for i, d := range s.Found {
		found[kafka.ProducerID(d.ProducerID)] = append(found[kafka.ProducerID(d.ProducerID)], i)
	}
	for i := range samples {
		sample := &samples[i]
		if s.Complete && slices.Contains(s.Producers, sample.ProducerID) {
			sample.Knowledge = Unknown
		}
		for _, at := range found[sample.ProducerID] {
			sample.attribute(&s.Found[at])
		}
	}
}

func (s *Sample) attribute(d *kmsg.DescribeTransactionsResponseTransactionState) {
	if !slices.ContainsFunc(d.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
		return t.Topic == s.Topic && slices.Contains(t.Partitions, s.Partition)
	}) {
		return
	}
	// A coordinator lists partitions only while the transaction is ongoing or ending.
	// Apache Kafka's PrepareEpochFence, like any state unknown here, counts as an abort.
	state := txn.PrepareAbort
	for _, known := range []txn.State{txn.Ongoing, txn.PrepareCommit} {
		if d.State == known.String() {
			state = known
		}
	}
	s.Knowledge = UnderWay
	s.Transaction = Transaction{
		ID: d.TransactionalID, State: state, Since: time.UnixMilli(d.StartTimestamp), Timeout: time.Duration(d.TimeoutMillis) * time.Millisecond,
	}
}
